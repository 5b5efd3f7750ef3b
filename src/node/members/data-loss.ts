import { messageOf } from '../../base/errors.js';
import { describeLoss, type LostEntries, replaceCommand } from '../../base/peer-facts.js';
import { CommitConflictError, LostEntriesError } from '../../raft/errors.js';
import type { EntryId } from '../../raft/raft-log.js';
import type { NodeContext } from '../context.js';

/**
 * Stops a node that has lost entries, for good. It may have lost votes too, and it has acknowledged entries that it no longer has. If it went on, a
 * majority could elect a leader that lacks committed entries. So it counts as a node that died after its last message: it answers how
 * it is, and nothing else, until it is replaced.
 *
 * A healthy node never gets here. It is judged by itself, and by its present state: a message that comes late, repeated or out of order says nothing that
 * was not true before.
 */
export class DataLoss {
  constructor(
    private readonly context: NodeContext,
    /** Ends all that this node takes part in. */
    private readonly halt: () => void,
  ) {}

  /** Whether this node found out before its last stop. It then does not begin at all. */
  enforce(): boolean {
    const { lost } = this.context.options.store.identity;
    if (lost === undefined) return false;
    this.takeOut(lost);
    return true;
  }

  /** The core refused a message of node `from`, as it shows that entries are lost. */
  onRefused(thrown: LostEntriesError | CommitConflictError, from: number): void {
    // The word of a stranger does not count.
    if (this.context.memberById(from) !== undefined) this.onLost(lossOf(thrown, this.context));
  }

  /** Entries are lost. It is remembered over restarts. */
  onLost(lost: LostEntries): void {
    const { context } = this;
    const { store, logger } = context.options;
    if (context.lost !== undefined || context.stopping) return;
    this.takeOut(lost);
    store.noteFindings?.({ lost }).catch((thrown: unknown) => {
      logger.error('it is not remembered that this node has lost entries', { reason: messageOf(thrown) });
    });
  }

  private takeOut(lost: LostEntries): void {
    const { id, logger, transport } = this.context.options;
    this.context.lost = lost;
    this.halt();
    transport.setPeers([]);
    logger.error('this node has lost entries, or the cluster has: it takes part in nothing any more', {
      what: describeLoss(`node ${id}`, lost),
      hint: `replace it: ${replaceCommand(id)}`,
    });
  }
}

/**
 * Compares the log with the committed entry that a peer remembers of this node, and returns the entries that are lost. A node that follows a leader is not
 * judged: the leader sends missing entries, or its heartbeats show the loss.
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

function lossOf(thrown: LostEntriesError | CommitConflictError, { core }: NodeContext): LostEntries {
  if (thrown instanceof LostEntriesError) return { first: thrown.first, last: thrown.last, byOthers: false };
  return { first: thrown.index, last: core.raft.raftLog.committed, byOthers: true };
}
