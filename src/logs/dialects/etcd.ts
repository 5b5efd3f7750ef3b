/** etcd's log: JSON or its console format, and text up to 3.4. The lines of its Raft library are the same in all. */
import { isLocalAddress, withoutScheme } from '../../base/address.js';
import { fieldAt, listAt, textAt } from '../../base/json-fields.js';
import { formatLatency } from '../../base/units.js';
import { type Entry, type Fact, factsBy, noFacts, type Patterns } from '../facts.js';
import { quotesMasked, safeText } from '../problems.js';
import { durationMs } from '../times.js';
import { type Line, parsed } from '../wrappers.js';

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
  [/^(\w+) \[logterm: [^\]]+\] sent Msg\w*Vote request to (\w+)/, (id, peer) => [self(id), { type: 'voter', peer }]],
  [/^(\w+) stepped down to follower since quorum is not active/, (id) => [self(id), { type: 'no-leader' }]],
];

const isRemoval = (text: string) => text.includes('the member has been permanently removed from the cluster');
const removed: readonly Fact[] = [
  { type: 'member', change: 'removed' },
  { type: 'stop', text: 'stopped, because it was removed' },
];
/** `StartEmbeddedTemporary` of k3s, which RKE2 uses too, copies the data to this directory. */
const isCopyOfK3s = (dataDir: string) => /\/db\/etcd-tmp\/?$/.test(dataDir);

/** It forces a new cluster on that copy, with a peer URL on loopback. A real recovery has a URL that peers can reach. */
function isTemporary(dataDir: string, peerUrls: unknown): boolean {
  const isLocal = (url: unknown) => isLocalAddress(withoutScheme(String(url)));
  return isCopyOfK3s(dataDir) || (/-tmp\/?$/.test(dataDir) && Array.isArray(peerUrls) && peerUrls.every(isLocal));
}

const say = {
  recovery: (): Fact => ({ type: 'recovery', text: 'was forced to be a new cluster (--force-new-cluster)' }),
  lost: (peer: string, error: string): readonly Fact[] =>
    isRemoval(error) ? removed.slice(0, 1) : [{ type: 'lost', peer, error }],
  probed: (peer: string, error: string): Fact => ({ type: 'lost', peer, error, isRepeated: true, isStale: true }),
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

/** @returns undefined if the line is not the one that the rule knows */
type Rule = (text: Text, json: unknown) => readonly Fact[] | undefined;

/** A start that fails logs this too. */
const closing: Rule = (text) => [
  ...(isCopyOfK3s(text('data-dir')) ? [{ type: 'temporary' } as const] : []),
  { type: 'stop', text: 'shut down', isVague: true },
];

const messages = new Map<string, Rule>(
  Object.entries({
    'Running:': () => [{ type: 'start', replaysLog: true }],
    'failed to verify flags': (text) => [
      { type: 'crash', text: `failed to start: ${safeText(text('error'))}`, isAtStart: true },
    ],
    'starting an etcd server': (text, json) => [
      { type: 'start', version: text('etcd-version'), replaysLog: true, isLate: true },
      ...(fieldAt(json, 'force-new-cluster') === true
        ? [
            isTemporary(text('data-dir'), fieldAt(json, 'initial-advertise-peer-urls'))
              ? ({ type: 'temporary' } as const)
              : say.recovery(),
          ]
        : []),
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
    'closing etcd server': closing,
    'closed etcd server': closing,
    'server error': (text) => (isRemoval(text('error')) ? removed : undefined),
    // Each start logs these.
    'simple token is not cryptographically signed': () => noFacts,
    'Running http and grpc server on single port. This is not recommended for production.': () => noFacts,
    // The line about the inactive peer says the same.
    'lost TCP streaming connection with remote peer': () => noFacts,
    'closed TCP streaming connection with remote peer': () => noFacts,
    'prober detected unhealthy status': (text) => [say.probed(text('remote-peer-id'), text('error'))],
    'peer became active': (text) => [{ type: 'found', peer: text('peer-id') }],
    'peer became inactive (message send to peer failed)': (text) => say.lost(text('peer-id'), text('error')),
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
  } satisfies Record<string, Rule>),
);

function addressOf(peer: string, [address]: readonly unknown[]): Fact[] {
  return typeof address === 'string' ? [{ type: 'address', peer, address }] : [];
}

const jsonHead =
  /^\{"level":"(\w+)","ts":("[^"]{1,40}"|[\d.]{1,30}),(?:"\w+":"[^"]{0,200}",){0,3}"msg":"((?:[^"\\]|\\.){0,300})/;
/** Its parts have tabs between them, which journalctl shows as blanks, and syslog as `#011`. */
const tab = String.raw`(?:\t|#011| {2,8})`;
const consoleHead = new RegExp(
  String.raw`^(\d{4}-\d\d-\d\dT[\d:.]{8,18}(?:Z|[+-]\d\d:?\d\d))${tab}([a-z]{4,6})${tab}(?:[\w.-]{1,40}${tab})?\S{1,200}\.go:\d+${tab}`,
);
const consoleFields = new RegExp(String.raw`${tab}(?=\{")`);

