import {
  ConfChangeTransition,
  ConfChangeType,
  type ConfChangeV2,
  type ConfState,
  EntryType,
} from '../gen/raft/v1/raft.js';
import { encodeConfChange, intoV2, newConfChangeSingle } from './conf-change.js';
import { INVALID_ID, isNodeId } from './counts.js';
import { becomeFollower, startCampaign } from './election.js';
import { ProposalDroppedError, RaftError } from './errors.js';
import { applyToBase } from './guarded-changes.js';
import { EMPTY, emptyConfState, newEntry } from './messages.js';
import { propose } from './proposals.js';
import type { HandedOut, Raft } from './raft.js';
import { releaseEarlyReads, releaseReads } from './reads.js';
import { bcastAppend, maybeCommit, sendTimeoutNow } from './replication.js';
import { traceApplyConfChange } from './trace.js';

/** The voters and learners that a group should have. */
export interface MembershipTarget {
  readonly voters: readonly number[];
  readonly learners?: readonly number[];
}

/** Switches to a new configuration. Unlike in Thesis §4.1, that happens on apply, not on append. */
export function applyConfChange(raft: Raft, change: ConfChangeV2): ConfState {
  if (raft.awaitedChanges?.isSuperseded(change)) return raft.tracker.conf.toConfState();
  const { conf, changes } = applyToBase(raft.tracker.conf, change);
  traceApplyConfChange(raft, conf.voters.incoming.ids);
  raft.tracker.applyConf(conf, changes, raft.raftLog.lastIndex());
  for (const { id } of changes) {
    const added = raft.tracker.get(id);
    if (added !== undefined) added.progressedAt = raft.leaderTicks;
  }
  raft.config.logger.info('switched to configuration', { id: raft.id, configuration: String(conf) });
  if (raft.role === 'leader') leadNewConfiguration(raft);
  const { awaitedChanges } = raft;
  if (awaitedChanges !== undefined) {
    awaitedChanges.remove(change);
    if (awaitedChanges.reported > raft.raftLog.applied) appliedTo(raft, awaitedChanges.reported);
  }
  return conf.toConfState();
}

function leadNewConfiguration(raft: Raft): void {
  const { tracker } = raft;
  const own = tracker.get(raft.id);
  if (raft.config.stepDownOnRemoval && (own === undefined || own.isLearner)) {
    stepDown(raft);
    return;
  }
  // A removed leader keeps leading without counting itself (Thesis §4.2.2). The new quorum may already have entries
  // that are not committed yet, and no further response would trigger the commit.
  if (maybeCommit(raft)) {
    releaseEarlyReads(raft);
    bcastAppend(raft);
  } else {
    // New members need not wait for the next heartbeat or proposal.
    bcastAppend(raft, false);
  }
  releaseReads(raft);
  if (!tracker.conf.voters.contains(raft.leadTransferee)) raft.leadTransferee = INVALID_ID;
}

/** Steps down, and asks the target of a pending transfer to campaign (Thesis §4.2.2). */
function stepDown(raft: Raft): void {
  const { leadTransferee } = raft;
  if (raft.tracker.conf.voters.contains(leadTransferee)) sendTimeoutNow(raft, leadTransferee);
  becomeFollower(raft, raft.term, INVALID_ID);
}

/** Records that entries up to `reported` are applied, and continues the work that waited for that. */
export function appliedTo(raft: Raft, reported: number): void {
  const index = raft.awaitedChanges?.report(reported) ?? reported;
  if (index > raft.raftLog.applied) raft.raftLog.applied = index;
  releaseQuota(raft);
  maybeAutoLeave(raft);
  if (!raft.takesOverWhenApplied) return;
  raft.takesOverWhenApplied = false;
  startCampaign(raft, 'transfer');
}

function releaseQuota(raft: Raft): void {
  const { handedOut } = raft;
  while (handedOut.length > 0) {
    const oldest = handedOut[0] as HandedOut;
    if (oldest.index > raft.raftLog.applied) return;
    handedOut.shift();
    if (oldest.index > raft.uncommittedTail) raft.uncommittedSize = Math.max(0, raft.uncommittedSize - oldest.bytes);
  }
}

