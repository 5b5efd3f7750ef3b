import type { Message, MessageType } from '../../src/gen/raft/v1/raft.js';
import type { Member, NodeAbilities } from '../../src/gen/raftctl/v1/member.js';
import type { LinkStatus, PeerIdentity, SnapshotSource, Transport, TransportEvents } from '../../src/node/ports.js';
import { checkHello, makeHello } from '../../src/transport/hello.js';
import { type ClusterClock, tickMs } from './cluster-clock.js';

/** A network in one process: messages arrive in a later turn of the event loop, unless their link is cut. */
export class MemoryNetwork {
  readonly ends = new Map<number, MemoryTransport>();
  /** The round trip that links report. It does not delay messages. */
  rttMs: ((from: number, to: number) => number | undefined) | undefined;
  /** The round trip of the first ping to a node. */
  readonly firstRttMs = new Map<number, number>();
  /** The later incarnation that the links to a node report. */
  readonly laterIncarnations = new Map<number, number>();
  /** The silence that the links to a node report. */
  readonly lastSeenMs = new Map<number, number>();
  private readonly cuts = new Set<string>();
  private readonly undialable = new Set<string>();
  private readonly silenced = new Set<string>();
  private readonly lost = new Set<string>();
  private readonly delays = new Map<string, number>();

  /** Silently drops the messages from one node to another. */
  silence(from: number, to: number): void {
    this.silenced.add(`${from}-${to}`);
  }

  silences(from: number, to: number): boolean {
    return this.silenced.has(`${from}-${to}`);
  }

  /** Drops the messages of one type to these nodes. */
  lose(msgType: MessageType, ...to: number[]): void {
    for (const id of to) this.lost.add(`${msgType}-${id}`);
  }

  loses({ msgType, to }: Message): boolean {
    return this.lost.has(`${msgType}-${to}`);
  }

  /** Delays the messages of one type to these nodes. */
  delay(msgType: MessageType, ms: number, ...to: number[]): void {
    for (const id of to) this.delays.set(`${msgType}-${id}`, ms);
  }

  delayMsOf({ msgType, to }: Message): number | undefined {
    return this.delays.get(`${msgType}-${to}`);
  }

  cut(left: number, right: number): void {
    this.cuts.add(`${left}-${right}`).add(`${right}-${left}`);
  }

  heal(): void {
    this.cuts.clear();
    this.silenced.clear();
    this.lost.clear();
    this.delays.clear();
    this.undialable.clear();
    this.flapping.clear();
  }

  /** The nodes that their peers have not yet tried to dial. */
  readonly untested = new Set<number>();

  /** The links that are up, but keep breaking, as `from-to`. */
  private readonly flapping = new Set<string>();

  /** Node `from` reports that its link to node `to` keeps breaking. */
  flap(from: number, to: number): void {
    this.flapping.add(`${from}-${to}`);
  }

  flaps(from: number, to: number): number | undefined {
    return this.flapping.has(`${from}-${to}`) ? 3 : undefined;
  }

  /** New connections in this direction fail. The open link stays. */
  blockDialling(from: number, to: number): void {
    this.undialable.add(`${from}-${to}`);
  }

  dialError(from: number, to: number): string | undefined {
    return this.undialable.has(`${from}-${to}`) ? 'no answer' : undefined;
  }

  distancesOf(from: number): LinkStatus['distances'] {
    const peers = [...this.ends.keys()].filter((id) => id !== from && this.linked(from, id));
    return peers.map((id) => ({
      id,
      baseRttMs: this.rttMs?.(from, id),
      dialError: this.dialError(from, id),
      flaps: this.flaps(from, id),
      dialUntested: this.untested.has(id),
    }));
  }

  linked(from: number, to: number): boolean {
    return this.ends.has(to) && !this.cuts.has(`${from}-${to}`);
  }
}

export class MemoryTransport implements Transport {
  identity: PeerIdentity | undefined;
  events: TransportEvents | undefined;
  private peers: readonly Member[] = [];
  private readonly heard = new Map<number, NodeAbilities>();
  /** The configuration index of the last member list that each peer got. */
  private readonly told = new WeakMap<MemoryTransport, number>();
  /** When the hellos with each peer were last accepted. */
  private readonly metAtMs = new WeakMap<PeerIdentity, number>();

  constructor(
    private readonly id: number,
    private readonly network: MemoryNetwork,
    private readonly clock: ClusterClock,
  ) {
    clock.duringCalls(this, 'sendSnapshot');
  }

  start(identity: PeerIdentity, events: TransportEvents): void {
    this.identity = identity;
    this.events = events;
    this.network.ends.set(this.id, this);
    this.pingEachTick();
  }

  setPeers(members: readonly Member[]): void {
    this.peers = members;
    this.clock.defer(() => this.ping());
  }

