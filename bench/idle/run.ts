import { setTimeout as pause } from 'node:timers/promises';
import { readOptions, runCommand, text, wholeNumber } from '../../test/command-line/options.js';
import { startCluster } from '../clusters/raftctl-cluster.js';
import { markdownTable, short } from '../figures/markdown-table.js';
import { memoryOf, processorMs } from '../figures/process-usage.js';
import { writeResults } from '../figures/write-results.js';

const USAGE = `npm run bench -- idle [--seconds 20] [--port BASE] [--out FILE]

Processor time and memory of a three-node cluster that nobody asks for anything, from eight minutes after its start on.
`;

/** Time for start-up work to finish, including V8's background compilation. */
const settleMs = 480_000;
const MIB = 1024 ** 2;

await runCommand(async () => {
  const values = readOptions(USAGE, { seconds: text, port: text, out: text });
  const measureMs = wholeNumber('seconds', values.seconds ?? '20', 1) * 1000;
  const cluster = await startCluster({ nodes: 3, portBase: wholeNumber('port', values.port ?? '7900', 1024, 65_000) });
  try {
    const leader = await cluster.leader();
    await pause(settleMs);
    const nodes = cluster.nodes();
    const before = nodes.map(({ processId }) => processorMs(processId));
    await pause(measureMs);
    const figures = nodes.map(({ address, processId }, at) => ({
      role: address === leader ? 'leader' : 'follower',
      processorPercent: ((processorMs(processId) - (before[at] ?? 0)) / measureMs) * 100,
      residentMiB: memoryOf(processId).residentBytes / MIB,
    }));
    const rows = figures.map((one) => [one.role, short(one.processorPercent), short(one.residentMiB)]);
    process.stdout.write(markdownTable(['idle node', '% of a core', 'resident MiB'], rows));
    writeResults(values.out, { measureMs, figures });
  } finally {
    await cluster.stop();
  }
});
