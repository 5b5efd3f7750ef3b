/** The configuration of a cluster, as data and as text. */

import type { MemberId } from '../base/member-id.js';
import type { ConfState } from '../gen/raft/v1/raft.js';
import type { ChangeRecord } from '../gen/raftctl/v1/member.js';
import type { ConfigData } from './figures.js';

/**
 * Converts a configuration, with all sets in ascending order.
 * @param change the running change. It leaves its joint configuration automatically, unless it was told not to.
 */
export function toConfigData(index: number, confState: ConfState | undefined, change?: ChangeRecord): ConfigData {
  const sorted = (ids: readonly number[] = []): readonly number[] => ids.toSorted((a, b) => a - b);
  const joint = confState !== undefined && confState.votersOutgoing.length > 0;
  return {
    index,
    phase: joint ? 'joint' : 'stable',
    joint,
    voters: sorted(confState?.voters),
    votersOutgoing: sorted(confState?.votersOutgoing),
    learners: sorted(confState?.learners),
    learnersNext: sorted(confState?.learnersNext),
    autoLeave: confState?.autoLeave || (joint && change?.request?.explicitLeave === false),
  };
}

/** `stable since index 118`. The index is 0 if the cluster does not tell it. */
export function phaseText({ phase, index }: ConfigData<MemberId>): string {
  return index === 0 ? phase : `${phase} since index ${index}`;
}

/** `stable since index 118   voters 1,2,3   learners 4`. */
export function configText(config: ConfigData<MemberId>, wordOf: (id: MemberId) => string = String): string {
  const { joint, voters, votersOutgoing, learners, learnersNext, autoLeave } = config;
  const list = (ids: readonly MemberId[]) => ids.map(wordOf).join(',');
  const parts = [phaseText(config), `voters ${list(voters)}`];
  if (joint) parts.push(`old voters ${list(votersOutgoing)}`);
  if (learners.length > 0) parts.push(`learners ${list(learners)}`);
  if (learnersNext.length > 0) parts.push(`learners next ${list(learnersNext)}`);
  if (joint) parts.push(autoLeave ? 'ends automatically' : 'waits for: member change leave');
  return parts.join('   ');
}