  send(messages: readonly Message[]): void {
    for (const message of messages) {
      const end = this.reach(message.to);
      if (end === undefined) this.events?.onUnreachable(message.to);
      if (end === undefined || this.network.silences(this.id, message.to) || this.network.loses(message)) continue;
      const deliver = () => end.events?.onMessages([message]);
      const delayMs = this.network.delayMsOf(message);
      if (delayMs === undefined) this.clock.defer(deliver);
      else this.clock.later(deliver, delayMs);
    }
  }

  async sendSnapshot(message: Message, source: SnapshotSource, onSent: (bytes: number) => void): Promise<void> {
    const end = this.reach(message.to);
    if (end?.events === undefined) throw new Error('not connected');
    const sink = await end.events.onSnapshotOffered(message, source.info.bytes);
    let sent = 0;
    for await (const chunk of source.chunks()) {
      await sink.write(chunk);
      sent += chunk.length;
      onSent(sent);
    }
    await sink.finish();
    await end.adopt(this.identity?.clusterId ?? '');
    end.events.onSnapshotReceived(message);
  }

  links(): readonly LinkStatus[] {
    return this.peers
      .filter((peer) => peer.id !== this.id)
      .map(({ id, address }) => {
        const obstacle = this.hasJustMet(id) ? undefined : this.obstacle(id);
        const other = obstacle === undefined ? this.network.ends.get(id)?.identity : undefined;
        if (other?.abilities !== undefined) this.heard.set(id, other.abilities);
        return {
          id,
          address,
          connected: obstacle === undefined,
          commit: other?.committed?.index,
          lastSeenMs: this.network.lastSeenMs.get(id),
          laterIncarnation: this.network.laterIncarnations.get(id),
          rttMs: this.network.firstRttMs.get(id),
          baseRttMs: this.network.rttMs?.(this.id, id),
          wallClockMs: other?.wallClockMs,
          dialError: this.network.dialError(this.id, id),
          flaps: this.network.flaps(this.id, id),
          distances: other && this.network.distancesOf(id),
          error: obstacle ?? '',
          instance: other?.instance,
          abilities: this.heard.get(id),
          declinesLeadership: other?.declinesLeadership,
          electionsPaused: other?.electionsPaused,
          declineCause: other?.declineCause,
          space: other?.space,
          spaceNeed: other?.spaceNeed,
          saysAddress: other?.address,
          hasMoved: other?.hasMoved,
        };
      });
  }

  /** Links read the peer's current state directly. */
  announceIntent(): void {}

  async close(): Promise<void> {
    this.network.ends.delete(this.id);
  }

  private reach(to: number): MemoryTransport | undefined {
    return this.obstacle(to) === undefined ? this.network.ends.get(to) : undefined;
  }

  /** Why there is no connection: the link is down, or one side refuses the other's hello. */
  private obstacle(to: number): string | undefined {
    const [self, other] = [this.identity, this.network.ends.get(to)?.identity];
    if (self === undefined || other === undefined || !this.network.linked(this.id, to)) return 'cut';
    const verdicts = [checkHello(makeHello(self, to), other), checkHello(makeHello(other, this.id), self)];
    const [reason] = verdicts.flatMap((verdict) => (verdict.kind === 'refused' ? verdict.reason : []));
    if (reason === undefined) this.metAtMs.set(other, this.clock.nowMs);
    else this.metAtMs.delete(other);
    return reason;
  }

  /** Whether the link was up in this tick. A node reads its links many times a tick, and hellos are expensive. */
  private hasJustMet(to: number): boolean {
    const other = this.network.ends.get(to)?.identity;
    return other !== undefined && this.network.linked(this.id, to) && this.metAtMs.get(other) === this.clock.nowMs;
  }

  private get isRunning(): boolean {
    return this.network.ends.get(this.id) === this;
  }

  private pingEachTick(): void {
    this.ping();
    if (this.isRunning) this.clock.later(() => this.pingEachTick(), tickMs);
  }

  /** Like a real ping, it carries a new member list to all peers. Followers exchange no Raft messages. */
  private ping(): void {
    if (!this.isRunning || this.identity === undefined) return;
    const { configIndex } = this.identity;
    for (const { id } of this.peers) {
      const end = this.network.ends.get(id);
      if (end === undefined || end === this || this.told.get(end) === configIndex) continue;
      if (this.reach(id) === undefined || this.network.silences(this.id, id)) continue;
      this.told.set(end, configIndex);
      end.events?.onMembers?.(this.id, this.identity.members);
    }
  }

  private async adopt(clusterId: string): Promise<void> {
    if (this.identity?.clusterId === '') await this.events?.onAdopt(clusterId, 'kv', 1);
  }
}
