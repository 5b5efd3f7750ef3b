/** Builds and runs the Go program in go/, which starts its own clusters of raftctl and of etcd. */
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { UsageError } from '../../../command-line/options.js';
import { freePorts } from '../../../harness/ports.js';

const inCheckout = (path: string) => fileURLToPath(new URL(`../../../../../${path}`, import.meta.url));

for (const program of ['go', 'etcd']) {
  if (spawnSync(program, ['--version']).error !== undefined) throw new UsageError(`${program} is not on the PATH`);
}
const [port] = await freePorts(9);
const flags = [`--raftctl=${inCheckout('bin/raftctl.js')}`, `--port=${port}`, ...process.argv.slice(2)];
const { status } = spawnSync('go', ['run', '.', ...flags], {
  cwd: inCheckout('test/server/etcd/proofs/go'),
  stdio: 'inherit',
});
if (status !== 0) throw new Error('the proof has failed');
