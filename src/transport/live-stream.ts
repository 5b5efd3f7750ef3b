import { status } from '@grpc/grpc-js';
import { messageOf } from '../base/errors.js';
import { type Message, MessageType } from '../gen/raft/v1/raft.js';
import type { EntryId, PeerHello, PeerPing } from '../gen/raftctl/v1/transport.js';
import type { TransportContext } from './context.js';
import type { Frame } from './frame-codec.js';
import type { PeerQueue } from './peer-queue.js';
import type { PeerStream } from './peer-stream.js';
import { Pulse } from './pulse.js';

/** Callbacks to the link that owns the stream. */
interface Owner {
  /** The peer has this entry on disk, and knows that it is committed. */
  onCommitted(entry: EntryId): void;
  flush(): void;
  /** Not called after `end` or `abort`. */
  onClosed(reason: string): void;
}

/** A stream after the handshake. It carries batches and pings in both directions. */
export class LiveStream {
  readonly pulse = new Pulse();
  /** When the last frame arrived, on the monotonic clock. */
  lastSeenAt: number;
  lastPing: PeerPing | undefined;
  private readonly timer: NodeJS.Timeout;
  /** An echo and a ping that wait for buffer space. */
  private pendingEcho: PeerPing | undefined;
  private isPingDue = false;
  /** The index of the last configuration whose members were sent to the peer. */
  private sentConfigIndex: number | undefined;

  constructor(
    readonly stream: PeerStream,
    readonly hello: PeerHello,
    private readonly context: TransportContext,
    private readonly owner: Owner,
  ) {
    this.lastSeenAt = context.clock();
    this.timer = setInterval(() => {
      if (this.pulse.beat()) stream.fail(status.DEADLINE_EXCEEDED, 'no answer');
      else this.ping();
    }, context.config.pingIntervalMs);
    stream.listener = {
      onFrame: (frame) => this.onFrame(frame),
      onWritable: () => owner.flush(),
      onClosed: ({ details }) => {
        clearInterval(this.timer);
        owner.onClosed(details);
      },
    };
    this.ping();
  }

  /** Sends a ping as soon as the buffer has space. */
  pingNow(): void {
    this.isPingDue = true;
    this.owner.flush();
  }

  /** Writes pending pings and then queued messages, until the buffer is full. */
  flush(queue: PeerQueue): void {
    if (this.isPingDue) this.ping();
    const echo = this.pendingEcho;
    if (echo !== undefined && this.stream.canWrite()) {
      this.pendingEcho = undefined;
      this.stream.write({ $case: 'ping', value: echo });
    }
    while (queue.length > 0 && this.stream.canWrite()) {
      this.stream.write({ $case: 'batch', value: { messages: queue.takeBatch(this.context.config.batchBytesMax) } });
    }
  }

  end(): Promise<void> {
    clearInterval(this.timer);
    return this.stream.end();
  }

  abort(reason: string): void {
    clearInterval(this.timer);
    this.stream.abort(status.ABORTED, reason);
  }

  private onFrame(frame: Frame): void {
    this.lastSeenAt = this.context.clock();
    this.pulse.heard();
    if (frame.$case === 'batch') this.deliver(frame.value.messages);
    else if (frame.$case === 'ping') this.onPing(frame.value);
    else this.stream.fail(status.INVALID_ARGUMENT, 'a second hello');
  }

  private deliver(messages: readonly Message[]): void {
    const { identity, events, quietLog } = this.context;
    const peer = this.hello.from;
    const accepted = messages.filter((message) => {
      const reason = whyDropped(message, peer, identity.nodeId);
      if (reason === undefined) return true;
      const { msgType: type, from, to } = message;
      quietLog.warn(`dropped ${peer} ${reason}`, 'message of a peer dropped', { peer, reason, type, from, to });
      return false;
    });
    try {
      if (accepted.length > 0) events.onMessages(accepted);
    } catch (thrown) {
      this.stream.fail(status.INTERNAL, `the node rejected the messages: ${messageOf(thrown)}`);
    }
  }

  private onPing(ping: PeerPing): void {
    const { wallClockMs } = this.context.identity;
    if (ping.echo) {
      this.pulse.echoed(ping.nonce, this.lastSeenAt, { own: wallClockMs, other: ping.wallClockMs ?? wallClockMs });
      return;
    }
    this.lastPing = ping;
    if (ping.committed !== undefined) this.owner.onCommitted(ping.committed);
    for (const moved of ping.elsewhere) this.context.onPeerMoved(moved);
    if (ping.members !== undefined) this.context.events.onMembers?.(this.hello.from, ping.members);
    this.pendingEcho = { nonce: ping.nonce, echo: true, elsewhere: [], wallClockMs };
    this.owner.flush();
  }

  private ping(): void {
    if (!this.stream.canWrite()) return;
    this.isPingDue = false;
    const { identity, clock } = this.context;
    const { declinesLeadership, space, committed, hasMoved, configIndex } = identity;
    const members = configIndex === this.sentConfigIndex ? undefined : identity.members;
    this.sentConfigIndex = configIndex;
    const elsewhere = this.context.movedPeers().filter(({ id }) => id !== this.hello.from);
    const nonce = this.pulse.ping(clock());
    const distances = identity.distances && { peers: identity.distances };
    const value = { nonce, echo: false, declinesLeadership, space, committed, hasMoved, elsewhere, members, distances };
    this.stream.write({ $case: 'ping', value });
  }
}

/** The types that batches carry. Snapshots have their own call, proposals are never forwarded, the rest is local. */
export const peerTypes: ReadonlySet<MessageType> = new Set([
  MessageType.APPEND,
  MessageType.APPEND_RESPONSE,
  MessageType.REQUEST_VOTE,
  MessageType.REQUEST_VOTE_RESPONSE,
  MessageType.HEARTBEAT,
  MessageType.HEARTBEAT_RESPONSE,
  MessageType.TRANSFER_LEADER,
  MessageType.TIMEOUT_NOW,
  MessageType.READ_INDEX,
  MessageType.READ_INDEX_RESP,
  MessageType.REQUEST_PRE_VOTE,
  MessageType.REQUEST_PRE_VOTE_RESPONSE,
]);

/** Why node `self` drops a message that arrived on the stream of node `from`; undefined if it is valid. */
export function whyDropped(message: Message, from: number, self: number): string | undefined {
  if (message.from !== from) return 'it names another sender than its stream';
  if (message.to !== self) return 'it is for another node';
  if (!peerTypes.has(message.msgType)) return 'its type does not travel between nodes';
  return undefined;
}
