import { RaftctlError } from '../../base/errors.js';
import { majority } from '../../base/majority.js';
import { nodeList } from '../../base/words.js';
import type { ConfState } from '../../gen/raft/v1/raft.js';
import { configuredIds } from '../../raft/conf-change.js';
import { isTermNear } from '../../raft/terms.js';
import { positionOf } from './choose-base.js';
import type { CollectedNode, ConfigurationAt } from './collected-node.js';

/** How to begin again if a plan cannot be applied on all survivors. */
export const planAgainHint =
  'if a recovered cluster has taken writes, collect its nodes again, and undo nothing; otherwise undo the plan where it was applied, then collect and plan again; see docs/recovery.md';

/**
 * Checks that the survivors share cluster, incarnation and state machine, and that none is fenced off or collected
 * twice. Returns the first one.
 * @throws RaftctlError E_REFUSED
 */
export function checkOneCluster(survivors: readonly CollectedNode[]): CollectedNode {
  const [first] = survivors;
  if (first === undefined) throw new RaftctlError('E_REFUSED', 'nothing was collected: a recovery needs a survivor');
  for (const key of ['clusterId', 'incarnation', 'stateMachine'] as const) {
    if (survivors.every((node) => node[key] === first[key])) continue;
    throw new RaftctlError('E_REFUSED', `the collected files are not of one cluster: their ${words[key]} differ`, {
      facts: survivors.map((node) => `node ${node.nodeId}: ${node[key]}`),
      hint: key === 'incarnation' ? planAgainHint : undefined,
    });
  }
  for (const { nodeId, supersededBy } of survivors) {
    if (supersededBy !== undefined) throw recoveredWithout(nodeId, supersededBy);
  }
  const twice = survivors.find(({ nodeId }, at) => survivors.findIndex((other) => other.nodeId === nodeId) !== at);
  if (twice !== undefined) throw new RaftctlError('E_REFUSED', `node ${twice.nodeId} was collected twice`);
  return first;
}

/** The error for a node that an earlier recovery has left out. */
export function recoveredWithout(nodeId: number, incarnation: number): RaftctlError {
  return new RaftctlError('E_REFUSED', `the cluster was recovered without node ${nodeId}`, {
    facts: [`node ${nodeId} has heard from a member of incarnation ${incarnation}`],
    hint: `if a plan names node ${nodeId}, apply that plan; if that plan was undone, see raftctl node unfence --help; otherwise raftctl node reset --data-dir DIR, and add it under a new id`,
  });
}

const words = { clusterId: 'cluster ids', incarnation: 'incarnations', stateMachine: 'state machines' } as const;

/**
 * Checks that every possible member is either collected or declared lost, and that no other node is. A change that is
 * not known to be committed may have been committed or overwritten, so its old and its new members both count.
 * @param inForce the newest configuration that a survivor knows to be committed
 * @throws RaftctlError E_REFUSED
 */
export function checkAccountedFor(
  inForce: ConfigurationAt,
  survivors: readonly CollectedNode[],
  lost: readonly number[],
): void {
  const later = survivors.flatMap(({ configurations }) => configurations.filter(({ index }) => index > inForce.index));
  const ids = new Set([inForce, ...later].flatMap(({ confState }) => [...configuredIds(confState)]));
  const members = [...ids].sort((a, b) => a - b);
  const collected = survivors.map(({ nodeId }) => nodeId);
  const facts = [
    `members, by the configuration of index ${inForce.index} and all that follow it: ${members.join(', ')}`,
    ...survivors.map(positionOf),
  ];
  const refuse = (message: string, hint?: string): never => {
    throw new RaftctlError('E_REFUSED', message, { facts, hint });
  };
  const both = lost.find((id) => collected.includes(id));
  if (both !== undefined) refuse(`node ${both} is named as lost, and was collected`);
  const stranger = collected.find((id) => !members.includes(id));
  if (stranger !== undefined) refuse(`node ${stranger} is not a member any more`, 'leave its file out');
  const unheardOf = lost.find((id) => !members.includes(id));
  if (unheardOf !== undefined) refuse(`node ${unheardOf} is named as lost, but was not a member`);
  const forgotten = members.filter((id) => !collected.includes(id) && !lost.includes(id));
  if (forgotten.length === 0) return;
  const allLost = [...lost, ...forgotten].sort((a, b) => a - b).join(',');
  const hint = `stop it and collect it, or, if it is gone for good: --lost ${allLost}`;
  refuse(`${nodeList(forgotten)}: neither collected nor named as lost`, hint);
}

/** The survivors that could vote without a recovery. */
function ableToVote(survivors: readonly CollectedNode[]): CollectedNode[] {
  const survives = (id: number) => survivors.some(({ nodeId }) => nodeId === id);
  return survivors.filter(({ hasLostEntries, awaitedVoters = [] }) => !hasLostEntries && awaitedVoters.every(survives));
}

/** The majorities of a configuration, and how many voters of each survive and can still vote. */
export function quorumsOf({ voters, votersOutgoing }: ConfState, survivors: readonly CollectedNode[]) {
  const alive = new Set(ableToVote(survivors).map(({ nodeId }) => nodeId));
  return [voters, votersOutgoing]
    .filter((set) => set.length > 0)
    .map((set) => ({
      voters: set,
      needed: majority(set.length),
      surviving: set.filter((id) => alive.has(id)).length,
    }));
}

/**
 * Refuses if the survivors can elect a leader without a recovery. They cannot if their terms are so far apart that they
 * refuse each other.
 *
 * Uncommitted configurations do not count, because a node uses a configuration only after applying it. Otherwise the
 * survivors of {1,2,3,4,5} with {1,2} at the end of their logs could neither elect nor recover.
 * @param committed the newest configuration that a survivor knows to be committed
 * @throws RaftctlError E_REFUSED
 */
export function checkQuorumIsLost(committed: ConfigurationAt, survivors: readonly CollectedNode[]): void {
  const quorums = quorumsOf(committed.confState, survivors);
  if (quorums.length === 0) {
    throw new RaftctlError('E_REFUSED', 'the survivors know of no configuration: they were never part of the cluster');
  }
  if (quorums.some(({ needed, surviving }) => surviving < needed)) return;
  const terms = ableToVote(survivors).map(({ hardState }) => hardState.term);
  if (!isTermNear(Math.max(...terms), Math.min(...terms))) return;
  const facts = quorums.map(
    ({ voters, needed, surviving }) => `${surviving} of {${voters.join(',')}} survive, ${needed} are needed`,
  );
  throw new RaftctlError('E_REFUSED', 'the quorum is not lost: the survivors can elect a leader', {
    facts,
    hint: 'start them, and then take the lost ones out: raftctl member change --voters ID,…; if their addresses have changed, start each with --join HOST:PORT of another one',
  });
}
