/** The evidence that a member has stopped, or has restarted. No rule compares the clocks of two machines. */
import { codeOf, type RaftctlError } from '../../base/errors.js';
import type { Member, MemberId, Observation } from '../../model/observation.js';

/** An observation, with the times of `performance.now()` at which it began and ended. */
export interface Look {
  readonly seen: Observation;
  readonly beganMs: number;
  readonly endedMs: number;
}

/** Linux computes the start of a process from the time of the boot, which can move by a second. */
const startJitterMs = 1000;

export function memberIn({ members }: Observation, id: MemberId): Member | undefined {
  return members.find((member) => member.id === id);
}

/** Whether nothing listened at the address. A timeout or a broken connection may be the network's fault. */
export function isRefusal(error: RaftctlError | undefined): boolean {
  return codeOf(error?.cause) === 'ECONNREFUSED';
}

export const isSealed = (member: Member | undefined) => member?.state === 'sealed';

/**
 * Whether a member is known to be out of service: down, sealed, or dropped by a cluster that removes the dead.
 * @param earlier if it was sealed then, its seal shows no new stop
 */
export function hasStopped(seen: Observation, id: MemberId, earlier?: Observation): boolean {
  const member = memberIn(seen, id);
  if (member === undefined) return !seen.isPartial;
  if (isSealed(member)) return earlier === undefined || !isSealed(memberIn(earlier, id));
  return member.liveness === 'down' || isRefusal(member.error);
}

/** Whether a later look can prove a restart of this member. */
export function tellsStart(member: Member | undefined): boolean {
  return (member?.startedMs ?? member?.uptimeMs) !== undefined;
}

/**
 * Whether the member's process has started between two looks. Undefined if they do not tell.
 * @param wasStopped it has been seen out of service between them
 */
export function hasRestarted(id: MemberId, before: Look, after: Look, wasStopped: boolean): boolean | undefined {
  const [old, now] = [memberIn(before.seen, id), memberIn(after.seen, id)];
  if (now?.startedMs !== undefined) {
    if (old?.startedMs === undefined) return undefined;
    return Math.abs(now.startedMs - old.startedMs) > (wasStopped ? 0 : startJitterMs);
  }
  if (now?.uptimeMs === undefined) return undefined;
  // The old process would have run for at least the sum of these two.
  return now.uptimeMs < Math.max(old?.uptimeMs ?? 0, after.beganMs - before.endedMs);
}
