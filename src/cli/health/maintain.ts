import { RaftctlError } from '../../base/errors.js';
import { majority } from '../../base/majority.js';
import { memberName, memberWord } from '../../base/member-id.js';
import { orUnknown } from '../../base/units.js';
import { formatBytes } from '../../base/words.js';
import type { Cluster } from '../../clusters/model.js';
import type { Member, MemberId, Observation } from '../../clusters/observation.js';
import { exactNumber, type Space } from '../../clusters/upkeep.js';
import { answers, votersOf } from '../../diagnosis/members.js';
import { escapeControl } from '../terminal/style.js';
import { fitMessage, renderTable, type TableOptions } from '../terminal/table.js';

/** A member has room if the largest request fits. By default that has 1.5 MiB. */
const roomBytesMin = 2 * 1024 * 1024;

/** A step of `cluster maintain`. Each is safe to repeat, and to stop after. */
type Step =
  | { readonly action: 'compact'; readonly revision: number | string }
  | { readonly action: 'defragment'; readonly id: MemberId; readonly name: string; readonly handsOver: boolean }
  | { readonly action: 'clear-alarm' };

interface MaintenancePlan {
  readonly steps: readonly Step[];
  readonly warnings: readonly string[];
  /** Why the plan needs `--force`. */
  readonly refusal: RaftctlError | undefined;
}

/** Plans the steps, with the leader last. @param revision compact up to this one, unless it is the first or less */
export function planMaintenance(seen: Observation, revision: bigint, isFull: boolean): MaintenancePlan {
  const voters = votersOf(seen);
  const serving = seen.members.filter((member) => whySkipped(member) === undefined);
  const outgoing = serving.length > 1 ? seen.leader?.id : undefined;
  const rewrites = serving
    .map(
      ({ id }) =>
        ({ action: 'defragment', id, name: memberName(id, seen.members), handsOver: id === outgoing }) as const,
    )
    .sort((a, b) => Number(a.handsOver) - Number(b.handsOver));
  const steps: Step[] = [
    ...(revision > 1 ? [{ action: 'compact', revision: exactNumber(revision) } as const] : []),
    ...rewrites,
    ...(isFull ? [{ action: 'clear-alarm' } as const] : []),
  ];
  const warnings = seen.members
    .filter((member) => !serving.includes(member))
    .map((member) => `${memberName(member.id, seen.members)} is skipped: ${whySkipped(member)}`);
  if (isFull && serving.some(({ figures }) => !figures?.quotaBytes)) {
    warnings.push('a quota is not known, so the room is not checked; a member that is still full raises NOSPACE again');
  }
  if (serving.length > majority(voters.length)) return { steps, warnings, refusal: undefined };
  warnings.push('the quorum needs every voter that answers, so requests may wait while one is defragmented');
  // A full cluster takes no writes anyway, and one of one or two voters will never have a better moment.
  if (isFull || serving.length === voters.length) return { steps, warnings, refusal: undefined };
  const refusal = new RaftctlError('E_REFUSED', `only ${serving.length} of ${voters.length} voters are available`, {
    hint: 'add --force, or repair the cluster first: raftctl doctor',
  });
  return { steps, warnings, refusal };
}

function whySkipped(member: Member): string | undefined {
  const { error, replicates, isStalled, role } = member;
  if (!answers(member)) return error?.code === 'E_PERMISSION' ? error.message : 'it does not answer';
  if (!replicates) return 'it has no leader';
  if (role !== 'voter') return 'a learner cannot be defragmented';
  return isStalled ? 'it serves no linearizable reads' : undefined;
}

/** The inputs of a run. `timeoutMs` applies to each call. */
interface Run {
  readonly cluster: Pick<Cluster, 'observe' | 'leadership'>;
  readonly space: Space;
  readonly timeoutMs: number;
  readonly progress: (line: string) => void;
}

