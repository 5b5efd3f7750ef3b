import { Message } from '../../../src/gen/raft/v1/raft.js';
import type { Member } from '../../../src/gen/raftctl/v1/member.js';
import type { PeerHello } from '../../../src/gen/raftctl/v1/transport.js';
import type { LinkStatus, PeerIdentity, SnapshotSource, Transport, TransportEvents } from '../../../src/node/ports.js';
import { admit, checkHello, makeHello, type ToldCommit } from '../../../src/transport/hello.js';
import { whyDropped } from '../../../src/transport/live-stream.js';
import type { Machine } from './machine.js';
import type { SimulatedNetwork } from './network.js';

/** Timeout for a snapshot transfer that makes no progress. */
const TRANSFER_MS_MAX = 8000;

/** Maximum delay before a completed transfer is repeated. */
const REPEATED_MS_MAX = 30;

/** Interval between pings, which carry the sender's commit index. */
const PING_MS = 1000;

/** The cached result of the last handshake between two nodes. */
interface Handshake {
  readonly epoch: number;
  readonly peerLife: number;
  /** The configuration indexes and cluster ids at that time. */
  readonly indexes: readonly [self: number, other: number];
  readonly clusters: readonly [self: string, other: string];
  /** Whether each node knew the other as a member. */
  readonly known: readonly [self: boolean, other: boolean];
  /** Whether either had found out that it has lost entries. */
  readonly lost: readonly [self: boolean, other: boolean];
  readonly obstacle: string;
}

/**
 * The transport of one simulated node. It uses the real handshake code, and replaces gRPC with the simulated network.
 */
export class SimulatedTransport implements Transport {
  #identity: PeerIdentity | undefined;
  #events: TransportEvents | undefined;
  #peers: readonly Member[] = [];
  readonly #handshakes = new Map<number, Handshake>();
  /** The content and the time of each peer's last ping. */
  readonly #told = new Map<number, ToldCommit & { readonly atMs: number }>();
  readonly #life: number;

  constructor(
    private readonly machine: Machine,
    private readonly network: SimulatedNetwork,
  ) {
    this.#life = machine.life;
  }

  get identity(): PeerIdentity | undefined {
    return this.#identity;
  }

  /** Undefined after a crash, so that a dead node gets no events. */
  get events(): TransportEvents | undefined {
    return this.isAlive ? this.#events : undefined;
  }

  /** Whether the process that created this transport is still running. */
  get isAlive(): boolean {
    return this.machine.isOn && this.machine.life === this.#life && this.#events !== undefined;
  }

  start(identity: PeerIdentity, events: TransportEvents): void {
    this.#identity = identity;
    this.#events = events;
    this.network.ends.set(this.machine.id, this);
  }

  setPeers(members: readonly Member[]): void {
    this.#peers = members;
  }

