// A reporter for vitest. It adds the time of each file and the skipped tests to the report that .ci/run prints.
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';

export default class TestReport {
  #folder = process.env.TEST_REPORT;

  onTestModuleEnd(module) {
    const { collectDuration, duration } = module.diagnostic();
    const seconds = ((collectDuration + duration) / 1000).toFixed(0);
    this.#add('times', `${seconds.padStart(6)} s  ${module.relativeModuleId}`);
    for (const test of module.children.allTests('skipped')) {
      const { note } = test.result();
      this.#add('skipped', `  ${module.relativeModuleId} > ${test.fullName}${note ? `: ${note}` : ''}`);
    }
  }

  #add(file, line) {
    appendFileSync(join(this.#folder, file), `${line}\n`);
  }
}
