import { readOptions, runCommand, text, wholeNumber } from '../../test/command-line/options.js';
import { startCluster } from '../clusters/raftctl-cluster.js';
import { markdownTable, short } from '../figures/markdown-table.js';
import { median } from '../figures/median.js';
import { writeResults } from '../figures/write-results.js';
import { SteadyWriters } from '../generator/steady-writers.js';

const USAGE = `npm run bench -- failover [--kills 30] [--writers 8] [--port BASE] [--out FILE]

Kills the leader of three nodes with SIGKILL, again and again, under steady writes of the client library. Measured is the longest time between
two acknowledged writes from the kill on, in election timeouts. In the end every acknowledged write must be there, once.
`;

await runCommand(async () => {
  const values = readOptions(USAGE, { kills: text, writers: text, port: text, out: text });
  const kills = wholeNumber('kills', values.kills ?? '30', 1);
  const count = wholeNumber('writers', values.writers ?? '8', 1);
  const cluster = await startCluster({ nodes: 3, portBase: wholeNumber('port', values.port ?? '7900', 1024, 65_000) });
  try {
    const { electionTimeoutMs } = (await cluster.adapter.leader()).status;
    const writers = new SteadyWriters(cluster.endpoints, count);
    await writers.acknowledge(500);
    const gapsMs: number[] = [];
    for (let kill = 1; kill <= kills; kill++) {
      const { leader } = await cluster.adapter.leader();
      const { longestGapMs } = await writers.during(() => cluster.kill(leader.id));
      gapsMs.push(longestGapMs);
      process.stderr.write(`kill ${kill} of ${kills}: ${short(longestGapMs)} ms\n`);
      await cluster.start([leader.id]);
      // The next leader must be able to go on with either of the other two.
      await cluster.untilCaughtUp(leader.id);
    }
    await writers.stop();
    const rows = [
      ['median', median(gapsMs)] as const,
      ['worst', Math.max(...gapsMs)] as const,
      ['best', Math.min(...gapsMs)] as const,
    ].map(([name, ms]) => [name, short(ms), short(ms / electionTimeoutMs)]);
    const title = `${kills} kills of the leader`;
    process.stdout.write(markdownTable([title, 'ms without a write', 'election timeouts'], rows));
    writeResults(values.out, { kills, writers: count, electionTimeoutMs, gapsMs });
  } finally {
    await cluster.stop();
  }
});