  send(messages: readonly Message[]): void {
    if (!this.isAlive) return;
    for (const message of messages) {
      if (this.#isConnected(message.to)) this.network.send(message);
      else this.#events?.onUnreachable(message.to);
    }
  }

  /** Receives a message. A message for a crashed process is lost, even if the node is restarting. */
  arrive(bytes: Uint8Array, from: number): void {
    const { counters } = this.network;
    if (!this.isAlive) return;
    this.machine.now(() => {
      const sender = this.network.ends.get(from);
      const [identity, other] = [this.#identity, sender?.identity];
      if (identity === undefined || other === undefined || this.#events === undefined) return;
      const message = Message.decode(bytes);
      if (whyDropped(message, from, this.machine.id) !== undefined) {
        counters.add('message dropped by the transport');
        return;
      }
      const obstacle = this.#obstacle(from);
      if (obstacle !== '') {
        counters.add('hello refused');
        // Even a refused hello can reveal a later incarnation.
        admit(makeHello(other, this.machine.id), identity, this.#events);
        return;
      }
      this.#hearPing(other);
      void this.#take(message, other, identity, this.#events);
    });
  }

  hearGone(id: number): void {
    if (this.isAlive) this.machine.now(() => this.events?.onGone?.(id));
  }

  async sendSnapshot(message: Message, source: SnapshotSource, onSent: (bytes: number) => void): Promise<void> {
    const { counters, random, time } = this.network;
    const { to } = message;
    const end = this.network.ends.get(to);
    if (end === undefined || !this.#isConnected(to)) throw new Error('not connected');
    await this.#pass(to, end);
    if (this.#identity !== undefined && end.identity !== undefined && end.events !== undefined) {
      admit(makeHello(this.#identity, to), end.identity, end.events);
    }
    const chunks: Uint8Array[] = [];
    const recorded = async function* (): AsyncIterable<Uint8Array> {
      for await (const chunk of source.chunks()) {
        chunks.push(chunk);
        yield chunk;
      }
    };
    await this.#transfer(message, end, recorded(), onSent);
    if (random() < this.network.quality.repeatTransfer) {
      // A sender that misses the acknowledgement sends the snapshot again.
      counters.add('snapshot transfer repeated');
      void time
        .sleep(random() * REPEATED_MS_MAX)
        .then(() => this.#transfer(message, end, chunks, () => {}))
        .catch(() => counters.add('repeated snapshot transfer refused'));
    }
    await this.#pass(to, end);
  }

  /** Sends and stages the chunks, then delivers the message. */
  async #transfer(
    message: Message,
    end: SimulatedTransport,
    chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
    onSent: (bytes: number) => void,
  ): Promise<void> {
    const { counters, random } = this.network;
    const { to } = message;
    if (this.network.isInstalling(to)) counters.add('snapshot offered while another one is installed');
    const offered = end.events?.onSnapshotOffered(message, 0) ?? Promise.reject(new Error('not there'));
    const sink = await this.#guarded(to, end, offered);
    let sent = 0;
    try {
      for await (const chunk of chunks) {
        await this.#pass(to, end);
        const copy = Buffer.from(chunk);
        if (random() < this.network.quality.duplicate / 4) {
          counters.add('snapshot chunk damaged on the way');
          copy[0] = (copy[0] ?? 0) ^ 1;
        }
        if (!end.isAlive) throw new Error(`node ${to} is gone`);
        await this.#guarded(to, end, sink.write(copy));
        sent += chunk.length;
        onSent(sent);
      }
      if (!end.isAlive) throw new Error(`node ${to} is gone`);
      await this.#guarded(to, end, sink.finish());
      await this.#guarded(to, end, this.#adopt(end));
    } catch (thrown) {
      counters.add('snapshot transfer failed');
      if (end.isAlive) void sink.abort().catch(() => {});
      throw thrown;
    }
    end.events?.onSnapshotReceived(message);
    counters.add('snapshot received');
  }

  /** A fresh node joins the cluster once it has the whole snapshot. */
  async #adopt({ identity: other, events }: SimulatedTransport): Promise<void> {
    const { clusterId, stateMachine, incarnation } = this.#identity ?? {};
    if (other?.clusterId !== '' || clusterId === undefined) return;
    await events?.onAdopt(clusterId, stateMachine ?? '', incarnation ?? 0);
  }

  links(): readonly LinkStatus[] {
    return this.#peers
      .filter(({ id }) => id !== this.machine.id)
      .map(({ id, address }) => {
        const connected = this.#isConnected(id);
        const other = connected ? this.network.ends.get(id)?.identity : undefined;
        return {
          id,
          address,
          connected,
          lastSeenMs: undefined,
          rttMs: undefined,
          baseRttMs: connected ? this.network.reportedRttMs(this.machine.id, id) : undefined,
          error: connected ? '' : 'not connected',
          instance: other?.instance,
          declinesLeadership: other?.declinesLeadership,
          electionsPaused: other?.electionsPaused,
          abilities: other?.abilities,
        };
      });
  }

  /** Nothing to send: `links` reads the peer's current state directly. */
  announceIntent(): void {}

  async close(): Promise<void> {
    this.#events = undefined;
  }

  #isConnected(to: number): boolean {
    const end = this.network.ends.get(to);
    return end?.isAlive === true && this.network.seemsConnected(this.machine.id, to) && this.#obstacle(to) === '';
  }

  /** Returns why the handshake fails, or an empty string. The result is cached. */
  #obstacle(to: number): string {
    const end = this.network.ends.get(to);
    const [self, other] = [this.#identity, end?.identity];
    if (end === undefined || self === undefined || other === undefined) return 'not there';
    const { epoch } = this.network;
    const last = this.#handshakes.get(to);
    if (last?.epoch === epoch && last.peerLife === end.#life && isOf(last, self, other)) return last.obstacle;
    const hellos = [
      makeHello(self, to, this.#told.get(to)),
      makeHello(other, self.nodeId, end.#told.get(self.nodeId)),
    ] as const;
    const verdicts = [checkHello(hellos[0], other), checkHello(hellos[1], self, { dialled: to })];
    const obstacle = verdicts.flatMap((verdict) => (verdict.kind === 'refused' ? verdict.reason : []))[0] ?? '';
    const indexes = [self.configIndex, other.configIndex] as const;
    const clusters = [self.clusterId, other.clusterId] as const;
    const known = [other.isKnown(self.nodeId), self.isKnown(to)] as const;
    const lost = [hasLost(self), hasLost(other)] as const;
    this.#handshakes.set(to, { epoch, peerLife: end.#life, indexes, clusters, known, lost, obstacle });
    // Each side processes the other's hello before any message.
    if (this.network.passes(self.nodeId, to) && self.clusterId !== '' && other.clusterId !== '') {
      end.#hear(hellos[0]);
      this.#hear(hellos[1]);
      if (obstacle === '') {
        end.events?.onMembers?.(self.nodeId, self.members);
        this.events?.onMembers?.(to, other.members);
      }
    }
    return obstacle;
  }

  #hear(hello: PeerHello): void {
    const [identity, events] = [this.#identity, this.events];
    if (identity !== undefined && events !== undefined) admit(hello, identity, events);
  }

  #hearPing({ nodeId, instance, committed }: PeerIdentity): void {
    const atMs = this.network.time.nowMs;
    const last = this.#told.get(nodeId);
    if (committed === undefined || (last !== undefined && atMs - last.atMs < PING_MS)) return;
    this.#told.set(nodeId, { ...committed, instance, atMs });
  }

  async #take(message: Message, from: PeerIdentity, self: PeerIdentity, events: TransportEvents): Promise<void> {
    if (self.clusterId === '') {
      const verdict = admit(makeHello(from, self.nodeId), self, events);
      if (verdict.kind !== 'accepted' || !this.isAlive) return;
    }
    this.network.onReceive(self.nodeId, message.from);
    events.onMessages([message]);
  }

  /** Waits for the latency of one message. Throws if the peer is down or the link is cut. */
  async #pass(to: number, end: SimulatedTransport): Promise<void> {
    await this.#guarded(to, end, this.network.time.sleep(this.network.latencyMs(this.machine.id, to)));
    if (!this.network.passes(this.machine.id, to) || !this.network.passes(to, this.machine.id)) {
      throw new Error('the connection broke');
    }
  }

  /** Waits for work on the peer, and rejects if the peer crashes. Settles in a later event of this machine. */
  #guarded<T>(to: number, end: SimulatedTransport, doing: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const settle = (act: () => void) => {
        // A late answer must not wake a crashed process, which would then write to its successor's disk.
        if (this.machine.life === this.#life) this.machine.in(0, act);
      };
      const giveUp = () => {
        if (!end.isAlive) settle(() => reject(new Error(`node ${to} is gone`)));
        else if (this.network.time.nowMs - begunMs > TRANSFER_MS_MAX)
          settle(() => reject(new Error('it takes too long')));
        else this.machine.in(TRANSFER_MS_MAX / 8, giveUp);
      };
      const begunMs = this.network.time.nowMs;
      let isOver = false;
      doing.then(
        (value) => {
          isOver = true;
          settle(() => resolve(value));
        },
        (thrown: unknown) => {
          isOver = true;
          settle(() => reject(thrown));
        },
      );
      this.machine.in(TRANSFER_MS_MAX / 8, () => {
        if (!isOver) giveUp();
      });
    });
  }
}

function hasLost(identity: PeerIdentity): boolean {
  return identity.lost?.(undefined) !== undefined;
}

/** Whether a cached handshake is still valid. */
function isOf({ indexes, clusters, known, lost }: Handshake, self: PeerIdentity, other: PeerIdentity): boolean {
  return (
    known[0] === other.isKnown(self.nodeId) &&
    known[1] === self.isKnown(other.nodeId) &&
    lost[0] === hasLost(self) &&
    lost[1] === hasLost(other) &&
    indexes[0] === self.configIndex &&
    indexes[1] === other.configIndex &&
    clusters[0] === self.clusterId &&
    clusters[1] === other.clusterId
  );
}
