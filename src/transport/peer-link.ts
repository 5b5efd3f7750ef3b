import { status } from '@grpc/grpc-js';
import { assert } from '../base/assert.js';
import { messageOf } from '../base/errors.js';
import type { Logger } from '../base/logger.js';
import { otherInstance } from '../base/peer-facts.js';
import type { QuietLog } from '../base/quiet-log.js';
import type { Random } from '../base/random.js';
import type { Message } from '../gen/raft/v1/raft.js';
import type { Member, NodeAbilities } from '../gen/raftctl/v1/member.js';
import type { PeerHello } from '../gen/raftctl/v1/transport.js';
import type { LinkStatus, MonotonicClock, PeerIdentity, TransportEvents } from '../node/ports.js';
import type { AcceptedStream } from './accepted-stream.js';
import { admit } from './admission.js';
import { BackOff } from './back-off.js';
import type { Frame } from './frame-codec.js';
import { checkHello, makeHello, type ToldCommit } from './hello.js';
import { LiveStream, type Whereabouts } from './live-stream.js';
import { PeerAddresses } from './peer-addresses.js';
import { PeerQueue } from './peer-queue.js';
import type { PeerStream } from './peer-stream.js';
import type { TransportConfig } from './transport-config.js';

/** What a link needs of the world. */
export interface LinkContext {
  readonly identity: PeerIdentity;
  readonly events: TransportEvents;
  readonly config: TransportConfig;
  readonly clock: MonotonicClock;
  readonly random: Random;
  readonly logger: Logger;
  readonly quietLog: QuietLog;
  readonly whereabouts: Whereabouts;
  /** Opens a stream to an address, at which this node is expected. */
  dial(address: string, id: number): PeerStream;
}

/** What a peer said of itself when it connected. */
type PeerFacts = Pick<LinkStatus, 'instance' | 'version'>;

/** A stream of the peer's, with the hello that was found good. */
interface IntroducedStream {
  readonly stream: AcceptedStream;
  readonly hello: PeerHello;
}

type LinkState =
  /** No stream: about to dial, or not allowed to. */
  | { readonly kind: 'idle' }
  /** This node's hello is on its way; messages wait. `held` is a stream of the peer's that is taken if this one fails. */
  | {
      readonly kind: 'dialling';
      readonly stream: PeerStream;
      readonly address: string;
      readonly timer: NodeJS.Timeout;
      readonly held: IntroducedStream | undefined;
    }
  | {
      readonly kind: 'live';
      readonly live: LiveStream;
      /** The address that was dialled; undefined if the peer dialled. */
      readonly address: string | undefined;
      readonly peer: PeerFacts;
    }
  /** The last attempt failed, or the last stream broke; the next attempt follows once there is something to send. */
  | { readonly kind: 'backing-off'; readonly timer: NodeJS.Timeout }
  | { readonly kind: 'closed' };

/** A peer that is well says something once a second. After so many milliseconds another process may have taken its place. */
const silentMs = 3000;

/**
 * The connection to one peer: at most one live stream, whoever dialled it, and the messages that wait for it.
 *
 * Where both nodes dial at once, the stream that the lower id dialled stays. It is settled at the hello, before a message is on either:
 *  1. a dialler sends its hello and then nothing until the other hello is there;
 *  2. the higher id takes the other's stream and gives up its own;
 *  3. the lower id lets the other's hello wait until its own dialling has succeeded, and then refuses it with ABORTED; or until it has
 *     failed, and then takes it: two nodes of which only one can reach the other are connected all the same.
 * So no message is ever on the stream that loses, and all wait in the one queue for the stream that wins.
 */
export class PeerLink {
  private state: LinkState = { kind: 'idle' };
  readonly addresses: PeerAddresses;
  private readonly queue: PeerQueue;
  private readonly backOff: BackOff;
  /** A message did not fit, and the queue has not been empty since. */
  private overflowing = false;
  private lastSeenAt: number | undefined;
  /** As the peer said when it last connected. */
  private abilities: NodeAbilities | undefined;
  /** As the peer last told, connected or not: it is told when it comes back. */
  private told: ToldCommit | undefined;
  /** Why there was no stream the last time; undefined before. */
  private error: string | undefined;

