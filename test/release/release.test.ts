/** A program that works with a release must work with this build. No test writes the files of this folder. */
import { execFile } from 'node:child_process';
import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, describe, expect, test } from 'vitest';
import { checkout, cleanEnvironment } from '../harness/environment.js';
import { readSourceTree } from '../tidy/source-tree.js';
import { withImpliedLines } from './implied.js';
import { losses } from './losses.js';
import { releases } from './releases.js';

const read = (path: string) => readFileSync(join(checkout, path), 'utf8');
const linesOf = (text: string) => text.trimEnd().split('\n');

describe('this build', () => {
  const released = releases.flatMap(({ version }) => withImpliedLines(linesOf(read(`test/release/${version}.txt`))));
  let current: string[];

  beforeAll(async () => {
    const options = { env: cleanEnvironment(tmpdir()), maxBuffer: Infinity };
    const { stdout } = await promisify(execFile)(
      process.execPath,
      [join(checkout, 'dist/test/release/run.js')],
      options,
    );
    current = withImpliedLines(linesOf(stdout));
  });

  test('has each released line, or except.txt has its upgrade step', () => {
    const [exceptions, changelog] = [read('test/release/except.txt'), read('CHANGELOG.md')];
    expect(losses({ released, current, exceptions, changelog })).toEqual([]);
  });

  test('has no new JSON field of an unknown type, which could lose its content unseen', () => {
    expect(current.filter((line) => /^json .*: .*\bunknown$/.test(line) && !released.includes(line))).toEqual([]);
  });

  test('declares each kind that a command sets', () => {
    const undeclared = [...readSourceTree()].flatMap(([file, text]) => {
      const command = /^commands\/(.*)\.ts$/.exec(file)?.[1]?.replaceAll('/', ' ');
      const kinds = command === undefined ? [] : (text.match(/(?<=\bkind = ')\w+/g) ?? []);
      const needed = kinds.flatMap((kind) => [`command ${command}: kind ${kind}`, `json ${kind} .: object`]);
      return needed.filter((line) => !current.includes(line));
    });
    expect(undeclared).toEqual([]);
  });
});

test.each(releases)('the file of $version is as it was released', ({ version, sha256 }) => {
  expect(hash('sha256', read(`test/release/${version}.txt`))).toBe(sha256);
});

describe('a comparison', () => {
  const changelog = '- Use `--new`, and\n  quote it.\n';
  const compare = (current: string[], exceptions = '') =>
    losses({ released: ['a', 'b'], current, exceptions, changelog });

  test('accepts new lines, and names lost ones', () => {
    expect(compare(['a', 'b', 'c'])).toEqual([]);
    expect(compare(['a', 'c'])).toEqual(['lost: b']);
  });

  test('accepts a loss with an upgrade step of the changelog', () => {
    expect(compare([], '# A comment.\n\nstep: Use `--new`, and quote it.\na\nb\n')).toEqual([]);
    expect(compare(['a'], 'step: Use `--other`.\nb\n')).toEqual(['CHANGELOG.md lacks the step: Use `--other`.']);
    expect(compare(['a'], 'b\n')).toEqual(['except.txt has no upgrade step before: b', 'lost: b']);
  });

  test('refuses an exception that would hide a later loss', () => {
    expect(compare(['a', 'b'], 'step: Use `--new`\nb\n')).toEqual(['except.txt has a line that is not lost: b']);
  });
});

describe('an addition', () => {
  const lostBy = (released: string[], added: string) =>
    losses({
      released: withImpliedLines(released),
      current: withImpliedLines([...released, added]),
      exceptions: '',
      changelog: '',
    });

  test('of a default is refused, unless the flag is new', () => {
    const released = ['command a b: --gzip', 'command a b: --keep VALUE'];
    expect(lostBy(released, 'command a b: --gzip default true')).toEqual(['lost: command a b: --gzip has no default']);
    expect(lostBy(released, 'command a b: --keep default 7')).toEqual(['lost: command a b: --keep has no default']);
    expect(lostBy(released, 'command a b: --keep-daily default 7')).toEqual([]);
  });

  test('of a required member is refused, if programs implement the interface', () => {
    const [codec, result] = ['library x interface Codec', 'library x interface WriteResult'];
    const released = [codec, `${codec} { encode(): void }`, result];
    expect(lostBy(released, `${codec} { close(): void }`)).toEqual([`lost: ${codec} needs encode`]);
    expect(lostBy(released, `${codec} { close?(): void }`)).toEqual([]);
    expect(lostBy(released, `${result} { readonly term: number }`)).toEqual([]);
  });
});
