import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { describe, expect, test } from 'vitest';
import { errorCodes } from '../src/base/error-codes.js';
import { checkout } from './harness/environment.js';
import {
  forbiddenGlobals,
  measurements,
  privateInterfaces,
  sharedTestState,
  wallClockReads,
} from './tidy/code-rules.js';
import {
  deadLinks,
  deadPaths,
  errorDocumentation,
  manPages,
  unknownCommands,
  unknownFlags,
} from './tidy/document-rules.js';
import { areas } from './tidy/import-table.js';
import { importCycles, importViolations, loadedPackages } from './tidy/imports.js';
import { productNames } from './tidy/product-names.js';
import { filesBelow, isHandWritten, readSourceTree, type SourceTree } from './tidy/source-tree.js';

/** Checks the project's rules on this checkout. The second suite shows that each rule finds a violation. */
const tree = readSourceTree();
const documentOf = (path: string) => readFileSync(join(checkout, path), 'utf8');
const commands = [...tree.keys()].filter((file) => file.startsWith('commands/'));
const pages = readdirSync(join(checkout, 'man'))
  .filter((file) => file.endsWith('.1'))
  .sort();
const documents = [
  ...readdirSync(checkout),
  ...filesBelow(join(checkout, 'docs')).map((file) => relative(checkout, file)),
  'bench/README.md',
].filter((file) => file.endsWith('.md'));

