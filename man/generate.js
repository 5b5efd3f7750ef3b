#!/usr/bin/env node
// Writes the man pages from oclif.manifest.json. The build runs this script, and only raftctl.1 is committed.
// With `--check` it only reports pages that are out of date.
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('..', import.meta.url));
const read = (path) => readFileSync(join(root, path), 'utf8');
const program = JSON.parse(read('package.json'));
const commands = Object.values(JSON.parse(read('oclif.manifest.json')).commands)
  .filter(({ hidden, pluginType }) => !hidden && pluginType === 'core')
  .sort((a, b) => (a.id < b.id ? -1 : 1));

const pages = new Map([
  ['raftctl.1', programPage()],
  ...commands.map((command) => [`${pageName(command)}.1`, commandPage(command)]),
]);
const present = readdirSync(join(root, 'man')).filter((file) => file.endsWith('.1'));
const stale = [...pages].filter(([file, text]) => !present.includes(file) || read(join('man', file)) !== text);
const surplus = present.filter((file) => !pages.has(file));

// npm links only the pages that `man` names. It expands `directories.man` for a registry, but not in a tarball.
const listed = [...pages.keys()].sort().map((file) => `man/${file}`);
const misListed = program.man.join() !== listed.join();

if (process.argv.includes('--check')) {
  for (const file of [...stale.map(([name]) => name), ...surplus])
    process.stderr.write(`man/${file} is not what the build makes\n`);
  if (misListed) process.stderr.write('package.json lists other man pages than there are\n');
  process.exitCode = stale.length + surplus.length > 0 || misListed ? 1 : 0;
} else {
  for (const [file, text] of stale) writeFileSync(join(root, 'man', file), text);
  for (const file of surplus) rmSync(join(root, 'man', file));
  if (misListed) writeFileSync(join(root, 'package.json'), `${JSON.stringify({ ...program, man: listed }, null, 2)}\n`);
}

function programPage() {
  return page('raftctl', program.description, [
    section('SYNOPSIS', ['.B raftctl', '\\fIcommand\\fR [\\fIarguments\\fR] [\\fIoptions\\fR]']),
    section('DESCRIPTION', [
      text(
        'raftctl runs, inspects and changes a Raft cluster. Each command has its own page; "raftctl help COMMAND --all" shows the same text. With --json, a command prints exactly one document, also on failure, and its exit status stays the same.',
      ),
    ]),
    section(
      'COMMANDS',
      commands.flatMap((command) => ['.TP', `.BR ${pageName(command)} (1)`, text(command.summary)]),
    ),
    section('EXIT STATUS', exitCodes()),
    section('SEE ALSO', [text('Error codes and their remedies: docs/errors.md')]),
  ]);
}

function commandPage(command) {
  const flags = Object.values(command.flags ?? {}).filter(({ hidden }) => !hidden);
  const args = Object.values(command.args ?? {}).filter(({ hidden }) => !hidden);
  const related = commands.filter((other) => other !== command && other.id.split(':')[0] === command.id.split(':')[0]);
  return page(pageName(command), command.summary, [
    section('SYNOPSIS', [`.B raftctl ${spaced(command)}`, synopsis(args, flags)]),
    section('DESCRIPTION', paragraphs(`${sentence(command.summary)}\n\n${command.description ?? ''}`)),
    section('ARGUMENTS', args.flatMap(argument)),
    ...flagGroups(flags).map(([group, members]) => section(group, members.flatMap(flag))),
    section('EXAMPLES', command.examples.flatMap(example)),
    section('EXIT STATUS', ['Listed in', '.BR raftctl (1).']),
    section('SEE ALSO', [['raftctl', ...related.map(pageName)].map((name) => `.BR ${name} (1)`).join(' ,\n')]),
  ]);
}

