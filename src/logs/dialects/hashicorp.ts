/** The logs of Vault, Nomad and Consul, as text or JSON. They share one library for Raft, and one for logging. */
import { countAt, fieldAt, textAt } from '../../base/json-fields.js';
import { type Entry, type Fact, type MemberChange, noFacts } from '../facts.js';
import { quotesMasked, safeText } from '../problems.js';

type Field = (name: string) => string;
/** @returns undefined if the line is not the one that the rule knows */
type Reader = (field: Field, product: string) => readonly Fact[] | undefined;

/** JSON has the number of a command, which is its place here. */
const commands: readonly (readonly [string, MemberChange])[] = [
  ['AddVoter', 'promoted'],
  ['AddNonvoter', 'added as a learner'],
  ['DemoteVoter', 'demoted'],
  ['RemoveServer', 'removed'],
  ['Promote', 'promoted'],
  ['AddStaging', 'promoted'],
];
const changes = new Map(
  commands.flatMap(([name, change], at) => [name, String(at)].map((key) => [key, change] as const)),
);

/** The id and the address of each server in a configuration. */
function aliasesIn(servers: string): Fact[] {
  const listed = servers.matchAll(/Suffrage:(\w+) ID:(\S{1,100}) Address:([^\s}]{1,300})/g);
  return [...listed].flatMap(([, suffrage, peer = '', alias = '']): Fact[] => [
    { type: 'alias', peer, alias },
    ...(suffrage === 'Voter' ? [{ type: 'voter', peer } as const] : []),
  ]);
}

/** The writer, from `Node at 10.0.0.1:8201 [Leader]`. JSON lacks it. */
function selfIn(node: string): Fact[] {
  const [, alias] = /^Node at (\S+)/.exec(node) ?? [];
  return alias === undefined ? [] : [{ type: 'alias', alias }];
}

/** A peer is its id, its address, or `{Voter ID ADDRESS}`. */
function about(type: 'lost' | 'found', word: string, error?: string): Fact[] {
  const [, id, address] = /^\{\w+ (\S+) (\S+)\}$/.exec(word) ?? [];
  const peer = id ?? word;
  if (peer === '') return [];
  const fact: Fact = type === 'lost' ? { type, peer, error, isRepeated: true } : { type, peer };
  return address === undefined ? [fact] : [{ type: 'alias', peer, alias: address }, fact];
}

const recovery: Fact = { type: 'recovery', text: 'was forced to take its members from peers.json' };

const raftMessages = new Map<string, Reader>(
  Object.entries({
    // Vault sets up Raft again at each unseal.
    'initial configuration': (field, product) => [
      ...(product === 'vault' ? [] : [{ type: 'start', isLate: true } as const]),
      ...aliasesIn(field('servers')),
    ],
    'creating Raft': (field) => {
      const [, name] = /LocalID:\\?"([^"\\]{1,100})/.exec(field('config')) ?? [];
      return name === undefined
        ? noFacts
        : [
            { type: 'alias', alias: name },
            { type: 'name', name },
          ];
    },
    'election won': (field) => [{ type: 'leader', term: Number(field('term')) || undefined }],
    'entering leader state': (field) => selfIn(field('leader')),
    'entering candidate state': (field) => [
      ...selfIn(field('node')),
      { type: 'no-leader', term: Number(field('term')) || undefined },
    ],
    'Election timeout reached, restarting election': () => [{ type: 'no-leader' }],
    'entering follower state': (field) => {
      const peer = field('leader-id') || field('leader-address') || field('leader');
      return [...selfIn(field('follower')), peer ? { type: 'leader', peer } : { type: 'steps-down' }];
    },
    'heartbeat timeout reached, starting election': (field) => {
      const [id, address] = [field('last-leader-id'), field('last-leader-addr') || field('last-leader')];
      const peer = id || address;
      if (peer === '') return [{ type: 'no-leader', isStill: true }];
      const alias: Fact = { type: 'alias', peer, alias: address };
      return [alias, { type: 'followed', peer }, ...about('lost', peer), { type: 'no-leader' }];
    },
    'failed to contact quorum of nodes, stepping down': () => [{ type: 'no-leader' }],
    'failed to contact': (field) => about('lost', field('server-id')),
    'failed to heartbeat to': (field) => about('lost', field('peer'), field('error')),
    'failed to appendEntries to': (field) => about('lost', field('peer'), field('error')),
    'failed to make requestVote RPC': (field) => about('lost', field('target'), field('error')),
    'pipelining replication': (field) => about('found', field('peer')),
    'updating configuration': (field) => {
      const [peer, change] = [field('server-id'), changes.get(field('command'))];
      const address: Fact[] = field('server-addr') ? [{ type: 'alias', peer, alias: field('server-addr') }] : [];
      return change === undefined
        ? noFacts
        : [...address, ...aliasesIn(field('servers')), { type: 'member', peer, change }];
    },
    'raft recovery initiated': () => [recovery],
    'snapshot complete up to': () => [{ type: 'snapshot', text: 'saved a snapshot', isRoutine: true }],
    'Installed remote snapshot': () => [{ type: 'snapshot', text: 'had fallen behind, and received a snapshot' }],
  } satisfies Record<string, Reader>),
);

/** An agent logs this too if its start has failed. */
const stop: Reader = () => [{ type: 'stop', text: 'shut down', isVague: true }];
/** Other signals only reload the configuration. */
const signalled: Reader = (field) =>
  /^(?:terminated|interrupt|15|2)$/.test(field('signal')) ? [{ type: 'stop', text: 'was told to stop' }] : noFacts;
