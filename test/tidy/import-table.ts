/** The import table: which area may import what. The tidy test checks every import against it. */

/** How an area may import another. `types`: only by `import type`. `dynamic`: only by `await import()`. */
export type ImportForm = 'any' | 'types' | 'dynamic';

/** A part of the source tree, and what it may use. */
export interface Area {
  /** A folder or a file, relative to the checkout. */
  readonly path: string;
  /** Other areas by their path. An area may always import itself. */
  readonly areas: Readonly<Record<string, ImportForm>> | 'all';
  /** Packages of package.json and built-in modules; `node:*` stands for all built-in ones, `*` for everything. */
  readonly packages: readonly string[];
  /** Globals that the area must not use. It gets clocks, timers and randomness as parameters. */
  readonly forbiddenGlobals: readonly string[];
  /** Whether the area must not use `async` and `await`. */
  readonly synchronous?: true;
}

const any = 'any';
const types = 'types';

const timers = ['setTimeout', 'setInterval', 'setImmediate', 'queueMicrotask'];
const outside = ['process', 'console', 'fetch', 'globalThis'];
const timeAndChance = ['Date', 'performance', 'Math.random', 'crypto', ...timers];

export const areas: readonly Area[] = [
  { path: 'src/base', areas: {}, packages: [], forbiddenGlobals: [...timeAndChance, ...outside] },
  {
    path: 'src/gen',
    areas: {},
    packages: ['@bufbuild/protobuf', '@grpc/grpc-js'],
    forbiddenGlobals: [],
  },
  {
    path: 'src/raft',
    areas: { 'src/base': any, 'src/gen': any },
    packages: ['@bufbuild/protobuf'],
    forbiddenGlobals: [...timeAndChance, ...outside, 'Buffer', 'Promise'],
    synchronous: true,
  },
  {
    path: 'src/planning/members',
    areas: { 'src/base': any, 'src/gen': any, 'src/raft': types },
    packages: [],
    forbiddenGlobals: [...timeAndChance, ...outside, 'Buffer', 'Promise'],
    synchronous: true,
  },
  {
    path: 'src/node',
    areas: { 'src/base': any, 'src/gen': any, 'src/raft': any, 'src/planning/members': any, 'src/wire': any },
    // Built-in modules only for checksums.
    packages: ['@bufbuild/protobuf', 'node:crypto', 'node:zlib'],
    forbiddenGlobals: ['Date', 'performance', 'Math.random', 'crypto', 'setTimeout', 'setInterval', ...outside],
  },
  {
    path: 'src/planning/recovery',
    areas: { 'src/base': any, 'src/gen': any, 'src/raft': any },
    // Only for checksums.
    packages: ['node:crypto'],
    // It parses the dates that it is given.
    forbiddenGlobals: ['Date.now', 'performance', 'Math.random', 'crypto', ...timers, ...outside, 'Buffer', 'Promise'],
    synchronous: true,
  },
  // Makes certificates and tokens. The commands write them to files.
  {
    path: 'src/credentials',
    areas: { 'src/base': any },
    packages: ['node:crypto', 'node:net'],
    forbiddenGlobals: ['performance', 'Math.random', ...timers, ...outside, 'Promise'],
    synchronous: true,
  },
  { path: 'src/input', areas: { 'src/base': any }, packages: ['node:*'], forbiddenGlobals: ['console'] },
  {
    path: 'src/wire',
    areas: { 'src/gen': any },
    packages: ['@bufbuild/protobuf', 'node:buffer', 'node:zlib'],
    forbiddenGlobals: [...timeAndChance, ...outside, 'Promise'],
    synchronous: true,
  },
  {
    path: 'src/storage',
    areas: { 'src/base': any, 'src/gen': any, 'src/input': any, 'src/raft': any, 'src/node': types, 'src/wire': any },
    packages: ['lmdb', '@bufbuild/protobuf', 'node:*'],
    forbiddenGlobals: ['console'],
  },
  {
    path: 'src/library/file-storage',
    areas: { 'src/base': any, 'src/raft': any, 'src/storage': any },
    packages: ['@bufbuild/protobuf', 'node:*'],
    forbiddenGlobals: ['console'],
  },
  {
    path: 'src/library/storage-tests',
    areas: { 'src/raft': any },
    packages: ['node:*'],
    forbiddenGlobals: [...timeAndChance, ...outside],
  },
  {
    path: 'src/transport',
    areas: { 'src/base': any, 'src/gen': any, 'src/node': types, 'src/wire': any },
    packages: ['@grpc/grpc-js', '@bufbuild/protobuf', 'node:*'],
    forbiddenGlobals: ['console'],
  },
  {
    path: 'src/state-machine',
    areas: { 'src/kv/machine': any, 'src/base': any, 'src/gen': any, 'src/node': types, 'src/wire': any },
    // Built-in modules only to check UTF-8, and for checksums.
    packages: ['@bufbuild/protobuf', 'node:buffer', 'node:zlib'],
    forbiddenGlobals: [...timeAndChance, ...outside, 'Promise'],
    synchronous: true,
  },
  {
    path: 'src/offline/upgrade',
    areas: {
      'src/kv/machine': any,
      'src/base': any,
      'src/gen': any,
      'src/node': any,
      'src/state-machine': any,
      'src/storage': any,
      'src/wire': any,
    },
    packages: ['node:*'],
    forbiddenGlobals: [...timeAndChance, ...outside],
  },
  {
    path: 'src/daemon',
    areas: {
      'src/offline/upgrade': any,
      'src/input': any,
      'src/base': any,
      'src/gen': any,
      'src/raft': any,
      'src/planning/members': any,
      'src/planning/recovery': any,
      'src/node': any,
      'src/storage': any,
      'src/transport': any,
      'src/state-machine': any,
      'src/credentials': any,
      'src/server': any,
      'src/kv': any,
      'src/kv/machine': any,
    },
    packages: ['@grpc/grpc-js', 'pino', '@prometheus-io/client', 'yaml', 'node:*'],
    forbiddenGlobals: ['console'],
  },
  {
    path: 'src/library/node',
    areas: { 'src/base': any, 'src/gen': any, 'src/node': types, 'src/state-machine': any, 'src/daemon': any },
    packages: ['node:events', 'node:timers/promises'],
    forbiddenGlobals: outside,
  },
  {
    path: 'src/client',
    areas: { 'src/base': any, 'src/gen': any, 'src/credentials': any },
    packages: ['@grpc/grpc-js', '@bufbuild/protobuf', 'node:*'],
    forbiddenGlobals: ['console'],
  },
  {
    path: 'src/clusters/etcd',
    areas: {
      'src/cli': 'dynamic',
      'src/clusters': any,
      'src/base': any,
      'src/gen': any,
      'src/client': any,
      'src/planning/members': any,
    },
    packages: ['@grpc/grpc-js', 'node:*'],
    forbiddenGlobals: ['console'],
  },
  {
    path: 'src/server',
    areas: {
      'src/base': any,
      'src/credentials': any,
      'src/daemon': any,
      'src/gen': any,
      'src/kv': any,
      'src/kv/machine': any,
      'src/node': any,
      'src/planning/members': any,
      'src/state-machine': any,
      'src/transport': any,
      'src/wire': any,
    },
    packages: ['@grpc/grpc-js', '@grpc/reflection', '@grpc/proto-loader', '@bufbuild/protobuf', 'protobufjs', 'node:*'],
    forbiddenGlobals: ['console'],
  },
  {
    path: 'src/kv',
    areas: {
      'src/base': any,
      'src/gen': any,
      'src/node': any,
      'src/server': any,
      'src/state-machine': any,
      'src/kv/machine': any,
      'src/wire': any,
    },
    packages: ['@grpc/grpc-js', '@bufbuild/protobuf', 'node:*'],
    forbiddenGlobals: ['console'],
  },
  {
    path: 'src/kv/machine',
    areas: { 'src/base': any, 'src/gen': any, 'src/node': types, 'src/state-machine': any, 'src/wire': any },
    packages: ['@bufbuild/protobuf', 'node:buffer', 'node:zlib'],
    forbiddenGlobals: [...timeAndChance, ...outside, 'Promise'],
    synchronous: true,
  },
  {
    path: 'src/offline',
    areas: {
      'src/kv/machine': any,
      'src/base': any,
      'src/daemon': any,
      'src/gen': any,
      'src/input': any,
      'src/node': any,
      'src/offline/upgrade': any,
      'src/planning/members': any,
      'src/planning/recovery': any,
      'src/raft': any,
      'src/state-machine': any,
      'src/storage': any,
    },
    packages: ['node:*'],
    forbiddenGlobals: ['console'],
  },
  {
    path: 'src/diagnosis',
    areas: {
      'src/planning/recovery': any,
      'src/base': any,
      'src/cli': any,
      'src/client': any,
      'src/planning/members': any,
    },
    packages: ['node:*'],
    forbiddenGlobals: ['console'],
  },
  {
    path: 'src/clusters',
    areas: { 'src/base': any, 'src/client': any, 'src/planning/members': any },
    packages: [],
    forbiddenGlobals: ['console'],
  },
  { path: 'src/cli/load', areas: { 'src/base': any }, packages: [], forbiddenGlobals: ['console'] },
  {
    path: 'src/cli',
    areas: {
      'src/offline': types,
      'src/daemon': types,
      'src/diagnosis': any,
      'src/clusters': any,
      'src/clusters/etcd': any,
      'src/input': any,
      'src/base': any,
      'src/client': any,
      'src/cli/load': any,
      'src/planning/members': any,
      'src/planning/recovery': any,
      'src/credentials': any,
    },
    packages: ['@oclif/core', 'chalk', 'cli-table3', 'modern-tar', 'yaml', 'node:*'],
    forbiddenGlobals: ['console'],
  },
  {
    path: 'commands',
    areas: { 'src/base': any, 'src/cli': any, 'src/client': any, 'src/diagnosis': any },
    packages: ['@oclif/core'],
    forbiddenGlobals: ['console'],
  },
  {
    path: 'commands/node/start.ts',
    areas: { 'src/base': any, 'src/cli': any, 'src/client': any, 'src/diagnosis': any, 'src/daemon': 'dynamic' },
    packages: ['@oclif/core'],
    forbiddenGlobals: ['console'],
  },
  // Commands that work on stopped nodes load LMDB only when they run.
  {
    path: 'commands/recover',
    areas: {
      'src/base': any,
      'src/cli': any,
      'src/client': any,
      'src/diagnosis': any,
      'src/planning/recovery': any,
      'src/offline': 'dynamic',
    },
    packages: ['@oclif/core'],
    forbiddenGlobals: ['console'],
  },
  {
    path: 'commands/offline',
    areas: { 'src/base': any, 'src/cli': any, 'src/client': any, 'src/diagnosis': any, 'src/offline': 'dynamic' },
    packages: ['@oclif/core'],
    forbiddenGlobals: ['console'],
  },
  {
    path: 'commands/node/reset.ts',
    areas: { 'src/base': any, 'src/cli': any, 'src/client': any, 'src/diagnosis': any, 'src/offline': 'dynamic' },
    packages: ['@oclif/core'],
    forbiddenGlobals: ['console'],
  },
  {
    path: 'commands/playground.ts',
    areas: { 'src/base': any, 'src/cli': any, 'src/offline': 'dynamic' },
    packages: ['@oclif/core'],
    forbiddenGlobals: ['console'],
  },
  {
    path: 'commands/node/unfence.ts',
    areas: { 'src/base': any, 'src/cli': any, 'src/offline': 'dynamic' },
    packages: ['@oclif/core'],
    forbiddenGlobals: ['console'],
  },
  {
    path: 'commands/snapshot',
    areas: { 'src/base': any, 'src/cli': any, 'src/client': any, 'src/diagnosis': any, 'src/offline': 'dynamic' },
    packages: ['@oclif/core'],
    forbiddenGlobals: ['console'],
  },
  {
    path: 'commands/snapshot/restore',
    areas: {
      'src/base': any,
      'src/cli': any,
      'src/client': any,
      'src/diagnosis': any,
      'src/planning/recovery': any,
      'src/offline': 'dynamic',
    },
    packages: ['@oclif/core'],
    forbiddenGlobals: ['console'],
  },
  {
    path: 'commands/check',
    areas: {
      'src/base': any,
      'src/cli': any,
      'src/client': any,
      'src/diagnosis': any,
      'src/cli/load': any,
      'src/offline': 'dynamic',
    },
    packages: ['@oclif/core'],
    forbiddenGlobals: ['console'],
  },
  { path: 'bin', areas: { 'src/cli': any }, packages: ['node:*'], forbiddenGlobals: ['console'] },
  { path: 'bench', areas: 'all', packages: ['*'], forbiddenGlobals: ['console'] },
  { path: 'test', areas: 'all', packages: ['*'], forbiddenGlobals: ['console'] },
  // Examples import the package by its name, as users do.
  { path: 'docs/examples/client', areas: {}, packages: ['raftctl', 'etcd3', 'node:events'], forbiddenGlobals: [] },
  { path: 'docs/examples', areas: {}, packages: ['raftctl'], forbiddenGlobals: [...timeAndChance, ...outside] },
  { path: 'docs/examples/node', areas: {}, packages: ['raftctl', 'node:*'], forbiddenGlobals: [] },
];

/** The area with the longest path that contains the file. */
export function areaOf(file: string): Area | undefined {
  return areas
    .filter((area) => file === area.path || file.startsWith(`${area.path}/`))
    .reduce<Area | undefined>((best, area) => (best && best.path.length > area.path.length ? best : area), undefined);
}