/** Runs the steps. All members of the plan must serve reads before and after each. @throws RaftctlError */
export async function runMaintenance(steps: readonly Step[], run: Run): Promise<void> {
  const ids = steps.flatMap((step) => (step.action === 'defragment' ? step.id : []));
  const allServe = async () => {
    for (const id of ids) await run.space.awaitServing(id, run.timeoutMs);
  };
  await allServe();
  for (const [at, step] of steps.entries()) {
    run.progress(`step ${at + 1} of ${steps.length}: ${escapeControl(stepText(step))}`);
    try {
      await runStep(step, ids, run);
      await allServe();
    } catch (thrown) {
      if (!(thrown instanceof RaftctlError)) throw thrown;
      // A disk that has failed would fail again, and can take its member down.
      const again = thrown.code === 'E_DISK' ? '' : '; it is safe to run this again';
      const facts = [...thrown.facts, `stopped at step ${at + 1} of ${steps.length}${again}`];
      throw thrown.with({ facts, changed: at > 0 ? 'yes' : 'unknown' });
    }
  }
}

async function runStep(step: Step, ids: readonly MemberId[], { cluster, space, timeoutMs }: Run): Promise<void> {
  if (step.action === 'compact') {
    for (const id of ids) await space.compact(id, BigInt(step.revision), timeoutMs);
    return;
  }
  const seen = await cluster.observe();
  if (step.action === 'clear-alarm') {
    requireRoom(seen);
    return space.clearAlarms();
  }
  // The leader may have changed since the plan. The member that was done first need not hand over again.
  const successor = ids.find((id) => id !== step.id);
  if (seen.leader?.id === step.id && successor !== undefined) await cluster.leadership?.transfer?.(successor);
  await space.defragment(step.id, timeoutMs);
}

/** One full member would raise the alarm again. A member that has never started has no data. */
function requireRoom({ members }: Observation): void {
  const stays = (reason: string, hint: string) => new RaftctlError('E_NO_SPACE', `NOSPACE stays: ${reason}`, { hint });
  for (const { id, role, liveness, figures } of members.filter(({ state }) => state !== 'not started')) {
    const name = memberWord(id, members);
    const { dbBytes = null, quotaBytes } = figures ?? {};
    if (dbBytes === null) {
      const hint =
        liveness === 'down'
          ? `start it, or remove it: raftctl member remove ${name}`
          : 'if it runs, add a URL that reaches it to the endpoints';
      throw stays(`${name} does not answer, and may be full`, hint);
    }
    if (!quotaBytes || dbBytes + Math.min(roomBytesMin, quotaBytes / 2) <= quotaBytes) continue;
    throw stays(
      `${name} still uses ${formatBytes(dbBytes)} of ${formatBytes(quotaBytes)}`,
      role === 'voter'
        ? 'delete keys, keep fewer revisions, or restart each member with a larger --quota-backend-bytes'
        : `only a voter can be defragmented: raftctl member promote ${name}`,
    );
  }
}

function stepText(step: Step): string {
  if (step.action === 'compact') return `compact: delete the history before revision ${step.revision}`;
  if (step.action === 'clear-alarm') return 'clear NOSPACE, if every member has room';
  return `defragment ${step.name}${step.handsOver ? ', the leader, after it has handed over' : ''}`;
}

/** The steps and the warnings. */
export function maintenanceText({ steps, warnings }: MaintenancePlan): string {
  const lines = steps.map((step, at) => `  ${at + 1}  ${escapeControl(stepText(step))}`);
  return [...lines, ...warnings.map((warning) => fitMessage(`warning: ${escapeControl(warning)}`, 9))].join('\n');
}

/** The database sizes before and after a run. Null if unknown. */
export function toSizes(before: Observation, after?: Observation) {
  return before.members.map(({ id, name, figures }) => ({
    id,
    name,
    beforeBytes: figures?.dbBytes ?? null,
    afterBytes: after?.members.find((member) => member.id === id)?.figures?.dbBytes ?? null,
    quotaBytes: figures?.quotaBytes ?? null,
  }));
}

/** The sizes as a table. */
export function sizesText(sizes: ReturnType<typeof toSizes>, options: TableOptions): Promise<string> {
  const rows = sizes.map(({ name, beforeBytes, afterBytes, quotaBytes }) => [
    name,
    ...[beforeBytes, afterBytes, quotaBytes].map((bytes) => orUnknown(bytes, formatBytes)),
  ]);
  return renderTable(['NAME', 'BEFORE', 'AFTER', 'QUOTA'], rows, options);
}
