/**
 * The events of `watch` on a product that keeps no history: the changes between two looks. `history --logs` reads these
 * sentences, in `src/logs/dialects/watch.ts`.
 */
import { RaftctlError } from '../../base/errors.js';
import { memberName } from '../../base/member-id.js';
import { formatDuration } from '../../base/words.js';
import type { Assessment } from '../../diagnosis/assess.js';
import { membersOf, namesOf, termText } from '../../diagnosis/members.js';
import { isSlowness } from '../../diagnosis/speed-rules.js';
import type { MemberId, Observation } from '../../model/observation.js';
import { type Incident, type Incidents, isOutage, noteIncidents, outageMsMin } from '../top/incidents.js';
import type { EventData } from './events.js';

type Told = Pick<EventData, 'type' | 'cause' | 'detail'> & {
  readonly node?: MemberId | undefined;
  readonly atMs?: number;
};

/** Something that begins and ends. */
interface Condition {
  readonly begin: Told;
  /** @param seen undefined if no member answers @returns nothing if another event tells the end */
  end(after: string, seen: Observation | undefined): Told | undefined;
}

export class SeenEvents {
  #incidents: Incidents = { list: [] };
  #open = new Map<string, Condition & { readonly sinceMs: number }>();
  #last: Observation | undefined;
  /** The members that were seen down since `#last`. */
  #wereDown = new Set<MemberId>();
  #seq = 0;

  /** The events that a new look shows. The first look shows the leader, and what is wrong already. */
  next(sight: Assessment | RaftctlError, nowMs: number): EventData[] {
    const before = this.#incidents;
    this.#incidents = noteIncidents(before, sight, nowMs);
    const { leader } = this.#incidents;
    const seen = sight instanceof RaftctlError ? undefined : sight.seen;
    const told: Told[] = [];
    const election = this.#incidents.list.find((one) => one.type === 'election' && !before.list.includes(one));
    if (leader && (election || before.leader === undefined)) {
      const detail = election?.text ?? `${leader.name} leads${termText(leader.term)}`;
      told.push({ type: 'leader', cause: election ? 'elected' : 'seen', node: leader.id, detail });
    }
    told.push(...this.#changedConditions(sight, nowMs));
    for (const { cause, node } of told) if (cause === 'unreachable' && node !== undefined) this.#wereDown.add(node);
    if (seen?.quorum === 'proven' && !seen.isPartial) {
      told.push(...changesBetween(this.#last ?? seen, seen, this.#wereDown));
      this.#wereDown = new Set(seen.members.flatMap(({ id, liveness }) => (liveness === 'live' ? [] : id)));
      this.#last = seen;
    }
    return told.map(({ atMs = nowMs, node = null, ...event }) => {
      const seq = ++this.#seq;
      const empty = { changeId: null, config: null, who: null, reason: null, votes: null, call: null };
      return { seq, index: seq, ts: new Date(atMs).toISOString(), term: leader?.term ?? 0, node, ...event, ...empty };
    });
  }

  #changedConditions(sight: Assessment | RaftctlError, nowMs: number): Told[] {
    const cluster = sight instanceof RaftctlError ? undefined : sight;
    const lasting = this.#incidents.list.filter(
      (incident) => incident.toMs === undefined && (!isOutage(incident) || nowMs - incident.fromMs >= outageMsMin),
    );
    const present = new Map([
      ...lasting.map((incident) => [`${incident.type} ${incident.member}`, ofIncident(incident)] as const),
      ...(cluster ? conditionsOf(cluster) : []),
    ]);
    const told: Told[] = [];
    for (const [key, { end, sinceMs }] of this.#open) {
      // Without a quorum, the end of an alarm or of slowness cannot be seen.
      if (present.has(key) || (cluster?.seen.quorum !== 'proven' && /^(?:alarm|slow) /.test(key))) continue;
      const ended = end(`after ${formatDuration(nowMs - sinceMs)}`, cluster?.seen);
      if (ended) told.push(ended);
      this.#open.delete(key);
    }
    for (const [key, condition] of present) {
      if (this.#open.has(key)) continue;
      this.#open.set(key, { ...condition, sinceMs: condition.begin.atMs ?? nowMs });
      told.push(condition.begin);
    }
    return told;
  }
}

function ofIncident({ type, text, member: node, fromMs: atMs }: Incident): Condition {
  const health = (cause: string, detail: string): Told => ({ type: 'health', cause, detail, node });
  if (type === 'down') {
    const name = text.replace(/ down$/, '');
    return {
      begin: { ...health('unreachable', `${name} is down`), atMs },
      end: (after, seen) =>
        seen?.members.some(({ id }) => id === node) ? health('reachable', `${name} is up again ${after}`) : undefined,
    };
  }
  const [cause, state] =
    type === 'no-quorum' ? [type, 'there is no quorum'] : ['no-verdict', 'this client cannot judge the cluster'];
  return {
    begin: { ...health(cause, `${state}: ${text}`), atMs },
    end: (after, seen) =>
      seen?.quorum === 'proven' && seen.leader
        ? health('quorum', `there is a quorum again ${after}, and ${memberName(seen.leader.id, seen.members)} leads`)
        : undefined,
  };
}

function* conditionsOf({ seen, findings }: Assessment): Iterable<readonly [string, Condition]> {
  for (const alarm of seen.alarms ?? []) {
    const told = (cause: string): Told => ({ type: 'alarm', cause, detail: `the alarm ${alarm} was ${cause}` });
    yield [`alarm ${alarm}`, { begin: told('raised'), end: () => told('cleared') }];
  }
  for (const { id: cause, what, nodes = [] } of findings.filter(isSlowness)) {
    const names = namesOf(
      nodes.map((id) => ({ id })),
      seen,
    );
    const begin: Told = { type: 'health', cause, detail: `slow (${names}): ${what}` };
    yield [
      `slow ${cause} ${names}`,
      { begin, end: (after) => ({ type: 'health', cause: 'fast', detail: `no longer slow (${names}), ${after}` }) },
    ];
  }
}

const byId = (seen: Observation) => new Map(membersOf(seen).map((member) => [member.id, member]));

/** Changes of the members, and restarts that were too quick to be seen as an outage. */
function* changesBetween(before: Observation, after: Observation, wereDown: ReadonlySet<MemberId>): Iterable<Told> {
  const [old, present] = [byId(before), byId(after)];
  for (const [node, { role, startedMs }] of present) {
    const [was, name] = [old.get(node), memberName(node, after.members)];
    if (was?.role !== role)
      yield { type: 'config', cause: 'changed', node, detail: `${name} ${was ? 'became' : 'was added as'} a ${role}` };
    if (startedMs && was?.startedMs && startedMs - was.startedMs > 1000 && !wereDown.has(node)) {
      yield { type: 'health', cause: 'restarted', node, detail: `${name} has restarted` };
    }
  }
  for (const node of new Set(old.keys()).difference(present)) {
    yield { type: 'config', cause: 'changed', node, detail: `${memberName(node, before.members)} was removed` };
  }
}
