/**
 * Restarts and elections of the last minutes. A counter has no times, so each finding says only what it proves. A
 * planned rolling restart gives a note, and none of these findings fails a check of `cluster health`.
 */
import { counted, formatDuration, listed } from '../base/words.js';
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
    const counts = members.flatMap((member) =>
      member.vitals?.elections ? { member, ...member.vitals.elections } : [],
    );
    // A real change is also counted by the members that have run for longer.
    const changesOf = ({ count, withinMs, changesMax }: (typeof counts)[number]) =>
      changesMax === undefined
        ? count
        : Math.min(changesMax, ...counts.flatMap((other) => (other.withinMs >= withinMs ? other.count : [])));
    const [most] = counts
      .filter(({ withinMs }) => withinMs <= RECENT_MS)
      .sort((a, b) => changesOf(b) - changesOf(a) || b.count - a.count);
    const about = {
      id: 'recent-elections',
      code: 'W_RECENT_ELECTIONS',
      isBackground: true,
      next: [`see what happened: ${advice.history ?? logHistory}`],
    } as const;
    if (most !== undefined && most.count > 0) {
      const [name, changes] = [namesOf([most.member], seen), changesOf(most)];
      const severity = changes > electionsMax ? 'warning' : 'note';
      const times = `${most.count === 1 ? 'once' : `${most.count} times`} in the last ${formatDuration(most.withinMs)}`;
      if (most.changesMax === undefined)
        return yield {
          ...about,
          severity,
          what: `the leader has changed ${times}`,
          evidence: [`as ${name} has counted`],
        };
      const cause =
        changes < most.count
          ? `the term and the other members show ${changes === 0 ? 'no change' : `at most ${counted(changes, 'change')}`} of the leader, so check the links of ${name}`
          : `each was a change of the leader, or a cut of the links of ${name}`;
      return yield { ...about, severity, what: `${name} has lost its leader ${times}`, evidence: [cause] };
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