const failedStart: Reader = (field) => [
  { type: 'crash', text: `failed to start: ${safeText(field('error'))}`, isAtStart: true },
];
/** Nomad's names end with their region. */
const shortName = (name: string, product: string) => (product === 'nomad' ? name.replace(/\.[^.]*$/, '') : name);
const named = (peer: string, name: string): Fact[] => [
  { type: 'alias', peer, alias: name },
  { type: 'name', peer, name },
];

const otherMessages = new Map<string, Reader>(
  Object.entries({
    'proxy environment': () => [{ type: 'start' }],
    'setting up raft bolt store': () => [{ type: 'start' }],
    'vault is unsealed': () => [{ type: 'ready', text: 'was unsealed' }],
    'marked as sealed': () => [{ type: 'stop', text: 'was sealed, or told to stop', isSeal: true }],
    Caught: signalled,
    'Error starting agent': failedStart,
    'error starting agent': failedStart,
    'found peers.json file, recovering Raft configuration...': () => [{ type: 'start', isLate: true }, recovery],
    'vault is sealed': () => [{ type: 'stop', text: 'was sealed, or told to stop', isSeal: true, isVague: true }],
    'shutting down core': (field) =>
      field('error').includes('removed from the HA cluster') ? [{ type: 'member', change: 'removed' }] : undefined,
    'shutdown complete': stop,
    'requesting shutdown': stop,
    'Requesting shutdown': stop,
    'adding server': (field) => named(field('addr'), shortName(field('name'), 'nomad')),
    'Adding LAN server': (field) => {
      const [, name, address] = /^(\S+) \(Addr: tcp\/([^)]+)\)/.exec(field('server')) ?? [];
      return name && address ? named(address, name) : noFacts;
    },
    'New leader elected': (field) =>
      field('payload') ? [{ type: 'leader', peer: field('payload'), isHearsay: true }] : noFacts,
  } satisfies Record<string, Reader>),
);

function entryOf(time: string, level: string, module: string, message: string, field: Field): Entry {
  const product = /^nomad\b/.test(module)
    ? 'nomad'
    : /^agent\.server\b/.test(module)
      ? 'consul'
      : /^(?:core|storage)\b/.test(module)
        ? 'vault'
        : undefined;
  const reader = (module.endsWith('.raft') ? raftMessages : otherMessages).get(message);
  const problem = /^(?:warn|error)/i.test(level)
    ? { message: quotesMasked(message).replace(/=.*/s, '=…'), error: field('error') || field('err') }
    : undefined;
  const facts = reader?.(field, product ?? '');
  if (facts !== undefined) return { product, time, isKnown: true, facts, problem };
  // The first member that a server's gossip meets is the server itself.
  const [, joined] = module.endsWith('.wan') ? [] : (/^serf: EventMemberJoin: (\S{1,200})/.exec(message) ?? []);
  return {
    product,
    time,
    problem,
    isKnown: joined !== undefined,
    facts: joined ? [{ type: 'name', name: shortName(joined, product ?? ''), isFirst: true }] : noFacts,
  };
}

const textHead =
  /^\s{0,8}(\d{4}-\d\d-\d\dT[\d:.]{8,18}(?:Z|[+-]\d\d:?\d\d)) \[([A-Z]{4,5})\] {1,2}(?:([\w.-]{1,100}): (?! ?[^\s:=]{1,60}(?: [^\s:=]{1,30}){0,4}=))?/;

/** A value with line breaks follows its line, indented. */
export const isContinuation = (text: string) => /^ {2,3}(?:\||[\w-]{1,40}=)/.test(text);

/** @param more the lines that continue it */
export function readHashicorpText(line: string, more: readonly string[]): Entry | undefined {
  const [head, time = '', level = '', module = ''] = textHead.exec(line) ?? [];
  if (head === undefined) return undefined;
  const rest = line.slice(head.length);
  // The name of a field may have blanks, and a message may have colons.
  const end = rest.search(/: {1,2}[^\s:=]{1,60}(?: [^\s:=]{1,30}){0,4}=|:$/);
  let fields: Map<string, string> | undefined;
  const field: Field = (name) => {
    fields ??= fieldsIn(end < 0 ? '' : rest.slice(end), more);
    return fields.get(name) ?? '';
  };
  return entryOf(time, level, module, end < 0 ? rest : rest.slice(0, end), field);
}

function fieldsIn(text: string, more: readonly string[]): Map<string, string> {
  const fields = new Map<string, string>();
  let last = '';
  for (const line of [text, ...more]) {
    const [, part] = /^ {2,3}\| ?(.*)/.exec(line) ?? [];
    if (part !== undefined) fields.set(last, `${fields.get(last) ?? ''} ${part}`.trim());
    if (part !== undefined) continue;
    for (const [, name = '', quoted, bare = ''] of line.matchAll(
      / ([\w.-]{1,60})=(?:"((?:[^"\\]|\\.){0,5000})"|(\S*))/g,
    )) {
      fields.getOrInsert(name, quoted?.replaceAll('\\"', '"') ?? bare);
      last = name;
    }
  }
  return fields;
}

export function readHashicorpJson(json: unknown): Entry | undefined {
  const [time, message] = [textAt(json, '@timestamp'), textAt(json, '@message')];
  if (time === undefined || message === undefined) return undefined;
  const field: Field = (name) => {
    const value = fieldAt(json, name);
    if (typeof value === 'string' || typeof value === 'number') return String(value);
    const [ip, port] = [textAt(value, 'IP'), countAt(value, 'Port')];
    if (ip !== undefined) return `${ip.includes(':') ? `[${ip}]` : ip}:${port}`;
    const [id, address] = [textAt(value, 'ID'), textAt(value, 'Address')];
    return id && address ? `{Server ${id} ${address}}` : (id ?? '');
  };
  return entryOf(time, textAt(json, '@level') ?? '', textAt(json, '@module') ?? '', message.trimEnd(), field);
}
