import type { RaftctlError } from '../../base/errors.js';
import { RenewedMap } from '../../base/renewed-map.js';
import type { ProposalResult } from '../api.js';
import { readU64, u64Bytes } from '../state/keyspace.js';
import type { QueuedProposal } from './inbox.js';

/** What became of the proposal that stands so far behind the first one of its entry. */
type OutcomeAt = (at: number) => ProposalResult | RaftctlError;

const prefixBytes = 12;
const contextBytes = prefixBytes + 8;

/**
 * Proposals that wait for their entry to be applied. An answer is found by the id in the entry's context, never by order: after a
 * change of leader, entries of others stand where ours would have been.
 *
 * A context is 20 bytes: node id (8), a number drawn at start (4), a counter (8); all big-endian.
 */
export class PendingProposals {
  private readonly waiting = new RenewedMap<number, readonly QueuedProposal[]>();
  private readonly prefix = new Uint8Array(prefixBytes);
  private counter = 0;

  /** @param bootNonce tells the contexts of this process from those of an earlier one with the same id */
  constructor(nodeId: number, bootNonce: number) {
    this.prefix.set(u64Bytes(nodeId));
    new DataView(this.prefix.buffer).setUint32(8, bootNonce >>> 0);
  }

  /**
   * Begins to wait: each is told once, by `resolve` or `failAll`.
   * @param proposals that share an entry
   * @returns its context
   */
  add(proposals: readonly QueuedProposal[]): Uint8Array {
    const id = ++this.counter;
    const context = new Uint8Array(contextBytes);
    context.set(this.prefix);
    context.set(u64Bytes(id), prefixBytes);
    this.waiting.set(id, proposals);
    return context;
  }

  /** Answers what waits under this context, if it is one of ours and still waits. Returns when it was begun. */
  resolve(context: Uint8Array, outcome: ProposalResult | RaftctlError): number | undefined {
    return this.resolveEach(context, () => outcome);
  }

  /** The same for proposals that share an entry, each with its own outcome. */
  resolveEach(context: Uint8Array, outcomeAt: OutcomeAt): number | undefined {
    const id = this.idOf(context);
    const proposals = id === undefined ? undefined : this.waiting.get(id);
    if (id === undefined || proposals === undefined) return undefined;
    this.waiting.delete(id);
    tell(proposals, outcomeAt);
    return proposals[0]?.startedMs;
  }

  /** Ends all waits with an error. */
  failAll(reason: RaftctlError): void {
    const all = [...this.waiting.values()];
    this.waiting.clear();
    for (const proposals of all) tell(proposals, () => reason);
  }

  /** Undefined for a context that is not of this process. */
  private idOf(context: Uint8Array): number | undefined {
    if (context.length !== contextBytes) return undefined;
    for (let i = 0; i < prefixBytes; i++) if (context[i] !== this.prefix[i]) return undefined;
    return readU64(context, prefixBytes);
  }
}

/** Tells those who wait what has become of their proposals. */
export function tell(proposals: readonly QueuedProposal[], outcomeAt: OutcomeAt): void {
  let at = 0;
  for (const { onOutcome, position } of proposals) onOutcome(outcomeAt(at++), position);
}
