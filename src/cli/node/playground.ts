import { existsSync, mkdirSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { basename, join, relative, resolve } from 'node:path';
import { RaftctlError } from '../../base/errors.js';
import type { LocalCluster, LocalNode } from '../local-cluster.js';
import { shellWord } from '../shell-word.js';

/** Where the playground keeps its data: where it is told, or below the user's state directory. */
export function playgroundDir(told: string | undefined, env: NodeJS.ProcessEnv): string {
  if (told !== undefined) return resolve(told);
  const home = homedir();
  const state = env['XDG_STATE_HOME'] || (home === '' || home === '/' ? tmpdir() : join(home, '.local', 'state'));
  return join(state, 'raftctl', 'playground');
}

/** File in the folder of a playground: what is in a folder without it is not ours to remove. */
const markFile = 'playground';

/**
 * Makes the folder of a playground, or takes the one of an earlier run. With `reset` it removes what nodes have left there, and nothing else.
 * @param refuseRunning throws if a node runs on a data directory
 * @throws RaftctlError E_REFUSED for a folder with other things in it, E_DATA_DIR_LOCKED while one of its nodes runs
 */
export async function preparePlayground(
  dir: string,
  reset: boolean,
  refuseRunning: (dataDir: string) => Promise<void>,
): Promise<void> {
  const names = existsSync(dir) ? readdirSync(dir) : [];
  if (names.length > 0 && !names.includes(markFile)) {
    throw new RaftctlError('E_REFUSED', `${dir} is not empty, and no playground made it`, {
      hint: 'name another folder: --dir DIR',
    });
  }
  mkdirSync(dir, { recursive: true, mode: 0o700 });
  writeFileSync(join(dir, markFile), 'raftctl playground --reset removes the nodes in this folder.\n');
  if (!reset) return;
  const ofNodes = names.filter((name) => /^n[1-9][0-9]{0,2}(?:\.log)?$/.test(name)).map((name) => join(dir, name));
  for (const path of ofNodes) if (statSync(path).isDirectory()) await refuseRunning(path);
  for (const path of ofNodes) rmSync(path, { recursive: true, force: true });
}

/** Ids of the nodes to start: the first `count`, and those that an earlier run added. */
export function nodeIds(dir: string, count: number): number[] {
  const ids = new Set(Array.from({ length: count }, (_, position) => position + 1));
  for (const name of existsSync(dir) ? readdirSync(dir) : []) {
    const id = /^n([1-9][0-9]{0,2})$/.exec(name)?.[1];
    if (id !== undefined) ids.add(Number(id));
  }
  return [...ids].sort((a, b) => a - b);
}

/** The commands to try next, exactly as they can be typed in another terminal. */
export function nextCommands(program: string, cluster: LocalCluster, nodes: readonly LocalNode[]): string[] {
  const [first] = nodes;
  const join = first?.address ?? '';
  const last = nodes.at(-1)?.id ?? 0;
  const [left, right] = [cluster.describe(last + 1), cluster.describe(last + 2)];
  const start = (node: LocalNode) =>
    `${program} node start --id ${node.id} --data-dir ${shellWord(node.dataDir)} --listen ${node.address} --join ${join} >${shellWord(node.logFile)} 2>&1 &`;
  const kept = nodes.filter(({ id }) => id !== 2).map(({ id }) => id);
  return [
    `export RAFTCTL_ENDPOINTS=${nodes.map(({ address }) => address).join(',')}`,
    `${program} kv put answer 42`,
    `${program} kv get answer`,
    `${program} leader transfer 3`,
    `${program} snapshot trigger --all`,
    '# two more nodes, each a process; then one change of two phases puts them in as learners and takes node 2 out',
    start(left),
    start(right),
    `${program} member change --voters ${kept.join(',')} --learners ${left.id},${right.id} --dry-run`,
    `${program} member change --voters ${kept.join(',')} --learners ${left.id},${right.id} --yes`,
    `${program} status`,
  ];
}

/** How this program is called from the folder the user is in. */
export function programName(scriptPath: string, cwd: string): string {
  return basename(scriptPath) === 'raftctl' ? 'raftctl' : `node ${shellWord(relative(cwd, scriptPath))}`;
}
