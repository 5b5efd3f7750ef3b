import { status } from '@grpc/grpc-js';
import { assert } from '../base/assert.js';
import { messageOf } from '../base/errors.js';
import { linkRefusal } from '../base/peer-facts.js';
import type { Message } from '../gen/raft/v1/raft.js';
import { type PeerHello, PeerLane } from '../gen/raftctl/v1/transport.js';
import type { LinkStatus } from '../node/ports.js';
import type { TransportContext } from './context.js';
import { admit, checkHello, makeHello, recheckHello, type ShownCertificate, type ToldCommit } from './hello.js';
import { LiveStream } from './live-stream.js';
import { PeerQueue } from './peer-queue.js';
import { PeerStream } from './peer-stream.js';
import { Silences } from './pulse.js';
import { BackOff, PeerAddresses } from './reconnect.js';
import type { CallStatus } from './status-error.js';

/** A stream that the peer dialled, after its hello. */
export interface InboundStream {
  readonly stream: PeerStream;
  readonly hello: PeerHello;
  readonly certificate: ShownCertificate | undefined;
}

type LinkState =
  | { readonly kind: 'idle' }
  /** Waiting for the peer's hello. `held` is the fallback if this stream fails. */
  | { readonly kind: 'dialling'; readonly stream: PeerStream; readonly address: string; readonly held?: InboundStream }
  /** `address` is undefined if the peer dialled. */
  | { readonly kind: 'live'; readonly live: LiveStream; readonly address: string | undefined }
  | { readonly kind: 'backing-off'; readonly timer: NodeJS.Timeout }
  | { readonly kind: 'closed' };

/** A healthy peer pings once per second. After this much silence, another process may replace it. */
const silentMs = 3000;

const wrongLane = 'the hello names no valid lane';

/**
 * The link to one peer: a message queue and at most one control stream, which either side may have dialled.
 *
 * If both nodes dial at once, the stream of the lower id wins. The losing stream never carries a message:
 *  1. A dialling node sends only its hello until it receives the peer's hello.
 *  2. The higher id accepts the inbound stream and cancels its own.
 *  3. The lower id holds the inbound stream. If its own dial succeeds, it refuses the held stream with ABORTED.
 *     Otherwise it accepts it, so the nodes connect even if only one can reach the other.
 */
export class PeerLink {
  readonly addresses: PeerAddresses;
  private state: LinkState = { kind: 'idle' };
  private readonly queue: PeerQueue;
  private readonly backOff: BackOff;
  private readonly silences: Silences;
  /** Whether a message was dropped since the queue was last empty. */
  private overflowing = false;
  /** The current or most recent live stream. */
  private latest: LiveStream | undefined;
  /** The last commit that the peer reported. The next hello returns it, so that the peer can detect lost entries. */
  private peerCommit: ToldCommit | undefined;
  /** Why the last stream or dial ended. */
  private error: string | undefined;
  private removedAsOf: number | undefined;
  private laterIncarnation: number | undefined;

  /** @param address undefined if the peer is not a member; it is then never dialled */
  constructor(
    readonly id: number,
    address: string | undefined,
    private readonly context: TransportContext,
  ) {
    const { config, random } = context;
    this.addresses = new PeerAddresses(address);
    const { tickMs = 0, electionTicks = 0 } = context.identity.abilities;
    this.silences = new Silences(tickMs * electionTicks);
    this.queue = new PeerQueue(config);
    this.backOff = new BackOff(config.backOffMinMs, config.backOffMaxMs, random);
  }

  get isMember(): boolean {
    return this.addresses.listed !== undefined;
  }

  get isLive(): boolean {
    return this.state.kind === 'live';
  }

  get inUse(): boolean {
    return this.isLive || this.state.kind === 'dialling';
  }