describe('the checkout', () => {
  test('has files in every area of the import table', () => {
    const empty = areas.filter(
      ({ path }) => ![...tree.keys()].some((file) => file === path || file.startsWith(`${path}/`)),
    );
    expect(empty.map(({ path }) => path)).toEqual([]);
    expect([...tree.keys()].filter(isHandWritten).length).toBeGreaterThan(100);
  });

  test('imports only what the import table allows', () => expect(importViolations(tree)).toEqual([]));

  test('the core loads nothing but the generated messages and their codec', () => {
    expect([...loadedPackages(tree, 'src/raft/index.ts')]).toEqual(['@bufbuild/protobuf']);
  });

  test('uses no global clock, randomness or process where the import table forbids them', () =>
    expect(forbiddenGlobals(tree)).toEqual([]));

  test('measures time with a clock that cannot be set back', () => expect(wallClockReads(tree)).toEqual([]));

  test('has no test that measures time or memory', () => expect(measurements(tree)).toEqual([]));

  test('has no concurrent test that needs to be the current one', () => expect(sharedTestState(tree)).toEqual([]));

  test('has no field `x_bytes` beside a string `x`, because their Java getters would collide', () => {
    const protos = filesBelow(join(checkout, 'proto/raftctl')).map((file) => readFileSync(file, 'utf8'));
    const messages = protos.flatMap((text) => text.split(/^message /m));
    const collides = (message: string) =>
      [...message.matchAll(/string (\w+) =/g)].some(([, name]) => message.includes(` ${name}_bytes =`));
    expect(messages.filter(collides)).toEqual([]);
  });

  test('chooses no behaviour by the name of a product', () => expect(productNames(tree)).toEqual([]));

  test('has no import cycle', () => expect(importCycles(tree)).toEqual([]));

  test('has no two folders that import each other', () => {
    const folderOf = (path: string) => path.replace(/^src\//, '').split('/')[0];
    const edges = areas.flatMap(({ path, imports, types = '', onDemand = '' }) =>
      `${imports} ${types} ${onDemand}`.split(/ +/).map((other) => [folderOf(path), folderOf(other)]),
    );
    const isMutual = ([from, to]: unknown[]) => from !== to && edges.some(([a, b]) => a === to && b === from);
    expect(edges.filter(isMutual)).toEqual([]);
  });

  test('uses only public interfaces of Node and of libraries', () => expect(privateInterfaces(tree)).toEqual([]));

  test('documents every error code once, with its exit code, and no code that does not exist', () => {
    expect(errorDocumentation(documentOf('docs/errors.md'), errorCodes)).toEqual([]);
  });

  test('names only commands that exist', () => {
    const sources = [...tree].filter(([file]) => /^(src|commands)\//.test(file)).map(([, text]) => text);
    const texts = [...sources, ...documents.map(documentOf)];
    expect(texts.flatMap((text) => unknownCommands(text, commands))).toEqual([]);
  });

  test('names only flags that exist', () => {
    const sources = [...tree].filter(([file]) => /^(src|commands)\//.test(file)).map(([, text]) => text);
    const manual = pages.map((page) => documentOf(join('man', page))).join('\n');
    expect(unknownFlags(sources.join('\n'), manual)).toEqual([]);
  });

  test('has a man page for every command', () => {
    expect(commands.length).toBeGreaterThan(0);
    expect(manPages(commands, pages)).toEqual([]);
  });

  test('has up-to-date man pages', () => {
    const check = spawnSync(process.execPath, ['man/generate.js', '--check'], { cwd: checkout, encoding: 'utf8' });
    expect([check.status, check.stderr]).toEqual([0, '']);
  });

  test.each(documents)('%s refers only to files that exist', (path) => {
    const text = documentOf(path);
    expect(text.length).toBeGreaterThan(200);
    expect(deadPaths(text, (named) => existsSync(join(checkout, named)))).toEqual([]);
    expect(deadLinks(text, (link) => existsSync(join(checkout, dirname(path), link)))).toEqual([]);
  });
});

describe('planted violations', () => {
  const stubs = {
    'src/raft/raw-node.ts': '',
    'src/node/ports.ts': '',
    'src/daemon/index.ts': '',
    'src/client/index.ts': '',
  };
  const plant = (files: Record<string, string>): SourceTree => new Map(Object.entries({ ...stubs, ...files }));

  test.each([
    ['a static import', 'src/base/a.ts', "import { x } from '../raft/raw-node.js';"],
    ['an import for its effects', 'src/base/a.ts', "import '../raft/raw-node.js';"],
    ['a type-only import', 'src/base/a.ts', "import type { X } from '../raft/raw-node.js';"],
    ['a dynamic import', 'src/base/a.ts', "const x = await import('../raft/raw-node.js');"],
    ['an export from elsewhere', 'src/base/a.ts', "export * from '../raft/raw-node.js';"],
    ['an import type', 'src/base/a.ts', "let x: import('../raft/raw-node.js').X;"],
    ['require', 'src/base/a.ts', "const x = require('../raft/raw-node.js');"],
    ['a value where only types may be had', 'src/storage/a.ts', "import { x } from '../node/ports.js';"],
    ['types among values', 'src/storage/a.ts', "import { type X } from '../node/ports.js';"],
    ['the server in the client', 'src/client/a.ts', "import type { X } from '../node/ports.js';"],
    ['the daemon, loaded with a command', 'commands/node/start.ts', "import { x } from '../../src/daemon/index.js';"],
    ['the daemon in another command', 'commands/status.ts', "const x = await import('../src/daemon/index.js');"],
    ['a package', 'src/node/a.ts', "import { open } from 'lmdb';"],
    ['a part of a package', 'src/node/a.ts', "import { x } from '@grpc/grpc-js/build/src/x.js';"],
    ['a built-in module', 'src/raft/a.ts', "import { readFile } from 'node:fs';"],
    ['a built-in module without its prefix', 'src/raft/a.ts', "import { readFile } from 'fs';"],
    ['a file that is not there', 'src/raft/a.ts', "import { x } from './b.js';"],
    ['what is named at run time', 'src/node/a.ts', 'const x = await import(path);'],
    ['a file outside of every area', 'src/attic/a.ts', "import { x } from '../raft/raw-node.js';"],
  ])('an import violation is found: %s', (_, file, text) => {
    const found = importViolations(plant({ [file]: text }));
    expect(found).toHaveLength(1);
    expect(found[0]).toContain(`${file}:1 `);
  });

  test('allowed imports are not reported', () => {
    const allowed = {
      'src/storage/a.ts':
        "import type { X } from '../node/ports.js';\nimport { open } from 'lmdb';\nimport { join } from 'node:path';",
      'src/node/a.ts': "import { x } from '../raft/raw-node.js';\nimport type { Y } from './ports.js';",
      'commands/node/start.ts': "const x = await import('../../src/daemon/index.js');",
      'commands/status.ts': "import { x } from '../src/client/index.js';",
    };
    expect(importViolations(plant(allowed))).toEqual([]);
  });

  test('a package that is imported indirectly is found', () => {
    const detour = plant({ 'src/raft/index.ts': "export { x } from './b.js';", 'src/raft/b.ts': "import 'lmdb';" });
    expect([...loadedPackages(detour, 'src/raft/index.ts')]).toEqual(['lmdb']);
  });

  test.each([
    'const b = Buffer.alloc(1);',
    'const e = process.env;',
    "console.log('x');",
    'export function f(): Promise<void> { return g(); }',
    'export async function f() {}',
    'setTimeout(f, 1);',
    'const t = new Date();',
    'const t = Date.now();',
    'const t = performance.now();',
    'const r = Math.random();',
    'const o = { Date };',
  ])('a forbidden global is found in the core: %s', (text) => {
    expect(forbiddenGlobals(plant({ 'src/raft/a.ts': text }))).not.toEqual([]);
  });

  test('a local name or a member is not taken for a global', () => {
    const text = 'export function f(process: () => void, x: { Date: number }) { process(); return x.Date; }';
    expect(forbiddenGlobals(plant({ 'src/raft/a.ts': text }))).toEqual([]);
  });

  test('a concurrent test that polls with the imported `expect` is found', () => {
    const body = "test.concurrent('a', () => expect.poll(f).toBe(1));";
    const files = plant({
      'test/a.test.ts': `import { expect, test } from 'vitest';\n${body}`,
      'test/b.test.ts': `import { test } from 'vitest';\n${body.replace('()', '({ expect })')}`,
    });
    expect(sharedTestState(files)).toEqual([expect.stringContaining('test/a.test.ts')]);
  });

  test.each([
    'expect(performance.now() - startMs).toBeLessThan(100);',
    'expect(Date.now() - started).toBeLessThan(100);',
    'const before = process.memoryUsage().heapUsed;',
  ])('a measurement is found, except in a campaign: %s', (text) => {
    const files = plant({ 'test/a.test.ts': text, 'test/b.campaign.test.ts': text, 'test/c.test.ts': '' });
    expect(measurements(files, { 'test/c.test.ts': 'nothing' })).toEqual([
      expect.stringContaining('test/a.test.ts measures'),
      'test/c.test.ts needs no exception',
    ]);
  });

  test('a deadline by the wall clock is found', () => {
    const files = plant({ 'src/cli/a.ts': 'const deadlineMs = Date.now() + 1;', 'src/cli/b.ts': '' });
    expect(wallClockReads(files, { 'src/cli/b.ts': 'nothing' })).toEqual([
      'src/cli/a.ts follows the wall clock',
      'src/cli/b.ts does not read the wall clock',
    ]);
  });

  test('the name of a product is found in code for every kind, but not in a sentence or in its own folder', () => {
    const files = plant({
      'src/cli/a.ts':
        "import '../clusters/nomad/kind.js'; if (kind === 'vault' || view.isEtcd) env['CONSUL_HTTP_ADDR'];",
      'src/diagnosis/b.ts': "const text = 'etcd keeps no history'; // As etcd does.",
      'src/clusters/etcd/c.ts': "const name = 'etcd';",
    });
    expect(productNames(files, { 'src/diagnosis/b.ts': 'nothing' })).toEqual([
      ...['../clusters/nomad/kind.js', 'vault', 'isEtcd', 'CONSUL_HTTP_ADDR'].map(
        (name) => `src/cli/a.ts names a product: ${name}`,
      ),
      'src/diagnosis/b.ts needs no exception',
    ]);
  });

  test('an error code that is documented never, twice, wrongly, or that does not exist is found', () => {
    const table = { E_A: { exit: 1 }, E_B: { exit: 2 }, E_C: { exit: 3 } };
    const text = '### E_A\nExit code: 1\n### E_B\nExit code: 1\n### E_D\nExit code: 1\n### E_A\nExit code: 1\n';
    expect(errorDocumentation(text, table)).toEqual([
      'E_A is documented 2 times',
      'E_B is documented with another exit code than 2',
      'E_C is documented 0 times',
      'E_D is documented and does not exist',
    ]);
  });

  test('a command without a man page, and a page without a command, are found', () => {
    const commands = ['commands/status.ts', 'commands/member/change/index.ts', 'commands/member/change/leave.ts'];
    const pages = ['raftctl.1', 'raftctl-status.1', 'raftctl-member-change.1', 'raftctl-top.1'];
    expect(manPages(commands, pages)).toEqual([
      'raftctl-member-change-leave.1 is missing',
      'raftctl-top.1 belongs to no command',
    ]);
  });

  test('a command that does not exist is found', () => {
    const files = ['commands/status.ts', 'commands/node/start.ts'];
    const text = 'raftctl status, raftctl node start, no raftctl node; raftctl node reset; raftctl recover --help';
    expect(unknownCommands(text, files)).toEqual([
      'there is no command raftctl node reset',
      'there is no command raftctl recover',
    ]);
  });

  test('a flag that does not exist is found', () => {
    const text = 'hint: with --confirm, a larger --log-bytes-max or --; well--known';
    expect(unknownFlags(text, '\\fB\\-\\-confirm\\fR and \\-\\-log\\-size\\-max')).toEqual([
      'there is no flag --log-bytes-max',
    ]);
  });

  test('a type import that closes a cycle is found', () => {
    const files = plant({ 'src/cli/a.ts': "import type { B } from './b.js';", 'src/cli/b.ts': "import './a.js';" });
    expect(importCycles(files)).toEqual(['src/cli/a.ts -> src/cli/b.ts -> src/cli/a.ts']);
  });

  test.each([
    "Reflect.get(server, 'http2Servers');",
    'Object.getOwnPropertySymbols(session);',
    'Object.setPrototypeOf(a, b);',
    'socket._handle.readStop();',
    "socket['_handle'];",
    'Server.prototype.start = start;',
    "setFlagsFromString('--no-opt');",
    "import { x } from '@grpc/grpc-js/build/src/server-call.js';",
  ])('the use of a private interface is found: %s', (text) => {
    expect(privateInterfaces(plant({ 'src/daemon/a.ts': text }), {})).toHaveLength(1);
    expect(privateInterfaces(plant({ 'src/daemon/a.ts': text }), { 'src/daemon/a.ts': 'a reason' })).toEqual([]);
  });

  test('a source file that a document names and that does not exist is found', () => {
    expect(deadPaths('`src/a.ts` and `src/b.ts`', (path) => path === 'src/a.ts')).toEqual(['src/b.ts does not exist']);
  });

  test('a dead link is found', () => {
    const text = '[a](a.md) [b](b.md#part) [web](https://example.org)';
    expect(deadLinks(text, (link) => link === 'a.md')).toEqual(['link to b.md leads nowhere']);
  });
});
