/** Reads the examples of the pages, without a cluster. The campaign `manual` runs them. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { checkout } from '../harness/environment.js';
import { refusalsIn } from '../help/parse-example.js';
import { settings } from './settings.js';
import { examplesIn, pages, stepsOf } from './shell-examples.js';

const textOf = (page: string) => readFileSync(join(checkout, page), 'utf8');

test.each(pages)('the examples of %s parse, and fit their setting', async (page) => {
  // Exit code 2 is a usage error, which the page shows on purpose.
  const examples = examplesIn(textOf(page)).filter(({ exit }) => exit !== 2);
  expect(await refusalsIn(examples.map(({ command }) => command))).toEqual([]);
  expect(() => stepsOf(page)).not.toThrow();
});

test('the README links to every page, and every setting has a page', () => {
  const index = textOf('README.md');
  expect(pages.filter((page) => page !== 'README.md' && !index.includes(`(${page})`))).toEqual([]);
  expect(pages).toEqual(expect.arrayContaining(Object.keys(settings)));
});

describe('planted mistakes', () => {
  test.each(['    raftctl status', '```\nraftctl status\n```'])('the unmarked example %j is refused', (text) => {
    expect(() => examplesIn(text)).toThrow('sh or console block');
  });

  test('an excuse without an example is refused', () => {
    expect(() => stepsOf('README.md', { excused: { 'make coffee': 'too slow' } })).toThrow('has no example');
  });
});
