import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import ts from 'typescript';
import { describe, expect, test } from 'vitest';
import { checkout } from '../harness/environment.js';
import { apisOf, compilerOptions, libraryApis, type PublicApi } from './library.js';

const apis = libraryApis();

describe.each(Object.entries(apis))('%s', (_, api) => {
  test('has no export that is `any`', () => expect(api.untyped).toEqual([]));

  test('documents every export', () => expect(api.undocumented).toEqual([]));
});

describe('the names of raft-core.md', () => {
  const { lines } = apis['raftctl/raft']!;

  /** Whether the core exports `RawNode`, or has the member `RawNode.tick`. A constructor may declare that. */
  function isExported(name: string): boolean {
    const [type, member] = name.split('.');
    const body = member === undefined ? '' : String.raw`.*(?:\{ (?:static |get )*|readonly )${member}\b`;
    return lines.some((line) => new RegExp(String.raw`^\w+ ${type}\b${body}`).test(line));
  }

  /** Names in the last column that are not exported, each with its row. */
  function missing(page: string): string[] {
    const rows = page.split('\n').filter((line) => line.startsWith('| ') && !line.startsWith('| raft-rs'));
    return rows.flatMap((row) => {
      const cell = row.slice(0, -2).split(' | ').at(-1) ?? '';
      return [...cell.matchAll(/`([A-Za-z_.]+)`/g)].flatMap(([, name = '']) =>
        isExported(name) ? [] : `${name} in ${row}`,
      );
    });
  }

  const page = readFileSync(join(checkout, 'docs/library/raft-core.md'), 'utf8');
  const names = page.split(/^## /m).find((section) => section.startsWith('Names')) ?? '';

  test('every name that raft-core.md maps to is exported', () => {
    expect(names).toContain('| `RawNode.');
    expect(missing(names)).toEqual([]);
  });

  test('a missing name is reported', () => {
    const planted = '| raft-rs | here |\n|---|---|\n| `a` | `RawNode.fly`, `RawNode.tick`, `Nothing` |\n';
    expect(missing(planted).map((one) => one.split(' ')[0])).toEqual(['RawNode.fly', 'Nothing']);
  });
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

  test('a changed signature loses its line', () => {
    const before = apiOf('/** F. */ export function f(a: number): void {}').lines;
    expect(before).toEqual(['function f: (a: number) => void']);
    expect(apiOf('/** F. */ export function f(a: string): void {}').lines).not.toContain(before[0]);
  });

  test('a new member of an interface, a class or a union loses no line', () => {
    const linesOf = (member: string, word: string) =>
      apiOf(`export interface A { a: 1; ${member} } export class B { a = 1; ${member} } export type C = 1 | 2 ${word};`)
        .lines;
    const [before, after] = [linesOf('', ''), linesOf('b?: 2', '| 3')];
    expect(after).toEqual(expect.arrayContaining([...before]));
    expect(after).toHaveLength(before.length + 3);
  });
});
