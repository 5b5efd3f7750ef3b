/** Holds the table of warning codes against its page and the sources. `REWRITE=1` writes the page's tables. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { warningCodes, warningGroups } from '../../src/base/warning-codes.js';
import { checkWarnings } from '../../src/operations/members/engine.js';
import { checkout } from '../harness/environment.js';
import { readSourceTree } from '../tidy/source-tree.js';

const tree = readSourceTree();
const sourcesIn = (folders: RegExp) =>
  [...tree].filter(([file]) => folders.test(file) && file !== 'src/base/warning-codes.ts');
const product = sourcesIn(/^(src|commands)\//);
const captures = (text: string, pattern: RegExp) => [...text.matchAll(pattern)].map((match) => match[1]!);
const codeOf = (id: string) => checkWarnings([{ id, status: 'warn', message: '' }])[0]!.code;

/** Codes that the program raises by name. A code that is only compared, or listed in `explains`, does not count. */
function literalCodes(): string[] {
  const raised = /(?:\bcode: (?:[\w.]+ \? (?:'\w+' : )?)?|\w(?<!includes)\(\s*)$/;
  return product.flatMap(([, text]) =>
    [...text.matchAll(/'(W_\w+)'/g)]
      .filter(({ index }) => raised.test(text.slice(Math.max(0, index - 80), index)))
      .map((match) => match[1]!),
  );
}

/** The checks of a leader whose function calls `warn`, directly or through other functions. */
function leaderChecks(): string[] {
  const declarations = sourcesIn(/^src\/planning\/members\/(?!single-steps)/).flatMap(([, text]) =>
    text.split(/^(?:export )?(?:function\*?|const) /m).slice(1),
  );
  const warning = new Set(['warn']);
  // The loop also visits the names that it adds.
  for (const callee of warning) {
    const callers = declarations.filter((text) => new RegExp(`\\b${callee}\\(`).test(text));
    for (const text of callers) warning.add(/^\w*/.exec(text)![0]);
  }
  const table = tree.get('src/planning/members/checks.ts')!;
  return [...table.matchAll(/^ {2}(\S+): (?:\w+\.)?(\w+),$/gm)]
    .filter(([, , check]) => warning.has(check!))
    .map(([, id]) => id!.replaceAll("'", ''));
}

/** The checks that the command runs itself, in either engine. */
function clientChecks(): string[] {
  return sourcesIn(/^src\/(planning|operations)\/members\//).flatMap(([, text]) => [
    ...captures(text, /\bwarn\(\s*'([a-z-]+)',/g),
    ...(text.includes("'warn'") ? captures(text, /\bid: '([a-z-]+)',\s+status\b/g) : []),
  ]);
}

test('the table has exactly the codes that are raised, by name or by a check that can warn', () => {
  const raised = new Set([...literalCodes(), ...[...leaderChecks(), ...clientChecks()].map(codeOf)]);
  expect(Object.keys(warningCodes).sort()).toEqual([...raised].sort());
});

test('each code is in one group', () => {
  expect(Object.values(warningGroups).flatMap(Object.keys).sort()).toEqual(Object.keys(warningCodes).sort());
});

test('an unknown check of a newer node gets a code from its id', () => {
  expect(codeOf('some-new-check')).toBe('W_SOME_NEW_CHECK');
});

test('the program imports the table only as a type', () => {
  const loads = (text: string) => text.replace(/^(import|export) type [^;]*;/gm, '').includes('/warning-codes.js');
  expect(product.filter(([, text]) => loads(text)).map(([file]) => file)).toEqual([]);
});

test('the tables of docs/warnings.md are up to date; REWRITE=1 writes them', () => {
  const sections = Object.entries(warningGroups).map(([heading, codes]) => {
    const rows = Object.entries(codes).map(([code, meaning]) => `| \`${code}\` | ${meaning} |\n`);
    return `\n## ${heading}\n\n| code | means |\n|---|---|\n${rows.join('')}`;
  });
  const path = join(checkout, 'docs/warnings.md');
  const [introduction] = readFileSync(path, 'utf8').split(/(?<=REWRITE=1\. -->\n)/);
  const page = introduction + sections.join('');
  if (process.env['REWRITE'] === '1') writeFileSync(path, page);
  expect(readFileSync(path, 'utf8')).toBe(page);
});
