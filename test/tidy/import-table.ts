/** The import table: which area may import what. The tidy test checks every import against it. */

/** A part of the source tree, and what it may use. An area may always import itself. */
export interface Area {
  /** A folder or a file, relative to the checkout. */
  readonly path: string;
  /** Folders of `src`, separated by spaces; `*` stands for everything. */
  readonly imports: string;
  /** Folders that it may name only in `import type`. */
  readonly types?: string;
  /** Folders that it may load only with `await import()`, so that other commands start without them. */
  readonly onDemand?: string;
  /** Packages and built-in modules; `node:*` stands for all built-in ones, and `*` for everything. */
  readonly packages?: string;
  /** Globals that it must not use. It gets clocks, timers and randomness as parameters. `Promise` includes `async`. */
  readonly forbids?: string;
}

const outside = 'process console fetch globalThis';
const clockAndChance = 'Date performance Math.random crypto setTimeout setInterval';
const deterministic = `${outside} ${clockAndChance} setImmediate queueMicrotask`;
const pure = `${deterministic} Promise`;

const protobuf = '@bufbuild/protobuf';
const grpc = `@grpc/grpc-js ${protobuf} node:*`;
const ofMachines = { types: 'node', packages: `${protobuf} node:buffer node:zlib`, forbids: pure };
const ofCommands =
  'base cli client clusters clusters/claim.ts clusters/raftctl/diagnosis clusters/snapshot-formats.ts diagnosis input planning/recovery';

