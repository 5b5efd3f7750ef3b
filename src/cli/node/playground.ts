import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  appendFileSync,
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { basename, dirname, join, relative, resolve } from 'node:path';
import type { Config } from '@oclif/core';
import { RaftctlError } from '../../base/errors.js';
import { shellWord } from '../../base/shell-word.js';
import { clusterVariables } from '../../clusters/access/variables.js';
import { openNodes } from '../../clusters/choosing/connector.js';
import { canAsk } from '../../output/confirm.js';
import { outputVariable } from '../command/flags.js';
import { selfArguments } from '../self.js';
import { withoutNodeVariables } from './start-flags.js';

/** The folder of the playground. The default is in the user's state directory. */
export function playgroundDir(given: string | undefined, env: NodeJS.ProcessEnv): string {
  if (given !== undefined) return resolve(given);
  const home = homedir();
  const state = env['XDG_STATE_HOME'] || (home === '' || home === '/' ? tmpdir() : join(home, '.local', 'state'));
  return join(state, 'raftctl', 'playground');
}

/** Marks a folder as a playground. Nothing is ever deleted from a folder without it. */
const markFile = 'playground';

/** A user's own file may have the same name. */
function isMark(path: string): boolean {
  const isFile = statSync(path, { throwIfNoEntry: false })?.isFile() ?? false;
  return isFile && readFileSync(path, 'utf8').includes('raftctl playground --reset');
}

/**
 * Creates or reuses the folder of a playground. `reset` deletes the data and logs of its nodes, and nothing else.
 * @param layout the flags that must be the same in each run
 * @param refuseRunning throws if a node is using a data directory
 * @throws RaftctlError E_REFUSED for a foreign folder or another layout, E_DATA_DIR_LOCKED if a node is running
 */
export async function preparePlayground(
  dir: string,
  { layout, reset }: { readonly layout: string; readonly reset: boolean },
  refuseRunning: (dataDir: string) => Promise<void>,
): Promise<void> {
  const names = existsSync(dir) ? readdirSync(dir) : [];
  const mark = join(dir, markFile);
  if (names.length > 0 && !isMark(mark)) {
    throw new RaftctlError('E_REFUSED', `${dir} is not empty, and no playground made it`, {
      hint: 'name another folder: --dir DIR',
    });
  }
  mkdirSync(dir, { recursive: true, mode: 0o700 });
  const ofNodes = names.filter((name) => /^n[1-9][0-9]{0,2}(?:\.log)?$/.test(name)).map((name) => join(dir, name));
  if (!reset && ofNodes.length > 0) return requireLayout(dir, layout);
  for (const path of ofNodes) if (statSync(path).isDirectory()) await refuseRunning(path);
  for (const path of ofNodes) rmSync(path, { recursive: true, force: true });
  writeFileSync(mark, 'raftctl playground --reset removes the nodes in this folder.\n');
}

function requireLayout(dir: string, layout: string): void {
  const stored = layoutIn(dir);
  if (stored === undefined || stored === layout) return;
  throw new RaftctlError('E_REFUSED', `the playground in ${dir} was made with ${stored}`, {
    hint: 'use the same flags, or add --reset to delete its data',
  });
}

/** Records the layout of a playground whose cluster has formed. */
export function rememberLayout(dir: string, layout: string): void {
  if (layoutIn(dir) === undefined) appendFileSync(join(dir, markFile), `Layout: ${layout}\n`);
}

function layoutIn(dir: string): string | undefined {
  return /^Layout: (.*)$/m.exec(readFileSync(join(dir, markFile), 'utf8'))?.[1];
}

/** Ids of the nodes to start: the first `count`, and those that an earlier run added. */
export function nodeIds(dir: string, count: number): number[] {
  const ids = new Set(Array.from({ length: count }, (_, position) => position + 1));
  for (const name of readdirSync(dir)) {
    const id = /^n([1-9][0-9]{0,2})$/.exec(name)?.[1];
    if (id !== undefined) ids.add(Number(id));
  }
  return [...ids].sort((a, b) => a - b);
}

