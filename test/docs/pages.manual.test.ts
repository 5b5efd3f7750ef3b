import { describe, expect, test } from 'vitest';
import { describeWith } from '../clusters/describe-with.js';
import { onConsul, settings } from './settings.js';
import { examplesIn, pages, stepsOf } from './shell-examples.js';
import { typeSteps } from './site.js';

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
});
