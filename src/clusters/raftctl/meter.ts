/** The speed of raftctl's own nodes, from the totals in their status. */
import { optional, orError, RaftctlError } from '../../base/errors.js';
import { listEvents } from '../../client/events.js';
import type { Client } from '../../client/index.js';
import { statusAt, trafficAt } from '../../client/node-calls.js';
import { EventType } from '../../gen/raftctl/v1/history.js';
import type { Member, Observation } from '../../model/observation.js';
import { type Counters, RECENT_MS } from '../../model/vitals.js';
import type { Meter } from '../model.js';

const eventsMax = 50;
/** The calls of peers, of health checks and of this client. */
const routineCalls = /Transport|Health|Status$|History/;

export function ownMeter({ context }: Client): Meter {
  const countersOf = async ({ id, address = '' }: Member, { leader }: Observation): Promise<Counters | string> => {
    const answer = await orError(trafficAt(context, address));
    if (answer instanceof RaftctlError) return answer.message;
    const { status, traffic } = answer;
    if (status?.id !== id) return 'another node answers at its address';
    const { flushes, flushMs = 0, applies = 0, applyMs = 0, cpuMs } = status.load ?? {};
    if (flushes === undefined) return 'its version has no totals; upgrade it';
    const ofClients = (traffic?.methods ?? []).filter(({ path }) => !routineCalls.test(path));
    const link = status.links.find((one) => one.id === leader?.id);
    return {
      atMs: performance.now(),
      uptimeMs: status.uptimeMs,
      flush: { count: flushes, ms: flushMs },
      apply: { count: applies, ms: applyMs },
      cpuMs,
      // One event loop does the work.
      cores: 1,
      calls: Object.fromEntries(ofClients.map(({ path, calls }) => [path.slice(path.lastIndexOf('.') + 1), calls])),
      sentBytes: ofClients.reduce((sum, { sentBytes }) => sum + sentBytes, 0),
      pendingProposals: status.callsWaiting,
      rttMs: link?.recentRttMs,
      usualRttMs: link?.leastRttMs,
    };
  };
  /** The history has the time of each election, and leaves out the hand-overs. */
  const recentElections = async ({ clockAheadMs = 0 }: Observation) => {
    const listed = await optional(listEvents(context, { since: 0, types: [EventType.LEADER], limit: eventsMax }));
    const agesMs = (listed?.events ?? [])
      .filter(({ cause }) => cause === 'elected')
      .map(({ atMs }) => Date.now() + clockAheadMs - atMs)
      .filter((ageMs) => ageMs >= 0 && ageMs <= RECENT_MS);
    return { count: agesMs.length, withinMs: Math.max(0, ...agesMs) };
  };
  return {
    async read(seen) {
      const elections = recentElections(seen);
      const readings = seen.members
        .filter(({ seenBy }) => seenBy === 'itself')
        .map(async (member) => {
          const counters = await countersOf(member, seen);
          return [
            member.id,
            typeof counters === 'string' ? counters : { ...counters, elections: await elections },
          ] as const;
        });
      return new Map(await Promise.all(readings));
    },
    ping: async ({ address = '' }) => (await optional(statusAt(context, address))) !== undefined,
  };
}