/** How the user can start this program in another terminal. */
function programWord(): string {
  const [script] = selfArguments();
  if (script === undefined) return process.argv0.includes('/') ? shellWord(process.execPath) : process.argv0;
  return basename(script) === 'raftctl' ? 'raftctl' : `node ${shellWord(relative(process.cwd(), script))}`;
}

/** Commands to try next, ready to paste into another terminal. */
export function nextSteps(cluster: LocalCluster, nodes: readonly LocalNode[]): string {
  const program = programWord();
  const last = nodes.at(-1)?.id ?? 0;
  const added = [cluster.describe(last + 1), cluster.describe(last + 2)];
  const kept = nodes.filter(({ id }) => id !== 2).map(({ id }) => id);
  const change = `${program} member change --voters ${kept.join(',')} --learners ${last + 1},${last + 2}`;
  const commands = [
    `export RAFTCTL_ENDPOINTS=${nodes[0]?.address}`,
    `${program} kv put answer 42`,
    `${program} kv get answer`,
    `${program} snapshot trigger --all`,
    ...(nodes.length > 1 ? [`${program} leader transfer --auto`] : []),
    '',
    `dir=${shellWord(dirname(cluster.describe(1).dataDir))}`,
    ...added.flatMap(({ id, address }) => [
      `${program} node start --id ${id} --data-dir "$dir/n${id}" \\`,
      `  --listen ${address} --join $RAFTCTL_ENDPOINTS 2>"$dir/n${id}.log" &`,
    ]),
    '',
    `${change} --dry-run`,
    `${change} --yes`,
    `${program} status`,
  ];
  const end = 'Ctrl-C stops the playground. To stop the nodes that you started: kill %1 %2';
  return `\nThe cluster is up. In another terminal, try:\n\n  ${commands.join('\n  ')}\n\n${end}`;
}

/** The commands of the tour, in screens of 24 lines. They work on new nodes, and on those of an earlier run. */
function tour(nodes: readonly LocalNode[]) {
  const members = nodes.flatMap(({ id, address }) => ['--peer', `${id}=${address}`]);
  return [
    [
      { why: 'form a cluster (safe to repeat)', argv: ['cluster', 'bootstrap', '--name', 'playground', ...members] },
      { why: 'wait for the first election', argv: ['wait', 'leader', '--timeout', '20s'] },
    ],
    [
      { why: 'store something', argv: ['kv', 'put', 'greeting', 'hello, raft'] },
      { why: 'store JSON', argv: ['kv', 'put', 'ships/1', '{"name":"Kon-Tiki","crew":6}'] },
      { why: 'read it back, confirmed by a quorum', argv: ['kv', 'list', '--prefix', 'ships/'] },
    ],
    [{ why: 'the cluster on one screen', argv: ['status'] }],
    [
      { why: 'replication progress, as the leader sees it', argv: ['progress'] },
      { why: 'the members', argv: ['member', 'list'] },
    ],
  ];
}

/** Prints and runs each command of the tour, in this process. On a terminal it waits for Enter after each screen. */
export async function takeTour(config: Config, nodes: readonly LocalNode[], endpoints: readonly string[]) {
  // Exported variables belong to another cluster.
  for (const variable of [outputVariable, ...Object.values(clusterVariables)]) delete process.env[variable];
  for (const screen of tour(nodes)) {
    for (const { why, argv } of screen) {
      const command = `raftctl ${argv.map(shellWord).join(' ')}`;
      process.stdout.write(`\n# ${why}\n$ ${command.replace(/( --peer \S+){1,3}/g, ' \\\n $&')}\n`);
      const [topic = '', verb = ''] = argv;
      const id = config.findCommand(`${topic}:${verb}`) === undefined ? topic : `${topic}:${verb}`;
      await config.runCommand(id, [...argv.slice(id.split(':').length), '--endpoints', endpoints.join(',')]);
      if (process.exitCode) {
        throw new RaftctlError('E_INTERNAL', `the tour ended early at: ${command}`, {
          hint: 'the error above says why; --reset starts over',
        });
      }
    }
    if (canAsk() && process.stdin.readable) await untilEnter();
  }
}

/** Also resolves on Ctrl-D. The wait does not keep the process alive after Ctrl-C. */
async function untilEnter(): Promise<void> {
  process.stderr.write('\nPress Enter to continue. ');
  await new Promise((resolve) => process.stdin.once('data', resolve).once('end', resolve).unref());
}

