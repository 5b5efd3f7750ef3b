/** `npm run picture`: runs docs/first-cluster.md on real nodes, and draws the plan that the terminal showed. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { binary } from '../../harness/binary.js';
import { settings } from '../settings.js';
import { stepsOf } from '../shell-examples.js';
import { typeSteps } from '../site.js';

const [columnPx, rowPx, marginPx] = [7.8, 16, 14];
/** SVG attributes for the terminal's style codes. Any other code ends the style. */
const styles: Readonly<Record<string, string>> = {
  1: ' font-weight="bold" fill="#fff"',
  2: ' fill="#8b949e"',
  31: ' fill="#ff7b72"',
  33: ' fill="#e3b341"',
};

function draw(line: string, row: number): string {
  const escaped = line.replaceAll('&', '&amp;').replaceAll('<', '&lt;');
  const spans = `0m${escaped}`.split('\u001b[').map((part) => {
    const [, code = '', text] = /^(\d+)m(.*)/.exec(part) ?? [];
    return code in styles ? `<tspan${styles[code]}>${text}</tspan>` : text;
  });
  return `<text x="${marginPx}" y="${marginPx + rowPx * (row + 0.75)}" xml:space="preserve">${spans.join('')}</text>`;
}

// The plan depends on the leader.
const page = 'docs/first-cluster.md';
const before = { ...settings[page]?.before, 'kv put': 'raftctl leader transfer 1' };
const shown = await typeSteps(stepsOf(page, { ...settings[page], before }));
const plan = shown.split(/^\$ /m).find((step) => /^raftctl member change .*--dry-run/.test(step));
if (plan === undefined) throw new Error(`${page} has no dry run of a member change`);
const lines = `$ \u001b[1m${plan}`.trimEnd().split('\n');
const [width, height] = [80 * columnPx + 2 * marginPx, lines.length * rowPx + 2 * marginPx];
writeFileSync(
  join(binary, '../../docs/member-change.svg'),
  `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}">
<title>The plan of a member change</title>
<rect width="100%" height="100%" rx="8" fill="#161b22"/>
<g font-family="Menlo, Consolas, 'DejaVu Sans Mono', monospace" font-size="13" fill="#c9d1d9">
${lines.map(draw).join('\n')}
</g>
</svg>
`,
);
