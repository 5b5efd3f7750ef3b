/** Moves the leadership. The products check neither the successor nor the quorum, so that is done here. */
import { optional, orError, RaftctlError } from '../../base/errors.js';
import { MAX_LAG_DEFAULT } from '../../base/limits.js';
import { poll } from '../../base/poll.js';
import type { Member, MemberId, Observation } from '../../model/observation.js';
import type { Transfer } from '../model.js';

export interface Handover {
  observe(): Promise<Observation>;
  /** Asks the leader to hand over. @param to the best successor, which the product may ignore */
  request(to: Member): Promise<unknown>;
  readonly timeoutMs: number;
}

/** Resolves when another voter leads, and a majority has confirmed it. @param wanted by default any voter */
export async function moveLeadership(
  { observe, request, timeoutMs }: Handover,
  wanted?: MemberId,
  maxLag = MAX_LAG_DEFAULT,
): Promise<Transfer> {
  const { leader, quorum, members } = await observe();
  if (leader === undefined || quorum !== 'proven') {
    const details = { retryable: true, hint: 'raftctl doctor' };
    throw leader === undefined
      ? new RaftctlError('E_NO_LEADER', 'there is no leader', details)
      : new RaftctlError('E_NO_QUORUM', 'a transfer needs a quorum, and none could be proven', details);
  }
  const from = leader.id;
  if (wanted === from) return { from, to: from, term: leader.term, elapsedMs: 0, unchanged: true };
  const others = members.filter(({ id }) => id !== from);
  const successor = chooseSuccessor(others, wanted, maxLag);

  const startMs = performance.now();
  const result = await orError(request(successor));
  if (result instanceof RaftctlError && result.changed === 'no') throw result;
  const isNext = (id: MemberId) => (wanted === undefined ? id !== from : id === wanted);
  const next = await poll(
    async () => {
      const seen = await optional(observe());
      return seen?.quorum === 'proven' && seen.leader && isNext(seen.leader.id) ? seen.leader : undefined;
    },
    { intervalMs: 200, timeoutMs },
  );
  if (next === undefined) {
    const message = wanted === undefined ? 'no other voter has taken over' : `${successor.name} has not taken over`;
    const facts = result instanceof RaftctlError ? result.facts : [];
    throw new RaftctlError('E_TRANSFER_TIMEOUT', message, { facts, hint: 'raftctl leader show', changed: 'unknown' });
  }
  return { from, to: next.id, term: next.term, elapsedMs: Math.round(performance.now() - startMs), unchanged: false };
}

function chooseSuccessor(others: readonly Member[], wanted: MemberId | undefined, maxLag: number): Member {
  const hint = 'raftctl status';
  const able = others.filter((one) => one.role === 'voter' && one.replicates && !one.isStalled && !one.servingProblem);
  const lagOf = ({ lag }: Member) => lag ?? maxLag;
  const successor =
    wanted === undefined ? able.sort((a, b) => lagOf(a) - lagOf(b))[0] : others.find(({ id }) => id === wanted);
  if (successor === undefined) {
    throw wanted === undefined
      ? new RaftctlError('E_REFUSED', 'no other voter is known to follow the leader', { hint })
      : new RaftctlError('E_NOT_FOUND', `there is no member ${wanted}`, { hint: 'raftctl member list' });
  }
  const { name, role, error } = successor;
  if (role !== 'voter')
    throw new RaftctlError('E_TARGET_LEARNER', `${name} is not a voter, so it cannot lead`, { hint });
  if (successor.isStalled) throw new RaftctlError('E_TARGET_LAG', `${name} does not store new entries`, { hint });
  if (successor.servingProblem)
    throw new RaftctlError('E_REFUSED', `${name} must not lead: ${successor.servingProblem}`, {
      hint: 'raftctl doctor',
    });
  if (!able.includes(successor)) {
    const facts = error ? [error.message] : [];
    throw new RaftctlError('E_REFUSED', `${name} is not known to follow the leader`, { facts, hint });
  }
  if (lagOf(successor) <= maxLag) return successor;
  throw new RaftctlError('E_TARGET_LAG', `${name} lags by ${successor.lag}; the limit is ${maxLag}`, { hint });
}
