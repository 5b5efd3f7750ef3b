import { RaftctlError } from '../../base/errors.js';
import { nameOrDefault } from '../../base/words.js';
import type { ConfState } from '../../gen/raft/v1/raft.js';
import { emptyConfState } from '../../raft/messages.js';
import { chooseBase, NOT_LATEST_BASE } from './choose-base.js';
import type { CollectedNode, ConfigurationAt } from './collected-node.js';
import { checkClock, laterStart, WRONG_CLOCK } from './later-incarnation.js';
import { droppedEntries, isMoreUpToDate } from './logs.js';
import type { JointChoice, Plan, RecoveryPlan } from './plans.js';
import { checkAccountedFor, checkOneCluster, checkQuorumIsLost, quorumsOf } from './refusals.js';
import { digestOf } from './sealed-document.js';

/** The operator's input to a recovery. */
export interface RecoveryRequest extends Pick<Plan, 'by' | 'reason' | 'createdAt'> {
  /** Ids that are gone for good. */
  readonly lost: readonly number[];
  /** The survivor whose log is kept. Default: see `chooseBase`. */
  readonly base?: number | undefined;
  /** The survivors that become voters. Default: those that were voters. */
  readonly voters?: readonly number[] | undefined;
  readonly fromJoint?: JointChoice | undefined;
  readonly acceptedRisks?: readonly string[];
}

/**
 * Plans a recovery: which log is kept, which entries become committed, and which survivors become voters.
 * @throws RaftctlError E_REFUSED; E_JOINT if `fromJoint` is needed, E_NOT_JOINT if it does not apply
 */
export function planRecovery(collected: readonly CollectedNode[], request: RecoveryRequest): RecoveryPlan {
  // The lowest id wins a tie for the base, whatever the order of the files.
  const survivors = collected.toSorted((a, b) => a.nodeId - b.nodeId);
  const first = checkOneCluster(survivors);
  const base = chooseBase(survivors, request.base, request.acceptedRisks ?? []);
  const commit = Math.max(...survivors.map(({ hardState }) => hardState.commit));
  const last = newestConfiguration(base);
  // The base holds all entries known to be committed, so its log has the committed configuration.
  const inForce = newestConfiguration(base, commit);
  checkAccountedFor(inForce, survivors, request.lost);
  checkQuorumIsLost(inForce, survivors);
  const confState = nextConfiguration(last.confState, survivors, request);
  checkRisks(base, survivors, request.acceptedRisks ?? []);
  const term = Math.max(...survivors.flatMap(({ hardState, log }) => [hardState.term, log.lastTerm])) + 1;
  for (const { nodeId, collectedAt } of survivors) {
    checkClock(request.createdAt, { name: `the file of node ${nodeId}`, at: collectedAt }, request.acceptedRisks);
  }
  const { index, incarnation: after } = laterStart(base.log.last, first.incarnation, request.createdAt);
  const start = { index, term, confState };
  const known = new Map([...survivors, base].flatMap(({ members }) => members.map((member) => [member.id, member])));
  const naming = (id: number) => ({ address: '', ...known.get(id), name: nameOrDefault(id, known.get(id)?.name) });
  return {
    clusterId: first.clusterId,
    clusterName: first.clusterName,
    createdAt: request.createdAt,
    by: request.by,
    reason: request.reason,
    stateMachine: first.stateMachine,
    incarnation: { before: first.incarnation, after },
    lastConfiguration: last,
    agreed: survivors.every((node) => newestConfiguration(node).index === last.index),
    quorums: quorumsOf(inForce.confState, survivors),
    survivors: survivors.map((node) => ({ ...planSurvivor(node, base, confState), ...naming(node.nodeId) })),
    lost: request.lost.toSorted((a, b) => a - b).map((id) => ({ id, ...naming(id) })),
    base: base.nodeId,
    commit,
    willCommit: commit < base.log.last ? { first: commit + 1, last: base.log.last } : null,
    willCommitEntries: base.tail.filter(({ index }) => index > commit),
    fromJoint: request.fromJoint ?? null,
    acceptedRisks: [...(request.acceptedRisks ?? [])],
    ...(base.preferredZone && { preference: { zone: base.preferredZone, index: base.applied.index } }),
    start,
  };
}

