/** The leader's plan, in the terms that all engines share. */
import { DISTANT_RTT_MS } from '../../../base/limits.js';
import { orUnknown } from '../../../base/units.js';
import { nameIn } from '../../../base/words.js';
import { memberIds, type TargetSets } from '../../../planning/members/index.js';
import { describeCuts } from '../../../planning/members/words.js';
import type { Plan } from '../engine.js';
import { type ChangeData, planRefusal } from './change-data.js';

export function toPlan(data: ChangeData): Omit<Plan, 'file'> {
  const { id, from, to, members, steps, safety, checks, unchanged } = data;
  const ids = [...new Set([...memberIds(from), ...memberIds(to)])].sort((a, b) => a - b);
  // The first phase is the cluster as it is now. It lasts if nothing changes, or if new nodes must join first.
  const isNowKept = safety.length === 1 || steps.some(({ phase }) => phase === 'adding-learners');
  return {
    heading: `${id}   against config index ${data.configIndexBefore}`,
    members: ids.map((one) => ({
      id: one,
      name: nameIn(members, one),
      now: roleIn(from, one),
      after: roleIn(to, one),
    })),
    // The operator may have to release a step, as its text says. The cluster still takes it.
    steps: steps.map(({ text }) => ({ actor: 'cluster', text })),
    latency: latencyRows(data),
    safety: safety.map(({ phase, sets, tolerates, minimalCuts }, at) => ({
      phase,
      sets: sets.map((set) => ({ ...set, voters: set.voters.length })),
      tolerates,
      cuts: describeCuts(minimalCuts),
      isLeftAtOnce: at === 0 && !isNowKept,
    })),
    checks,
    instead: data.instead === null ? undefined : `raftctl member change ${data.instead}`,
    advice: [],
    unchanged,
    refusal: planRefusal(data),
    data,
    names: [`change/${id}`],
  };
}

function roleIn({ voters, learners }: TargetSets, id: number) {
  if (voters.includes(id)) return 'voter';
  return learners.includes(id) ? 'learner' : null;
}

/** The time that a write spends in the network. Omitted for a cluster in one place. */
function latencyRows({ latency, members }: ChangeData): string[][] | undefined {
  if (latency === null) return undefined;
  const { writes, leaderBefore, leaderAfter } = latency;
  const isDistant = writes.some(({ beforeMs, afterMs }) => Math.max(beforeMs ?? 0, afterMs ?? 0) >= DISTANT_RTT_MS);
  if (!isDistant && writes.filter(({ zone }) => zone !== null).length < 2) return undefined;
  const rows = writes.map(({ zone, beforeMs, afterMs }) => [
    zone === null ? 'beside the leader' : `from zone ${zone}`,
    ...[beforeMs, afterMs].map((time) => orUnknown(time, (ms) => `${ms || '<1'}ms`)),
  ]);
  return [['leader', nameIn(members, leaderBefore), nameIn(members, leaderAfter)], ...rows];
}
