import { readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { shellWord } from '../../src/base/shell-word.js';
import { complete, type Sources } from '../../src/cli/completion/complete.js';
import { tableOf } from '../../src/cli/completion/table.js';
import { escapeForBash, splitLine } from '../../src/cli/completion/words.js';
import type { NamedMember } from '../../src/clusters/model.js';
import { parseCondition } from '../../src/operations/waiting/conditions.js';
import { allCommands } from './all-commands.js';

const commands = await allCommands();
const table = tableOf(commands, JSON.parse(readFileSync('package.json', 'utf8')).oclif.topics);

const nodes: NamedMember[] = [
  { id: 1, name: 'n1', role: 'voter' },
  { id: 2, name: 'berlin', role: 'voter' },
  { id: 10, name: 'n10', role: 'learner' },
];

/** Completes at `|`, or else at the end. Returns the words, with `…` if no space follows, and the flags of each call. */
async function tab(line: string, members = nodes, risks: string[] = []) {
  const asked: string[] = [];
  const sources: Sources = {
    table,
    contexts: async () => ['prod', 'staging'].map((name) => ({ name, endpoints: [] })),
    members(connection) {
      asked.push(connection.join(' '));
      return members;
    },
    risks(connection) {
      asked.push(connection.join(' '));
      return risks;
    },
  };
  const wordsOf = (text: string) => splitLine(text, { HOME: '/home/ops', PROD: 'a:1' }).words;
  const answer = await complete(wordsOf(line.split('|')[0]!), wordsOf(line.replace('|', '')), sources);
  if ('paths' in answer) return { offered: `<${answer.paths}>`, asked };
  return { offered: answer.offers.map(({ word, isOpen }) => word + (isOpen ? '…' : '')).join(' '), asked };
}

test.each([
  ['mem', 'member'],
  ['member re', 'remove replace'],
  ['--context prod -qo json member change a', 'abort'],
  ['member -e a:1 change --json a', 'abort'],
  ['member change --voters 1 a', ''],
  ['nonsense ', ''],
  ['status --wat', '--watch'],
  ['member remove --no-w', '--no-wait'],
  ['--conte', '--context'],
  ['--context ', 'prod staging'],
  ['context use s', 'staging'],
  ['member apply -f ', '<files>'],
  ['status --context=p', '--context=prod'],
  ['status -o ', 'table wide json yaml ndjson name quiet'],
  ['status -qoj', '-qojson'],
  ['-e a:1 --kind n', 'nomad'],
  ['help exit', 'exit-codes'],
  ['help snapshot restore ', 'apply plan'],
  ['auth can-i kv p', 'put'],
  ['history --type leader,c', 'leader,config… leader,change…'],
  ['wait ', 'leader healthy tolerance=… voters=… config=stable change=… version=… node=… index>=…'],
  ['wait node=1:r', 'node=1:ready node=1:reachable'],
  ['node reset --accept-risk ', 'still-member…'],
  ['node unfence --accept-risk ', 'unidentified-node…'],
  ['recover plan --accept-risk un', 'unidentified-node… unreachable-node…'],
  ['snapshot save ', '<files>'],
  ['snapshot save a.snap ', ''],
  ['status --cacert=c', '<files>'],
  ['offline info --data-dir ', '<folders>'],
  ['member remove 1 > ', '<files>'],
  ['kv get -- --', ''],
])('raftctl %s offers "%s", and asks no cluster', async (line, offered) => {
  expect(await tab(line)).toEqual({ offered, asked: [] });
});

test.each([
  ['member remove ', '1 2 10'],
  ['member remove berlin --yes ', '1 10'],
  ['member remove b', 'berlin'],
  ['member show --node=n', '--node=n1 --node=n10'],
  ['member change --voters 1,', '1,2… 1,10…'],
  ['cluster restart --only n1,', 'n1,2… n1,10…'],
  ['what-if --partition 1,2/', '1,2/10…'],
  ['wait leader node=', 'node=1:… node=2:… node=10:…'],
])('raftctl %s offers the members "%s"', async (line, offered) => {
  expect(await tab(line)).toEqual({ offered, asked: [''] });
});

test.each([
  ['--context prod member remove ', '--context=prod'],
  ['member remove | --context=prod', '--context=prod'],
  ['-e $PROD member --kind etcd remove --insecure ', '--endpoints=a:1 --kind=etcd --insecure'],
  ['leader transfer --cacert ~/"my ca.pem" --timeout 1h --node 1 --json ', '--cacert=/home/ops/my ca.pem'],
  ['--context $UNKNOWN member remove ', '--context=$UNKNOWN'],
  ['-e $(cat my endpoints) member remove ', '--endpoints=$(cat my endpoints)'],
  ['member remove --reason --context=prod ', ''],
])('raftctl %s asks the cluster of "%s"', async (line, connection) => {
  expect((await tab(line)).asked).toEqual([connection]);
});

test('the risks of a member change are those of the cluster, or of all kinds if it is silent', async () => {
  const line = '--context prod member remove 1 --accept-risk even-voters,l';
  const listed = (...ids: string[]) => ids.map((id) => `even-voters,${id}…`).join(' ');
  expect(await tab(line, nodes, ['leader-data', 'downgrade'])).toEqual({
    offered: listed('leader-data'),
    asked: ['--context=prod'],
  });
  expect((await tab(line)).offered).toBe(
    listed('learner-ready', 'leader-removed', 'learner-limit', 'leader-data', 'lag-unknown'),
  );
});

test('a name is offered only if it means one member, and cannot act as a flag, a list or a control sequence', async () => {
  const members = [
    ['a1', 'infra1'],
    ['b2', 'twin'],
    ['c3', 'twin'],
    ['--yes', '--yes'],
    ['x\u001b[2J', 'x\ny'],
    ['p,q', 'p,q'],
  ].map(([id = '', name = '']): NamedMember => ({ id, name, role: 'voter' }));
  expect((await tab('member remove ', members)).offered).toBe('infra1 b2 c3 p,q');
  expect((await tab('member remove t', members)).offered).toBe('');
  expect((await tab('what-if --down ', members)).offered).toBe('infra1… b2… c3…');
});

test('each offered condition is one', async () => {
  const offered = `${(await tab('wait ')).offered} ${(await tab('wait node=1:')).offered}`.split(' ');
  for (const word of offered.filter((one) => one !== 'node=…')) parseCondition(word.replace('…', '1'));
  expect(offered).toContain('node=1:caught-up');
});

/** The source that an input needs, judged by its help. Any source serves a path or a risk. */
function neededBy(input: string, help: string) {
  // These name a new node, or one in a file, or no member at all.
  if (/ --(id|request-id|cluster-id)$|^certs:create --node$/.test(input)) return undefined;
  if (/^IDS?\b(?!=)|\bids? or names? /.test(help)) return 'members';
  if (/ --contexts?$|^context:(?!add)\w+ names?$/.test(input)) return 'contexts';
  return /^(FILE|DIR|RISK|CHECK)/.test(help) || / (files?|plan|snapshot)$/.test(input) ? expect.anything() : undefined;
}

test('each flag and argument for a member, a context, a risk or a path declares its completion', () => {
  for (const [id, { args = {}, flags, baseFlags }] of commands) {
    const entry = table.get(id)!;
    const check = (name: string, help: string, completes: unknown) => {
      const needed = neededBy(`${id} ${name}`, help);
      if (needed !== undefined) expect.soft(completes, `${id} ${name}`).toEqual(needed);
    };
    for (const [at, [name, { description = '' }]] of Object.entries(args).entries())
      check(name, description, entry.args[at]?.completes);
    for (const [name, flag] of Object.entries({ ...baseFlags, ...flags }))
      if (flag.type === 'option')
        check(`--${name}`, `${flag.helpValue} ${flag.description}`, entry.flags[name]?.completes);
  }
});

test('a line is split into the words that were quoted or escaped for it', async () => {
  const word = fc.string({ unit: fc.constantFrom(...`a é😀'"\\$\`!*~/(){}#;`), minLength: 1 });
  await fc.assert(
    fc.property(fc.array(word, { minLength: 1 }), fc.constantFrom(...(['', "'", '"'] as const)), (words, quote) => {
      const env = { HOME: '/home', a: 'expanded' };
      const escaped = words.map((one) => quote + escapeForBash(one, quote) + quote);
      expect(splitLine(escaped.join(' '), env)).toEqual({ words, quote: '' });
      expect(splitLine(`${words.map(shellWord).join('  ')} ${quote}`, env)).toEqual({ words: [...words, ''], quote });
    }),
  );
});
