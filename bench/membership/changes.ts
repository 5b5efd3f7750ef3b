import type { Client } from '../../src/client/index.js';
import { findLeader, transferLeader } from '../../src/client/leadership.js';
import { changeMembers, listMembers } from '../../src/client/member-changes.js';
import { ChangeMembersRequest, ChangePhase } from '../../src/gen/raftctl/v1/member.js';
import type { RaftctlCluster } from '../clusters/raftctl-cluster.js';

/** One membership change under write load. */
export interface MeasuredChange {
  readonly name: string;
  readonly voters: readonly number[];
  readonly learners: readonly number[];
  /** The leader at the start. The change may remove it. */
  readonly leader: number;
  /** Members that are killed first, within the measured time. */
  readonly killed: readonly number[];
}

/** Each change starts from the result of the previous one. The first starts from voters 1, 2 and 3. */
export const measuredChanges: readonly MeasuredChange[] = [
  { name: '{1,2,3} -> {1,3}, learners {4,5}', leader: 1, voters: [1, 3], learners: [4, 5], killed: [] },
  { name: '{1,3} -> {3,4,5}, the leader leaves', leader: 1, voters: [3, 4, 5], learners: [], killed: [] },
  { name: '{3,4,5} -> five voters', leader: 3, voters: [3, 4, 5, 6, 7], learners: [], killed: [] },
  { name: 'five voters -> seven', leader: 3, voters: [1, 2, 3, 4, 5, 6, 7], learners: [], killed: [] },
  { name: 'seven -> {5,6,7}, the leader leaves', leader: 3, voters: [5, 6, 7], learners: [], killed: [] },
  { name: '{5,6,7} -> five voters', leader: 5, voters: [1, 2, 5, 6, 7], learners: [], killed: [] },
  { name: 'two dead of five replaced', leader: 5, voters: [3, 4, 5, 6, 7], learners: [], killed: [1, 2] },
];

/** Transfers the leadership to the node that the change starts with. */
export async function lead(adapter: Client, id: number): Promise<void> {
  const { leader } = await findLeader(adapter.context);
  if (leader.id !== id) await transferLeader(adapter.context, id);
}

/** Runs a change. @throws if it does not succeed */
export async function carryOut(
  adapter: Client,
  cluster: RaftctlCluster,
  { name, voters, learners, killed }: Omit<MeasuredChange, 'leader'>,
): Promise<void> {
  await Promise.all(killed.map((id) => cluster.kill(id)));
  const { members } = await listMembers(adapter.context);
  const isKnown = (id: number) => members.some((member) => member.id === id);
  const peers = [...voters, ...learners]
    .filter((id) => !isKnown(id))
    .map((id) => ({ id, address: cluster.addressOf(id) }));
  const request = ChangeMembersRequest.fromPartial({
    voters: { ids: [...voters] },
    learners: { ids: [...learners] },
    peers,
    requestId: name,
  });
  let last: ChangePhase | undefined;
  for await (const { phase } of changeMembers(adapter.context, request)) last = phase;
  if (last !== ChangePhase.DONE)
    throw new Error(`${name} ended in phase ${last === undefined ? '-' : ChangePhase[last]}`);
}
