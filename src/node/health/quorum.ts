import type { ErrorCode } from '../../base/error-codes.js';
import { RaftctlError } from '../../base/errors.js';
import { majority } from '../../base/majority.js';
import type { Feature } from '../../base/peer-facts.js';
import type { ConfState } from '../../gen/raft/v1/raft.js';
import { type Member, SpaceLevel } from '../../gen/raftctl/v1/member.js';
import type { LinkStatus } from '../ports.js';

/** What a node can tell of its quorum from its own connections. */
export interface QuorumView {
  readonly selfId: number;
  readonly confState: ConfState;
  readonly members: readonly Member[];
  readonly links: readonly LinkStatus[];
}

/** One majority that is needed, and how many of it this node can reach, itself included. */
interface Half {
  readonly voters: readonly number[];
  readonly reachable: number;
  readonly needed: number;
}

function halves(view: QuorumView): Half[] {
  const connected = new Set(view.links.filter((link) => link.connected).map((link) => link.id));
  connected.add(view.selfId);
  return [view.confState.voters, view.confState.votersOutgoing]
    .filter((voters) => voters.length > 0)
    .map((voters) => ({
      voters,
      reachable: voters.filter((id) => connected.has(id)).length,
      needed: majority(voters.length),
    }));
}

/** Whether this node is connected to a majority of each half of the configuration. */
export function quorumReachable(view: QuorumView): boolean {
  return halves(view).every((half) => half.reachable >= half.needed);
}

/** The error for a call that needs a quorum where there is none in reach, with one fact a voter. */
export function noQuorumError(view: QuorumView, code: ErrorCode = 'E_NO_QUORUM'): RaftctlError {
  const short = halves(view).find((half) => half.reachable < half.needed);
  const counts =
    short === undefined
      ? 'the voters are holding an election'
      : `${short.reachable} of ${short.voters.length} voters ${short.reachable === 1 ? 'is' : 'are'} reachable, ${short.needed} are needed`;
  return new RaftctlError(code, `no leader — ${counts}`, {
    facts: voterFacts(view),
    retryable: true,
    hint: 'start the voters that are missing',
  });
}

function voterFacts(view: QuorumView): string[] {
  const voters = [...new Set([...view.confState.voters, ...view.confState.votersOutgoing])].sort((a, b) => a - b);
  return voters.map((id) => {
    const member = view.members.find((other) => other.id === id);
    const link = view.links.find((other) => other.id === id);
    const state =
      id === view.selfId
        ? 'up, this node'
        : link?.connected
          ? 'up'
          : link?.error === '' || !link
            ? 'not connected'
            : link.error;
    return `${member?.name || `n${id}`}  ${member?.address ?? '?'}  ${state}`;
  });
}

/** What the links tell of the quorum, judged once a tick and when a peer is lost: each call asks for it. */
export class QuorumWatch {
  #isReachable: boolean | undefined;
  #lackingRoom: readonly number[] | undefined;
  readonly #understood = new Map<Feature, boolean>();

  /** @param view as the links are now */
  constructor(private readonly view: () => QuorumView) {}

  /** Whether this node is connected to a majority of each half of the configuration. */
  get isReachable(): boolean {
    this.#isReachable ??= quorumReachable(this.view());
    return this.#isReachable;
  }

  /** Peers with full disks, where there is no majority without them; otherwise empty. */
  get lackingRoom(): readonly number[] {
    this.#lackingRoom ??= lackingRoom(this.view());
    return this.#lackingRoom;
  }

  /** Whether all nodes of the configuration have said that they understand a feature: only then may it be written. */
  allUnderstand(feature: Feature): boolean {
    const known = this.#understood.get(feature);
    if (known !== undefined) return known;
    const isUnderstood = allUnderstand(this.view(), feature);
    this.#understood.set(feature, isUnderstood);
    return isUnderstood;
  }

  /** The links, or the members, may be others now. */
  lookAgain(): void {
    this.#isReachable = undefined;
    this.#lackingRoom = undefined;
    this.#understood.clear();
  }
}

function lackingRoom(view: QuorumView): readonly number[] {
  const full = view.links.filter(({ space }) => space === SpaceLevel.FULL).map(({ id }) => id);
  if (full.length === 0) return full;
  const links = view.links.filter(({ id }) => !full.includes(id));
  return quorumReachable({ ...view, links }) ? [] : full;
}

function allUnderstand({ selfId, members, links }: QuorumView, feature: Feature): boolean {
  const abilities = new Map(links.map((link) => [link.id, link.abilities]));
  return members.every(({ id }) => id === selfId || abilities.get(id)?.features.includes(feature) === true);
}
