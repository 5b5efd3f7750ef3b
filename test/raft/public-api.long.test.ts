import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import ts from 'typescript';
import { describe, expect, test } from 'vitest';
import { checkout } from '../harness/environment.js';
import { apisOf, compilerOptions, type PublicApi, publicApis } from './public-api.js';

/**
 * Compares the package's exports with a reviewed file. After an intended change, run `REWRITE=1 npx vitest run
 * test/raft/public-api.long.test.ts` and read the diff.
 */

const snapshots = {
  raft: 'test/raft/public-api.txt',
  node: 'test/node/public-api.txt',
  client: 'test/client/public-api.txt',
} as const;
const rooms = ['raft', 'node', 'client'] as const;
const apis = publicApis(rooms);

describe.each(rooms)('raftctl/%s', (room) => {
  const api: PublicApi = apis[room];
  const file = join(checkout, snapshots[room]);

  test('is what was reviewed', () => {
    if (process.env['REWRITE'] === '1') writeFileSync(file, api.text);
    expect(api.text).toBe(readFileSync(file, 'utf8'));
  });

  test('has no export that is `any`', () => expect(api.untyped).toEqual([]));

  test('documents every export', () => expect(api.undocumented).toEqual([]));
});

test('the core exports what its users need', () => {
  for (const name of [
    'class RawNode',
    'class MemStorage',
    'interface Ready',
    'interface Storage',
    'interface Message',
  ]) {
    expect(apis.raft.text).toContain(`${name} `);
  }
  expect(apis.raft.text.split('\n\n').length).toBeGreaterThan(80);
});

describe('planted', () => {
  function apiOf(code: string): PublicApi {
    const file = join(checkout, 'src/planted.ts');
    const options = { ...compilerOptions(), types: [] };
    const host = ts.createCompilerHost(options);
    const { getSourceFile } = host;
    host.getSourceFile = (path, version, ...rest) =>
      path === file ? ts.createSourceFile(path, code, version, true) : getSourceFile(path, version, ...rest);
    return apisOf([file], ['planted'], options, host).planted;
  }

  test('an undocumented export or method is found', () => {
    const { undocumented } = apiOf(
      'export const x = 1;\n/** Y. */\nexport class Y { z(): void {} private w(): void {} }',
    );
    expect(undocumented).toEqual(['Y.z', 'x']);
  });

  test('`any` is found, written or inferred', () => {
    const { untyped } = apiOf(
      '/** A. */ export interface A { b: any }\n/** C. */ export const c = JSON.parse("1");\n/** D. */ export type D = "any";',
    );
    expect(untyped).toEqual(['A', 'c']);
  });

  test('a changed signature changes the text', () => {
    const before = apiOf('/** F. */ export function f(a: number): void {}').text;
    expect(before).toBe('function f: (a: number) => void\n');
    expect(apiOf('/** F. */ export function f(a: string): void {}').text).not.toBe(before);
  });
});
