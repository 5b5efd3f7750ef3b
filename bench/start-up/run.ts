import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { readOptions, runCommand, text, wholeNumber } from '../../test/command-line/options.js';
import { startCluster } from '../clusters/raftctl-cluster.js';
import { markdownTable, short } from '../figures/markdown-table.js';
import { median } from '../figures/median.js';
import { endedChildrenMs, processorMs } from '../figures/process-usage.js';
import { writeResults } from '../figures/write-results.js';

const USAGE = `npm run bench:start-up -- [--rounds 11] [--port BASE] [--out FILE]

How long commands take beside \`node -e 0\`, in turns, and a node until it serves: on the clock (median) and in processor time (mean).
`;

/** The duration of one start, in milliseconds. */
interface Start {
  readonly clockMs: number;
  readonly processorMs: number;
}

// With this variable set, Node parses all system certificates at start-up, which dominates the time.
delete process.env['NODE_EXTRA_CA_CERTS'];

const program = fileURLToPath(new URL('../../../bin/raftctl.js', import.meta.url));

/** Runs Node with these arguments to its end. */
function runToEnd(args: readonly string[]): Start {
  const usedMs = endedChildrenMs();
  const startedMs = performance.now();
  const { status, stderr } = spawnSync(process.execPath, args, {
    encoding: 'utf8',
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  if (status !== 0) throw new Error(`${args.join(' ')} ended with ${status}: ${stderr}`);
  return { clockMs: performance.now() - startedMs, processorMs: endedChildrenMs() - usedMs };
}

/** Starts a node on an empty data directory, and ends it when it serves. */
async function runUntilServing(port: number): Promise<Start> {
  const dir = mkdtempSync(join(tmpdir(), 'raftctl-bench-'));
  const startedMs = performance.now();
  const flags = ['--id', '1', '--data-dir', dir, '--listen', `127.0.0.1:${port}`, '--log-level', 'error'];
  const child = spawn(process.execPath, [program, 'node', 'start', ...flags], { stdio: ['ignore', 'pipe', 'inherit'] });
  const ended = once(child, 'exit');
  try {
    await Promise.race([once(child.stdout, 'data'), ended]);
    if (child.exitCode !== null || child.pid === undefined) throw new Error(`the node ended with ${child.exitCode}`);
    return { clockMs: performance.now() - startedMs, processorMs: processorMs(child.pid) };
  } finally {
    child.kill('SIGKILL');
    await ended;
    rmSync(dir, { recursive: true });
  }
}

await runCommand(async () => {
  const values = readOptions(USAGE, { rounds: text, port: text, out: text });
  const rounds = wholeNumber('rounds', values.rounds ?? '11', 1);
  const portBase = wholeNumber('port', values.port ?? '7900', 1024, 65_000);
  const cluster = await startCluster({ nodes: 3, portBase });
  const endpoints = cluster.endpoints.join(',');
  const commands = ['version', 'help', '--version', 'completion bash', 'status', 'kv put colour "green"'];
  const starts: Record<string, () => Start | Promise<Start>> = {
    'node -e 0': () => runToEnd(['-e', '0']),
    ...Object.fromEntries(
      commands.map((line) => {
        const needsCluster = line === 'status' || line.startsWith('kv');
        const args = [program, ...line.split(' '), ...(needsCluster ? ['-e', endpoints] : [])];
        return [`raftctl ${line}`, () => runToEnd(args)];
      }),
    ),
    'raftctl node start, until it serves': () => runUntilServing(portBase + 4),
  };
  const taken = Object.keys(starts).map((name) => ({ name, starts: [] as Start[] }));
  try {
    for (let round = 0; round < rounds; round++) {
      for (const one of taken) one.starts.push(await (starts[one.name] as () => Start | Promise<Start>)());
    }
  } finally {
    await cluster.stop();
  }
  const figures = taken.map(({ name, starts: all }) => ({
    name,
    clockMs: median(all.map(({ clockMs }) => clockMs)),
    // The kernel counts in 10 ms steps, so only the total of many starts is precise.
    processorMs: all.reduce((sum, one) => sum + one.processorMs, 0) / all.length,
  }));
  const [base] = figures;
  const rows = figures.map((one) => [
    one.name,
    ...[short(one.clockMs), short(one.clockMs / (base?.clockMs ?? 1))],
    ...[short(one.processorMs), short(one.processorMs / (base?.processorMs ?? 1))],
  ]);
  process.stdout.write(markdownTable(['start', 'ms', '× node', 'processor ms', '× node'], rows));
  writeResults(values.out, { rounds, figures, starts: taken });
});