  /** @param address undefined for a node that is no member: it is answered, never dialled */
  constructor(
    readonly id: number,
    address: string | undefined,
    private readonly context: LinkContext,
  ) {
    const { config, random } = context;
    this.addresses = new PeerAddresses(address);
    this.queue = new PeerQueue(config);
    this.backOff = new BackOff(config.backOffMinMs, config.backOffMaxMs, random);
  }

  get isLive(): boolean {
    return this.state.kind === 'live';
  }

  /** Whether a stream is up or being made. */
  get inUse(): boolean {
    return this.state.kind === 'live' || this.state.kind === 'dialling';
  }

  /** Queues a message; one that does not fit is dropped, which is said once until the queue has been empty. */
  push(message: Message): void {
    const outcome = this.queue.push(message);
    if (outcome === 'queued') return;
    if (outcome === 'too-large') {
      this.context.quietLog.warn(`too-large ${this.id}`, 'message is too large to send', { peer: this.id });
    }
    if (this.overflowing) return;
    this.overflowing = true;
    this.context.quietLog.warn(`full ${this.id}`, 'messages to a peer dropped', { peer: this.id, reason: outcome });
    this.context.events.onUnreachable(this.id);
  }

  /**
   * Sends what waits as far as there is room; dials where there is no stream. A member is dialled although nothing waits for it: a node
   * tells from its links whether a quorum is there, and finds a candidate's stream open when the leader is gone.
   */
  flush(): void {
    if (this.state.kind === 'live') {
      this.state.live.flush(this.queue);
    } else if (this.state.kind === 'idle') {
      const address = this.addresses.next(this.context.whereabouts.seeds());
      if (address === undefined) this.queue.clear();
      else this.dial(address);
    }
    if (this.queue.length === 0) this.overflowing = false;
  }

  /**
   * The peer is a member: takes its address. A peer that connected with another data directory before the members knew that is cut off.
   */
  setMember({ address }: Member): void {
    const { state, context } = this;
    const instance = context.identity.instanceOf(this.id);
    if (state.kind === 'live' && instance !== undefined && instance !== state.peer.instance) {
      const reason = otherInstance(this.id, state.peer.instance, instance);
      state.live.abort(reason);
      this.failed(`refused: ${reason}`);
    }
    this.setAddress(address);
  }

  private setAddress(address: string): void {
    const { state } = this;
    if (address === this.addresses.listed || state.kind === 'closed') return;
    this.addresses.list(address);
    // A stream that the peer dialled leads to it wherever it is.
    if (state.kind === 'live' && (state.address === undefined || state.address === address)) return;
    const wasLive = state.kind === 'live';
    this.leaveState('address changed');
    this.backOff.reset();
    this.state = { kind: 'idle' };
    if (wasLive) this.context.events.onUnreachable(this.id);
    this.flush();
  }

  /** A stream of the peer, whose hello was found good: takes it, or refuses it where this node's own is preferred. */
  accept(stream: AcceptedStream, hello: PeerHello): void {
    const { state } = this;
    const twin = this.twinOf(hello);
    if (twin !== undefined) {
      const reason = `node ${this.id} runs at ${twin}: a second process with a copy of its data takes no part`;
      this.context.quietLog.warn(`twin ${this.id}`, 'peer refused', { peer: this.id, address: hello.address, reason });
      stream.abort(status.FAILED_PRECONDITION, reason);
      return;
    }
    const lower = this.context.identity.nodeId < this.id;
    if (state.kind === 'dialling' && lower) {
      state.held?.stream.abort(status.ABORTED, 'replaced by a newer stream');
      this.state = { ...state, held: { stream, hello } };
    } else if (state.kind === 'closed' || (state.kind === 'live' && state.live.stream.dialled && lower)) {
      this.refuse(stream);
    } else {
      this.take({ stream, hello });
    }
  }