function page(name, summary, sections) {
  const header = `.TH ${name.toUpperCase()} 1 "" "raftctl ${program.version}" "raftctl manual"`;
  const title = section('NAME', [`${escaped(name)} \\- ${escaped(summary)}`]);
  return `${['.\\" Written by man/generate.js from the commands; not edited.', header, title, ...sections].filter(Boolean).join('\n')}\n`;
}

/** A section without lines is omitted. */
function section(heading, lines) {
  return lines.length === 0 ? '' : [`.SH ${heading}`, ...lines].join('\n');
}

function pageName({ id }) {
  return `raftctl-${id.replaceAll(':', '-')}`;
}

function spaced({ id }) {
  return id.replaceAll(':', ' ');
}

function synopsis(args, flags) {
  const names = args.map(({ name, required }) =>
    required ? `\\fI${escaped(name)}\\fR` : `[\\fI${escaped(name)}\\fR]`,
  );
  const needed = flags
    .filter(({ required }) => required)
    .map((one) => `\\fB\\-\\-${escaped(one.name)}\\fR \\fI${valueName(one)}\\fR`);
  return [...names, ...needed, '[\\fIoptions\\fR]'].join(' ');
}

/** The command's own options first, then the shared groups. */
function flagGroups(flags) {
  const groups = Map.groupBy(flags, ({ helpGroup }) => (helpGroup ? `${helpGroup} OPTIONS` : 'OPTIONS'));
  return [...groups].sort(([a], [b]) => Number(b === 'OPTIONS') - Number(a === 'OPTIONS'));
}

function flag(one) {
  const long = `\\-\\-${one.allowNo ? '[no\\-]' : ''}${escaped(one.name)}`;
  const names = one.char ? `\\-${one.char}, ${long}` : long;
  const notes = [
    one.options ? `One of ${one.options.join(', ')}.` : '',
    one.multiple ? 'May be given more than once.' : '',
    one.env ? `Environment: ${one.env}.` : '',
    one.default === undefined || one.type === 'boolean' ? '' : `Default: ${[one.default].flat().join(',')}.`,
  ];
  const words = [sentence(one.description ?? ''), ...notes].filter(Boolean).join(' ');
  return ['.TP', `\\fB${names}\\fR${one.type === 'option' ? ` \\fI${valueName(one)}\\fR` : ''}`, text(words)];
}

function valueName(one) {
  return escaped(one.helpValue ?? one.name.toUpperCase());
}

function argument({ name, description: words }) {
  return ['.TP', `\\fI${escaped(name)}\\fR`, text(sentence(words ?? ''))];
}

function example(line) {
  return ['.PP', '.nf', '.RS', escaped(line), '.RE', '.fi'];
}

/** Rows of the table of exit codes in docs/errors.md: code, name, meaning. */
function exitCodes() {
  const rows = read('docs/errors.md').matchAll(/^\| (\d+(?: \/ \d+)?) \| ([a-z-]+) \| (.+) \|$/gm);
  return [...rows].flatMap(([, code, name, meaning]) => ['.TP', `.B ${code}`, text(`${name}: ${sentence(meaning)}`)]);
}

function paragraphs(words) {
  const parts = words.split(/\n\s*\n/).map((part) => part.trim());
  return parts.filter(Boolean).flatMap((part, at) => [...(at === 0 ? [] : ['.PP']), text(upperFirst(part))]);
}

/** Adds a capital letter and a full stop. */
function sentence(words) {
  const trimmed = upperFirst(words.trim());
  return trimmed === '' || /[.!?]$/.test(trimmed) ? trimmed : `${trimmed}.`;
}

function upperFirst(words) {
  return words.charAt(0).toUpperCase() + words.slice(1);
}

/** Converts plain text to roff. */
function text(words) {
  return words
    .replaceAll('`', '')
    .split('\n')
    .map((line) => escaped(line.trim()))
    .join('\n');
}

/** Escapes backslashes, hyphens, and the characters that start a roff request. */
function escaped(words) {
  return words
    .replaceAll('\\', '\\e')
    .replaceAll('-', '\\-')
    .replace(/^([.'])/, '\\&$1');
}