  /** Queues a message, or drops it if it does not fit. Reports only the first drop until the queue empties. */
  push(message: Message): void {
    const outcome = this.queue.push(message);
    if (outcome === 'queued') return;
    const { quietLog, events } = this.context;
    const peer = this.id;
    if (outcome === 'too-large') quietLog.warn(`too-large ${peer}`, 'message is too large to send', { peer });
    if (this.overflowing) return;
    this.overflowing = true;
    quietLog.warn(`full ${peer}`, 'messages to a peer dropped', { peer, reason: outcome });
    events.onUnreachable(peer);
  }

  /**
   * Sends queued messages, or dials. Dials even if the queue is empty: the links show whether a quorum is reachable,
   * and an election must not wait for connections.
   */
  flush(): void {
    if (this.state.kind === 'live') {
      this.state.live.flush();
    } else if (this.state.kind === 'idle') {
      const address = this.addresses.next(this.context.freeSeeds());
      if (address === undefined) this.queue.clear();
      else this.dial(address);
    }
    if (this.queue.length === 0) this.overflowing = false;
  }

  /** Disconnects a peer that turns out to have the wrong cluster or data directory. */
  recheck(): void {
    if (this.state.kind !== 'live') return;
    const { live } = this.state;
    const refusal = recheckHello(live.hello, this.context.identity, live.stream.dialled ? { dialled: this.id } : {});
    if (refusal === undefined) return;
    live.abort(refusal.reason);
    this.onFailure(linkRefusal(refusal.reason));
  }

  /** Applies the address in the member list. */
  setMember(address: string): void {
    const { state } = this;
    if (address === this.addresses.listed || state.kind === 'closed') return;
    this.addresses.list(address);
    this.laterIncarnation = undefined;
    // An inbound stream reaches the peer at any address.
    if (state.kind === 'live' && (state.address === undefined || state.address === address)) {
      state.live.probe.restart();
      return;
    }
    this.reset('address changed');
    this.backOff.reset();
    this.flush();
  }

  /** Uses, holds or refuses an inbound stream whose hello has passed the checks. */
  accept(inbound: InboundStream): void {
    const { state, id, context } = this;
    const { stream, hello } = inbound;
    const isLower = context.identity.nodeId < id;
    if (hello.lane === PeerLane.BULK) {
      const isUsed = state.kind === 'live' && state.live.stream.isOpen && state.live.bulk.accept(stream, hello);
      if (!isUsed) stream.abort(status.ABORTED, 'the control stream has ended');
    } else if (hello.lane !== PeerLane.CONTROL) {
      stream.abort(status.INVALID_ARGUMENT, wrongLane);
    } else if (this.isDuplicateProcess(hello)) {
      const reason = `node ${id} runs at ${this.addresses.present}: a second process with a copy of its data is refused`;
      context.quietLog.warn(`duplicate ${id}`, 'peer refused', { peer: id, address: hello.address, reason });
      stream.abort(status.FAILED_PRECONDITION, reason);
    } else if (state.kind === 'dialling' && isLower) {
      state.held?.stream.abort(status.ABORTED, 'replaced by a newer stream');
      this.state = { ...state, held: inbound };
    } else if (state.kind === 'closed' || (state.kind === 'live' && state.live.stream.dialled && isLower)) {
      this.refuse(inbound);
    } else {
      this.use(inbound);
    }
  }

  /** Sends this node's state without waiting for the next regular ping. */
  pingNow(): void {
    if (this.state.kind === 'live') this.state.live.pingNow();
  }

  retestDial(): void {
    if (this.state.kind === 'live') this.state.live.probe.retest();
  }

