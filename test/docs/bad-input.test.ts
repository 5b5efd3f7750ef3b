import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { targets } from '../fuzz/targets.js';

const root = join(import.meta.dirname, '../..');
const text = readFileSync(join(root, 'docs/internals/bad-input.md'), 'utf8');
const rows = [...text.matchAll(/^\| (\d+) \| (.*) \|$/gm)].map(([, number, rest = '']) => {
  const tests = [...rest.matchAll(/`(test\/[^`]+\.ts)` “([^”]+)”/g)].map(([, file = '', title = '']) => ({
    file,
    title,
  }));
  // Every test file in a row must come with a title.
  return { number: Number(number), rest, tests, files: rest.match(/test\/[\w/-]+\.test\.ts/g)?.length ?? 0 };
});

test('the table of bad input is complete and in order', () => {
  expect(rows.map(({ number }) => number)).toEqual(Array.from({ length: 45 }, (_, at) => at + 1));
});

test.each(rows)('row $number cites tests that exist', ({ rest, tests, files }) => {
  expect(tests).toHaveLength(files);
  if (tests.length === 0) expect(rest).toContain('does not apply: ');
  for (const { file, title } of tests) {
    expect(existsSync(join(root, file)), file).toBe(true);
    expect(readFileSync(join(root, file), 'utf8'), file).toContain(title);
  }
});

test('every fuzz target is documented', () => {
  const both = text + readFileSync(join(root, 'docs/internals/bad-input-command-line.md'), 'utf8');
  for (const target of Object.keys(targets)) expect(both).toContain(`| \`${target}\` |`);
});
