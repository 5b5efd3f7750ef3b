import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { Parser } from '@oclif/core';
import ts from 'typescript';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { messageOf } from '../../src/base/errors.js';
import { shellWord } from '../../src/base/shell-word.js';
import { withConnection } from '../../src/cli/command/hints.js';
import type { Context } from '../../src/clusters/access/choice.js';
import { commandPattern, fitSentence } from '../../src/output/table.js';
import { allCommands } from './all-commands.js';

const root = fileURLToPath(new URL('../..', import.meta.url));
const commands = await allCommands();

/** Stands for `${…}` in a template. */
const computed = '§';

/** Names under which the code keeps advice. */
const adviceName = /hint|next|advice|^usageError$|progress$|^log$/i;

/** The strings that are assigned or passed to such a name, or that have a command after a colon. */
function* hintsIn(node: ts.Node, isAdvice = false): Iterable<string> {
  if (ts.isStringLiteralLike(node) || ts.isTemplateExpression(node)) {
    const parts = ts.isTemplateExpression(node) ? [node.head, ...node.templateSpans.map((s) => s.literal)] : [node];
    const text = parts.map((part) => part.text).join(computed);
    if (isAdvice || /: +raftctl |next: /.test(text)) yield text;
  }
  const name = ts.isCallExpression(node) ? node.expression : ts.getNameOfDeclaration(node as ts.Declaration);
  // The help has its own test.
  if (/^(description|summary|examples)$/.test(name?.getText() ?? '')) return;
  const children: ts.Node[] = [];
  node.forEachChild((child) => void children.push(child));
  for (const child of children) yield* hintsIn(child, isAdvice || adviceName.test(name?.getText() ?? ''));
}

function suggestedCommands(): { file: string; command: string }[] {
  const files = ['src', 'commands']
    .flatMap((folder) => readdirSync(root + folder, { recursive: true }).map((file) => `${folder}/${file}`))
    .filter((file) => file.endsWith('.ts') && !/^src\/(gen|cli\/help)/.test(file));
  return files.flatMap((file) => {
    const text = readFileSync(root + file, 'utf8');
    if (!text.includes('raftctl ')) return [];
    const hints = [...hintsIn(ts.createSourceFile(file, text, ts.ScriptTarget.Latest, true))];
    return hints.flatMap((hint) => hint.match(commandPattern) ?? []).map((command) => ({ file, command }));
  });
}

/** Why the parser would refuse a command. Values are placeholders, so only their presence is checked. */
async function problemOf(line: string): Promise<string | undefined> {
  const words = line
    .replace(/(?<=[a-z])§$/, '')
    .split(' ')
    .slice(1)
    .filter((word) => word !== '…' && word !== '');
  const length = [3, 2, 1].find((count) => commands.has(words.slice(0, count).join(':'))) ?? 0;
  const command = commands.get(words.slice(0, length).join(':'));
  const rest = words.slice(length);
  if (command === undefined) {
    const end = words.findIndex((word) => word === '--help' || word === computed);
    const isTopic = end > 0 && [...commands.keys()].some((id) => id.startsWith(`${words.slice(0, end).join(':')}:`));
    return isTopic ? undefined : 'no such command';
  }
  const areFlagsComputed = rest[0] === computed && Object.keys(command.args).length === 0;
  if (rest.join() === '--help' || areFlagsComputed) return undefined;
  const anyValue = (all: object) =>
    Object.fromEntries(
      Object.entries(all).map(([name, one]) => [
        name,
        { ...one, ignoreStdin: true, parse: async (text: string) => text },
      ]),
    );
  const input = { args: anyValue(command.args), flags: anyValue({ ...command.baseFlags, ...command.flags }) };
  return Parser.parse(rest, { ...input, strict: command.strict }).then(() => undefined, messageOf);
}

