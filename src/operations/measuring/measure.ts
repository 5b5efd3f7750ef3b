/** Measures the members for a few seconds: reads their counters twice, and times small requests in between. */
import type { Meter } from '../../clusters/model.js';
import { timed } from '../../clusters/probing/timed.js';
import { answers, namesOf } from '../../diagnosis/members.js';
import { type Probes, probedVitals, vitalsBetween } from '../../diagnosis/vitals.js';
import type { Member, MemberId, NotChecked, Observation } from '../../model/observation.js';
import type { Counters, Vitals } from '../../model/vitals.js';
import { pause } from '../load/index.js';

export const WINDOW_MS = 4000;
const probeGapMs = 200;

type Reading = ReadonlyMap<MemberId, Counters | string>;

export interface Measurement {
  readonly vitals: ReadonlyMap<MemberId, Vitals>;
  readonly notChecked: readonly NotChecked[];
  /** The readings that the figures were made from. */
  readonly readings: readonly Reading[];
}

/** Without a quorum nothing is written, so it reads only the starts and elections, and does not wait. */
export async function measure(meter: Meter, seen: Observation, windowMs: number, signal?: AbortSignal) {
  const first = await meter.read(seen);
  const hasWindow = seen.quorum === 'proven';
  const end = AbortSignal.any([AbortSignal.timeout(windowMs), ...(signal ? [signal] : [])]);
  const probing = (hasWindow ? seen.members.filter(answers) : []).map(
    async (member) => [member.id, await probe(meter, member, end)] as const,
  );
  const [probes] = await Promise.all([Promise.all(probing), hasWindow && pause(windowMs, signal)]);
  const last = hasWindow && !signal?.aborted ? await meter.read(seen) : first;

  const probed = probedVitals(new Map(probes), seen.leader?.id);
  const vitals = new Map<MemberId, Vitals>();
  for (const { id } of seen.members) {
    const [before, after] = [first.get(id), last.get(id)].map((one) => (typeof one === 'object' ? one : undefined));
    const figures = { spanMs: 0, ...(after && vitalsBetween(before, after)), ...probed(id) };
    if (after !== undefined || Object.keys(figures).length > 1) vitals.set(id, figures);
  }
  const notChecked = hasWindow ? unmeasured(seen, last, vitals) : [];
  return { vitals, notChecked, readings: [first, last] } satisfies Measurement;
}

/** Gives each member of an observation its figures. */
export function withVitals(seen: Observation, { vitals, notChecked }: Measurement): Observation {
  const members = seen.members.map((member) =>
    member.liveness === 'down' ? member : { ...member, vitals: vitals.get(member.id) },
  );
  return { ...seen, members, notChecked: [...seen.notChecked, ...notChecked] };
}

async function probe(meter: Meter, member: Member, end: AbortSignal): Promise<Probes> {
  const [pingsMs, quorumReadsMs]: [number[], number[]] = [[], []];
  let fastestMs = Infinity;
  const pings = async () => {
    for (; !end.aborted; await pause(probeGapMs, end)) {
      const first = await timed(() => meter.ping(member));
      // A starved process has just got its turn, so a second ping shows the time of the network alone.
      const second = await timed(() => meter.ping(member));
      if (!first.result || !second.result) continue;
      pingsMs.push(first.ms);
      fastestMs = Math.min(fastestMs, first.ms, second.ms);
    }
  };
  const reads = async () => {
    for (; meter.readWithQuorum && member.role === 'voter' && !end.aborted; await pause(probeGapMs, end)) {
      const { result, ms } = await timed(() => meter.readWithQuorum?.(member));
      if (result) quorumReadsMs.push(ms);
    }
  };
  await Promise.all([pings(), reads()]);
  return { pingsMs, fastestMs, quorumReadsMs: pingsMs.length > 0 ? quorumReadsMs : [] };
}

/** Members that lack the same check for the same reason share a line. */
function unmeasured(seen: Observation, last: Reading, vitals: Measurement['vitals']): NotChecked[] {
  const gapsOf = ({ id, role }: Member): [check: string, reason: string][] => {
    const [counters, own] = [last.get(id), vitals.get(id)];
    if (counters === undefined) return [];
    const hasCounters = typeof counters === 'object';
    const isFollower = role === 'voter' && id !== seen.leader?.id;
    const told: Counters['gaps'] = hasCounters ? counters.gaps : { 'disk, load and restarts': counters };
    return Object.entries({
      ...told,
      'disk and load': hasCounters && own?.spanMs === 0 && 'it has just restarted, or answered only once',
      'disk speed':
        told?.['disk speed'] ??
        (hasCounters && own?.spanMs !== 0 && own?.flushMs === undefined && 'nothing was written while it was measured'),
      'round trip': isFollower && own?.rttMs === undefined && 'the leader or this member has not told it',
      processor: own?.stallMs === undefined && 'too few requests of this client were answered',
    }).filter((gap): gap is [string, string] => typeof gap[1] === 'string');
  };
  const gaps = seen.members.flatMap((member) => gapsOf(member).map(([check, reason]) => ({ member, check, reason })));
  return [...Map.groupBy(gaps, ({ check, reason }) => `${check}: ${reason}`).values()].map((same) => {
    const names = namesOf(
      same.map(({ member }) => member),
      seen,
    );
    return { check: `${same[0]!.check} of ${names}`, reason: same[0]!.reason };
  });
}