/** Most lines are told by their head alone, which is several times faster than to parse them. */
export function readEtcdJson(line: string): Entry | undefined {
  const [, level = '', ts, message = ''] = jsonHead.exec(line) ?? [];
  if (ts === undefined) return undefined;
  return structured(ts.startsWith('"') ? ts.slice(1, -1) : Number(ts) * 1000, level, message.trimEnd(), line);
}

function readConsole(line: string): Entry | undefined {
  const [head, time = '', level = ''] = consoleHead.exec(line) ?? [];
  if (head === undefined) return undefined;
  const rest = line.slice(head.length);
  const end = rest.search(consoleFields);
  if (end < 0) return structured(time, level, rest, '{}');
  return structured(time, level, rest.slice(0, end).trimEnd(), rest.slice(rest.indexOf('{"', end)));
}

/** @param fields as JSON */
function structured(time: string | number, level: string, message: string, fields: string): Entry | undefined {
  const [rule, isProblem] = [messages.get(message), level !== 'info' && level !== 'debug'];
  if (rule === undefined && !isProblem) {
    const facts = factsBy(raftLines, message);
    return { product, time, isKnown: facts !== undefined, facts: facts ?? noFacts };
  }
  const json = parsed(fields);
  if (json === undefined) return undefined;
  const text: Text = (field) => (field === 'level' ? level : (textAt(json, field) ?? ''));
  const problem = isProblem ? { message: quotesMasked(message), error: text('error') } : undefined;
  if (problem !== undefined && (level === 'fatal' || level === 'panic')) {
    const reason = [problem.message, problem.error].filter(Boolean).map(safeText).join(': ');
    return { product, time, isKnown: true, facts: [{ type: 'crash', text: `failed: ${reason}` }] };
  }
  const facts = rule === undefined ? factsBy(raftLines, message) : rule(text, json);
  const id = text('local-member-id');
  const all = id === '' ? (facts ?? noFacts) : [self(id), ...(facts ?? noFacts)];
  // The client that k3s and the API server use logs in the same format.
  const isOfClient = text('logger').startsWith('etcd-client');
  return { product: isOfClient ? undefined : product, time, isKnown: facts !== undefined, facts: all, problem };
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
    /^health check for peer (\w+) could not connect: (.*)/,
    (peer, error) => [say.probed(peer, error === '<nil>' ? '' : error)],
  ],
  [/^(?:lost the|closed an existing|closed the) TCP streaming connection|^simple token is not/, () => noFacts],
  [/^the member has been permanently removed from the cluster/, () => removed],
  [/^forcing restart of member (\w+)/, (id) => [self(id), say.recovery()]],
  [
    /^error verifying flags, (.*)/,
    (error) => [{ type: 'crash', text: `failed to start: ${safeText(quotesMasked(error))}`, isAtStart: true }],
  ],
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
  // Up to 3.3, Raft logs like any other package.
  ...raftLines,
];

/** A message of the text format has its values in it. Those of requests are in quotes. */
function plain(time: string | number, message: string, level: 'note' | 'problem' | 'fatal'): Entry {
  const facts: readonly Fact[] | undefined =
    level === 'fatal'
      ? [{ type: 'crash', text: `failed: ${safeText(quotesMasked(message))}` }]
      : factsBy(textLines, message);
  const problem = level === 'problem' ? { message: quotesMasked(message) } : undefined;
  return { product, time, isKnown: facts !== undefined, facts: facts ?? noFacts, problem };
}

/** Under systemd, etcd up to 3.4 gives the journal only the message of a line. Only its JSON has the level. */
export function readEtcdMessage({ text, priority }: Line, time: string | number): Entry {
  const level = priority ?? (/\b(?:fail|error|cannot|could not|unable|mismatch|no space|exceed)/i.test(text) ? 4 : 6);
  return plain(time, text, level <= 2 ? 'fatal' : level <= 4 ? 'problem' : 'note');
}

export function readEtcdText(line: string): Entry | undefined {
  const [head, time = '', level] =
    /^(\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d{6}) ([A-Z]) \| (?:[\w/]{1,60}: )?/.exec(line) ?? [];
  if (head !== undefined)
    return plain(
      time,
      line.slice(head.length),
      level === 'C' ? 'fatal' : level === 'E' || level === 'W' ? 'problem' : 'note',
    );
  const [raftHead, date = '', word] = /^raft(\d{4}\/\d\d\/\d\d \d\d:\d\d:\d\d) ([A-Z]+): /.exec(line) ?? [];
  if (raftHead === undefined) return readConsole(line);
  const isNote = word === 'INFO' || word === 'DEBUG';
  return {
    ...plain(date.replaceAll('/', '-'), line.slice(raftHead.length), isNote ? 'note' : 'problem'),
    isCoarse: true,
  };
}
