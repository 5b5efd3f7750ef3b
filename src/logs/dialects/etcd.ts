/** etcd's log: JSON from 3.5 on, and by default text in 3.4. The lines of its Raft library are the same in both. */
import { fieldAt, listAt, textAt } from '../../base/json-fields.js';
import { formatLatency } from '../../base/units.js';
import { type Entry, type Fact, factsBy, noFacts, type Patterns } from '../facts.js';
import { durationMs } from '../times.js';
import { parsed } from '../wrappers.js';

const product = 'etcd';
const self = (id: string): Fact => ({ type: 'self', id });
const took = (text: string) => formatLatency(durationMs(text));

const raftLines: Patterns = [
  [
    /^raft\.node: (\w+) (?:elected leader|changed leader from \w+ to) (\w+) at term (\d{1,15})/,
    (id, peer, term) => [self(id), { type: 'leader', peer, term: Number(term) }],
  ],
  [/^(\w+) became leader at term (\d{1,15})/, (id, term) => [self(id), { type: 'leader', term: Number(term) }]],
  [/^raft\.node: (\w+) lost leader/, (id) => [self(id), { type: 'no-leader' }]],
  [/^(\w+) became (?:pre-)?candidate/, (id) => [self(id), { type: 'no-leader' }]],
  [/^(\w+) became follower/, (id) => [self(id)]],
];

const say = {
  stop: (): Fact => ({ type: 'stop', text: 'was told to stop' }),
  alarm: (name: string, peer: string): Fact => ({
    type: 'alarm',
    peer,
    text: `raised the alarm ${name}`,
    isShared: true,
  }),
  disarm: (name: string): Fact => ({ type: 'alarm', text: `the alarm ${name} was cleared`, isShared: true }),
  compaction: (revision: unknown): Fact => ({
    type: 'compaction',
    text: `the history was compacted up to revision ${Number(revision)}`,
    isShared: true,
    isRoutine: true,
  }),
  saved: (): Fact => ({ type: 'snapshot', text: 'saved a snapshot', isRoutine: true }),
  received: (): Fact => ({ type: 'snapshot', text: 'had fallen behind, and received a snapshot' }),
  /** Only the first key of a request is taken. Its values come later in the text, and are never read. */
  request: (time: string, request: string, remote?: string): Fact => ({
    type: 'slow',
    of: 'request',
    ms: durationMs(time),
    key: /\bkey:\\?"([^"\\]{1,200})/.exec(request.slice(0, 400))?.[1],
    caller: remote?.slice(0, 100).replace(/:\d+$/, ''),
  }),
};

type Text = (field: string) => string;

const messages = new Map<string, (text: Text, json: unknown) => readonly Fact[]>(
  Object.entries({
    'starting an etcd server': (text) => [
      { type: 'start', version: text('etcd-version'), replaysLog: true },
      { type: 'name', name: text('name') },
      ...text('initial-cluster')
        .split(',')
        .flatMap((member): Fact[] => {
          const [name = '', peer] = member.split('=');
          return peer ? [{ type: 'name', peer, name }] : [];
        }),
    ],
    'starting local member': () => noFacts,
    'restarting local member': () => noFacts,
    'published local member to cluster through raft': () => [{ type: 'ready' }],
    'received signal; shutting down': () => [say.stop()],
    'closing etcd server': () => [say.stop()],
    'peer became active': (text) => [{ type: 'found', peer: text('peer-id') }],
    'peer became inactive (message send to peer failed)': (text) => [{ type: 'lost', peer: text('peer-id') }],
    'added member': (text, json) => {
      const peer = text('added-peer-id');
      const change = fieldAt(json, 'added-peer-is-learner') === true ? 'added as a learner' : 'added';
      return [...addressOf(peer, listAt(json, 'added-peer-peer-urls')), { type: 'member', peer, change }];
    },
    'recovered/added member from store': (text, json) =>
      addressOf(text('recovered-remote-peer-id'), listAt(json, 'recovered-remote-peer-urls')),
    'promote member': (text) => [
      text('promoted-member-id')
        ? { type: 'member', peer: text('promoted-member-id'), change: 'promoted' }
        : { type: 'other', text: 'a learner was promoted', isShared: true },
    ],
    'removed member': (text) => [{ type: 'member', peer: text('removed-remote-peer-id'), change: 'removed' }],
    'alarm raised': (text) => [say.alarm(text('alarm'), text('from'))],
    'alarm disarmed': (text) => [say.disarm(text('alarm'))],
    'message exceeded backend quota; raising alarm': () => [
      { type: 'alarm', text: 'raised the alarm NOSPACE', isShared: true },
    ],
    'saved snapshot': () => [say.saved()],
    'saved snapshot to disk': () => [say.saved()],
    'applied snapshot': () => [say.received()],
    'finished scheduled compaction': (_, json) => [say.compaction(fieldAt(json, 'compact-revision'))],
    'finished defragmenting directory': (text) => [
      { type: 'defrag', text: `was defragmented, in ${took(text('took'))}` },
    ],
    defragmented: (text) => [{ type: 'defrag', text: `was defragmented, in ${took(text('took'))}` }],
    'slow fdatasync': (text) => [{ type: 'slow', of: 'flush', ms: durationMs(text('took')) }],
    'leader failed to send out heartbeat on time; took too long, leader is overloaded likely from slow disk': (
      text,
    ) => [{ type: 'slow', of: 'heartbeat', ms: durationMs(text('exceeded-duration')) }],
    'apply request took too long': (text) => [say.request(text('took'), text('request'))],
    // With the level debug, every request has this line.
    'request stats': (text) =>
      text('level') === 'debug' ? noFacts : [say.request(text('time spent'), text('request content'), text('remote'))],
  } satisfies Record<string, (text: Text, json: unknown) => readonly Fact[]>),
);