/** From the bottom up: no area imports one that stands after it, except for types. */
export const areas: readonly Area[] = [
  { path: 'src/base', imports: '', forbids: deterministic },
  // It uses the real clock, so the deterministic areas must not import it.
  { path: 'src/base/poll.ts', imports: '', packages: 'node:timers/promises' },
  { path: 'src/gen', imports: '', packages: grpc },
  { path: 'src/wire', imports: 'base gen', packages: `${protobuf} node:buffer node:zlib`, forbids: pure },
  { path: 'src/etcd-file', imports: 'base gen wire', packages: `${protobuf} node:crypto` },
  { path: 'src/proposals', imports: 'base gen wire', packages: 'node:crypto' },
  { path: 'src/input', imports: 'base', packages: 'node:*' },
  {
    path: 'src/credentials',
    imports: 'base',
    packages: 'node:crypto node:net',
    // It takes dates as parameters, and makes keys.
    forbids: pure.replace(/Date|crypto/g, ''),
  },
  { path: 'src/raft', imports: 'base gen', packages: protobuf, forbids: `${pure} Buffer` },
  { path: 'src/planning/members', imports: 'base gen', types: 'raft', forbids: `${pure} Buffer` },
  { path: 'src/planning/recovery', imports: 'base gen raft', packages: 'node:crypto', forbids: `${pure} Buffer` },
  {
    path: 'src/node',
    imports: 'base gen planning/members planning/recovery raft wire',
    packages: `${protobuf} node:crypto node:zlib`,
    forbids: `${outside} ${clockAndChance}`,
  },
  { path: 'src/storage', imports: 'base gen input raft wire', types: 'node', packages: `lmdb ${protobuf} node:*` },
  { path: 'src/transport', imports: 'base gen wire', types: 'node', packages: grpc },
  { path: 'src/state-machine', imports: 'base gen wire', ...ofMachines },
  { path: 'src/kv/machine', imports: 'base gen state-machine wire', ...ofMachines },
  { path: 'src/kv', imports: 'base gen kv/machine node wire', packages: `${protobuf} node:*` },
  {
    path: 'src/server',
    imports:
      'base base/poll.ts credentials etcd-file gen kv kv/machine node planning/members state-machine transport wire',
    packages: grpc,
  },
  {
    path: 'src/offline/upgrade',
    imports: 'base gen kv/machine node state-machine storage wire',
    packages: 'node:*',
    forbids: deterministic,
  },
  {
    path: 'src/daemon',
    imports:
      'base credentials gen input kv kv/machine node offline/upgrade proposals raft server state-machine storage transport',
    packages: `${grpc} pino @prometheus-io/client yaml`,
  },
  { path: 'src/library/file-storage', imports: 'base raft storage', packages: `${protobuf} node:*` },
  { path: 'src/library/storage-tests', imports: 'raft', packages: 'node:*', forbids: deterministic },
  {
    path: 'src/library/node',
    imports: 'base daemon gen state-machine',
    types: 'node',
    packages: 'node:events node:timers/promises',
    forbids: outside,
  },
  { path: 'src/client', imports: 'base credentials gen proposals wire', packages: grpc },
  {
    path: 'src/clusters/raftctl',
    imports: 'base client clusters/claim.ts clusters/port-probe.ts clusters/raftctl/diagnosis gen',
    types: 'clusters',
    packages: 'node:timers/promises',
  },
  {
    path: 'src/clusters',
    imports:
      'base base/poll.ts client clusters/claim.ts clusters/port-probe.ts credentials etcd-file gen input planning/members planning/recovery',
    types: 'clusters/raftctl',
    packages: `${grpc} modern-tar`,
  },
  {
    path: 'src/offline',
    imports:
      'base clusters daemon gen input kv/machine node offline/upgrade planning/members planning/recovery raft state-machine storage wire',
    packages: 'node:*',
  },
  { path: 'src/clusters/port-probe.ts', imports: 'base', types: 'clusters', packages: 'node:*' },
  { path: 'src/clusters/claim.ts', imports: 'base', packages: 'node:crypto' },
  { path: 'src/clusters/kinds.ts', imports: 'clusters clusters/raftctl' },
  {
    path: 'src/clusters/snapshot-formats.ts',
    imports: 'base clusters clusters/raftctl/snapshot-format.ts input',
  },
  {
    path: 'src/clusters/raftctl/snapshot-format.ts',
    imports: 'base clusters input',
    types: 'offline',
    onDemand: 'clusters/raftctl/diagnosis diagnosis offline',
  },
  // The rules of raftctl's own nodes need no gRPC, so commands may load them at their start.
  {
    path: 'src/clusters/raftctl/diagnosis',
    imports: 'base client diagnosis planning/members planning/recovery',
    types: 'clusters',
    forbids: pure.replace(/Date|Promise/g, ''),
  },
  // `assess` reads the clock only if it is given no time.
  {
    path: 'src/diagnosis',
    imports: 'base planning/members',
    types: 'clusters',
    forbids: pure.replace('Date', ''),
  },
  {
    path: 'src/cli',
    imports:
      'base base/poll.ts client clusters clusters/claim.ts clusters/kinds.ts clusters/raftctl/diagnosis clusters/snapshot-formats.ts credentials diagnosis input planning/members planning/recovery',
    types: 'clusters/raftctl daemon offline',
    onDemand: 'clusters/raftctl',
    packages: '@oclif/core chalk cli-table3 modern-tar yaml node:*',
  },
  { path: 'commands', imports: ofCommands, onDemand: 'offline', packages: '@oclif/core' },
  { path: 'commands/node/start.ts', imports: ofCommands, onDemand: 'daemon', packages: '@oclif/core' },
  { path: 'commands/snapshot/export.ts', imports: ofCommands, onDemand: 'etcd-file', packages: '@oclif/core' },
  { path: 'bin', imports: 'cli', packages: 'node:*' },
  { path: 'bench', imports: '*', packages: '*' },
  { path: 'test', imports: '*', packages: '*' },
  // Examples import the package by its name, as users do.
  { path: 'docs/examples', imports: '', packages: 'raftctl', forbids: deterministic },
  { path: 'docs/examples/client', imports: '', packages: 'raftctl etcd3 node:events' },
  { path: 'docs/examples/node', imports: '', packages: 'raftctl node:*' },
];

/** Whether a list of the table has a word. */
export function lists(list: string | undefined, word: string): boolean {
  return list === '*' || (list ?? '').split(' ').includes(word);
}

/** The area with the longest path that contains the file. */
export function areaOf(file: string): Area | undefined {
  return areas
    .filter((area) => file === area.path || file.startsWith(`${area.path}/`))
    .reduce<Area | undefined>((best, area) => (best && best.path.length > area.path.length ? best : area), undefined);
}
