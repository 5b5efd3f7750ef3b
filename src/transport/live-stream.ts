import { status } from '@grpc/grpc-js';
import { messageOf } from '../base/errors.js';
import { MISSED_PING_MS, NETWORK_BOUND_RTT_MS } from '../base/limits.js';
import { type Message, MessageType } from '../gen/raft/v1/raft.js';
import type { EntryId, PeerHello, PeerPing } from '../gen/raftctl/v1/transport.js';
import { BulkStream } from './bulk-stream.js';
import type { TransportContext } from './context.js';
import { DialProbe } from './dial-probe.js';
import type { Frame } from './frame-codec.js';
import type { Lane, PeerQueue } from './peer-queue.js';
import type { PeerStream } from './peer-stream.js';
import { Pulse, type Silences } from './pulse.js';
import type { CallStatus } from './status-error.js';

const isAcknowledgement = ({ msgType, reject }: Message) => msgType === MessageType.APPEND_RESPONSE && !reject;

/** The link that owns the stream. */
interface Owner {
  readonly queue: PeerQueue;
  readonly silences: Silences;
  /** The address that it dialled; undefined if the peer dialled. */
  readonly address: string | undefined;
  /** The address of the peer; undefined if it is not a member, or advertises another one. */
  memberAddress(): string | undefined;
  /** The peer has this entry on disk, and knows that it is committed. */
  onCommitted(entry: EntryId): void;
  flush(): void;
  /** Not called after `end` or `abort`. */
  onClosed(reason: string): void;
}

/** The control stream after the handshake. It carries batches and pings in both directions, and owns the bulk stream. */
export class LiveStream {
  readonly pulse = new Pulse();
  /** When the last frame arrived, on the monotonic clock. */
  lastSeenAt: number;
  lastPing: PeerPing | undefined;
  readonly bulk: BulkStream;
  readonly probe: DialProbe;
  /** Set if the peer has ended the control stream, but its last appends are still arriving. */
  private endReason: string | undefined;
  private readonly timer: NodeJS.Timeout;
  /** An echo and a ping that wait for buffer space. */
  private pendingEcho: PeerPing | undefined;
  private isPingDue = false;
  /** The last acknowledgement that the peer sent on the control stream. */
  private acknowledged: Pick<Message, 'term' | 'index'> = { term: 0, index: 0 };
  /** The index of the last configuration whose members were sent to the peer. */
  private sentConfigIndex: number | undefined;

