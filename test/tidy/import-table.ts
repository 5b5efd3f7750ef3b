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
  'base cli client clusters clusters/choosing clusters/raftctl/diagnosis diagnosis input model operations output planning/recovery snapshots';

/** From the bottom up: no area imports one that stands after it, except for types. */
export const areas: readonly Area[] = [
  { path: 'src/base', imports: '', forbids: deterministic },
  // It uses the real clock, so the deterministic areas must not import it.
  { path: 'src/base/poll.ts', imports: '', packages: 'node:timers/promises' },
  { path: 'src/gen', imports: '', packages: grpc },
  { path: 'src/wire', imports: 'base gen', packages: `${protobuf} node:buffer node:zlib`, forbids: pure },
  { path: 'src/proposals', imports: 'base gen wire', packages: 'node:crypto' },
  { path: 'src/model', imports: 'base', types: 'gen', packages: 'node:crypto' },
  { path: 'src/input', imports: 'base', packages: 'age-encryption yaml node:*' },
  {
    path: 'src/kubernetes',
    imports: 'input',
    packages: `${protobuf} @noble/ciphers yaml node:crypto node:zlib`,
    forbids: outside,
  },
  { path: 'src/output', imports: 'base', types: 'model', packages: 'chalk cli-table3 node:*' },
  { path: 'src/rpc', imports: 'base gen wire', packages: grpc },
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
    path: 'src/upgrade',
    imports: 'base gen kv/machine node state-machine storage wire',
    packages: 'node:*',
    forbids: deterministic,
  },
  {
    path: 'src/machine-loader',
    imports: 'base state-machine upgrade',
    types: 'node',
    onDemand: 'kv/machine',
    packages: 'node:*',
  },
  {
    path: 'src/snapshots',
    imports: 'base gen input kv/machine model node storage wire',
    onDemand: 'upgrade',
    packages: `${protobuf} modern-tar node:*`,
  },
  { path: 'src/logs', imports: 'base input', packages: 'node:path', forbids: outside },
  {
    path: 'src/offline',
    imports:
      'base gen input kubernetes kv/machine machine-loader node planning/recovery raft snapshots storage upgrade wire',
    packages: 'node:*',
  },
  {
    path: 'src/server',
    imports:
      'base base/poll.ts credentials gen kv kv/machine node planning/members snapshots state-machine transport wire',
    packages: grpc,
  },
  {
    path: 'src/daemon',
    imports:
      'base credentials gen input kv kv/machine machine-loader node proposals raft server state-machine storage transport upgrade',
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
  { path: 'src/client', imports: 'base credentials gen proposals rpc wire', packages: grpc },
  // `assess` reads the clock only if it is given no time.
  { path: 'src/diagnosis', imports: 'base model planning/members', forbids: pure.replace('Date', '') },
  {
    path: 'src/clusters',
    imports: 'base base/poll.ts credentials gen input kubernetes planning/members planning/recovery rpc snapshots',
    types: 'client clusters/raftctl model',
    packages: grpc,
  },
  // The rules of raftctl's own nodes need no connection, so commands may load them at their start.
  {
    path: 'src/clusters/raftctl/diagnosis',
    imports: 'base client diagnosis model planning/members planning/recovery rpc',
    forbids: pure.replace(/Date|Promise/g, ''),
  },
  {
    path: 'src/clusters/raftctl',
    imports: 'base client clusters clusters/raftctl/diagnosis gen model rpc',
    packages: 'node:timers/promises',
  },
  {
    path: 'src/clusters/choosing',
    imports: 'base clusters clusters/raftctl input output',
    types: 'client',
    onDemand: 'client',
    packages: 'node:*',
  },
  {
    path: 'src/operations',
    imports: 'base client clusters credentials diagnosis input model output planning/members snapshots',
    types: 'clusters/raftctl',
    onDemand: 'operations/drill/own-copy.ts',
    packages: 'yaml node:*',
  },
  // The drill loads this file on demand.
  {
    path: 'src/operations/drill/own-copy.ts',
    imports: 'base client clusters credentials daemon machine-loader offline operations planning/recovery',
    packages: 'node:*',
  },
  {
    path: 'src/cli',
    imports: `${ofCommands} base/poll.ts clusters/raftctl credentials kubernetes planning/members rpc`,
    types: 'daemon logs offline',
    packages: '@oclif/core modern-tar yaml node:*',
  },
  { path: 'commands', imports: ofCommands, onDemand: 'logs offline', packages: '@oclif/core' },
  { path: 'commands/node/start.ts', imports: ofCommands, onDemand: 'daemon', packages: '@oclif/core' },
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
