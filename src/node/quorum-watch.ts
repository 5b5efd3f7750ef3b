import type { Feature } from '../base/features.js';
import { SpaceLevel } from '../gen/raftctl/v1/member.js';
import { type QuorumView, quorumReachable } from './health/quorum.js';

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
