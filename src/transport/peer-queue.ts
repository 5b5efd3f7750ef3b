import { type Message, MessageType } from '../gen/raft/v1/raft.js';
import type { TransportConfig } from './transport-config.js';

/**
 * The outgoing messages for one peer, in two FIFO lanes. Appends use the bulk lane, so heartbeats and votes overtake
 * them. Appends stay in order, because the peer would otherwise reject them. A full lane drops the new message: the
 * peer needs the old ones first.
 */
export class PeerQueue {
  private urgent = emptyLane();
  private bulk = emptyLane();

  constructor(
    private readonly limits: Pick<TransportConfig, 'queueMessagesMax' | 'queueBytesMax' | 'messageBytesMax'>,
  ) {}

  get length(): number {
    return this.urgent.items.length + this.bulk.items.length;
  }

  push(message: Message): 'queued' | 'full' | 'too-large' {
    const bytes = messageBytes(message);
    if (bytes > this.limits.messageBytesMax) return 'too-large';
    const lane = message.msgType === MessageType.APPEND ? this.bulk : this.urgent;
    if (lane.items.length >= this.limits.queueMessagesMax) return 'full';
    if (lane.bytes + bytes > this.limits.queueBytesMax) return 'full';
    lane.items.push({ message, bytes });
    lane.bytes += bytes;
    return 'queued';
  }

  /** Removes up to `bytesMax` of messages. A larger message forms a batch of its own. */
  takeBatch(bytesMax: number): Message[] {
    const batch: Message[] = [];
    let bytes = 0;
    for (const lane of [this.urgent, this.bulk]) {
      for (let next = lane.items[0]; next !== undefined; next = lane.items[0]) {
        if (batch.length > 0 && bytes + next.bytes > bytesMax) break;
        batch.push(next.message);
        bytes += next.bytes;
        lane.bytes -= next.bytes;
        lane.items.shift();
      }
    }
    return batch;
  }

  clear(): void {
    this.urgent = emptyLane();
    this.bulk = emptyLane();
  }
}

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
