/**
 * Names the cause of slowness: load, processor, disk or network. A busy or starved process also seems to have a slow
 * disk and slow links, and a slow disk delays answers to peers. So each rule leaves out what an earlier cause explains.
 */
import { formatLatency, formatShare } from '../base/units.js';
import { counted, formatBytes, formatDuration, listed } from '../base/words.js';
import type { Finding, Member } from '../model/observation.js';
import type { Vitals } from '../model/vitals.js';
import { STOPPED, tolerance } from '../planning/members/tolerance.js';
import type { Facts, Rules } from './facts.js';
import { namesOf } from './members.js';

/** Half of etcd's heartbeat interval, and five times the flush that etcd recommends. */
const slowMs = 50;
/** The thresholds of etcd's own alerts: for commits of the database, for round trips, and for a critical disk. */
const slowCommitMs = 250;
const slowRttMs = 150;
const criticalMs = 1000;
/** A few slow flushes happen on every disk. They count once they have taken this long in all. */
const slowFlushesMsMin = 400;
const heavyBytesPerSecond = 10 * 1024 * 1024;
/** From these rates on, clients are taken as the reason why a process is busy. */
const busy = { callsPerSecond: 100, bytesPerSecond: 1024 * 1024, cpuShare: 0.5 };
const saturatedShare = 0.9;

type Measured = Member & { readonly vitals: Vitals };

/** A cause, with the delay by which it is ranked. */
type Cause = Finding & { readonly delayMs: number };

export const speedRules: Rules = {
  slowness(facts) {
    const members = facts.members.filter((member): member is Measured => member.vitals !== undefined);
    const loaded = members.filter(({ vitals }) => isLoaded(vitals));
    const starved = members.filter((member) => isBusy(member.vitals) && !loaded.includes(member));
    const disks = members.filter(({ vitals }) => diskDelayMs(vitals) >= slowMs);
    const causes = [
      loaded.length > 0 && load(loaded, facts),
      starved.length > 0 && processor(starved, facts),
      disks.length > 0 && disk(disks, members, facts),
      ...network(members, disks, facts),
    ].filter((cause) => cause !== false);
    return causes.sort((a, b) => b.delayMs - a.delayMs).map(({ delayMs: _, ...finding }) => finding);
  },
};

/** Whether these rules have made a finding, and it is a fault. */
export function isSlowness({ id }: Finding): boolean {
  return ['heavy-load', 'slow-processor', 'slow-disk', 'slow-network'].includes(id);
}

function isBusy({ stallMs = 0, cpuShare = 0, cores = Infinity }: Vitals): boolean {
  return stallMs >= slowMs || cpuShare >= saturatedShare * cores;
}

function isLoaded(vitals: Vitals): boolean {
  const { sentBytesPerSecond: bytes = 0, callsPerSecond: calls = 0, cpuShare = busy.cpuShare } = vitals;
  const hasClients = calls >= busy.callsPerSecond || bytes >= busy.bytesPerSecond;
  return bytes >= heavyBytesPerSecond || (isBusy(vitals) && hasClients && cpuShare >= busy.cpuShare);
}

/** The time of a flush that the waits of the process do not explain. It waits at the start and at the end. */
function diskDelayMs({ flushMs = 0, flushes = 0, commitMs = 0, stallMs = 0 }: Vitals): number {
  const [ownFlushMs, ownCommitMs] = [flushMs - 2 * stallMs, commitMs - 2 * stallMs];
  if (ownFlushMs >= slowMs && flushMs * flushes >= slowFlushesMsMin) return ownFlushMs;
  return ownCommitMs >= slowCommitMs ? ownCommitMs : 0;
}

function load(members: readonly Measured[], facts: Facts): Cause {
  const bytes = highest(members, ({ sentBytesPerSecond }) => sentBytesPerSecond);
  const calls = highest(members, ({ callsPerSecond }) => callsPerSecond);
  const amount = bytes >= busy.bytesPerSecond ? `read ${formatBytes(bytes)}/s` : `send ${Math.round(calls)} calls/s`;
  const stallMs = highest(members, (vitals) => vitals.stallMs);
  const effect =
    stallMs >= slowMs ? effectOf(members, facts) : 'calls to it may wait, though small ones are still fast';
  const methodsOf = ({ vitals }: Measured) =>
    (vitals.methods ?? []).map(({ name, perSecond }) => `${name} ${formatRate(perSecond)}`).join(', ');
  return {
    // Load is the cause of its effects, even if those are larger than the waits that this client sees.
    ...common(members, Math.max(stallMs, 2 * slowMs)),
    id: 'heavy-load',
    code: 'W_LOAD',
    what: `${nameList(members, facts)} ${verb(members, 'is', 'are')} under heavy load: clients ${amount}; ${effect}`,
    evidence: members.flatMap((member) => [
      figuresLine(member, facts, ['calls', 'sent', 'cpu', 'wait', 'pending', 'failed']),
      ...(methodsOf(member) === '' ? [] : [`  most calls: ${methodsOf(member)}`]),
    ]),
    next: ['find the busy clients, and let them call less often, or read in pages'],
  };
}

