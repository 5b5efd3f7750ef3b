import { RaftctlError } from '../../../base/errors.js';
import { shellWord } from '../../../base/shell-word.js';
import { nodeList } from '../../../base/words.js';
import type { ChangeRecord, Client, ListMembersResponse } from '../../../client/index.js';
import { listChanges } from '../../../client/member-changes.js';
import { resultNames } from '../../../client/wire-names.js';
import { memberIds, sameSets, settledSets, type TargetSets } from '../../../planning/members/index.js';
import { setsText } from './change-progress.js';
import type { ChangeTarget } from './request.js';
import { asFlags } from './target.js';

/**
 * Undoes a finished change: the target is its old members, at their old addresses.
 * @param changes the recorded changes, newest first. If a revert is already running, the command follows it.
 * @throws RaftctlError E_CHANGE_RUNNING; E_CONFLICT if the members have changed since; E_REFUSED for a mere update,
 * or if an old voter cannot return
 */
export function reversal(
  record: ChangeRecord,
  current: ListMembersResponse,
  changes: readonly ChangeRecord[],
): ChangeTarget {
  refuseRunningOrUpdate(record);
  const before = settledSets(record.from);
  const ids = memberIds(before);
  refuseLostVoters(record.id, ids, current);
  const peers = record.members.filter(({ id }) => ids.includes(id) && !current.members.some((it) => it.id === id));
  const target = { voters: { ids: [...before.voters] }, learners: { ids: [...before.learners] }, peers };
  const place = changes.findIndex(({ id }) => id === record.id);
  const later = changes.filter((_, at) => at < place);
  const reverts = later.filter(({ to }) => sameSets(settledSets(to), before));
  const running = reverts.find(({ result }) => resultNames[result] === 'running');
  if (running !== undefined) return { ...target, ifConfigIndex: running.fromIndex };
  const now = settledSets(current.confState);
  const undone = reverts.findLast(({ result }) => resultNames[result] === 'done');
  // If the change was undone, a later change has made the current members, even if they match its target.
  const isAsLeft = record.configIndex === current.configIndex || (!undone && hasTargetOf(record, now, later));
  if (isAsLeft || sameSets(now, before)) return { ...target, ifConfigIndex: current.configIndex };
  const leaving = memberIds(now).filter((id) => !ids.includes(id));
  throw new RaftctlError('E_CONFLICT', `the members have been changed again since change ${record.id}`, {
    facts: [
      undone ? `change ${undone.id} has already undone it` : `its target   ${setsWords(settledSets(record.to))}`,
      `they are now ${setsWords(now)}`,
      ...(leaving.length > 0 ? [`going back would remove ${nodeList(leaving)}`] : []),
    ],
    hint: `if that is what you want: raftctl member change ${asFlags(before, peers)}`,
  });
}

/**
 * Whether the members are the target of a successful change. Learners that failed reverts have added do not count,
 * unless another change came after those reverts.
 * @param later the changes after it, newest first
 */
function hasTargetOf(record: ChangeRecord, { voters, learners }: TargetSets, later: readonly ChangeRecord[]): boolean {
  if (resultNames[record.result] !== 'done') return false;
  const returning: number[] = [];
  for (const { result, to, addedLearners } of later) {
    if (resultNames[result] !== 'failed' || !sameSets(settledSets(to), settledSets(record.from))) break;
    returning.push(...addedLearners);
  }
  return sameSets({ voters, learners: learners.filter((id) => !returning.includes(id)) }, settledSets(record.to));
}

function refuseRunningOrUpdate(record: ChangeRecord): void {
  const { id } = record;
  if (resultNames[record.result] === 'running') {
    throw new RaftctlError('E_CHANGE_RUNNING', `change ${id} is running`, {
      facts: record.text === '' ? [] : [record.text],
      hint: `raftctl member change watch ${id}, or cancel it: raftctl member change abort ${id}`,
    });
  }
  const keptSets = resultNames[record.result] === 'done' && sameSets(settledSets(record.from), settledSets(record.to));
  if (keptSets && record.configIndex > record.fromIndex) {
    throw new RaftctlError('E_REFUSED', `change ${id} only updated members, and their old details are not recorded`, {
      facts: record.steps.map(({ text }) => text),
      hint: 'set them again: raftctl member update --help',
    });
  }
}

/**
 * Keeps a repeated `member change revert` from redoing the change.
 * @param changes the recorded changes, newest first
 * @throws RaftctlError E_CONFLICT if `record` is a revert. Without a mark, any change that undoes an earlier one counts.
 */
export function refuseRevert({ id, request, from, to, result }: ChangeRecord, changes: readonly ChangeRecord[]): void {
  const [before, after] = [settledSets(from), settledSets(to)];
  const isUndone = (other: ChangeRecord) =>
    sameSets(settledSets(other.from), after) &&
    (resultNames[other.result] === 'failed' || sameSets(settledSets(other.to), before));
  const undone = request?.reverts ?? (sameSets(before, after) ? undefined : changes.find(isUndone)?.id);
  if (!undone) return;
  const isDone = resultNames[result] === 'done';
  throw new RaftctlError(
    'E_CONFLICT',
    `the last change, ${id}, ${isDone ? 'has undone' : 'tried to undo'} change ${undone}`,
    {
      hint: isDone
        ? `to undo that too, name it: raftctl member change revert ${shellWord(id)}`
        : `to try again: raftctl member change revert ${shellWord(undone)}`,
    },
  );
}

/** Says what a revert does. It starts from the current members, because a failed change never reached its target. */
export function reversalLine({ id, from }: ChangeRecord, { confState }: ListMembersResponse): string {
  return `back from change ${id}: ${setsText(settledSets(confState), settledSets(from))}`;
}

/** A removed voter can return only with its recorded data directory. A recovery or restore erases that record. */
function refuseLostVoters(change: string, wanted: readonly number[], { members, removed }: ListMembersResponse): void {
  const unrecorded = removed.flatMap(({ member }) => (member && member.instance === undefined ? member.id : []));
  const lost = wanted.filter((id) => unrecorded.includes(id) && !members.some((member) => member.id === id));
  if (lost.length === 0) return;
  throw new RaftctlError(
    'E_REFUSED',
    `cannot restore the members from before change ${change}: ${nodeList(lost)} cannot return`,
    {
      facts: ['a removed voter needs its data directory, which is unknown or from before a recovery'],
      hint: 'add new nodes with unused ids: raftctl member add --help',
    },
  );
}

/** The revert that has this request id, and the change that it undoes. A retry must follow that revert, not undo it. */
export async function begunReversal(client: Client, requestId: string | undefined, id: string | undefined) {
  const [last, ...earlier] = requestId === undefined ? [] : await listChanges(client.context, 0);
  const undone = id === undefined ? earlier[0] : earlier.find((record) => record.id === id);
  if (last === undefined || last.id !== requestId || undone === undefined) return undefined;
  return sameSets(settledSets(last.to), settledSets(undone.from)) ? { begun: last, undone } : undefined;
}

function setsWords({ voters, learners }: TargetSets): string {
  return `voters ${voters.join(',')}${learners.length === 0 ? '' : `, learners ${learners.join(',')}`}`;
}