function addressOf(peer: string, [address]: readonly unknown[]): Fact[] {
  return typeof address === 'string' ? [{ type: 'address', peer, address }] : [];
}

const jsonHead = /^\{"level":"(\w+)","ts":("[^"]{1,40}"|[\d.]{1,30}),(?:"\w+":"[^"]{0,200}",){0,3}"msg":"([^"]{0,200})/;

/** Most lines are told by their head alone, which is several times faster than to parse them. */
export function readEtcdJson(line: string): Entry | undefined {
  const [, level, ts, message = ''] = jsonHead.exec(line) ?? [];
  if (ts === undefined) return undefined;
  const time = ts.startsWith('"') ? ts.slice(1, -1) : Number(ts) * 1000;
  if (level === 'fatal' || level === 'panic')
    return { product, time, facts: [{ type: 'crash', text: `failed: ${message}` }] };
  const toFacts = messages.get(message);
  if (toFacts === undefined) return { product, time, facts: factsBy(raftLines, message) };
  const json = parsed(line);
  if (json === undefined) return undefined;
  const text: Text = (field) => textAt(json, field) ?? '';
  const id = text('local-member-id');
  return { product, time, facts: id === '' ? toFacts(text, json) : [self(id), ...toFacts(text, json)] };
}

/** Without their time, level and package. */
const textLines: Patterns = [
  [
    /^(?:read-only range )?request "(.*) took too long \(([^)]{1,30})\) to execute$/,
    (request, time) => [say.request(time, request)],
  ],
  [
    /^start time = [^,]*, time spent = (\S+), remote = (\S+),.*?request content = (.*)/,
    (time, remote, request) => [say.request(time, request, remote)],
  ],
  [/^sync duration of (\S+),/, (time) => [{ type: 'slow', of: 'flush', ms: durationMs(time) }]],
  [
    /^failed to send out heartbeat on time \(exceeded the \S+ timeout for ([^,)]+)/,
    (time) => [{ type: 'slow', of: 'heartbeat', ms: durationMs(time) }],
  ],
  [/^etcd Version: (\S+)/, (version) => [{ type: 'start', version, replaysLog: true }]],
  [/^name = (.+)/, (name) => [{ type: 'name', name }]],
  [/^(?:re)?starting member (\w+)/, (id) => [self(id)]],
  [/^published /, () => [{ type: 'ready' }]],
  [/^received \w+ signal/, () => [say.stop()]],
  [/^peer (\w+) became active/, (peer) => [{ type: 'found', peer }]],
  [/^peer (\w+) became inactive/, (peer) => [{ type: 'lost', peer }]],
  [
    /^added member (\w+) \[([^\] ]*)[^\]]*\] to cluster \w+( from store)?/,
    (peer, address, isOld) => [
      ...addressOf(peer, [address]),
      ...(isOld ? [] : [{ type: 'member', peer, change: 'added' } as const]),
    ],
  ],
  [/^promote member (\w+)/, (peer) => [{ type: 'member', peer, change: 'promoted' }]],
  [/^removed member (\w+)/, (peer) => [{ type: 'member', peer, change: 'removed' }]],
  [/^alarm (\w+) raised by peer (\w+)/, (name, peer) => [say.alarm(name, peer)]],
  [/^alarm disarmed .* alarm:(\w+)/, (name) => [say.disarm(name)]],
  [/^saved snapshot at index/, () => [say.saved()]],
  [/^finished applying incoming snapshot/, () => [say.received()]],
  [/^finished scheduled compaction at (\d+)/, (revision) => [say.compaction(revision)]],
  [/^finished defragmenting the storage backend/, () => [{ type: 'defrag', text: 'was defragmented' }]],
];

/** Under systemd, etcd 3.4 gives the journal only the message of a line. */
export function readEtcdMessage(message: string, time: string | number): Entry {
  return { product, time, facts: factsBy(textLines, message) };
}

export function readEtcdText(line: string): Entry | undefined {
  const [head, time = '', level] =
    /^(\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d{6}) ([A-Z]) \| (?:[\w/]{1,60}: )?/.exec(line) ?? [];
  if (head !== undefined) {
    const facts: readonly Fact[] =
      level === 'C' ? [{ type: 'crash', text: 'failed' }] : factsBy(textLines, line.slice(head.length));
    return { product, time, facts };
  }
  const [raftHead, date = ''] = /^raft(\d{4}\/\d\d\/\d\d \d\d:\d\d:\d\d) [A-Z]+: /.exec(line) ?? [];
  if (raftHead === undefined) return undefined;
  return {
    product,
    time: date.replaceAll('/', '-'),
    isCoarse: true,
    facts: factsBy(raftLines, line.slice(raftHead.length)),
  };
}
