import { RaftctlError } from '../../base/errors.js';
import { NETWORK_BOUND_RTT_MS } from '../../base/limits.js';
import { cutHint } from '../../base/lost-quorum.js';
import { nameOrDefault, quorumShortage } from '../../base/words.js';
import { type Member, SpaceLevel } from '../../gen/raftctl/v1/member.js';
import { ascending } from '../../planning/members/target.js';
import { quorumSets, voterSets } from '../../planning/members/tolerance.js';
import type { AppliedMark, LinkStatus, Transport } from '../ports.js';

interface QuorumContext {
  readonly options: { readonly id: number; readonly transport: Pick<Transport, 'links'> };
  readonly applied: Pick<AppliedMark, 'confState'>;
  readonly members: readonly Member[];
  readonly preference: { readonly zone: string };
}

const isNear = ({ baseRttMs = 0 }: LinkStatus) => baseRttMs < NETWORK_BOUND_RTT_MS;

/** The quorum as seen over this node's links. Every call asks, so the answers are cached until `invalidate`. */
export class QuorumWatch {
  #isReachable = false;
  #isDistant: boolean | undefined;
  #mayAnyLead: boolean | undefined;
  #fullDisks: readonly number[] | undefined;
  #nearlyFullDisks: readonly number[] | undefined;

  constructor(private readonly context: QuorumContext) {}

  /** Called on each tick, when a peer is unreachable, and when the members change. */
  invalidate(): void {
    this.#isReachable = false;
    this.#isDistant = undefined;
    this.#mayAnyLead = undefined;
    this.#fullDisks = undefined;
    this.#nearlyFullDisks = undefined;
  }

  /** Whether this node reaches a majority of the incoming and of the outgoing voters. */
  get isReachable(): boolean {
    // Only `true` is cached, because a new link does not invalidate the cache.
    this.#isReachable ||= this.#shortfall(this.#links) === undefined;
    return this.#isReachable;
  }

  /** Whether this node reaches a quorum only over a long round trip. */
  get isDistant(): boolean {
    this.#isDistant ??= this.isReachable && this.#shortfall(this.#links.filter(isNear)) !== undefined;
    return this.#isDistant;
  }

  /** True unless another voter declines to lead, or is preferred to the rest by its priority or zone. */
  get mayAnyLead(): boolean {
    if (this.#mayAnyLead === undefined) {
      const { members, applied, options, preference } = this.context;
      const voters = voterSets(applied.confState).flat();
      const isOtherVoter = ({ id }: { id: number }) => id !== options.id && voters.includes(id);
      const rankOf = ({ priority = 0, zone }: Member) => `${priority} ${Boolean(zone) && zone === preference.zone}`;
      const ranks = new Set(members.filter(isOtherVoter).map(rankOf));
      const declines = this.#links.some((link) => isOtherVoter(link) && link.declinesLeadership);
      this.#mayAnyLead = !declines && ranks.size <= 1;
    }
    return this.#mayAnyLead;
  }

  /** The peers with full disks, if there is no quorum without them. Otherwise empty. */
  get blockingFullDisks(): readonly number[] {
    this.#fullDisks ??= this.#neededAmong(({ space }) => space === SpaceLevel.FULL);
    return this.#fullDisks;
  }

  /** Like `blockingFullDisks`, and includes the peers that have space only for deletions. */
  get blockingNearlyFullDisks(): readonly number[] {
    this.#nearlyFullDisks ??= this.#neededAmong(
      (link) => link.space === SpaceLevel.FULL || link.spaceNeed?.isNearlyFull,
    );
    return this.#nearlyFullDisks;
  }

  /** This node and its connected peers. Not cached. */
  reachableIds(links = this.#links): Set<number> {
    return new Set(links.filter((link) => link.connected).map((link) => link.id)).add(this.context.options.id);
  }

  /** E_NO_QUORUM, or E_NO_LEADER if a quorum is reachable, with one fact per voter. */
  error(): RaftctlError {
    const { options, applied, members } = this.context;
    const voters = ascending(new Set(voterSets(applied.confState).flat()));
    const facts = voters.map((id) => {
      const member = members.find((other) => other.id === id);
      const link = this.#links.find((other) => other.id === id);
      const state = link?.connected ? 'up' : link?.error || 'not connected';
      return `${nameOrDefault(id, member?.name)}  ${member?.address ?? '?'}  ${id === options.id ? 'up, this node' : state}`;
    });
    const message = `no leader — ${this.#shortfall(this.#links) ?? 'the voters are holding an election'}`;
    const code = this.isReachable ? 'E_NO_LEADER' : 'E_NO_QUORUM';
    const hint = this.isReachable
      ? 'raftctl wait leader --timeout 30s'
      : `${cutHint}; if not, start the missing voters`;
    return new RaftctlError(code, message, { facts, retryable: true, hint });
  }

  get #links(): readonly LinkStatus[] {
    return this.context.options.transport.links();
  }

  #neededAmong(isAffected: (link: LinkStatus) => boolean | undefined): number[] {
    const links = this.#links;
    return this.#shortfall(links.filter((link) => !isAffected(link)))
      ? links.filter(isAffected).map(({ id }) => id)
      : [];
  }

  /** Describes the first set of voters that has no majority over these links, if there is one. */
  #shortfall(links: readonly LinkStatus[]): string | undefined {
    const sets = quorumSets(voterSets(this.context.applied.confState), this.reachableIds(links));
    const short = sets.find(({ live, needed }) => live < needed);
    return short && quorumShortage(short.live, short.voters.length);
  }
}
