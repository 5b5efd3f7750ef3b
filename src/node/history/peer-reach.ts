/** A peer has become unreachable, or reachable again. */
export interface ReachNews {
  readonly id: number;
  readonly reachable: boolean;
  /** Length of the outage. Undefined if it began under an earlier leader, or if the event is only a count. */
  readonly ticks: number | undefined;
  /** The number of outages that the rate limit has hidden since the last event. */
  readonly hidden: number;
}

interface Link {
  readonly id: number;
  readonly connected: boolean;
  /** Ticks since the peer's last message. A link to a peer that is cut off stays open for some seconds. */
  readonly silentTicks?: number;
}

interface Peer {
  connected: boolean;
  /** The tick at which `connected` last changed. */
  since: number;
  /** The tick of the last message before that change. It starts at the first look, so earlier silence is ignored. */
  heardAt: number;
  reportedReachable: boolean;
  /** Start of the reported outage; undefined if an earlier leader reported it. */
  lostAt: number | undefined;
  /** Outages that have ended without an event. */
  hidden: number;
  readonly rate: EventRate;
}

/**
 * Decides when a peer's reachability is worth an event. A peer is unreachable after an election timeout without a link.
 * Outages are rate-limited per peer, so that a flapping link does not fill the log. The end of a reported outage is
 * never delayed. The next event counts the hidden outages. If none is due, one follows after a quiet minute.
 */
export class PeerReach {
  private readonly peers = new Map<number, Peer>();

  /** @param lost peers that the history last recorded as unreachable */
  constructor(
    private readonly ticks: { readonly election: number; readonly minute: number },
    private readonly lost: ReadonlySet<number>,
  ) {}

  /** Returns the events due at this tick. Forgets peers that are not in `links`. */
  look(tick: number, links: readonly Link[]): ReachNews[] {
    const news: ReachNews[] = [];
    for (const { id, connected, silentTicks = 0 } of links) {
      const peer = this.peers.get(id) ?? this.begin(id, connected, tick);
      if (peer.connected !== connected) {
        if (connected && peer.reportedReachable && tick - peer.since > this.ticks.election) peer.hidden++;
        peer.connected = connected;
        peer.since = tick;
        peer.heardAt = tick - silentTicks;
      }
      if (!this.isDue(peer, tick)) continue;
      const lostAt = connected ? peer.lostAt : peer.heardAt;
      news.push({
        id,
        reachable: connected,
        ticks: lostAt === undefined ? undefined : tick - lostAt,
        hidden: peer.hidden,
      });
      peer.hidden = 0;
      peer.reportedReachable = connected;
      peer.lostAt = connected ? undefined : lostAt;
    }
    const present = new Set(links.map(({ id }) => id));
    for (const id of this.peers.keys()) if (!present.has(id)) this.peers.delete(id);
    return news;
  }

  private isDue({ connected, since, reportedReachable, hidden, rate }: Peer, tick: number): boolean {
    if (connected) return !reportedReachable || (hidden > 0 && tick - since >= this.ticks.minute);
    return reportedReachable && tick - since >= this.ticks.election && rate.take(tick);
  }

  private begin(id: number, connected: boolean, tick: number): Peer {
    const rate = new EventRate(this.ticks.minute);
    const reportedReachable = !this.lost.has(id);
    const peer = { connected, since: tick, heardAt: tick, reportedReachable, lostAt: undefined, hidden: 0, rate };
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
