import type { ConfState } from '../gen/raft/v1/raft.js';

/** The ids of all members of a configuration. */
export function configuredIds(confState: ConfState | undefined): Set<number> {
  if (confState === undefined) return new Set();
  const { voters, votersOutgoing, learners, learnersNext } = confState;
  return new Set([...voters, ...votersOutgoing, ...learners, ...learnersNext]);
}
