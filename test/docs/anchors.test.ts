import { globSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { checkout } from '../harness/environment.js';
import { fencedBlock } from './shell-examples.js';

const proseOf = (page: string) => readFileSync(join(checkout, page), 'utf8').replace(fencedBlock, '');

/** The anchors that GitHub gives to the headings of a page. */
function anchorsOf(page: string): string[] {
  const headings = proseOf(page).match(/(?<=^#+ ).*/gm) ?? [];
  return headings.map((heading) =>
    heading
      .toLowerCase()
      .replace(/[^\w -]/g, '')
      .replaceAll(' ', '-'),
  );
}

test('every link to a section finds its heading', () => {
  const links = globSync(['*.md', '{docs,bench}/**/*.md'], { cwd: checkout }).flatMap((page) =>
    [...proseOf(page).matchAll(/\]\(([^):#\s]+\.md)?#([^)]+)\)/g)].map(([, path, anchor = '']) => ({
      page,
      target: path === undefined ? page : join(dirname(page), path),
      anchor,
    })),
  );
  expect(links.length).toBeGreaterThan(0);
  expect(links.filter(({ target, anchor }) => !anchorsOf(target).includes(anchor))).toEqual([]);
});