  /** Where the peer runs, if the speaker is another process. One that was started elsewhere is heard once the old one is silent. */
  private twinOf({ address }: PeerHello): string | undefined {
    const { context, addresses, lastSeenAt } = this;
    const isHeard = this.isLive && lastSeenAt !== undefined && context.clock() - lastSeenAt < silentMs;
    const known = addresses.present;
    return isHeard && known !== undefined && address !== '' && address !== known ? known : undefined;
  }

  /** Tells the peer whether this node wants to lead, where there is a stream; a new one begins with that. */
  announceIntent(): void {
    if (this.state.kind === 'live') this.state.live.announceIntent();
  }

  status(): LinkStatus {
    const { state } = this;
    const connected = state.kind === 'live';
    return {
      id: this.id,
      address: this.addresses.listed ?? '',
      connected,
      lastSeenMs: this.lastSeenAt === undefined ? undefined : this.context.clock() - this.lastSeenAt,
      rttMs: connected ? state.live.rttMs : undefined,
      clockOffsetMs: connected ? state.live.clockOffsetMs : undefined,
      error: connected ? '' : (this.error ?? (this.inUse ? 'dialled, no answer yet' : 'not dialled yet')),
      isUntried: !connected && this.error === undefined,
      declinesLeadership: connected ? state.live.declinesLeadership : undefined,
      space: connected ? state.live.space : undefined,
      saysAddress: connected ? this.addresses.elsewhere : undefined,
      hasMoved: connected && state.live.hasMoved,
      abilities: this.abilities,
      ...(connected ? state.peer : {}),
    };
  }

  /** Ends the stream once what was written is sent, and drops the queue. Resolves when the stream is over. */
  async close(): Promise<void> {
    const { state } = this;
    this.queue.clear();
    // The last ping tells how far this node has committed. The peer reminds it of that when it comes back.
    if (state.kind === 'live') state.live.announceIntent();
    if (state.kind !== 'live') this.leaveState('stopping');
    this.state = { kind: 'closed' };
    if (state.kind === 'live') await state.live.end();
  }

  private dial(address: string): void {
    const { context } = this;
    let stream: PeerStream;
    try {
      stream = context.dial(address, this.id);
    } catch (thrown) {
      this.failed(messageOf(thrown));
      return;
    }
    const timer = setTimeout(() => stream.fail(status.DEADLINE_EXCEEDED, 'no answer'), context.config.helloTimeoutMs);
    this.state = { kind: 'dialling', stream, address, timer, held: undefined };
    stream.listen({
      onFrame: (frame) => {
        try {
          this.answered(stream, frame);
        } catch (thrown) {
          stream.fail(status.INTERNAL, messageOf(thrown));
        }
      },
      onWritable: () => {},
      onClosed: (reason, code, incarnation) => {
        if (incarnation !== undefined && incarnation > context.identity.incarnation) {
          context.events.onSuperseded?.(this.id, incarnation, { address, isDialled: true });
        }
        this.dialEnded(stream, reason, code);
      },
    });
    stream.write({ $case: 'hello', value: makeHello(context.identity, this.id, this.told) });
  }

  /** The other side's first frame is there. */
  private answered(stream: PeerStream, frame: Frame): void {
    if (frame.$case !== 'hello') {
      stream.fail(status.INVALID_ARGUMENT, 'the first frame is not a hello');
      return;
    }
    const { identity, events } = this.context;
    const admission = admit(frame.value, identity, events, { dialled: this.id });
    if (admission.kind === 'refused') {
      stream.fail(admission.code, `refused: ${admission.reason}`);
      return;
    }
    if (this.state.kind !== 'dialling' || this.state.stream !== stream) return;
    const { timer, held, address } = this.state;
    clearTimeout(timer);
    if (held !== undefined) this.refuse(held.stream);
    this.goLive(stream, frame.value, address);
  }

