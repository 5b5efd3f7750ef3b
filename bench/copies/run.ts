import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { poll } from '../../src/base/poll.js';
import { readOptions, runCommand, text, wholeNumber } from '../../test/command-line/options.js';
import { startCluster } from '../clusters/raftctl-cluster.js';
import { markdownTable } from '../figures/markdown-table.js';
import { writeResults } from '../figures/write-results.js';
import { keyOf, put, valueText } from '../generator/calls.js';
import { UnaryChannel } from '../generator/unary-channel.js';

const USAGE = `npm run bench -- copies [--writes 500] [--bytes 1000] [--build DIR] [--port BASE] [--out FILE]

How often a node copies the value of a write, and makes room for it, from the call until the database has it: whatever is done with nine tenths of its
bytes or more at once. --build DIR counts it in another build of raftctl.
`;

interface Counted {
  readonly copies: number;
  readonly allocations: number;
}

await runCommand(async () => {
  const values = readOptions(USAGE, { writes: text, bytes: text, build: text, port: text, out: text });
  const writes = wholeNumber('writes', values.writes ?? '500', 1);
  const valueBytes = wholeNumber('bytes', values.bytes ?? '1000', 100);
  const portBase = wholeNumber('port', values.port ?? '7900', 1024, 65_000);
  const folder = mkdtempSync(join(tmpdir(), 'raftctl-copies-'));
  const file = join(folder, 'counted');
  process.env['NODE_OPTIONS'] = `--import ${new URL('count-copies.js', import.meta.url).href}`;
  process.env['COPIES_FILE'] = file;
  process.env['COPIES_BYTES'] = String(0.9 * valueBytes);
  const cluster = await startCluster({ nodes: 3, portBase, build: values.build });
  const leader = await cluster.leader();
  const channel = new UnaryChannel(leader);
  const write = async (count: number) => {
    for (let at = 0; at < count; at++) await channel.call(put.path, put.message(keyOf(at), valueText(valueBytes)));
  };
  const turn = () => {
    for (const { processId } of cluster.nodes()) process.kill(processId, 'SIGUSR2');
  };
  try {
    await write(100);
    turn();
    await write(writes);
    turn();
    const rows: string[][] = [];
    const figures: object[] = [];
    for (const { address, processId } of cluster.nodes()) {
      const counted = `${file}-${processId}`;
      await poll(() => existsSync(counted), { intervalMs: 20 });
      const { copies, allocations } = JSON.parse(readFileSync(counted, 'utf8')) as Counted;
      const role = address === leader ? 'leader' : 'follower';
      figures.push({ role, copies: copies / writes, allocations: allocations / writes });
      rows.push([role, (copies / writes).toFixed(1), (allocations / writes).toFixed(1)]);
    }
    process.stdout.write(markdownTable(['a write', 'copies', 'allocations'], rows));
    writeResults(values.out, { writes, valueBytes, figures });
  } finally {
    channel.close();
    await cluster.stop();
    rmSync(folder, { recursive: true, force: true });
  }
});
