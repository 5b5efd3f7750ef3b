/** Runs the plan of `cluster maintain`. */

import { RaftctlError } from '../../base/errors.js';
import { memberWord } from '../../base/member-id.js';
import { formatBytes } from '../../base/words.js';
import type { Cluster } from '../../clusters/model.js';
import { defragmentationPays, freeBytesOf, type Space } from '../../clusters/upkeep.js';
import type { MemberId, Observation } from '../../model/observation.js';
import { escapeControl } from '../../output/style.js';
import type { RunClaim } from '../claiming.js';
import { lacksRoom, type MaintenancePlan, type Step } from './plan.js';
import { skipText, stepText } from './text.js';

/** The inputs of a run. `timeoutMs` applies to each call. */
interface Run {
  readonly cluster: Pick<Cluster, 'observe' | 'leadership'>;
  readonly space: Omit<Space, 'inspect' | 'hasHistoryBefore'>;
  readonly claim: Pick<RunClaim, 'confirm' | 'cover'>;
  /** Clear NOSPACE even if a quota is not known. */
  readonly force?: boolean | undefined;
  readonly timeoutMs: number;
  readonly progress: (line: string) => void;
}

type Work = Pick<MaintenancePlan, 'steps' | 'serving' | 'isShortOfRoom'>;

/**
 * Runs the steps. All serving members must serve reads before and after each.
 * @returns the steps that were taken, and each member's free bytes just before its turn
 * @throws RaftctlError
 */
export async function runMaintenance(work: Work, run: Run) {
  const { steps, serving } = work;
  const taken: Step[] = [];
  const freeBytes = new Map<MemberId, number | null>();
  const allServe = async () => {
    for (const id of serving) await run.space.awaitServing(id, run.timeoutMs);
  };
  await allServe();
  for (const [at, planned] of steps.entries()) {
    const position = `step ${at + 1} of ${steps.length}`;
    const tell = (text: string) => run.progress(`${position}: ${escapeControl(text)}`);
    try {
      await run.claim.confirm();
      const seen = await run.cluster.observe();
      let step = planned;
      if (step.action === 'defragment') {
        const { id } = step;
        const member = seen.members.find((other) => other.id === id) ?? {};
        freeBytes.set(id, freeBytesOf(member));
        if (step.onlyIfItPays && !defragmentationPays(member)) {
          tell(skipText(step.name, member));
          continue;
        }
        // The leader may have changed since the plan.
        step = { ...step, onlyIfItPays: false, handsOver: seen.leader?.id === id && serving.length > 1 };
      }
      tell(stepText(step));
      await run.claim.cover(() => runStep(step, seen, work, run));
      taken.push(step);
      await allServe();
    } catch (thrown) {
      if (!(thrown instanceof RaftctlError)) throw thrown;
      // A disk that has failed would fail again, and can take its member down.
      const again = thrown.code === 'E_DISK' ? '' : '; it is safe to run this again';
      const facts = [...thrown.facts, `stopped at ${position}${again}`];
      throw thrown.with({ facts, changed: taken.length > 0 ? 'yes' : 'unknown' });
    }
  }
  return { taken, freeBytes };
}

async function runStep(
  step: Step,
  seen: Observation,
  work: Work,
  { cluster, space, timeoutMs, force }: Run,
): Promise<void> {
  const { serving, isShortOfRoom } = work;
  if (step.action === 'compact') {
    for (const id of serving) await space.compact(id, BigInt(step.revision), timeoutMs);
    if (!isShortOfRoom) await space.refreshSizes(serving, timeoutMs);
    return;
  }
  if (step.action === 'clear-alarm') {
    requireRoom(seen, force);
    return space.clearAlarms();
  }
  // The first member has had its turn, so it need not hand over again.
  const successor = serving.find((id) => id !== step.id);
  if (step.handsOver) await cluster.leadership?.transfer?.(successor);
  await space.defragment(step.id, timeoutMs);
}

/** One full member would raise the alarm again. A member that has never started has no data. */
function requireRoom({ members }: Observation, force = false): void {
  const stays = (reason: string, hint: string) => new RaftctlError('E_NO_SPACE', `NOSPACE stays: ${reason}`, { hint });
  for (const member of members.filter(({ state }) => state !== 'not started')) {
    const { id, role, liveness, figures } = member;
    const name = memberWord(id, members);
    const { dbBytes = null, quotaBytes } = figures ?? {};
    if (dbBytes === null) {
      const hint =
        liveness === 'down'
          ? `start it, or remove it: raftctl member remove ${name}`
          : 'if it runs, add a URL that reaches it to the endpoints';
      throw stays(`${name} does not answer, and may be full`, hint);
    }
    if (!quotaBytes && !force) {
      throw stays(`the quota of ${name} is not known`, `if it is above ${formatBytes(dbBytes)}, add --force`);
    }
    if (!quotaBytes || !lacksRoom(member)) continue;
    throw stays(
      `${name} still uses ${formatBytes(dbBytes)} of ${formatBytes(quotaBytes)}`,
      role === 'voter'
        ? 'delete keys, keep fewer revisions, or restart each member with a larger --quota-backend-bytes'
        : `only a voter can be defragmented: raftctl member promote ${name}`,
    );
  }
}
