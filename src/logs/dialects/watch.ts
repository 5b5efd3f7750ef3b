/** The output of `raftctl watch`, as text or as NDJSON. Both have the same sentences. */
import { countAt, textAt } from '../../base/json-fields.js';
import { type Entry, type Fact, factsBy, type Patterns } from '../facts.js';
import { durationMs } from '../times.js';

/** The events of raftctl's own nodes say `node 2`. */
const peerOf = (word: string) => word.replace(/^node /, 'n');

const leaderLines: Patterns = [
  [
    /^(node \d+|\S+) (?:leads|took over|was elected)(?:.*, term (\d{1,15})$)?/,
    (peer, term) => [{ type: 'leader', peer: peerOf(peer), term: Number(term) || undefined }],
  ],
];

const slow = (type: 'slow-begins' | 'slow-ends') => (peers: string, text: string) =>
  peers.split(', ').map((peer): Fact => ({ type, peer, text }));

const healthLines: Patterns = [
  [/^(node \d+|\S+) (?:is down|has been unreachable)/, (peer) => [{ type: 'lost', peer: peerOf(peer) }]],
  [/^(node \d+|\S+) is (?:up|reachable) again/, (peer) => [{ type: 'found', peer: peerOf(peer) }]],
  [/^there is no quorum/, () => [{ type: 'outage' }]],
  [/^there is a quorum again.*, and (\S+) leads$/, (peer) => [{ type: 'leader', peer }]],
  [/^slow \(([^)]{1,2000})\): (.*)/, slow('slow-begins')],
  [/^no longer slow \(([^)]{1,2000})\)()/, slow('slow-ends')],
];

const linesByType = new Map<string, Patterns>([
  ['leader', leaderLines],
  ['health', healthLines],
  ['config', [[/^(\S+) was removed$/, (peer) => [{ type: 'member', peer, change: 'removed' }]]]],
]);

function entryOf(time: string, type: string, text: string, term?: number): Entry {
  const known = factsBy(linesByType.get(type) ?? [], text) ?? [];
  const facts = known.map((fact) => (fact.type === 'leader' && term ? { ...fact, term } : fact));
  // Our nodes record a loss afterwards, with its duration.
  const [, duration] = /(?:unreachable|was silent|was no leader) for (\w[\w.]*)/.exec(text) ?? [];
  const earlier =
    duration === undefined || facts.length === 0
      ? undefined
      : { ms: durationMs(duration), facts: type === 'leader' ? [{ type: 'outage' } as const] : facts };
  const other: Fact = { type: type === 'alarm' ? type : 'other', text, isShared: true };
  return {
    product: undefined,
    isWitness: true,
    isKnown: true,
    time,
    facts: facts.length === 0 ? [other] : facts,
    earlier,
  };
}

export function readWatchText(line: string): Entry | undefined {
  const [, day, clock, type = '', text = ''] =
    /^(\d{4}-\d\d-\d\d) (\d\d:\d\d:\d\dZ) {2}([a-z]{1,10}) +(.*)/.exec(line) ?? [];
  return day === undefined ? undefined : entryOf(`${day}T${clock}`, type, text);
}

export function readWatchJson(json: unknown): Entry | undefined {
  const [time, type, text] = ['ts', 'type', 'detail'].map((name) => textAt(json, name));
  return time && type && text && countAt(json, 'seq') !== undefined
    ? entryOf(time, type, text, countAt(json, 'term'))
    : undefined;
}
