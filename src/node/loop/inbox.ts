import type { Message } from '../../gen/raft/v1/raft.js';
import type { OutcomeListener, Proposal } from '../api.js';
import type { NodeConfig } from '../options.js';

/** A proposal with the listener for its outcome. */
export interface QueuedProposal extends Proposal {
  readonly onOutcome: OutcomeListener;
  /** Position in the caller's batch. */
  readonly position: number;
  readonly startedMs: number;
}

/** Limits the ticks made up for after a pause, so that the pause alone does not start an election. */
const ticksPerTurnMax = 3;

/**
 * Messages, ticks and proposals that wait for the next turn, bounded in count and bytes.
 *
 * A turn handles messages before ticks. After a pause, timers fire before sockets are read, and a tick could otherwise
 * start an election while the leader's heartbeat is still unread.
 */
export class Inbox {
  private messages: Message[] = [];
  private proposals: QueuedProposal[] = [];
  private ticks = 0;
  private proposalBytes = 0;
  private messageBytes = 0;

  constructor(private readonly limits: Pick<NodeConfig, 'inboxItemsMax' | 'inboxBytesMax'>) {}

  /** Queues the messages that fit, and returns the number dropped. Raft sends those again. */
  offerMessages(messages: readonly Message[]): number {
    let taken = 0;
    for (const message of messages) {
      const bytes = entryBytes(message);
      // Heartbeats and votes are exempt from the byte limit: they are small, and matter most under load.
      const isOver = bytes > 0 && this.messageBytes > 0 && this.messageBytes + bytes > this.limits.inboxBytesMax;
      if (isOver || this.messages.length >= this.limits.inboxItemsMax) continue;
      this.messages.push(message);
      this.messageBytes += bytes;
      taken++;
    }
    return messages.length - taken;
  }

  tick(): void {
    this.ticks = Math.min(this.ticks + 1, ticksPerTurnMax);
  }

  /** Returns false if the inbox is full. */
  offerProposal(proposal: QueuedProposal): boolean {
    const bytes = proposal.payload.length;
    if (this.proposals.length >= this.limits.inboxItemsMax) return false;
    if (this.proposals.length > 0 && this.proposalBytes + bytes > this.limits.inboxBytesMax) return false;
    this.proposals.push(proposal);
    this.proposalBytes += bytes;
    return true;
  }

  get hasProposals(): boolean {
    return this.proposals.length > 0;
  }

  /** Takes all messages and ticks. @param share of the proposals, from 0 to 1 */
  drain(share: number): { messages: readonly Message[]; ticks: number; proposals: readonly QueuedProposal[] } {
    const batch = { messages: this.messages, ticks: this.ticks, proposals: this.takeProposals(share) };
    this.messages = [];
    this.messageBytes = 0;
    this.ticks = 0;
    return batch;
  }

  takeProposals(share = 1): readonly QueuedProposal[] {
    const proposals = this.proposals.splice(0, Math.ceil(this.proposals.length * share));
    for (const { payload } of proposals) this.proposalBytes -= payload.length;
    return proposals;
  }
}

function entryBytes({ entries }: Message): number {
  return entries.reduce((bytes, { data, context }) => bytes + data.length + context.length, 0);
}
