/** A peer has become unreachable, or reachable again. */
export interface ReachNews {
  readonly id: number;
  readonly reachable: boolean;
  /** Length of the outage; undefined if it began under an earlier leader. */
  readonly ticks: number | undefined;
}

interface Peer {
  connected: boolean;
  /** The tick at which `connected` last changed. */
  since: number;
  reportedReachable: boolean;
  /** Start of the reported outage; undefined if an earlier leader reported it. */
  lostAt: number | undefined;
  readonly rate: EventRate;
}

/**
 * Decides when a peer's reachability is worth an event. A peer is unreachable after an election timeout without a link.
 * Events are rate-limited per peer, so that a flapping link does not fill the log.
 */
export class PeerReach {
  private readonly peers = new Map<number, Peer>();

  /** @param lost peers that the history last recorded as unreachable */
  constructor(
    private readonly ticks: { readonly election: number; readonly minute: number },
    private readonly lost: ReadonlySet<number>,
  ) {}

  /** Returns the events due at this tick. Forgets peers that are not in `links`. */
  look(tick: number, links: readonly { readonly id: number; readonly connected: boolean }[]): ReachNews[] {
    const news: ReachNews[] = [];
    for (const { id, connected } of links) {
      const peer = this.peers.get(id) ?? this.begin(id, connected, tick);
      if (peer.connected !== connected) {
        peer.connected = connected;
        peer.since = tick;
      }
      const isLost = !connected && tick - peer.since >= this.ticks.election;
      if (peer.reportedReachable ? !isLost : !connected) continue;
      if (!peer.rate.take(tick)) continue;
      const lostAt = connected ? peer.lostAt : peer.since;
      news.push({ id, reachable: connected, ticks: lostAt === undefined ? undefined : tick - lostAt });
      peer.reportedReachable = connected;
      peer.lostAt = connected ? undefined : peer.since;
    }
    const present = new Set(links.map(({ id }) => id));
    for (const id of this.peers.keys()) if (!present.has(id)) this.peers.delete(id);
    return news;
  }

  private begin(id: number, connected: boolean, tick: number): Peer {
    const rate = new EventRate(this.ticks.minute);
    const peer = { connected, since: tick, reportedReachable: !this.lost.has(id), lostAt: undefined, rate };
    this.peers.set(id, peer);
    return peer;
  }
}

const BURST = 2;

/** A token bucket: a burst of two events, then one per interval. */
export class EventRate {
  private left = BURST;
  private refilledAt = 0;

  /** @param interval in ticks */
  constructor(private readonly interval: number) {}

  /** Takes a token, if there is one at this tick. */
  take(tick: number): boolean {
    const refills = Math.floor((tick - this.refilledAt) / this.interval);
    this.left = Math.min(BURST, this.left + refills);
    this.refilledAt = this.left === BURST ? tick : this.refilledAt + refills * this.interval;
    if (this.left === 0) return false;
    this.left--;
    return true;
  }
}
