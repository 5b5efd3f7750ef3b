/**
 * Restarts and elections of the last minutes. A counter has no times, so each finding says only what it proves. A
 * planned rolling restart gives a note, and none of these findings fails a check of `cluster health`.
 */
import { formatDuration, listed } from '../base/words.js';
import type { Finding, Member } from '../model/observation.js';
import { RECENT_MS } from '../model/vitals.js';
import { STOPPED, tolerance } from '../planning/members/tolerance.js';
import type { Facts, Rules } from './facts.js';
import { namesOf } from './members.js';

/** A rolling restart of three members causes one or two. */
const electionsMax = 2;
/** Members whose starts are closer were down at the same time. */
const togetherMs = 1000;

const logHistory = 'raftctl history --logs FILE';

export const recentRules: Rules = {
  *elections({ members, seen, advice }): Iterable<Finding> {
    const witnesses = members
      .flatMap((member) => (member.vitals?.elections ? { member, ...member.vitals.elections } : []))
      .filter(({ withinMs }) => withinMs <= RECENT_MS);
    const [most] = witnesses.sort((a, b) => b.count - a.count);
    const about = {
      id: 'recent-elections',
      code: 'W_RECENT_ELECTIONS',
      isBackground: true,
      next: [`see what happened: ${advice.history ?? logHistory}`],
    } as const;
    if (most !== undefined && most.count > 0) {
      const what = `the leader has changed ${most.count === 1 ? 'once' : `${most.count} times`} in the last ${formatDuration(most.withinMs)}`;
      const evidence = [`as ${namesOf([most.member], seen)} has counted`];
      return yield { ...about, severity: most.count > electionsMax ? 'warning' : 'note', what, evidence };
    }
    const leader = members.find(({ id }) => id === seen.leader?.id);
    const { leadsForMs = Infinity, uptimeMs = Infinity } = leader?.vitals ?? {};
    // The first election after a start is no news.
    if (leader === undefined || leadsForMs > RECENT_MS || uptimeMs - leadsForMs < 30_000) return;
    yield {
      ...about,
      severity: 'note',
      what: `${namesOf([leader], seen)} has led for only ${formatDuration(leadsForMs)}`,
    };
  },

  *restarts(facts) {
    const { members, seen, advice } = facts;
    const uptimeOf = ({ vitals }: Member) => vitals?.uptimeMs ?? Infinity;
    const young = members.filter((member) => uptimeOf(member) <= RECENT_MS).sort((a, b) => uptimeOf(b) - uptimeOf(a));
    if (young.length === 0) return;
    const names = (some: readonly Member[]) => listed(some.map((member) => namesOf([member], seen)));
    const together = young
      .map((one) => young.filter((other) => Math.abs(uptimeOf(other) - uptimeOf(one)) <= togetherMs))
      .find((group) => group.length > 1 && wasOutage(group, facts));
    const [oldest] = young;
    yield {
      id: 'recent-restarts',
      code: 'W_RECENT_RESTARTS',
      severity: together ? 'warning' : 'note',
      isBackground: true,
      what: together
        ? `${names(together)} started together ${formatDuration(uptimeOf(together[0]!))} ago: while they were down, there was no quorum`
        : `${names(young)} started ${young.length > 1 ? 'in the last' : 'only'} ${formatDuration(uptimeOf(oldest!))}${young.length > 1 ? '' : ' ago'}`,
      evidence:
        young.length > 1 ? young.map((one) => `${names([one])} started ${formatDuration(uptimeOf(one))} ago`) : [],
      next: [`if that was not planned: ${advice.history ?? logHistory}`],
      nodes: young.map(({ id }) => id),
    };
  },
};

/** Whether the quorum needs these members, and the cluster is older than they are. Its first leader has a low term. */
function wasOutage(group: readonly Member[], { members, seen }: Facts): boolean {
  const others = new Set(members.filter((member) => !group.includes(member)).map(({ id }) => id));
  const startMs = Math.max(...group.map(({ vitals }) => vitals?.uptimeMs ?? 0));
  const isOlder =
    members.some(({ vitals }) => (vitals?.uptimeMs ?? 0) > startMs + 10_000) || (seen.leader?.term ?? 0) > 3;
  return isOlder && tolerance(seen.voterSets, others) === STOPPED;
}