/**
 * Proposes to leave an applied joint configuration that has `autoLeave`. A leadership transfer drops the proposal. The
 * next apply, the end of the transfer or the next leader retries it.
 */
export function maybeAutoLeave(raft: Raft): void {
  if (!raft.tracker.conf.autoLeave || raft.role !== 'leader' || raft.hasPendingConf) return;
  try {
    propose(raft, [newEntry(EntryType.CONF_CHANGE_V2, EMPTY, EMPTY)]);
  } catch (thrown) {
    if (!(thrown instanceof ProposalDroppedError)) throw thrown;
    raft.config.logger.debug('does not leave the joint configuration yet', { id: raft.id, reason: thrown.reason });
  }
}

/** The change from the current configuration to `target`. @throws RaftError of kind `conf-change` */
export function changeTo(raft: Raft, target: MembershipTarget): ConfChangeV2 {
  const voters = new Set(target.voters);
  const learners = new Set(target.learners ?? []);
  if (voters.size === 0) throw new RaftError('conf-change', 'a group needs at least one voter');
  for (const id of [...voters, ...learners]) {
    if (!isNodeId(id)) throw new RaftError('conf-change', `${id} is not a node id`);
  }
  for (const id of learners) {
    if (voters.has(id)) throw new RaftError('conf-change', `${id} is in voters and learners`);
  }
  const { conf } = raft.tracker;
  const changes: ConfChangeV2['changes'] = [];
  const want = (id: number, changeType: ConfChangeType) => changes.push(newConfChangeSingle(id, changeType));
  for (const id of voters) if (!conf.voters.incoming.has(id)) want(id, ConfChangeType.ADD_NODE);
  for (const id of learners) if (!conf.learners.has(id)) want(id, ConfChangeType.ADD_LEARNER_NODE);
  for (const id of conf.members()) {
    if (!voters.has(id) && !learners.has(id)) want(id, ConfChangeType.REMOVE_NODE);
  }
  if (changes.length === 0) throw new RaftError('conf-change', 'these are the members already');
  return { transition: ConfChangeTransition.AUTO, changes, context: EMPTY };
}

/** An initial member of a group, with application data such as its address. */
export interface Peer {
  readonly id: number;
  readonly context: Uint8Array;
}

/** Term of the entries that a group begins with. */
const BOOTSTRAP_TERM = 1;

/** See `RawNode.bootstrap`. Nodes that join later learn the initial members from these entries. */
export function bootstrap(raft: Raft, peers: readonly Peer[]): void {
  const { raftLog } = raft;
  if (peers.length === 0) throw new RaftError('config-invalid', 'must provide at least one peer to Bootstrap');
  if (raftLog.lastIndex() !== 0 || raft.term !== 0 || raft.tracker.conf.members().size > 0) {
    throw new RaftError('config-invalid', "can't bootstrap a nonempty Storage");
  }
  const ids = new Set(peers.map(({ id }) => id));
  if (ids.size < peers.length || !peers.every(({ id }) => isNodeId(id))) {
    throw new RaftError('config-invalid', 'every peer has an id of its own, a whole number above 0');
  }
  becomeFollower(raft, BOOTSTRAP_TERM, INVALID_ID);
  const changes = peers.map(({ id, context }) => ({ id: 0, changeType: ConfChangeType.ADD_NODE, nodeId: id, context }));
  const base = raft.config.guardConfChanges ? { ...emptyConfState(), voters: [...ids] } : undefined;
  raftLog.append(
    changes.map((change, at) => {
      const { data } = encodeConfChange({ ...change, base });
      return { ...newEntry(EntryType.CONF_CHANGE, data, change.context), term: BOOTSTRAP_TERM, index: at + 1 };
    }),
  );
  raftLog.commitTo(peers.length);
  // Apply now, so that the node can campaign at once. The application applies them again, which has no effect.
  for (const change of changes) applyConfChange(raft, intoV2(change));
}
