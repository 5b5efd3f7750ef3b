import { type Message, MessageType } from '../gen/raft/v1/raft.js';
import type { TransportConfig } from './transport-config.js';

export type Lane = 'control' | 'bulk';

/**
 * The outgoing messages for one peer, in two FIFO lanes. Appends use the bulk lane, so heartbeats and votes overtake
 * them. Appends stay in order, because the peer would otherwise reject them. A full lane drops the new message: the
 * peer needs the old ones first.
 *
 * The core sends a lagging peer an append for each heartbeat response. On a slow line these come faster than they can
 * leave, so the queue removes the repetitions.
 */
export class PeerQueue {
  private readonly lanes = { control: emptyLane(), bulk: emptyLane() };
  /** The last append with entries, until the peer responds to any append. */
  private unanswered: (Position & { readonly lastIndex: number; readonly lastTerm: number }) | undefined;

  constructor(
    private readonly limits: Pick<TransportConfig, 'queueMessagesMax' | 'queueBytesMax' | 'messageBytesMax'>,
  ) {}

  get length(): number {
    return this.lanes.control.items.length + this.lanes.bulk.items.length;
  }

  has(lane: Lane): boolean {
    return this.lanes[lane].items.length > 0;
  }

  push(given: Message): 'queued' | 'full' | 'too-large' {
    const isAppend = given.msgType === MessageType.APPEND;
    const message = isAppend ? this.withoutRepetition(given) : given;
    const bytes = messageBytes(message);
    if (bytes > this.limits.messageBytesMax) return 'too-large';
    // A transferee must learn the commit index before it campaigns. It has all entries, so the lane is short.
    const lane = isAppend || message.msgType === MessageType.TIMEOUT_NOW ? this.lanes.bulk : this.lanes.control;
    const last = lane.items.at(-1);
    if (last !== undefined && isEmptyAppend(message) && isEmptyAppend(last.message) && isAt(message, last.message)) {
      last.message = message;
      return 'queued';
    }
    if (lane.items.length >= this.limits.queueMessagesMax) return 'full';
    if (lane.bytes + bytes > this.limits.queueBytesMax) return 'full';
    lane.items.push({ message, bytes });
    lane.bytes += bytes;
    const entry = isAppend ? message.entries.at(-1) : undefined;
    if (entry !== undefined) {
      this.unanswered = { term: message.term, index: message.index, lastIndex: entry.index, lastTerm: entry.term };
    }
    return 'queued';
  }

  /** Records that the peer has accepted or rejected an append. */
  onAppendResponse(): void {
    this.unanswered = undefined;
  }

  /** Removes up to `bytesMax` of messages. A larger message forms a batch of its own. */
  takeBatch(from: Lane, bytesMax: number): Message[] {
    const lane = this.lanes[from];
    const batch: Message[] = [];
    let bytes = 0;
    for (let next = lane.items[0]; next !== undefined; next = lane.items[0]) {
      if (batch.length > 0 && bytes + next.bytes > bytesMax) break;
      batch.push(next.message);
      bytes += next.bytes;
      lane.items.shift();
    }
    lane.bytes -= bytes;
    return batch;
  }

  clear(): void {
    this.lanes.control = emptyLane();
    this.clearBulk();
  }

  clearBulk(): void {
    this.lanes.bulk = emptyLane();
    this.unanswered = undefined;
  }

  /**
   * Turns a repeated probe into the empty append that would follow the first. A peer that has dropped the first, as
   * with a full disk, rejects it. The core then keeps probing, and the next probe has its entries again.
   */
  private withoutRepetition(append: Message): Message {
    const first = this.unanswered;
    if (first === undefined || !isAt(append, first)) return append;
    return { ...append, index: first.lastIndex, logTerm: first.lastTerm, entries: [] };
  }
}

/** The leader's term, and the index before the entries of an append. */
type Position = Pick<Message, 'term' | 'index'>;

const isAt = ({ term, index }: Message, other: Position) => index === other.index && term === other.term;
const isEmptyAppend = ({ msgType, entries }: Message) => msgType === MessageType.APPEND && entries.length === 0;

function emptyLane(): { readonly items: { message: Message; bytes: number }[]; bytes: number } {
  return { items: [], bytes: 0 };
}

/** The maximum encoded size of a message without its entries, context and snapshot. */
const messageOverheadBytes = 160;
/** The maximum encoded size of an entry without its data and context. */
const entryOverheadBytes = 40;

/** An upper bound of the encoded bytes of a message, found without encoding it. */
export function messageBytes(message: Message): number {
  let bytes = messageOverheadBytes + message.context.length;
  for (const entry of message.entries) bytes += entryOverheadBytes + entry.data.length + entry.context.length;
  return bytes;
}