function processor(members: readonly Measured[], facts: Facts): Cause {
  const stallMs = highest(members, (vitals) => vitals.stallMs);
  const sign = stallMs >= slowMs ? `a request waits ${formatLatency(stallMs)} for it` : 'it uses all of its cores';
  return {
    ...common(members, stallMs),
    id: 'slow-processor',
    code: 'W_SLOW_PROCESSOR',
    what: `${nameList(members, facts)} ${verb(members, 'is', 'are')} short of processor time: ${sign}; ${effectOf(members, facts)}`,
    evidence: members.map((member) => figuresLine(member, facts, ['wait', 'cpu', 'calls'])),
    next: ['look for a CPU limit, other busy programs, swapping or a paused machine', ...handOver(members, facts)],
  };
}

function disk(members: readonly Measured[], all: readonly Measured[], facts: Facts): Cause {
  const flushMs = highest(members, (vitals) => vitals.flushMs);
  const [step, ms] = flushMs >= slowMs ? ['flush', flushMs] : ['commit', highest(members, ({ commitMs }) => commitMs)];
  const others = all.filter((member) => !members.includes(member) && member.vitals.flushMs !== undefined);
  const subject = `the ${verb(members, 'disk', 'disks')} of ${nameList(members, facts)} ${verb(members, 'is', 'are')} slow`;
  return {
    ...common(members, highest(members, diskDelayMs)),
    id: 'slow-disk',
    code: 'W_SLOW_DISK',
    what: `${subject}: a ${step} takes ${formatLatency(ms)}; ${effectOf(members, facts)}`,
    evidence: [...members, ...others].map((member) => figuresLine(member, facts, ['flush', 'commit', 'pending'])),
    next: [
      'look for other programs on that disk, and for a used-up IOPS quota: iostat -x 1',
      'if it is always so, use a disk that flushes in less than 10ms',
      ...handOver(members, facts),
    ],
  };
}

/** Only the links of the leader delay writes. A member that has always been distant gets a note. */
function* network(members: readonly Measured[], slowDisks: readonly Measured[], facts: Facts): Iterable<Cause> {
  const leader = members.find(({ id }) => id === facts.seen.leader?.id);
  if (slowDisks.length > 0 && isFelt(slowDisks, facts)) return;
  const ownRttMs = ({ vitals }: Measured) =>
    (vitals.rttMs ?? 0) - 2 * Math.max(vitals.stallMs ?? 0, leader?.vitals.stallMs ?? 0);
  const far = members.filter((member) => !slowDisks.includes(member) && ownRttMs(member) >= slowMs);
  const isUnusual = (member: Measured) => {
    const { usualRttMs } = member.vitals;
    return ownRttMs(member) >= (usualRttMs === undefined ? slowRttMs : 2 * usualRttMs + slowMs / 2);
  };
  const leaderName = facts.seen.members.filter(({ id }) => id === facts.seen.leader?.id);
  for (const [isSlow, group] of Map.groupBy(far, isUnusual)) {
    const rttMs = highest(group, (vitals) => vitals.rttMs);
    const ends = `${nameList(group, facts)} and the leader ${namesOf(leaderName, facts.seen)}`;
    const rest = `a round trip takes ${formatLatency(rttMs)}; ${effectOf(group, facts)}`;
    const evidence = group.map((member) => figuresLine(member, facts, ['rtt', 'usual']));
    yield isSlow
      ? {
          ...common(group, rttMs),
          id: 'slow-network',
          code: 'W_SLOW_NETWORK',
          what: `the network is slow between ${ends}: ${rest}`,
          evidence,
          next: ['look for packet loss, a full link or a changed route between these machines, with ping or mtr'],
        }
      : {
          delayMs: 0,
          id: 'distant-member',
          code: 'W_DISTANT',
          severity: 'note',
          isBackground: true,
          what: `there is a long distance between ${ends}: ${rest}`,
          evidence,
          nodes: group.map(({ id }) => id),
        };
  }
}

