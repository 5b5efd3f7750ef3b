import { findLeader } from '../../src/client/leadership.js';
import { readOptions, runCommand, text, wholeNumber } from '../../test/command-line/options.js';
import { startCluster } from '../clusters/raftctl-cluster.js';
import { markdownTable, short } from '../figures/markdown-table.js';
import { median } from '../figures/median.js';
import { writeResults } from '../figures/write-results.js';
import { SteadyWriters, type Stretch } from '../generator/steady-writers.js';
import { carryOut, lead, measuredChanges } from './changes.js';

const USAGE = `npm run bench -- membership [--rounds 5] [--writers 8] [--port BASE] [--out FILE]

How long writes stand still while the members change: real processes, default settings, clients that never pause. What counts is the longest time
between two acknowledged writes, held against the election timeout. Every round is a cluster of its own.
`;

const nodes = 7;

await runCommand(async () => {
  const values = readOptions(USAGE, { rounds: text, writers: text, port: text, out: text });
  const rounds = wholeNumber('rounds', values.rounds ?? '5', 1);
  const count = wholeNumber('writers', values.writers ?? '8', 1);
  const portBase = wholeNumber('port', values.port ?? '7900', 1024, 65_000);
  const stretches = new Map<string, Stretch[]>(measuredChanges.map(({ name }) => [name, []]));
  let electionTimeoutMs = 0;
  for (let round = 1; round <= rounds; round++) {
    const cluster = await startCluster({ nodes, portBase, voters: 3 });
    const { adapter } = cluster;
    try {
      electionTimeoutMs = (await findLeader(adapter.context)).status.electionTimeoutMs;
      const writers = new SteadyWriters(cluster.endpoints, count);
      await writers.acknowledge(500);
      for (const change of measuredChanges) {
        await lead(adapter, change.leader);
        await writers.acknowledge(100);
        stretches.get(change.name)?.push(await writers.during(() => carryOut(adapter, cluster, change)));
      }
      await writers.stop();
    } finally {
      await cluster.stop();
    }
  }

  const rows = [...stretches].map(([name, seen]) => {
    const gaps = seen.map(({ longestGapMs }) => longestGapMs);
    const worst = Math.max(...gaps);
    const slowest = Math.max(...seen.map(({ slowestWriteMs }) => slowestWriteMs));
    return [name, ...[median(gaps), worst, worst / electionTimeoutMs, slowest].map(short)];
  });
  const titles = ['longest gap between two writes', 'median ms', 'worst ms', 'election timeouts', 'slowest write ms'];
  process.stdout.write(markdownTable(titles, rows));
  writeResults(values.out, { rounds, writers: count, electionTimeoutMs, stretches: Object.fromEntries(stretches) });
});
