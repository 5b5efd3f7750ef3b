import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { describeWith } from '../clusters/describe-with.js';
import { checkout } from '../harness/environment.js';
import { onConsul, settings } from './settings.js';
import { examplesIn, stepsOf } from './shell-examples.js';
import { typeSteps } from './site.js';

const manual = globSync('docs/**/*.md', { cwd: checkout });
const pages = ['README.md', ...manual];

function testExamples(some: readonly string[]): void {
  // Much of a page's time is spent waiting for elections, so two run at once.
  test.concurrent.each(some.filter((page) => stepsOf(page).length > 0))('the examples of %s work', async (page) => {
    await typeSteps(stepsOf(page));
  });
}

const needing = (program?: string) => pages.filter((page) => settings[page]?.needs === program);

testExamples(needing());
describeWith('etcd', 'on etcd', () => testExamples(needing('etcd')));
for (const program of ['vault', 'nomad'] as const) {
  describeWith(program, `on ${program}`, () => testExamples(needing(program)));
}
describeWith('consul', 'on consul', () => {
  test('the examples of Nomad work', () => typeSteps(stepsOf('docs/nomad-consul.md', onConsul)));
});

test('the README links to every page, and every setting has a page', () => {
  const index = readFileSync(join(checkout, 'README.md'), 'utf8');
  expect(manual.filter((page) => !index.includes(`(${page})`))).toEqual([]);
  expect(pages).toEqual(expect.arrayContaining(Object.keys(settings)));
});

describe('planted mistakes', () => {
  test.each([
    ['sh', 'true\nraftctl status --no-such-flag\ntrue'],
    ['sh', 'false && true\ntrue'],
    ['sh', 'false | cat'],
    ['sh', 'for step in false true; do\n  ssh desk $step\ndone'],
    ['sh', 'true # (exit 4)'],
    ['console', '$ true\n$ false\nok'],
  ])('a %s block with %j fails', async (language, body) => {
    await expect(typeSteps(examplesIn(`\`\`\`${language}\n${body}\n\`\`\``))).rejects.toThrow('last command failed');
  });

  test.each(['    raftctl status', '```\nraftctl status\n```'])('the unmarked example %j is refused', (text) => {
    expect(() => examplesIn(text)).toThrow('sh or console block');
  });

  test('an excuse without an example is refused', () => {
    expect(() => stepsOf('README.md', { excused: { 'make coffee': 'too slow' } })).toThrow('has no example');
  });
});
