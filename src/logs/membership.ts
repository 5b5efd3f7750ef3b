/** A removed member is not a witness, and a log that has told no identity is not a voter. */
import { placeOf } from './evidence.js';
import { type Recording, subjectOf } from './recording.js';

/** A member loses its peers a moment before it logs its removal. */
const removalMs = 3000;

export type IsRemoved = (member: string, atMs: number) => boolean;

export function removalsIn(logs: Recording): IsRemoved {
  const changes = new Map<string, { readonly atMs: number; readonly isRemoved: boolean }[]>();
  for (const mark of logs.marks) {
    if (mark.type !== 'member' && (mark.type !== 'leader' || mark.peer !== undefined)) continue;
    const isRemoved = mark.type === 'member' && mark.change === 'removed';
    const own = changes.getOrInsert(subjectOf(logs, mark), []);
    own.push({ atMs: Math.max(own.at(-1)?.atMs ?? 0, mark.atMs - (isRemoved ? removalMs : 0)), isRemoved });
  }
  return (member, atMs) => {
    const own = changes.get(member) ?? [];
    return own[placeOf(own, atMs + 0.001, (change) => change.atMs) - 1]?.isRemoved === true;
  };
}

/** The members that the logs mention, except those that are added later. */
export function firstVoters(logs: Recording): Set<string> {
  const logged = logs.runs.flatMap(({ word, isWitness }) => (isWitness ? [] : logs.nameOf(word)));
  const voters = new Set([...logged.filter(logs.isIdentified), ...logs.listedVoters]);
  const firstChanges = new Map<string, string>();
  for (const mark of logs.marks) {
    if (!('peer' in mark) || mark.peer === undefined) continue;
    voters.add(subjectOf(logs, mark));
    if (mark.type === 'member') firstChanges.getOrInsert(subjectOf(logs, mark), mark.change);
  }
  for (const [member, change] of firstChanges) if (change !== 'removed' && change !== 'demoted') voters.delete(member);
  return voters;
}