  status(): LinkStatus {
    const { latest } = this;
    const live = this.isLive ? latest : undefined;
    const nowMs = this.context.clock();
    const peerClockMs = latest?.pulse.wallClockAt(nowMs);
    return {
      id: this.id,
      address: this.addresses.listed ?? '',
      connected: this.isLive,
      error: live ? '' : (this.error ?? (this.inUse ? 'dialled, no answer yet' : 'not dialled yet')),
      removedAsOf: this.removedAsOf,
      laterIncarnation: this.laterIncarnation,
      dialError: live?.probe.error,
      dialUntested: (live?.probe.isUntested && this.isMember) || undefined,
      flaps: this.silences.flapsAt(nowMs),
      isUntried: !live && this.error === undefined,
      lastSeenMs: latest && nowMs - latest.lastSeenAt,
      abilities: latest?.hello.abilities,
      instance: live?.hello.instance,
      version: live?.hello.version,
      rttMs: live?.pulse.rttMs,
      baseRttMs: live?.pulse.baseRttMs,
      recentRttMs: live?.pulse.recentRttMs,
      leastRttMs: this.silences.leastRttMs,
      distances: live?.lastPing?.distances?.peers,
      wallClockMs: peerClockMs,
      clockOffsetMs:
        live && peerClockMs !== undefined ? Math.round(peerClockMs - this.context.identity.wallClockMs) : undefined,
      declinesLeadership: live?.lastPing && (live.lastPing.declinesLeadership ?? false),
      electionsPaused: live?.lastPing?.electionsPaused,
      declineCause: live?.lastPing?.declineCause,
      commit: live?.lastPing?.committed?.index,
      space: live?.lastPing?.space,
      spaceNeed: live?.lastPing?.spaceNeed,
      hasMoved: live?.lastPing?.hasMoved ?? false,
      saysAddress: live && this.addresses.elsewhere,
    };
  }

  reconnect(reason: string): void {
    this.reset(reason);
    this.flush();
  }

  /** Drops the queue and ends the stream gracefully. */
  async close(): Promise<void> {
    const { state } = this;
    this.queue.clear();
    // The last ping carries this node's commit index, which the peer returns after a restart.
    if (state.kind === 'live') state.live.pingNow();
    else this.reset('stopping');
    this.state = { kind: 'closed' };
    if (state.kind === 'live') await state.live.end();
  }

  /** Whether the hello comes from another address while the peer still responds at its known one. */
  private isDuplicateProcess({ address }: PeerHello): boolean {
    const responds = this.state.kind === 'live' && this.context.clock() - this.state.live.lastSeenAt < silentMs;
    const known = this.addresses.present;
    return responds && known !== undefined && address !== '' && address !== known;
  }

  private dial(address: string): void {
    let stream: PeerStream;
    try {
      stream = PeerStream.dial(address, this.context.tlsFor(this.id), this.context);
    } catch (thrown) {
      this.onFailure(messageOf(thrown));
      return;
    }
    this.state = { kind: 'dialling', stream, address };
    stream.awaitHello(
      (hello) => this.onDialAnswered(stream, hello),
      (ended) => this.onDialEnded(stream, address, ended),
    );
    this.sendHello(stream);
  }

  private onDialAnswered(stream: PeerStream, hello: PeerHello): void {
    const verdict = admit(hello, this.context.identity, this.context.events, { dialled: this.id });
    if (verdict.kind === 'refused') {
      stream.fail(verdict.code, linkRefusal(verdict.reason));
    } else if (hello.lane !== PeerLane.CONTROL) {
      stream.fail(status.INVALID_ARGUMENT, wrongLane);
    } else if (this.state.kind === 'dialling' && this.state.stream === stream) {
      if (this.state.held !== undefined) this.refuse(this.state.held);
      this.goLive(stream, hello, this.state.address);
    }
  }

