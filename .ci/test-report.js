// A reporter for vitest. It adds the time of each file, the skipped tests and the failures to the report of .ci/run.
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';

const linesPerError = 20;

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
    this.#addErrors(module.relativeModuleId, module.errors());
    for (const suite of module.children.allSuites()) {
      this.#addErrors(`${module.relativeModuleId} > ${suite.fullName}`, suite.errors());
    }
    for (const test of module.children.allTests('failed')) {
      this.#addErrors(`${module.relativeModuleId} > ${test.fullName}`, test.result().errors);
    }
  }

  onTestRunEnd(_modules, unhandledErrors) {
    for (const error of unhandledErrors) this.#addErrors(`unhandled in ${error.VITEST_TEST_PATH ?? 'vitest'}`, [error]);
  }

  #addErrors(place, errors) {
    for (const { message, stacks, diff } of errors) {
      const frames = (stacks ?? []).slice(0, 3).map(({ file, line }) => `at ${file}:${line}`);
      const lines = [message, diff ?? []].flat().join('\n').split('\n').slice(0, linesPerError);
      this.#add('failed', [`  ${place}`, ...lines, ...frames].join('\n    '));
    }
  }

  #add(file, line) {
    appendFileSync(join(this.#folder, file), `${line}\n`);
  }
}