/** Bootstraps the cluster without the tour. */
export async function makeCluster(nodes: readonly LocalNode[], endpoints: readonly string[]): Promise<void> {
  const client = await openNodes({ endpoints, timeoutMs: 20_000 });
  try {
    const voters = nodes.map(({ id, address }) => ({ id, address, name: `n${id}` }));
    await client.bootstrap({ name: 'playground', voters, learners: [] });
    await client.leader();
  } finally {
    client.close();
  }
}

/** The address and the files of a local node. */
export interface LocalNode {
  readonly id: number;
  readonly address: string;
  readonly dataDir: string;
  readonly logFile: string;
}

interface LocalClusterOptions {
  /** Path of `bin/raftctl.js`. */
  readonly program: string;
  /** Folder of all data directories and logs. */
  readonly dir: string;
  /** Node N listens on this port plus N. */
  readonly portBase: number;
  /** More flags of `raftctl node start`. */
  readonly flags?: (id: number) => readonly string[];
}

/** Generous, for busy machines. A node that exits is noticed at once. */
const startTimeoutMs = 60_000;
const stopTimeoutMs = 10_000;

/** Nodes that run as child processes on the loopback interface. They also stop if this process dies. */
export class LocalCluster {
  private readonly running = new Map<number, ChildProcess>();

  constructor(private readonly options: LocalClusterOptions) {
    mkdirSync(options.dir, { recursive: true, mode: 0o700 });
  }

  /** Works for stopped nodes too. */
  describe(id: number): LocalNode {
    const { dir, portBase } = this.options;
    const dataDir = join(dir, `n${id}`);
    return { id, address: `127.0.0.1:${portBase + id}`, dataDir, logFile: `${dataDir}.log` };
  }

  /**
   * Starts a node, and resolves when it is serving.
   * @param onExit called if the node exits unexpectedly
   * @throws RaftctlError with the last lines of the node's log
   */
  async start(id: number, onExit: (id: number) => void): Promise<LocalNode> {
    const node = this.describe(id);
    const log = openSync(node.logFile, 'a', 0o600);
    const { program, flags } = this.options;
    const identity = ['--id', String(id), '--name', `n${id}`, '--data-dir', node.dataDir, '--listen', node.address];
    const args = [...selfArguments(program), 'node', 'start', ...identity, ...(flags?.(id) ?? [])];
    // In a separate process group, Ctrl-C reaches only the parent, which then stops the nodes cleanly.
    const child = spawn(process.execPath, args, {
      stdio: ['ignore', 'pipe', log, 'ipc'],
      detached: true,
      env: withoutNodeVariables(process.env),
    });
    closeSync(log);
    this.running.set(id, child);
    child.once('exit', () => {
      this.running.delete(id);
      if (!child.killed) onExit(id);
    });
    await this.untilServing(child, node);
    return node;
  }

  /** Undefined if the node is not running. */
  processId(id: number): number | undefined {
    return this.running.get(id)?.pid;
  }

  /** Stops all nodes, and kills those that take too long. */
  async stop(): Promise<void> {
    await Promise.all([...this.running.keys()].map((id) => this.kill(id, 'SIGTERM')));
  }

  /** Sends a signal to a node, and waits until it exits. */
  async kill(id: number, signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    const child = this.running.get(id);
    if (child === undefined) return;
    child.kill(signal);
    const timer = setTimeout(() => child.kill('SIGKILL'), stopTimeoutMs);
    await once(child, 'exit').finally(() => clearTimeout(timer));
  }

  private async untilServing(child: ChildProcess, node: LocalNode): Promise<void> {
    const timer = setTimeout(() => child.kill('SIGKILL'), startTimeoutMs);
    const exited = once(child, 'exit').then(() => {
      throw new RaftctlError('E_INTERNAL', `node ${node.id} ended before it served ${node.address}`, {
        facts: readFileSync(node.logFile, 'utf8').trimEnd().split('\n').slice(-5),
        hint: `the whole log is in ${node.logFile}`,
      });
    });
    await Promise.race([once(child.stdout!, 'data'), exited]).finally(() => clearTimeout(timer));
    child.stdout?.resume();
  }
}