test('every command in a hint exists, and has all required arguments and only known flags', async () => {
  const suggested = suggestedCommands();
  expect(suggested.length).toBeGreaterThan(150);
  const problems: string[] = [];
  for (const { file, command } of suggested) {
    const problem = await problemOf(command);
    if (problem !== undefined) problems.push(`${file}: ${command}: ${problem.split('\n')[0]}`);
  }
  expect(problems).toEqual([]);
});

test.each(['raftctl member add', 'raftctl members --help', 'raftctl status --fast', 'raftctl doctor knows why'])(
  'the check refuses "%s"',
  async (command) => expect(await problemOf(command)).toBeDefined(),
);

test.each([
  ['raftctl node undrain 1, or: raftctl status', 'raftctl node undrain 1 -e h:1, or: raftctl status -e h:1'],
  ['raftctl wait node=2:ready && raftctl doctor', 'raftctl wait node=2:ready -e h:1 && raftctl doctor -e h:1'],
  ['raftctl snapshot save - | gzip', 'raftctl snapshot save - -e h:1 | gzip'],
  ['raftctl node start --id 4; raftctl member add --help', 'raftctl node start --id 4; raftctl member add --help'],
  ['raftctl node ready -e h:2', 'raftctl node ready -e h:2'],
])('only commands that need a cluster get the typed one: %s', (hint, expected) => {
  expect(withConnection(hint, [{ type: 'flag', flag: 'endpoints', input: 'h:1' }])).toBe(expected);
});

test.each(['Paris, FR', 'Frankfurt (FRA)', "l'est: 1", 'a -e b'])('a hint keeps the quoted value %s whole', (zone) => {
  const command = `raftctl leader prefer ${shellWord(zone)}`;
  const typed = [{ type: 'flag', flag: 'endpoints', input: 'h:1' } as const];
  expect(withConnection(`${command}, or: raftctl status`, typed)).toBe(`${command} -e h:1, or: raftctl status -e h:1`);
  expect(fitSentence(command, 10, '  ')).toBe(command);
});

test('stored text with many quoted words does not stall the wrapping', () => {
  const text = `raftctl x${" 'a'".repeat(60)}\u2028y`;
  expect(fitSentence(text, 80, '  ')).toBe(text);
});

test('a command for another node gets the typed credentials, but never --insecure', () => {
  const typed = Object.entries({ endpoints: 'h:1', cacert: 'ca.pem', insecure: '--insecure' });
  const tokens = typed.map(([flag, input]) => ({ type: 'flag' as const, flag, input }));
  const hint = 'raftctl doctor --endpoints h:2';
  expect(withConnection(hint, tokens)).toBe(`${hint} --cacert ca.pem`);
});

describe('a hint with one endpoint', () => {
  const prod: Context = {
    name: 'prod',
    endpoints: ['h:1', 'https://h:2'],
    tls: { mode: 'auto', ca: 'ca.pem' },
    clusterId: undefined,
    tokenFile: undefined,
    protected: false,
  };
  const hint = 'raftctl doctor --endpoints h:2';

  test('names the context only if that has credentials for the endpoint', () => {
    expect(withConnection(hint, [], prod)).toBe(`${hint} --context prod`);
    expect(withConnection(hint, [], { ...prod, endpoints: ['h:1'] })).toBe(hint);
    expect(withConnection(hint, [], { ...prod, tls: { mode: 'auto' } })).toBe(hint);
  });

  test('names only a typed context if credentials are exported', () => {
    vi.stubEnv('RAFTCTL_TOKEN_FILE', 'token');
    onTestFinished(() => void vi.unstubAllEnvs());
    expect(withConnection(hint, [], prod)).toBe(hint);
    expect(withConnection(hint, [{ type: 'flag', flag: 'context', input: 'prod' }], prod)).toBe(
      `${hint} --context prod`,
    );
  });
});

test('a wrapped hint keeps each command on one line', () => {
  expect(fitSentence('  raftctl member list', 10, '    ')).toBe('  raftctl member list');
  expect(
    fitSentence('hint: raftctl member change watch A, or undo it: raftctl member change abort A', 30, '  '),
  ).toMatchSnapshot();
});