/** SHA-256 of the facts that a plan depends on. It leaves out term and vote, which change whenever a node starts. */
export function contentDigest({ clusterId, incarnation, nodeId, instance, ...node }: CollectedNode): string {
  const { hardState, applied, log, configurations, logDigest, stateDigest } = node;
  const { commit } = hardState;
  const identity = { clusterId, incarnation, nodeId, instance };
  return digestOf({ ...identity, commit, applied, log, configurations, logDigest, stateDigest });
}

function newestConfiguration({ configurations }: CollectedNode, upTo = Number.POSITIVE_INFINITY): ConfigurationAt {
  return configurations.findLast(({ index }) => index <= upTo) ?? { index: 0, confState: emptyConfState() };
}

function nextConfiguration(last: ConfState, survivors: readonly CollectedNode[], request: RecoveryRequest): ConfState {
  const alive = survivors.map(({ nodeId }) => nodeId);
  const candidates = votersAfter(last, request.fromJoint);
  const voters = request.voters?.toSorted((a, b) => a - b) ?? alive.filter((id) => candidates.includes(id));
  const absent = voters.find((id) => !alive.includes(id));
  if (absent !== undefined) throw new RaftctlError('E_REFUSED', `node ${absent} is not a survivor: it cannot vote`);
  if (voters.length === 0) {
    throw new RaftctlError('E_REFUSED', 'no voter survives', {
      facts: [`voters were ${candidates.join(', ')}; collected: ${alive.join(', ')}`],
      hint: `make the survivors voters: --voters ${alive.join(',')}`,
    });
  }
  const learners = alive.filter((id) => !voters.includes(id));
  return { voters, votersOutgoing: [], learners, learnersNext: [], autoLeave: false };
}

function votersAfter({ voters, votersOutgoing }: ConfState, choice: JointChoice | undefined): readonly number[] {
  const isJoint = votersOutgoing.length > 0;
  if (isJoint && choice === undefined) {
    throw new RaftctlError('E_JOINT', 'the last configuration is joint: choose the half to keep', {
      facts: [`incoming {${voters.join(',')}}, outgoing {${votersOutgoing.join(',')}}`],
      hint: '--from-joint incoming, outgoing, or survivors for all voters of either half; what the other half has committed may be undone',
    });
  }
  if (!isJoint && choice !== undefined) {
    throw new RaftctlError('E_NOT_JOINT', 'the last configuration is not joint: leave --from-joint out');
  }
  if (choice === 'survivors') return [...voters, ...votersOutgoing];
  return choice === 'outgoing' ? votersOutgoing : voters;
}

/** Accepting a risk that does not exist is refused: the operator has another situation in mind. */
function checkRisks(base: CollectedNode, survivors: readonly CollectedNode[], accepted: readonly string[]): void {
  const latest = chooseBase(survivors, undefined, []);
  const needed = isMoreUpToDate(latest.log, base.log) ? [NOT_LATEST_BASE] : [];
  const idle = accepted.find((risk) => risk !== WRONG_CLOCK && !needed.includes(risk));
  if (idle === undefined) return;
  throw new RaftctlError('E_REFUSED', `--accept-risk ${idle}: there is no such risk here`, {
    hint: needed.length > 0 ? `the risk here is ${needed.join(', ')}` : 'leave it out',
  });
}

function planSurvivor(node: CollectedNode, base: CollectedNode, { voters }: ConfState) {
  const { nodeId, log, hardState, logDigest, hasLostEntries } = node;
  return {
    id: nodeId,
    last: log.last,
    lastTerm: log.lastTerm,
    commit: hardState.commit,
    role: voters.includes(nodeId) ? 'voter' : 'learner',
    isBase: node === base,
    ...(hasLostEntries && { hasLostEntries }),
    dropped: droppedEntries(log, base.log),
    content: contentDigest(node),
    logDigest,
  } as const;
}
