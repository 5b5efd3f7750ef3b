/** The logs of Vault, Nomad and Consul, as text or JSON. They share one library for Raft, and one for logging. */
import { fieldAt, textAt } from '../../base/json-fields.js';
import { type Entry, type Fact, type MemberChange, noFacts } from '../facts.js';

type Field = (name: string) => string;
type Reader = (field: Field, product: string) => readonly Fact[];

const changes = new Map<string, MemberChange>([
  ['AddNonvoter', 'added as a learner'],
  ['AddVoter', 'promoted'],
  ['AddStaging', 'promoted'],
  ['DemoteVoter', 'demoted'],
  ['RemoveServer', 'removed'],
]);

/** The id and the address of each server in a configuration. */
function aliasesIn(servers: string): Fact[] {
  return [...servers.matchAll(/ID:(\S{1,100}) Address:([^\s}]{1,300})/g)].map(([, peer = '', alias = '']) => ({
    type: 'alias',
    peer,
    alias,
  }));
}

/** The writer, from `Node at 10.0.0.1:8201 [Leader]`. JSON lacks it. */
function selfIn(node: string): Fact[] {
  const [, alias] = /^Node at (\S+)/.exec(node) ?? [];
  return alias === undefined ? [] : [{ type: 'alias', alias }];
}

/** A peer is its id, its address, or `{Voter ID ADDRESS}`. */
function about(type: 'lost' | 'found', word: string): Fact[] {
  const [, id, address] = /^\{\w+ (\S+) (\S+)\}$/.exec(word) ?? [];
  const peer = id ?? word;
  if (peer === '') return [];
  const fact: Fact = type === 'lost' ? { type, peer, isRepeated: true } : { type, peer };
  return address === undefined ? [fact] : [{ type: 'alias', peer, alias: address }, fact];
}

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
    'entering candidate state': (field) => [...selfIn(field('node')), { type: 'no-leader' }],
    'entering follower state': (field) => {
      const peer = field('leader-id') || field('leader-address') || field('leader');
      return [...selfIn(field('follower')), peer ? { type: 'leader', peer } : { type: 'steps-down' }];
    },
    'heartbeat timeout reached, starting election': (field) => [
      ...about('lost', field('last-leader-id') || field('last-leader-addr') || field('last-leader')),
      { type: 'no-leader' },
    ],
    'failed to contact quorum of nodes, stepping down': () => [{ type: 'no-leader' }],
    'failed to contact': (field) => about('lost', field('server-id')),
    'failed to heartbeat to': (field) => about('lost', field('peer')),
    'failed to appendEntries to': (field) => about('lost', field('peer')),
    'failed to make requestVote RPC': (field) => about('lost', field('target')),
    'pipelining replication': (field) => about('found', field('peer')),
    'updating configuration': (field) => {
      const [peer, change] = [field('server-id'), changes.get(field('command'))];
      const address: Fact[] = field('server-addr') ? [{ type: 'alias', peer, alias: field('server-addr') }] : [];
      return change === undefined ? noFacts : [...address, { type: 'member', peer, change }];
    },
    'snapshot complete up to': () => [{ type: 'snapshot', text: 'saved a snapshot', isRoutine: true }],
    'Installed remote snapshot': () => [{ type: 'snapshot', text: 'had fallen behind, and received a snapshot' }],
  } satisfies Record<string, Reader>),
);

const stop: Reader = () => [{ type: 'stop', text: 'was told to stop' }];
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
    'marked as sealed': () => [{ type: 'stop', text: 'was sealed, or told to stop' }],
    'requesting shutdown': stop,
    'Requesting shutdown': stop,
    'adding server': (field) => named(field('addr'), shortName(field('name'), 'nomad')),
    'Adding LAN server': (field) => {
      const [, name, address] = /^(\S+) \(Addr: tcp\/([^)]+)\)/.exec(field('server')) ?? [];
      return name && address ? named(address, name) : noFacts;
    },
    'New leader elected': (field) => (field('payload') ? [{ type: 'leader', peer: field('payload') }] : noFacts),
  } satisfies Record<string, Reader>),
);

function entryOf(time: string, module: string, message: string, field: Field): Entry {
  const product = /^nomad\b/.test(module)
    ? 'nomad'
    : /^agent\.server\b/.test(module)
      ? 'consul'
      : /^(?:core|storage)\b/.test(module)
        ? 'vault'
        : undefined;
  const reader = (module.endsWith('.raft') ? raftMessages : otherMessages).get(message);
  if (reader !== undefined) return { product, time, facts: reader(field, product ?? '') };
  // The first member that a server's gossip meets is the server itself.
  const [, joined] = module.endsWith('.wan') ? [] : (/^serf: EventMemberJoin: (\S{1,200})/.exec(message) ?? []);
  return {
    product,
    time,
    facts: joined ? [{ type: 'name', name: shortName(joined, product ?? ''), isFirst: true }] : noFacts,
  };
}

const textHead =
  /^\s{0,8}(\d{4}-\d\d-\d\dT[\d:.]{8,18}(?:Z|[+-]\d\d:?\d\d)) \[[A-Z]{4,5}\] {1,2}(?:([\w.-]{1,100}): )?/;

export function readHashicorpText(line: string): Entry | undefined {
  const [head, time = '', module = ''] = textHead.exec(line) ?? [];
  if (head === undefined) return undefined;
  const rest = line.slice(head.length);
  const end = rest.search(/: [\w-]{1,40}=/);
  const field: Field = (name) => {
    const [, quoted, bare] = new RegExp(String.raw` ${name}=(?:"((?:[^"\\]|\\.){0,5000})"|(\S*))`).exec(rest) ?? [];
    return quoted ?? bare ?? '';
  };
  return entryOf(time, module, end < 0 ? rest : rest.slice(0, end), field);
}

export function readHashicorpJson(json: unknown): Entry | undefined {
  const [time, message] = [textAt(json, '@timestamp'), textAt(json, '@message')];
  if (time === undefined || message === undefined) return undefined;
  const field: Field = (name) => {
    const value = fieldAt(json, name);
    return typeof value === 'string' || typeof value === 'number' ? String(value) : (textAt(value, 'ID') ?? '');
  };
  return entryOf(time, textAt(json, '@module') ?? '', message, field);
}
