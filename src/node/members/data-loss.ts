import { messageOf } from '../../base/errors.js';
import { describeLoss, lossHint } from '../../base/peer-facts.js';
import type { LostEntries } from '../../gen/raftctl/v1/cluster.js';
import type { EntryId } from '../../gen/raftctl/v1/transport.js';
import { CommitConflictError, LostEntriesError } from '../../raft/errors.js';
import type { NodeContext } from '../context.js';

/**
 * Stops a node that has lost entries, also across restarts. It may have lost votes too, and could help elect a leader
 * that lacks committed entries. Until it is replaced it only reports its status.
 *
 * The node compares messages with its own current state. So late or repeated messages never stop a healthy node.
 */
export function recordLoss(context: NodeContext, lost: LostEntries): void {
  const { store, logger } = context.options;
  if (context.stopping) return;
  haltIfLost(context, lost);
  store.noteFindings({ lost }).catch((thrown: unknown) => {
    logger.error('could not record that this node has lost entries', { reason: messageOf(thrown) });
  });
}

/** Stops the node if it has lost entries, by default as recorded by an earlier run. Returns whether it stopped. */
export function haltIfLost(context: NodeContext, lost = context.options.store.identity.lost): boolean {
  if (lost === undefined) return false;
  const { id, logger, transport } = context.options;
  context.lost = lost;
  context.halt();
  transport.setPeers([]);
  logger.error('this node has lost entries, or the cluster has: it is out of service', {
    what: describeLoss(`node ${id}`, lost),
    hint: lossHint(id, lost),
  });
  return true;
}

/** Handles a message that reveals lost entries. Only members are trusted. */
export function onLossRevealed(context: NodeContext, error: LossError, from: number): void {
  if (context.memberById(from) !== undefined) recordLoss(context, lossOf(error, context));
}

/**
 * Compares the log with the committed entry that a peer remembers of this node. Skipped if there is a leader: it sends
 * the missing entries, or its heartbeats reveal the loss.
 */
export function lossShownBy(context: NodeContext, remembered: EntryId | undefined): LostEntries | undefined {
  const { core } = context;
  if (remembered === undefined || core.raft.leaderId !== 0) return undefined;
  try {
    core.checkAcknowledged(remembered);
    return undefined;
  } catch (thrown) {
    if (thrown instanceof LostEntriesError || thrown instanceof CommitConflictError) return lossOf(thrown, context);
    throw thrown;
  }
}

type LossError = LostEntriesError | CommitConflictError;

function lossOf(thrown: LossError, { core }: NodeContext): LostEntries {
  if (thrown instanceof LostEntriesError) return { first: thrown.first, last: thrown.last, byOthers: false };
  return { first: thrown.index, last: core.raft.raftLog.committed, byOthers: true };
}
