import { writeFileSync } from 'node:fs';
import { cpus, loadavg, totalmem } from 'node:os';

/** Writes the results and a description of the machine as JSON, if a file was requested. */
export function writeResults(file: string | undefined, results: object): void {
  if (file === undefined) return;
  const machine = {
    node: process.version,
    cpu: cpus()[0]?.model,
    cores: cpus().length,
    memoryBytes: totalmem(),
    // A value above the number of cores means that other processes were busy.
    loadAverages: loadavg(),
  };
  writeFileSync(file, `${JSON.stringify({ machine, ...results }, null, 2)}\n`);
}
