import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { UsageError } from '../../test/command-line/options.js';

/** The root of this checkout. */
export const thisBuild = resolve(import.meta.dirname, '../../..');

/** Go compiles again only what has changed, so only the first run takes minutes. */
const cache = join(thisBuild, 'node_modules/.cache/wide');

/** Builds the Go program in `driver`, and returns its path. */
export function buildDriver(): string {
  const program = join(cache, 'driver');
  go(join(thisBuild, 'bench/wide/driver'), 'build', '-buildvcs=false', '-o', program, '.');
  return program;
}

export interface EtcdPrograms {
  readonly etcd: string;
  readonly etcdctl: string;
  readonly version: string;
}

/** The given etcd, with the etcdctl beside it. Without a path, builds the latest release. */
export function findEtcd(path = buildEtcd()): EtcdPrograms {
  const etcdctl = path.includes('/') ? resolve(dirname(path), 'etcdctl') : 'etcdctl';
  const version = /etcd Version: (\S+)/.exec(spawnSync(path, ['--version'], { encoding: 'utf8' }).stdout ?? '')?.[1];
  if (version === undefined) throw new UsageError(`no etcd at "${path}": leave out --etcd to build the latest`);
  if (spawnSync(etcdctl, ['version']).status !== 0) throw new UsageError(`--etcd needs "${etcdctl}" too`);
  return { etcd: path, etcdctl, version };
}

/** `go install` refuses etcd's modules because of their replace directives, so they are built as dependencies. */
function buildEtcd(): string {
  process.stderr.write('building the latest etcd; the first time takes minutes\n');
  const folder = join(cache, 'etcd');
  mkdirSync(folder, { recursive: true });
  if (!existsSync(join(folder, 'go.mod'))) go(folder, 'mod', 'init', 'current-etcd');
  const modules = {
    etcd: 'go.etcd.io/etcd/server/v3',
    etcdctl: 'go.etcd.io/etcd/etcdctl/v3',
    etcdutl: 'go.etcd.io/etcd/etcdutl/v3',
  };
  go(folder, 'get', ...Object.values(modules).map((module) => `${module}@latest`));
  for (const [program, module] of Object.entries(modules))
    go(folder, 'build', '-buildvcs=false', '-o', program, module);
  return join(folder, 'etcd');
}

function go(cwd: string, ...args: string[]): void {
  const { status, error, stderr } = spawnSync('go', args, { cwd, encoding: 'utf8' });
  if (error !== undefined) throw new UsageError(`this benchmark needs Go 1.27 on the path: ${error.message}`);
  if (status !== 0) throw new Error(`go ${args.join(' ')} failed:\n${stderr}`);
}