  constructor(
    readonly stream: PeerStream,
    readonly hello: PeerHello,
    private readonly context: TransportContext,
    private readonly owner: Owner,
  ) {
    this.lastSeenAt = context.clock();
    this.timer = setInterval(() => this.onInterval(), context.config.pingIntervalMs);
    this.probe = new DialProbe(hello, stream.dialled && owner.address === owner.memberAddress(), context);
    this.bulk = new BulkStream(hello, owner.address, context, {
      deliver: (messages) => this.onBulkMessages(messages),
      flush: () => owner.flush(),
      onLost: (ended) => this.onBulkLost(ended),
      // A peer that cannot get entries must not count as connected.
      onDialFailed: (reason) => stream.fail(status.UNAVAILABLE, reason),
    });
    stream.listener = {
      onFrame: (frame) => this.onFrame(frame),
      onWritable: () => owner.flush(),
      onClosed: ({ code, details }) => {
        if (code === status.OK && this.bulk.stream !== undefined) this.endReason = details;
        else this.onClosed(details);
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
  flush(): void {
    if (this.isPingDue) this.ping();
    const echo = this.pendingEcho;
    if (echo !== undefined && this.stream.canWrite()) {
      this.pendingEcho = undefined;
      this.stream.write({ $case: 'ping', value: echo });
    }
    this.flushLane('control', this.stream);
    this.flushLane('bulk', this.bulk.stream);
  }

  async end(): Promise<void> {
    clearInterval(this.timer);
    this.probe.close();
    await Promise.all([this.stream.end(), this.bulk.end()]);
  }

  abort(reason: string): void {
    clearInterval(this.timer);
    this.probe.close();
    this.stream.abort(status.ABORTED, reason);
    this.bulk.abort(reason);
  }

  private flushLane(lane: Lane, stream: PeerStream | undefined): void {
    const { queue } = this.owner;
    while (queue.has(lane) && stream?.canWrite()) {
      const messages = queue.takeBatch(lane, this.context.config.batchBytesMax);
      stream.write({ $case: 'batch', value: { messages } });
      if ((this.pulse.baseRttMs ?? 0) >= NETWORK_BOUND_RTT_MS) this.repeatAcknowledgement(messages);
    }
  }

  /**
   * Sends the last acknowledgement on the bulk stream too; it covers the earlier ones. A lost packet or a pause of TCP
   * stalls a connection for a round trip or more, but rarely stalls both.
   */
  private repeatAcknowledgement(sent: readonly Message[]): void {
    const last = sent.findLast(isAcknowledgement);
    const stream = this.bulk.stream;
    if (last !== undefined && stream?.canWrite()) stream.write({ $case: 'batch', value: { messages: [last] } });
  }

  private onInterval(): void {
    const isDelayed = this.context.identity.isDelayed?.(this.hello.from) || this.lastPing?.expectsDelay;
    if (this.endReason !== undefined) {
      this.onClosed(this.endReason);
    } else if (this.pulse.beat(isDelayed)) {
      this.stream.fail(status.DEADLINE_EXCEEDED, 'no answer');
    } else {
      this.ping();
      this.bulk.maintain(isDelayed);
      const address = this.owner.memberAddress();
      if (address !== undefined && this.stream.isOpen) this.probe.onInterval(address);
    }
  }

  private onClosed(reason: string): void {
    this.abort(reason);
    this.owner.onClosed(reason);
  }

  private onBulkLost({ code, details: reason }: CallStatus): void {
    const { quietLog, events } = this.context;
    const peer = this.hello.from;
    if (this.endReason !== undefined) {
      this.onClosed(this.endReason);
    } else if (code !== status.OK) {
      quietLog.warn(`bulk ${peer} ${reason}`, 'connection for entries lost', { peer, reason });
      // The peer would reject the queued appends, because earlier ones are missing.
      this.owner.queue.clearBulk();
      events.onUnreachable(peer);
    }
  }

  private onFrame(frame: Frame): void {
    this.lastSeenAt = this.context.clock();
    this.pulse.heard();
    this.owner.silences.heard(this.lastSeenAt, this.pulse.baseRttMs);
    if (frame.$case === 'batch') this.onControlMessages(frame.value.messages);
    else if (frame.$case === 'ping') this.onPing(frame.value);
    else this.stream.fail(status.INVALID_ARGUMENT, 'a second hello');
  }

  private onControlMessages(messages: readonly Message[]): void {
    this.acknowledged = messages.findLast(isAcknowledgement) ?? this.acknowledged;
    this.deliver(messages);
  }

  private onBulkMessages(messages: readonly Message[]): void {
    if (!messages.every(isAcknowledgement)) this.pulse.heardEntries();
    this.deliver(messages.filter((message) => !isAcknowledgement(message) || this.isCopyUseful(message)));
  }

  /**
   * A copy counts only if it overtakes its original, because a later one could cancel a probe. It also bridges only a
   * short stall. Otherwise the leader would see progress and keep a dead control stream, for which its reads wait.
   */
  private isCopyUseful({ term, index }: Message): boolean {
    const isNew = term > this.acknowledged.term || (term === this.acknowledged.term && index > this.acknowledged.index);
    return isNew && this.context.clock() - this.lastSeenAt < MISSED_PING_MS;
  }

  private deliver(messages: readonly Message[]): void {
    const { identity, events, quietLog } = this.context;
    const peer = this.hello.from;
    const accepted = messages.filter((message) => {
      if (message.msgType === MessageType.APPEND_RESPONSE) this.owner.queue.onAppendResponse();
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
    if (ping.echo) {
      const rttMs = this.pulse.echoed(ping.nonce, this.lastSeenAt, ping.wallClockMs);
      if (rttMs !== undefined) this.bulk.stream?.window()?.fitToLine(rttMs, this.lastSeenAt);
      return;
    }
    // The peer may lead soon, and its maintenance may have changed a firewall.
    if (this.lastPing?.declinesLeadership && !ping.declinesLeadership) this.probe.retest();
    this.lastPing = ping;
    if (this.owner.silences.onRun(ping.runId)) this.context.onPeerRestarted(this.hello.from);
    if (ping.committed !== undefined) this.owner.onCommitted(ping.committed);
    for (const moved of ping.elsewhere) this.context.onPeerMoved(moved);
    if (ping.members !== undefined) this.context.events.onMembers?.(this.hello.from, ping.members);
    this.pendingEcho = { nonce: ping.nonce, echo: true, elsewhere: [], wallClockMs: this.context.identity.wallClockMs };
    this.owner.flush();
  }

  private ping(): void {
    if (!this.stream.canWrite()) return;
    this.isPingDue = false;
    const { identity, clock, runId } = this.context;
    const { declinesLeadership, electionsPaused, declineCause, space, committed, hasMoved, configIndex } = identity;
    const members = configIndex === this.sentConfigIndex ? undefined : identity.members;
    this.sentConfigIndex = configIndex;
    const elsewhere = this.context.movedPeers().filter(({ id }) => id !== this.hello.from);
    const nonce = this.pulse.ping(clock());
    const distances = identity.distances && { peers: identity.distances };
    const intent = { declinesLeadership, electionsPaused, declineCause, space, spaceNeed: identity.spaceNeed };
    const state = { committed, hasMoved, elsewhere, members, distances, ...intent };
    const expectsDelay = identity.isDelayed?.(this.hello.from);
    this.stream.write({ $case: 'ping', value: { nonce, echo: false, runId, expectsDelay, ...state } });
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
