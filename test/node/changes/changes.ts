import { RaftctlError } from '../../../src/base/errors.js';
import {
  ChangeMembersRequest,
  type ChangeMembersResponse,
  ChangePhase,
  type ChangeRecord,
  ChangeResult,
} from '../../../src/gen/raftctl/v1/member.js';
import { MemoryCluster, type TestNode } from '../memory-cluster.js';

export const sets = (...ids: number[]) => ({ ids });
export const peers = (...ids: number[]) => ids.map((id) => MemoryCluster.member(id));

let requests = 0;

/** A request with a unique id. */
export function request(wanted: Partial<ChangeMembersRequest>): ChangeMembersRequest {
  return ChangeMembersRequest.fromPartial({ requestId: `change-${++requests}`, ...wanted });
}

/** Requests a change and follows it to its end. */
export async function change(
  running: TestNode,
  wanted: Partial<ChangeMembersRequest>,
): Promise<ChangeMembersResponse[]> {
  const events: ChangeMembersResponse[] = [];
  for await (const event of running.node.changeMembers(request(wanted))) events.push(event);
  return events;
}

/** Requests a change and follows it until `phase`. */
export async function begin(
  running: TestNode,
  wanted: Partial<ChangeMembersRequest>,
  phase = ChangePhase.PLANNED,
): Promise<string> {
  const asked = request(wanted);
  try {
    for await (const event of running.node.changeMembers(asked)) {
      // A refused change shows its plan too, and then throws.
      const hasBegun = running.node.listChanges(0).some(({ id }) => id === event.changeId);
      if (event.phase === phase && hasBegun) return event.changeId;
    }
  } catch (thrown) {
    // A slow node may lose the leadership first. The change then continues under the next leader.
    if (thrown instanceof RaftctlError && thrown.code === 'E_OUTCOME_UNKNOWN') return asked.requestId;
    throw thrown;
  }
  throw new Error(`the change never came to ${ChangePhase[phase]}`);
}

export const phasesOf = (events: readonly ChangeMembersResponse[]) => events.map(({ phase }) => ChangePhase[phase]);

/** The record of a change on some running node, once one says that it has ended. */
export function ended(cluster: MemoryCluster, id: string): Promise<ChangeRecord> {
  return cluster.until(() => {
    for (const { node } of cluster.nodes.values()) {
      const record = node.listChanges(0).find((one) => one.id === id);
      if (record !== undefined && record.result !== ChangeResult.RUNNING) return record;
    }
    return undefined;
  });
}

/** Moves the leadership to `id`. */
export async function lead(cluster: MemoryCluster, id: number): Promise<TestNode & { id: number }> {
  for (;;) {
    const leader = await cluster.leader();
    if (leader.id === id) return leader;
    try {
      await leader.node.transferLeader(id, undefined);
      await cluster.until(() => cluster.at(id).node.status().leader === id || undefined);
    } catch (thrown) {
      // A transfer may time out before its target hears of it.
      if (!(thrown instanceof RaftctlError && thrown.code === 'E_TRANSFER_TIMEOUT')) throw thrown;
    }
  }
}

/** The configuration as one word: `voters/outgoing/learners`. */
export function shape({ node }: TestNode): string {
  const { voters, votersOutgoing, learners, learnersNext } = node.listMembers().confState;
  return [voters, votersOutgoing, learners, learnersNext].map((ids) => ids.join('')).join('/');
}