/** A member that has stopped to keep up has a critical finding of its own, which the cause takes over. */
function common(
  members: readonly Measured[],
  delayMs: number,
): Pick<Cause, 'delayMs' | 'severity' | 'nodes' | 'explains'> {
  const isCritical = delayMs >= criticalMs || members.some(({ isStalled }) => isStalled);
  return {
    delayMs,
    severity: isCritical ? 'acts-now' : 'warning',
    nodes: members.map(({ id }) => id),
    explains: isCritical ? ['W_LAG', 'W_STALLED'] : ['W_LAG'],
  };
}

/** Whether every write waits for one of these members. */
function isFelt(slow: readonly Member[], { seen, members }: Facts): boolean {
  const fast = members.filter((member) => member.liveness === 'live' && !slow.includes(member)).map(({ id }) => id);
  return slow.some(({ id }) => id === seen.leader?.id) || tolerance(seen.voterSets, new Set(fast)) === STOPPED;
}

function effectOf(slow: readonly Member[], facts: Facts): string {
  const [them, their] = slow.length === 1 ? ['it', 'its'] : ['them', 'their'];
  if (!isFelt(slow, facts)) return `the quorum does not need ${them}, so only ${their} own clients feel it`;
  const leads = slow.length === 1 && slow[0]?.id === facts.seen.leader?.id;
  return `${leads ? 'it leads' : `the quorum needs ${them}`}, so all clients feel it`;
}

/** A slow leader can be replaced at once, if the other voters make a majority. */
function handOver(slow: readonly Member[], facts: Facts): string[] {
  const leader = slow.find(({ id }) => id === facts.seen.leader?.id);
  return leader && slow.length === 1 && facts.data.quorum.tolerates > 0
    ? [`meanwhile, move the leadership: ${facts.advice.handOver(leader, facts.seen)}`]
    : [];
}

const formatRate = (perSecond: number) => `${perSecond < 10 ? perSecond.toFixed(1) : Math.round(perSecond)}/s`;

const figureTexts = {
  flush: ({ flushMs, flushes = 0 }) =>
    flushMs && `${counted(flushes, 'flush', 'flushes')} of ${formatLatency(flushMs)}`,
  commit: ({ commitMs }) => commitMs && `commits of ${formatLatency(commitMs)}`,
  wait: ({ stallMs }) => stallMs && `requests wait ${formatLatency(stallMs)}`,
  cpu: ({ cpuShare }) => cpuShare !== undefined && `CPU ${formatShare(cpuShare)}`,
  calls: ({ callsPerSecond }) => callsPerSecond !== undefined && `calls ${formatRate(callsPerSecond)}`,
  sent: ({ sentBytesPerSecond }) => sentBytesPerSecond && `sent ${formatBytes(Math.round(sentBytesPerSecond))}/s`,
  pending: ({ pendingProposals }) => pendingProposals && `${counted(pendingProposals, 'proposal')} pending`,
  failed: ({ failedProposals }) => failedProposals && `${counted(failedProposals, 'proposal')} failed`,
  rtt: ({ rttMs }) => rttMs && `round trip ${formatLatency(rttMs)}`,
  usual: ({ usualRttMs }) => usualRttMs !== undefined && `usually up to ${formatLatency(Math.max(1, usualRttMs))}`,
} satisfies Record<string, (vitals: Vitals) => string | number | false | undefined>;

/** `m2, in 4.0s: 9 flushes of 405 ms, commits of 810 ms`. */
function figuresLine(member: Measured, { seen }: Facts, figures: readonly (keyof typeof figureTexts)[]): string {
  const parts = figures.map((figure) => figureTexts[figure](member.vitals)).filter(Boolean);
  const span = member.vitals.spanMs > 0 ? `, in ${formatDuration(member.vitals.spanMs)}` : '';
  return `${namesOf([member], seen)}${span}: ${parts.join(', ')}`;
}

function highest(members: readonly Measured[], figureOf: (vitals: Vitals) => number | undefined): number {
  return Math.max(...members.map(({ vitals }) => figureOf(vitals) ?? 0));
}

function nameList(members: readonly Member[], { seen }: Facts): string {
  return listed(members.map((member) => namesOf([member], seen)));
}

const verb = (members: readonly Member[], one: string, many: string) => (members.length === 1 ? one : many);
