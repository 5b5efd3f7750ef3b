import { RaftctlError } from '../../base/errors.js';
import { otherInstance } from '../../base/peer-facts.js';
import {
  type AnnounceRequest,
  Member,
  type UpdateMemberRequest,
  type UpdateMemberResponse,
} from '../../gen/raftctl/v1/member.js';
import type { SaidFacts } from '../../membership/index.js';
import type { CallOptions, NodeApi } from '../api.js';
import { type Proposing, proposeControl } from '../calls/proposing.js';
import type { NodeContext } from '../context.js';
import type { MonotonicClock, StateView } from '../ports.js';
import { judge, readMembers, readTombstones } from '../state/member-records.js';
import { membersToTell } from './known-peers.js';

/** Who belongs to the cluster, who left it, and who waits to be added, as this node knows it. */
export class Roster {
  readonly announcements: Announcements;

  constructor(private readonly context: NodeContext) {
    this.announcements = new Announcements(context.options.clock, context.options.wallClock);
  }

  /** Takes over what the cluster's own records say now: whom to talk to, and how readily this node is to lead. */
  load(view: StateView): void {
    const { context } = this;
    context.members = readMembers(view);
    context.removed = readTombstones(view);
    context.core.knobs.setPriority(context.memberById(context.options.id)?.priority ?? 0);
    context.options.transport.setPeers(context.members);
  }

  list(): ReturnType<NodeApi['listMembers']> {
    const { applied, members, removed } = this.context;
    const announced = this.announcements.list(members);
    return {
      configIndex: applied.configIndex,
      confState: applied.confState,
      members: [...members],
      announced,
      removed: [...removed],
    };
  }

  /**
   * A node says where it is, and is told who the members are. If there is no leader, any node tells a member: the others may need that member to elect one.
   * @throws RaftctlError E_NOT_LEADER; E_REFUSED where it has the id of a member, and another data directory
   */
  announce(announcement: AnnounceRequest): ReturnType<NodeApi['announce']> {
    const { context } = this;
    const { id = 0, instance } = announcement.member ?? {};
    const known = context.memberById(id);
    const isLeaderless = context.core.raft.leaderId === 0 && !context.stopping;
    if (known === undefined || !isLeaderless) context.requireLeader();
    if (instance !== undefined && known?.instance !== undefined && known.instance !== instance) {
      throw new RaftctlError('E_REFUSED', otherInstance(id, instance, known.instance));
    }
    this.announcements.add(announcement);
    const { configIndex, members } = membersToTell(context);
    return {
      clusterId: context.options.store.identity.clusterId,
      isMember: known !== undefined,
      // Without their data directories, which a caller with a certificate alone must not learn.
      members: { configIndex, members: members.map(({ id: member }) => ({ id: member, instance: undefined })) },
    };
  }
}

const keptMs = 30_000;
const announcementsMax = 64;

interface Announcement {
  readonly member: Member;
  readonly said: SaidFacts;
  readonly atMs: number;
}

/** Nodes that said where they are and wait to be added. Kept in memory by the leader alone: they say it again every few seconds. */
export class Announcements {
  private readonly byId = new Map<number, Announcement>();

  constructor(
    private readonly clock: MonotonicClock,
    private readonly wallClock: () => number,
  ) {}

  add({ member, version, clusterId, incarnation, diskFreeBytes, wallClockMs, abilities }: AnnounceRequest): void {
    this.forgetOld();
    if (member === undefined) return;
    // The one that was silent for longest makes room: nodes announce themselves again every few seconds.
    this.byId.delete(member.id);
    const [oldest] = this.byId.keys();
    if (oldest !== undefined && this.byId.size >= announcementsMax) this.byId.delete(oldest);
    const clockOffsetMs = wallClockMs === undefined ? undefined : wallClockMs - this.wallClock();
    const said = {
      instance: member.instance,
      version,
      clusterId,
      incarnation,
      diskFreeBytes,
      clockOffsetMs,
      // Who announces itself without a word of them is of a version from before they were told.
      abilities: abilities ?? { features: [], certificateNames: [] },
    };
    this.byId.set(member.id, { member, said, atMs: this.clock() });
  }

  /** What each said of itself. */
  said(): ReadonlyMap<number, SaidFacts> {
    this.forgetOld();
    return new Map([...this.byId].map(([id, { said }]) => [id, said]));
  }

  /** Those that are not among `members`, ascending by id. */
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
    for (const [id, { atMs }] of this.byId) if (now - atMs > keptMs) this.byId.delete(id);
  }
}

/**
 * Gives a member another name, address, zone or priority, by a command in the log: the configuration stays as it is, and every node
 * dials the new address as soon as it has applied the command.
 */
export class MemberUpdates {
  constructor(
    private readonly context: NodeContext,
    private readonly proposing: Proposing,
  ) {}

  /**
   * @throws RaftctlError E_NOT_LEADER, E_USAGE where nothing is asked for, E_NOT_FOUND for who is no member, E_CONFLICT for an address or a
   * name of another member, or where the configuration is not the one that is meant; and as `Proposing.propose`
   */
  async update(request: UpdateMemberRequest, call: CallOptions = {}): Promise<UpdateMemberResponse> {
    const change = changeOf(request);
    await this.caughtUp(call);
    const { configIndex } = this.context.applied;
    if (request.ifConfigIndex !== 0 && request.ifConfigIndex !== configIndex) {
      const message = `the configuration is that of index ${configIndex}, not ${request.ifConfigIndex}`;
      throw new RaftctlError('E_CONFLICT', message, { hint: 'raftctl member list' });
    }
    const judged = judge(this.context.members, change);
    if ('code' in judged) throw new RaftctlError(judged.code, judged.message, { hint: 'raftctl member list' });
    if (judged.text === '') return { member: judged.member, changed: false };
    const { by, reason } = request;
    const value = { member: change, by, reason, atMs: this.context.options.wallClock() };
    await proposeControl(this.proposing, { command: { $case: 'setMember', value } }, call);
    return { member: this.context.memberById(request.id), changed: true };
  }

  /** A new leader does not know what its predecessor has committed before it has applied an entry of its own. */
  private async caughtUp(call: CallOptions): Promise<void> {
    const { context } = this;
    const probe = () => {
      context.requireLeader();
      return context.applied.term === context.core.raft.term || undefined;
    };
    await context.conditions.until(probe, { signal: call.signal, onAbort: () => context.notLeaderError() });
  }
}

/** What is asked for, as it goes into the log: empty and absent fields stay as they are. */
function changeOf({ id, address, name, zone, priority }: UpdateMemberRequest): Member {
  if ([address, name, zone, priority].every((field) => field === undefined)) {
    throw new RaftctlError('E_USAGE', `nothing is to be changed of node ${id}`, {
      hint: 'give an address, a name, a zone or a priority',
    });
  }
  if (name === '') throw new RaftctlError('E_USAGE', 'a name must not be empty');
  if (address === '') throw new RaftctlError('E_USAGE', 'an address must not be empty');
  return Member.create({ id, address: address ?? '', name: name ?? '', zone, priority });
}