  private dialEnded(stream: PeerStream, reason: string, code: status): void {
    if (this.state.kind !== 'dialling' || this.state.stream !== stream) return;
    const { timer, held, address } = this.state;
    clearTimeout(timer);
    this.state = { kind: 'idle' };
    if (code !== status.ABORTED) this.addresses.failed();
    // What is known of the members may be another now than when the stream was found good.
    if (held?.stream.isOpen && this.isStillGood(held)) this.take(held);
    // The peer dials this node itself: what waits goes over that stream.
    else if (code === status.ABORTED) this.restFor(reason);
    // That it is not at one of the other addresses is no news.
    else this.failed(address === this.addresses.listed ? reason : (this.error ?? reason));
  }

  private refuse(stream: PeerStream): void {
    stream.abort(status.ABORTED, `node ${this.context.identity.nodeId} dials node ${this.id} itself`);
  }

  /** Makes the peer's stream the live one, in place of whatever there was, and answers its hello. */
  private take({ stream, hello }: IntroducedStream): void {
    const wasLive = this.state.kind === 'live';
    this.leaveState('replaced by a newer stream');
    if (wasLive) this.context.events.onUnreachable(this.id);
    stream.write({ $case: 'hello', value: makeHello(this.context.identity, this.id, this.told) });
    this.goLive(stream, hello, undefined);
  }

  /** Whether a hello that was found good is so still. */
  private isStillGood({ stream: { certificate }, hello }: IntroducedStream): boolean {
    return checkHello(hello, this.context.identity, { certificate }).kind === 'accepted';
  }

  /** @param address that was dialled; undefined if the peer dialled */
  private goLive(stream: PeerStream, hello: PeerHello, address: string | undefined): void {
    const { context } = this;
    assert(stream.isOpen, 'a stream that goes live is open');
    const live = new LiveStream(stream, this.id, context, {
      onHeard: (nowMs) => {
        this.lastSeenAt = nowMs;
      },
      onCommitted: (entry) => {
        this.told = { ...entry, instance: hello.instance };
      },
      onRoom: () => this.flush(),
      onBroken: (reason) => {
        if (this.state.kind === 'live' && this.state.live === live) this.failed(reason);
      },
    });
    const { instance, version } = hello;
    this.abilities = hello.abilities ?? { features: [], certificateNames: [] };
    this.state = { kind: 'live', live, address, peer: { instance, version } };
    this.addresses.answered(address, hello.address);
    this.lastSeenAt = context.clock();
    this.backOff.reset();
    context.logger.info('peer connected', { peer: this.id, dialled: stream.dialled });
    stream.resume();
    this.flush();
  }

  /** There was a stream, or an attempt at one, and now there is none: what waited is dropped, for Raft sends again what is newer. */
  private failed(reason: string): void {
    const { quietLog, events } = this.context;
    quietLog.warn(`down ${this.id} ${reason}`, 'peer not connected', {
      peer: this.id,
      address: this.addresses.listed,
      reason,
    });
    this.queue.clear();
    this.restFor(reason);
    events.onUnreachable(this.id);
  }

  private restFor(reason: string): void {
    this.error = reason;
    const timer = setTimeout(() => {
      this.state = { kind: 'idle' };
      this.flush();
    }, this.backOff.next());
    this.state = { kind: 'backing-off', timer };
  }

  /** Ends what the present state holds. The caller says what comes next. */
  private leaveState(why: string): void {
    const { state } = this;
    if (state.kind === 'dialling' || state.kind === 'backing-off') clearTimeout(state.timer);
    if (state.kind === 'dialling') {
      state.stream.abort(status.ABORTED, why);
      state.held?.stream.abort(status.ABORTED, why);
    }
    if (state.kind === 'live') state.live.abort(why);
    this.error = why;
  }
}