  private onDialEnded(stream: PeerStream, address: string, ended: CallStatus): void {
    const { code, details, incarnation, removedAsOf } = ended;
    const { identity, events } = this.context;
    if (incarnation !== undefined && incarnation > identity.incarnation) {
      if (address === this.addresses.listed) this.laterIncarnation = incarnation;
      events.onSuperseded?.(this.id, incarnation, { address, isDialled: true });
    }
    if (this.state.kind !== 'dialling' || this.state.stream !== stream) return;
    this.removedAsOf = removedAsOf ?? this.removedAsOf;
    if (removedAsOf !== undefined) this.silences.excuse();
    const { held } = this.state;
    this.state = { kind: 'idle' };
    if (code !== status.ABORTED) this.addresses.failed();
    // Check the hello again, because the membership may have changed while the stream was held.
    if (held?.stream.isOpen && checkHello(held.hello, identity, held).kind === 'accepted') this.use(held);
    // The peer is dialling this node, so keep the queue for its stream.
    else if (code === status.ABORTED) this.retryLater(details);
    // The error at the listed address is more useful than one at a guessed address.
    else this.onFailure(address === this.addresses.listed ? details : (this.error ?? details));
    // A proxy in front of a dead process accepts the connection and then closes it, so that counts like a refusal.
    if (code === status.UNAVAILABLE && !this.isLive) events.onGone?.(this.id);
  }

  private refuse({ stream }: InboundStream): void {
    stream.abort(status.ABORTED, `node ${this.context.identity.nodeId} dials node ${this.id} itself`);
  }

  private use({ stream, hello }: InboundStream): void {
    this.reset('replaced by a newer stream');
    this.sendHello(stream);
    this.goLive(stream, hello, undefined);
  }

  private sendHello(stream: PeerStream): void {
    stream.writeHello(makeHello(this.context.identity, this.id, this.peerCommit), PeerLane.CONTROL);
  }

  private goLive(stream: PeerStream, hello: PeerHello, address: string | undefined): void {
    assert(stream.isOpen, 'a stream that goes live is open');
    const sinceMs = this.context.clock();
    const live = new LiveStream(stream, hello, this.context, {
      queue: this.queue,
      silences: this.silences,
      address,
      memberAddress: () => this.addresses.listed,
      onCommitted: (entry) => {
        this.peerCommit = { ...entry, instance: hello.instance };
      },
      flush: () => this.flush(),
      onClosed: (reason) => {
        if (!this.isLive || this.latest !== live) return;
        // A dial at once shows whether the leader is gone. A stream that keeps breaking must not cause a busy loop.
        const wasSteady = this.context.clock() - sinceMs >= this.context.config.backOffMaxMs;
        this.onFailure(reason, wasSteady && this.context.identity.follows?.(this.id) ? 0 : undefined);
        this.context.onLinksChanged();
      },
    });
    this.state = { kind: 'live', live, address };
    if (this.latest !== undefined) live.pulse.keepClockOf(this.latest.pulse);
    this.latest = live;
    this.removedAsOf = undefined;
    this.laterIncarnation = undefined;
    this.addresses.answered(address, hello.address);
    this.backOff.reset();
    this.context.logger.info('peer connected', { peer: this.id, dialled: stream.dialled });
    stream.resume();
    live.bulk.maintain();
    this.flush();
    this.context.onLinksChanged();
  }

  /** Drops the queue, because Raft resends anything that is still needed. */
  private onFailure(reason: string, retryMs?: number): void {
    const { quietLog, events } = this.context;
    const fields = { peer: this.id, address: this.addresses.listed, reason };
    quietLog.warn(`down ${this.id} ${reason}`, 'peer not connected', fields);
    this.queue.clear();
    this.retryLater(reason, retryMs);
    events.onUnreachable(this.id);
  }

  private retryLater(reason: string, delayMs = this.backOff.next()): void {
    this.error = reason;
    const timer = setTimeout(() => {
      this.state = { kind: 'idle' };
      this.flush();
    }, delayMs);
    this.state = { kind: 'backing-off', timer };
  }

  /** Cancels the streams or the timer of the current state, and becomes idle. */
  private reset(reason: string): void {
    const { state } = this;
    this.state = { kind: 'idle' };
    this.error = reason;
    if (state.kind === 'backing-off') {
      clearTimeout(state.timer);
    } else if (state.kind === 'dialling') {
      state.stream.abort(status.ABORTED, reason);
      state.held?.stream.abort(status.ABORTED, reason);
    } else if (state.kind === 'live') {
      state.live.abort(reason);
      this.context.events.onUnreachable(this.id);
    }
  }
}
