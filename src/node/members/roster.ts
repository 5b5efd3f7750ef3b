import { RaftctlError } from '../../base/errors.js';
import { DATA_FORMAT, formatMismatch, otherInstance, sameReleaseHint } from '../../base/peer-facts.js';
import type { AnnounceRequest, AnnounceResponse, Member } from '../../gen/raftctl/v1/member.js';
import type { SaidFacts } from '../../planning/members/index.js';
import type { NodeApi } from '../api.js';
import type { NodeContext } from '../context.js';
import type { MonotonicClock, StateView } from '../ports.js';
import { readPreference } from '../state/leader-preference.js';
import { readMembers, readTombstones } from '../state/member-records.js';

/** This node's list of members, removed voters, and nodes that ask to join. */
export class Roster {
  readonly announcements: Announcements;

  constructor(private readonly context: NodeContext) {
    this.announcements = new Announcements(context.options.clock, context.options.wallClock);
  }

  /** Loads the members from the replicated state, and passes them to the core and the transport. */
  load(view: StateView): void {
    const { context } = this;
    context.members = readMembers(view);
    context.removed = readTombstones(view);
    context.preference = readPreference(view);
    context.core.knobs.setPriority(context.memberById(context.options.id)?.priority ?? 0);
    const { transport } = context.options;
    for (const { id, laterIncarnation } of transport.links()) {
      if (laterIncarnation === undefined) context.seenInCopy.delete(id);
      else context.seenInCopy.set(id, laterIncarnation);
    }
    transport.setPeers(context.members);
  }

  list(): ReturnType<NodeApi['listMembers']> {
    const { applied, members, removed } = this.context;
    const announced = this.announcements.list(members);
    const { configIndex, confState } = applied;
    return { configIndex, confState, members: [...members], announced, removed: [...removed] };
  }

  /**
   * Registers a node's address and returns the members. Without a leader, any node answers a known member, which may
   * be needed for an election.
   * @throws RaftctlError E_NOT_LEADER; E_REFUSED for a member's id with a different data directory
   */
  announce(announcement: AnnounceRequest): AnnounceResponse {
    const { context } = this;
    const { id = 0, instance } = announcement.member ?? {};
    const known = context.memberById(id);
    const isLeaderless = context.core.raft.leaderId === 0 && !context.stopping;
    if (known === undefined || !isLeaderless) context.requireLeader();
    if (instance !== undefined && known?.instance !== undefined && known.instance !== instance) {
      this.announcements.addNamesake(id, announcement.member?.address ?? '');
      throw new RaftctlError('E_REFUSED', otherInstance(id, instance, known.instance));
    }
    // A node of another format is remembered too, so that a plan to add it fails with the reason.
    this.announcements.add(announcement);
    const mismatch = formatMismatch(`node ${id}`, announcement.abilities?.dataFormat, 'the cluster', DATA_FORMAT);
    if (mismatch !== undefined) throw new RaftctlError('E_REFUSED', mismatch, { hint: sameReleaseHint });
    return {
      clusterId: context.options.store.identity.clusterId,
      isMember: known !== undefined,
      // A caller that has only a certificate must not learn the data directories.
      members: { configIndex: context.applied.configIndex, members: context.members.map((one) => ({ id: one.id })) },
      addresses: context.members.map(({ address }) => address),
    };
  }
}

const keptMs = 30_000;
const announcementsMax = 64;

interface Announcement {
  readonly member: Member;
  readonly said: SaidFacts;
  /** When it arrived, on the monotonic clock. */
  readonly atMs: number;
  /** The sender's wall clock at that moment. */
  readonly wallClockMs: number | undefined;
}

/** Nodes that ask to join. Kept only in memory, because they repeat the request every few seconds. */
export class Announcements {
  private readonly byId = new Map<number, Announcement>();
  /** Nodes that were refused, because they have the id of a member and another data directory. */
  private readonly namesakes = new Map<number, { readonly address: string; readonly atMs: number }>();

  constructor(
    private readonly clock: MonotonicClock,
    private readonly wallClock: () => number,
  ) {}

  add({ member, wallClockMs, ...reported }: AnnounceRequest): void {
    this.forgetOld();
    if (member === undefined) return;
    // When the list is full, evict the node that has been silent longest.
    this.byId.delete(member.id);
    const [oldest] = this.byId.keys();
    if (oldest !== undefined && this.byId.size >= announcementsMax) this.byId.delete(oldest);
    const said = { ...reported, instance: member.instance };
    this.byId.set(member.id, { member, said, atMs: this.clock(), wallClockMs });
  }

  addNamesake(id: number, address: string): void {
    this.namesakes.set(id, { address, atMs: this.clock() });
  }

  /** The address of a node that has the id of this member, but another data directory. */
  namesakeOf(id: number): string | undefined {
    this.forgetOld();
    return this.namesakes.get(id)?.address;
  }

  /** The nodes' reports about themselves. */
  said(): ReadonlyMap<number, SaidFacts> {
    this.forgetOld();
    const reports = [...this.byId].map(([id, { said, atMs, wallClockMs }]) => {
      // This node's wall clock may have jumped since the announcement, so the offset is computed now.
      const clockOffsetMs =
        wallClockMs === undefined ? undefined : Math.round(wallClockMs + (this.clock() - atMs) - this.wallClock());
      return [id, { ...said, clockOffsetMs }] as const;
    });
    return new Map(reports);
  }

  /** The nodes that are not among `members`, ascending by id. */
  list(members: readonly Member[]): Member[] {
    this.forgetOld();
    const known = new Set(members.map((member) => member.id));
    return [...this.byId.values()]
      .map(({ member }) => member)
      .filter((member) => !known.has(member.id))
      .sort((a, b) => a.id - b.id);
  }

  private forgetOld(): void {
    const now = this.clock();
    for (const nodes of [this.byId, this.namesakes]) {
      for (const [id, { atMs }] of nodes) if (now - atMs > keptMs) nodes.delete(id);
    }
  }
}
