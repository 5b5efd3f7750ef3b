/** Decides what `cluster maintain` does. It makes no call. */
import { RaftctlError } from '../../base/errors.js';
import { majority } from '../../base/majority.js';
import { memberName } from '../../base/member-id.js';
import { defragmentationPays, exactNumber, type SpaceFacts } from '../../clusters/upkeep.js';
import { answers, votersOf } from '../../diagnosis/members.js';
import type { Member, MemberId, Observation } from '../../model/observation.js';

/** A member has room if the largest request fits. By default that has 1.5 MiB. */
const roomBytesMin = 2 * 1024 * 1024;

/** A step of `cluster maintain`. Each is safe to repeat, and to stop after. */
export type Step =
  | { readonly action: 'compact'; readonly revision: number | string }
  | {
      readonly action: 'defragment';
      readonly id: MemberId;
      readonly name: string;
      readonly handsOver: boolean;
      /** The run decides this after the compaction, whose gain is not known in advance. */
      readonly onlyIfItPays: boolean;
    }
  | { readonly action: 'clear-alarm' };

interface Compaction {
  /** Compact up to this revision. Undefined for no compaction. */
  readonly revision?: bigint | undefined;
  /** Explains the decision about the history of Kubernetes, if no flag has made it. */
  readonly note?: string;
  readonly warning?: string;
}

/** @param keep the revisions that the user has asked to keep, if any */
export function planCompaction(facts: SpaceFacts, keep: number | 'all' | undefined): Compaction {
  if (keep === 'all') return {};
  const { isFull, hasKubernetesKeys } = facts;
  const target = facts.revision - BigInt(keep ?? 0);
  const revision = target > 1 ? target : undefined;
  if (keep !== undefined || hasKubernetesKeys === false) return { revision };
  // The API server writes a key before each compaction, and NOSPACE refuses that write.
  if (isFull) {
    const note = 'Kubernetes cannot compact under NOSPACE. --keep-revisions N keeps some history.';
    return { revision, ...(hasKubernetesKeys && { note }) };
  }
  return hasKubernetesKeys
    ? { note: 'The history is left to Kubernetes. To compact it, add --keep-revisions N.' }
    : { warning: 'the history stays: the keys cannot be read, and may be those of Kubernetes; add --keep-revisions N' };
}

interface Request {
  readonly compaction: Compaction;
  readonly isFull: boolean;
  readonly defragmentsAll: boolean;
  /** The sizes were not refreshed, so they may lack the pages that an earlier compaction has freed. */
  readonly hasStaleSizes: boolean;
  readonly hasKubernetesKeys?: boolean | undefined;
}

export interface MaintenancePlan {
  /** Empty if there is nothing to do. */
  readonly steps: readonly Step[];
  /** The voters that could be defragmented, with the leader last. */
  readonly serving: readonly MemberId[];
  readonly isShortOfRoom: boolean;
  readonly notes: readonly string[];
  readonly warnings: readonly string[];
  /** Why the plan needs `--force`. */
  readonly refusal: RaftctlError | undefined;
}

/** Plans the steps, with the leader last. */
export function planMaintenance(seen: Observation, request: Request): MaintenancePlan {
  const { compaction, isFull, defragmentsAll, hasStaleSizes } = request;
  const { revision, note, warning } = compaction;
  const voters = votersOf(seen);
  const serving = servingMembers(seen);
  const outgoing = serving.length > 1 ? seen.leader?.id : undefined;
  const isShort = isShortOfRoom(seen, isFull);
  const isCertain = (member: Member) => defragmentsAll || isShort || defragmentationPays(member);
  const chosen = serving.filter((member) => revision !== undefined || isCertain(member));
  const steps: Step[] = [
    ...(revision === undefined ? [] : [{ action: 'compact', revision: exactNumber(revision) } as const]),
    ...chosen.map((member): Step => {
      const { id } = member;
      const name = memberName(id, seen.members);
      return { action: 'defragment', id, name, handsOver: id === outgoing, onlyIfItPays: !isCertain(member) };
    }),
    ...(isFull ? [{ action: 'clear-alarm' } as const] : []),
  ];

  const notes = note === undefined ? [] : [note];
  if (revision !== undefined) notes.push('The gain of the compaction is known only after it.');
  const spared = serving.filter((member) => !chosen.includes(member)).map(({ id }) => memberName(id, seen.members));
  if (spared.length > 0) {
    notes.push(`Defragmenting ${spared.sort().join(', ')} is not worth it. --defragment-all forces it.`);
    if (hasStaleSizes)
      notes.push('The sizes of an idle member may be stale. A run with --yes refreshes them, and may do more.');
  }
  if (request.hasKubernetesKeys && !serving.every(isCertain)) {
    notes.push(
      'Free pages keep Secrets from before their encryption, and so do backups. --defragment-all removes them.',
    );
  }
  const warnings = seen.members
    .filter((member) => !serving.includes(member))
    .map((member) => `${memberName(member.id, seen.members)} is skipped: ${whySkipped(member)}`);
  if (warning !== undefined) warnings.push(warning);
  if (isFull && serving.some(({ figures }) => !figures?.quotaBytes)) {
    warnings.push('a quota is not known, so the room cannot be checked; only --force clears NOSPACE then');
  }

  const plan = { steps, serving: serving.map(({ id }) => id), isShortOfRoom: isShort, notes, warnings };
  const isIdle = steps.length === 0 && serving.length >= majority(voters.length);
  if (isIdle || serving.length > majority(voters.length)) return { ...plan, refusal: undefined };
  warnings.push('the quorum needs every voter that answers, so requests may wait while one is defragmented');
  // A full cluster takes no writes anyway, and one of one or two voters will never have a better moment.
  if (isFull || serving.length === voters.length) return { ...plan, refusal: undefined };
  const refusal = new RaftctlError('E_REFUSED', `only ${serving.length} of ${voters.length} voters are available`, {
    hint: 'add --force, or repair the cluster first: raftctl doctor',
  });
  return { ...plan, refusal };
}

/** The voters that could be defragmented, with the leader last. */
export function servingMembers({ members, leader }: Observation): Member[] {
  return members
    .filter((member) => whySkipped(member) === undefined)
    .sort((a, b) => Number(a.id === leader?.id) - Number(b.id === leader?.id));
}

function whySkipped(member: Member): string | undefined {
  const { error, replicates, isStalled, role } = member;
  if (!answers(member)) return error?.code === 'E_PERMISSION' ? error.message : 'it does not answer';
  if (!replicates) return 'it has no leader';
  if (role !== 'voter') return 'a learner cannot be defragmented';
  return isStalled ? 'it serves no linearizable reads' : undefined;
}

/** Whether NOSPACE is raised, or the next write may raise it. Then the sizes cannot be refreshed, and any gain is worth it. */
export function isShortOfRoom(seen: Observation, isFull: boolean): boolean {
  return isFull || seen.members.some(lacksRoom);
}

/** False if the size or the quota is not known. */
export function lacksRoom({ figures }: Member): boolean {
  const { dbBytes, quotaBytes } = figures ?? {};
  return !!dbBytes && !!quotaBytes && dbBytes + Math.min(roomBytesMin, quotaBytes / 2) > quotaBytes;
}
