import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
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
import { basename, join, relative, resolve } from 'node:path';
import type { Config } from '@oclif/core';
import { RaftctlError } from '../../base/errors.js';
import { clusterVariables, outputVariable } from '../command/flags.js';
import { shellWord } from '../terminal/shell.js';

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

/** One stop of the tour: a command as it is typed, and why one would. */
interface TourStop {
  readonly why: string;
  readonly argv: readonly string[];
}

/** From an empty folder, or from that of an earlier run, to a cluster that stores what is proposed. */
function tour(nodes: readonly LocalNode[]): TourStop[] {
  const members = nodes.flatMap(({ id, address }) => ['--node', `${id}=${address}`]);
  return [
    {
      why: 'make one cluster of the nodes (done before: nothing changes)',
      argv: ['cluster', 'bootstrap', ...members, '--name', 'playground'],
    },
    { why: 'wait for the first election', argv: ['wait', 'leader', '--timeout', '20s'] },
    { why: 'store something', argv: ['kv', 'put', 'greeting', '"hello, raft"'] },
    { why: 'store something larger', argv: ['kv', 'put', 'ships/1', '{"name":"Kon-Tiki","crew":6}'] },
    { why: 'any bytes can go through the log', argv: ['propose', 'of no form that the state machine knows'] },
    { why: 'read it back, confirmed by a quorum', argv: ['kv', 'list', '--prefix', 'ships/'] },
    { why: 'the cluster on one screen', argv: ['status'] },
    { why: 'how far each node has come, as the leader sees it', argv: ['progress'] },
    { why: 'who is in it', argv: ['member', 'list'] },
  ];
}

/** Runs each command of the tour in this process, shown as it is typed, with why one would. */
export async function takeTour(
  config: Config,
  nodes: readonly LocalNode[],
  endpoints: readonly string[],
): Promise<void> {
  // The tour is of these nodes: what is exported is for another cluster.
  for (const variable of [outputVariable, ...Object.values(clusterVariables)]) delete process.env[variable];
  for (const { why, argv } of tour(nodes)) {
    process.stdout.write(`\n# ${why}\n$ raftctl ${argv.map(shellWord).join(' ')}\n`);
    const [topic = '', verb = ''] = argv;
    const id = config.findCommand(`${topic}:${verb}`) === undefined ? topic : `${topic}:${verb}`;
    await config.runCommand(id, [...argv.slice(id.split(':').length), '--endpoints', endpoints.join(',')]);
    if (process.exitCode) {
      throw new RaftctlError('E_INTERNAL', `the tour ended early at: raftctl ${argv.map(shellWord).join(' ')}`, {
        hint: 'the error above says why; --reset begins anew',
      });
    }
  }
}

/** The tour's cluster, without the tour. */
export async function makeCluster(nodes: readonly LocalNode[], endpoints: readonly string[]): Promise<void> {
  const { createClient } = await import('../../client/index.js');
  const client = createClient({ endpoints, timeoutMs: 20_000 });
  try {
    const voters = nodes.map(({ id, address }) => ({ id, address, name: `n${id}` }));
    await client.bootstrap({ name: 'playground', voters, learners: [] });
    await client.leader();
  } finally {
    client.close();
  }
}

/** A node of a cluster on this machine: its process and where its things are. */
export interface LocalNode {
  readonly id: number;
  readonly address: string;
  readonly dataDir: string;
  readonly logFile: string;
}

/** What a local cluster is made of. */
export interface LocalClusterOptions {
  /** Program that is run as a node: `bin/raftctl.js`. */
  readonly program: string;
  /** Folder of all data directories and logs. */
  readonly dir: string;
  /** Node N listens on this port plus N. */
  readonly portBase: number;
  /** More flags of `raftctl node start`. */
  readonly flags?: (id: number) => readonly string[];
}

/** A node that ends is heard of at once; one on a machine with much else to do may take long. */
const startTimeoutMs = 60_000;
const stopTimeoutMs = 10_000;

/**
 * Node processes on the loopback interface of this machine, as children of this one. They stop with their parent: cleanly when it asks,
 * and when its end of their channel closes.
 */
export class LocalCluster {
  private readonly running = new Map<number, ChildProcess>();
  /** Nodes that are to end: nobody is told when they do. */
  private readonly ending = new Set<ChildProcess>();

  constructor(private readonly options: LocalClusterOptions) {
    mkdirSync(options.dir, { recursive: true, mode: 0o700 });
  }

  /** Where node `id` is, running or not. */
  describe(id: number): LocalNode {
    const { dir, portBase } = this.options;
    return {
      id,
      address: `127.0.0.1:${portBase + id}`,
      dataDir: join(dir, `n${id}`),
      logFile: join(dir, `n${id}.log`),
    };
  }

  /**
   * Starts a node; resolves when it serves.
   * @param onExit called when it ends without having been asked to
   * @throws RaftctlError with the node's own last words
   */
  async start(id: number, onExit: (id: number) => void): Promise<LocalNode> {
    const node = this.describe(id);
    const log = openSync(node.logFile, 'a', 0o600);
    const child = spawn(
      process.execPath,
      [
        resolve(this.options.program),
        ...['node', 'start', '--id', String(id), '--name', `n${id}`],
        ...['--data-dir', node.dataDir, '--listen', node.address],
        ...(this.options.flags?.(id) ?? []),
      ],
      // A group of its own: Ctrl-C reaches the parent alone, which then stops the nodes in order.
      { stdio: ['ignore', 'pipe', log, 'ipc'], detached: true },
    );
    closeSync(log);
    this.running.set(id, child);
    child.once('exit', () => {
      this.running.delete(id);
      if (!this.ending.delete(child)) onExit(id);
    });
    await this.untilServing(child, node);
    return node;
  }

  /** Process of a node that runs. */
  processId(id: number): number | undefined {
    return this.running.get(id)?.pid;
  }

  /** Stops all nodes; those that do not end by themselves are killed. */
  async stop(): Promise<void> {
    await Promise.all([...this.running.values()].map((child) => this.end(child, endProcess)));
  }

  /** Ends a node as a power cut does: it gets no word in. */
  async kill(id: number): Promise<void> {
    const child = this.running.get(id);
    if (child !== undefined) await this.end(child, killProcess);
  }

  private end(child: ChildProcess, how: (child: ChildProcess) => Promise<void>): Promise<void> {
    this.ending.add(child);
    return how(child);
  }

  private async untilServing(child: ChildProcess, node: LocalNode): Promise<void> {
    const timer = setTimeout(() => child.kill('SIGKILL'), startTimeoutMs);
    const exited = once(child, 'exit').then(() => {
      throw new RaftctlError('E_INTERNAL', `node ${node.id} ended before it served ${node.address}`, {
        facts: lastLines(node.logFile),
        hint: `the whole log is in ${node.logFile}`,
      });
    });
    try {
      await Promise.race([once(child.stdout as NonNullable<typeof child.stdout>, 'data'), exited]);
    } finally {
      clearTimeout(timer);
      exited.catch(() => {});
    }
    child.stdout?.resume();
  }
}

async function endProcess(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const exited = once(child, 'exit');
  child.kill('SIGTERM');
  const timer = setTimeout(() => child.kill('SIGKILL'), stopTimeoutMs);
  await exited;
  clearTimeout(timer);
}

async function killProcess(child: ChildProcess): Promise<void> {
  const exited = once(child, 'exit');
  child.kill('SIGKILL');
  await exited;
}

function lastLines(file: string): string[] {
  return readFileSync(file, 'utf8').trimEnd().split('\n').slice(-5);
}
