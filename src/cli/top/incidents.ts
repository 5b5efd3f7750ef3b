/** The elections and outages that `top` sees itself. Most products keep no history of them. */
import { RaftctlError } from '../../base/errors.js';
import { memberName } from '../../base/member-id.js';
import type { Assessment } from '../../diagnosis/assess.js';
import { isUncertain } from '../../diagnosis/cluster-rules.js';
import { answers, membersOf, termText } from '../../diagnosis/members.js';
import type { Leader, MemberId, Observation } from '../../model/observation.js';
import { STOPPED, tolerance } from '../../planning/members/tolerance.js';
import { seemsDown } from '../../rpc/status-error.js';

/** The number of incidents that are kept. */
export const incidentsMax = 200;
/** During a hand-over, the members disagree for a few round trips. That is not an outage. */
export const outageMsMin = 500;
/** While members stop or start, this client has no verdict for a moment. That is part of the outage next to it. */
const doubtMsMax = 5000;

/**
 * `no-quorum` is a fault of the cluster. `unreachable` and `unknown` may be faults of this client or its network:
 * no member answers, or the answers allow no verdict.
 */
export type OutageType = 'no-quorum' | 'unknown' | 'unreachable';

/** Times are Unix milliseconds, and say when this client saw the change. */
export interface Incident {
  readonly type: OutageType | 'election' | 'down';
  readonly text: string;
  /** The member that was elected, or is down. */
  readonly member?: MemberId;
  readonly fromMs: number;
  /** Absent while it lasts. */
  readonly toMs?: number;
}

export interface Incidents {
  /** Oldest first. */
  readonly list: readonly Incident[];
  /** The last leader that a quorum has confirmed. */
  readonly leader?: (Leader & { readonly name: string }) | undefined;
}

/** Begins and ends incidents according to a new look at the cluster. */
export function noteIncidents(before: Incidents, sight: Assessment | RaftctlError, nowMs: number): Incidents {
  const seen = sight instanceof RaftctlError ? undefined : sight.seen;
  const outage = outageIn(sight);
  const hasEnded = ({ type, member }: Incident) => {
    if (type !== 'down') return type !== outage?.type;
    if (seen === undefined || seen.isPartial) return false;
    return membersOf(seen).every(({ id, liveness }) => id !== member || liveness === 'live');
  };
  const list = before.list.flatMap((incident) => {
    if (incident.toMs !== undefined) return incident;
    if (hasEnded(incident)) {
      return isOutage(incident) && nowMs - incident.fromMs < outageMsMin ? [] : { ...incident, toMs: nowMs };
    }
    // A lost quorum explains more than the election before it.
    const isExplained = incident.type === outage?.type && seen?.quorum === 'lost' && seen.leader === undefined;
    return isExplained ? { ...incident, ...outage } : incident;
  });
  const begin = (incident: Omit<Incident, 'fromMs'>) => {
    const isOpen = ({ type, member, toMs }: Incident) =>
      toMs === undefined && type === incident.type && member === incident.member;
    if (!list.some(isOpen)) list.push({ ...incident, fromMs: nowMs });
  };
  // Without a verdict on the quorum, a silent member may only be cut off from this client.
  for (const { id, liveness } of seen && outage?.type !== 'unknown' ? membersOf(seen) : []) {
    if (liveness === 'down') begin({ type: 'down', member: id, text: `${memberName(id, seen?.members ?? [])} down` });
  }
  if (outage) begin(outage);

  const [old, confirmed] = [before.leader, seen?.quorum === 'proven' ? seen.leader : undefined];
  const leader = seen && confirmed ? { ...confirmed, name: memberName(confirmed.id, seen.members) } : old;
  if (old && leader && (old.id !== leader.id || (old.term ?? leader.term) !== (leader.term ?? old.term))) {
    const change = old.id === leader.id ? `${leader.name} leads again` : `${leader.name} took over from ${old.name}`;
    begin({ type: 'election', member: leader.id, text: change + termText(leader.term), toMs: nowMs });
  }
  const joined = joinOutages(list);
  const excess = joined.length - incidentsMax;
  return { leader, list: joined.filter(({ toMs }, at) => at >= excess || toMs === undefined) };
}

/** Joins the last two outages if they are parts of one loss of the quorum. */
function joinOutages(list: readonly Incident[]): readonly Incident[] {
  const [first, second] = list.filter(isOutage).slice(-2);
  if (first?.toMs === undefined || second === undefined || second.fromMs - first.toMs >= outageMsMin) return list;
  const isPart = ({ type, fromMs, toMs = Number.POSITIVE_INFINITY }: Incident) =>
    type === 'no-quorum' || (type === 'unknown' && toMs - fromMs < doubtMsMax);
  const loss = [first, second].find(({ type }) => type === 'no-quorum');
  if (loss === undefined || !isPart(first) || !isPart(second)) return list;
  const whole = { ...second, type: loss.type, text: loss.text, fromMs: first.fromMs };
  return joinOutages(list.flatMap((incident) => (incident === second ? [] : incident === first ? whole : incident)));
}

/** Whether an incident concerns the whole cluster, and takes time. */
export function isOutage({ type }: Incident): boolean {
  return type !== 'election' && type !== 'down';
}

function outageIn(sight: Assessment | RaftctlError): { type: OutageType; text: string } | undefined {
  if (sight instanceof RaftctlError) return { type: seemsDown(sight) ? 'unreachable' : 'unknown', text: sight.message };
  const { seen, findings } = sight;
  if (seen.quorum === 'proven') return undefined;
  const what = findings.find(({ code }) => code === 'W_NO_LEADER')?.what ?? 'no quorum is proven';
  // The finding begins with the effect, which the type says already.
  const text = what.replace(/^[^:]*: /, '');
  return { type: hasNoQuorum(seen) ? 'no-quorum' : 'unknown', text };
}

/** A quorum that is not lost is missing only if a majority says so to this client. */
function hasNoQuorum(seen: Observation): boolean {
  const answering = new Set(seen.members.filter(answers).map(({ id }) => id));
  return seen.quorum === 'lost' || (!isUncertain(seen) && tolerance(seen.voterSets, answering) !== STOPPED);
}
