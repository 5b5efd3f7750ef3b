/** Restores a snapshot with etcd's own programs, and starts one member on Unix sockets. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { constants } from 'node:fs';
import { access, rm, writeFile } from 'node:fs/promises';
import { delimiter, join, resolve } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { RaftctlError, reasonOf, usageError } from '../../base/errors.js';
import { formatDuration } from '../../base/words.js';
import { openSnapshot } from '../../input/snapshot-input.js';
import type { CopyOptions, StartCopy } from '../copy.js';
import { EtcdConnection } from './connection.js';
import { EtcdKeys } from './keys.js';

/** etcd wants a port in each URL, also in the name of a socket. */
const [CLIENT, PEER] = ['client:1', 'peer:1'];
const member = [
  '--name=drill',
  '--data-dir=data',
  `--initial-advertise-peer-urls=unix://${PEER}`,
  `--initial-cluster=drill=unix://${PEER}`,
];
const OUTPUT_CHARS_MAX = 64 * 1024;

export const startCopy: StartCopy = async (path, options) => {
  const { folder, binDir, login, timeoutMs, onStep } = options;
  const [etcd, etcdutl] = [await findProgram('etcd', binDir), await findProgram('etcdutl', binDir)];
  await using owner = new AsyncDisposableStack();

  onStep('restoring it with etcdutl');
  const plain = join(folder, 'snapshot.db');
  await writeFile(plain, (await openSnapshot(path, options.identity)).chunks, { mode: 0o600 }).catch(
    (cause: unknown) => {
      if (cause instanceof RaftctlError) throw cause;
      throw new RaftctlError('E_DISK', `cannot write to ${folder}: ${reasonOf(cause)}`, { hint: spaceHint });
    },
  );
  // The caller has verified the hash, and a copy of a member's database has no hash.
  const restore = owner.use(run(etcdutl, ['snapshot', 'restore', plain, '--skip-hash-check=true', ...member], options));
  if ((await restore.ended) !== 0) throw restore.failure('etcdutl cannot restore it');
  await rm(plain);

  onStep('starting etcd');
  const urls = [
    `--listen-peer-urls=unix://${PEER}`,
    `--listen-client-urls=unix://${CLIENT}`,
    `--advertise-client-urls=unix://${CLIENT}`,
  ];
  const server = owner.use(run(etcd, [...member, ...urls, '--quota-backend-bytes=-1'], options));
  const version = await Promise.race([
    server.serving,
    server.ended.then(() => Promise.reject(server.failure('etcd does not start on the restored data'))),
    pause(timeoutMs, undefined, { ref: false }).then(() =>
      Promise.reject(server.failure(`etcd does not serve after ${formatDuration(timeoutMs)}`)),
    ),
  ]);
  const target = { endpoints: [`unix:${join(folder, CLIENT)}`], timeoutMs, dialTimeoutMs: timeoutMs, discover: false };
  const connection = owner.adopt(new EtcdConnection({ ...target, login, needsStatus: false }), (one) => one.close());
  const running = owner.move();
  const keys = new EtcdKeys(connection);
  return {
    server: `etcd ${version}`.trim(),
    keys,
    keepsRevisions: true,
    [Symbol.asyncDispose]: () => running.disposeAsync(),
  };
};

const spaceHint = 'set TMPDIR to a folder with space for twice the snapshot, and 130 MB';

async function findProgram(name: string, binDir: string | undefined): Promise<string> {
  for (const folder of binDir === undefined ? (process.env['PATH'] ?? '').split(delimiter).filter(Boolean) : [binDir]) {
    const path = resolve(folder, name);
    if (
      await access(path, constants.X_OK).then(
        () => true,
        () => false,
      )
    )
      return path;
  }
  const hint = "get both from etcd's release of your version, 3.5 or later, and add --bin-dir DIR";
  throw usageError(
    `a drill of etcd needs etcd and etcdutl, and ${name} is not ${binDir ? `in ${binDir}` : 'on the path'}`,
    hint,
  );
}

/**
 * Runs a program in the folder, without the user's variables, which could name the original's peers. The shell kills
 * it when its input ends, so it does not outlive a drill that is killed.
 */
function run(program: string, args: readonly string[], { folder, signal }: CopyOptions) {
  const script = 'exec 3<&0; "$@" & job=$!; { read -r _ <&3; kill -9 $job; } >/dev/null 2>&1 & wait $job';
  const child = spawn('/bin/sh', ['-c', script, 'sh', program, ...args], { cwd: folder, env: {}, detached: true });
  const kill = () => {
    if (child.pid !== undefined && child.exitCode === null && child.signalCode === null)
      process.kill(-child.pid, 'SIGKILL');
  };
  signal.addEventListener('abort', kill);
  const serving = Promise.withResolvers<string>();
  let [output, version] = ['', ''];
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8').on('data', (text: string) => {
      output += text;
      version ||= /"etcd-version":"([^"]+)"/.exec(output)?.[1] ?? '';
      if (output.includes('ready to serve client requests')) serving.resolve(version);
      output = output.slice(-OUTPUT_CHARS_MAX);
    });
  }
  const ended = once(child, 'close').then(([exitCode]) => exitCode as number | null);
  return {
    ended,
    serving: serving.promise,
    failure(message: string) {
      const lines = output.trimEnd().split('\n');
      const last =
        lines.findLast((line) => /^(?:Error|panic):|"level":"(?:fatal|panic)"/.test(line)) ?? lines.at(-1) ?? '';
      const isFull = output.includes('no space left');
      const hint = isFull ? spaceHint : "use the programs of the cluster's version: --bin-dir DIR";
      return new RaftctlError(isFull ? 'E_DISK' : 'E_UNHEALTHY', message, { facts: [last.slice(0, 500)], hint });
    },
    async [Symbol.asyncDispose]() {
      kill();
      await ended;
    },
  };
}
