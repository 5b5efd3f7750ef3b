import { isLoopback, parseAddress } from '../../base/address.js';
import { messageOf, RaftctlError } from '../../base/errors.js';
import { namesakeText } from '../../base/peer-facts.js';
import { Member, type UpdateMemberRequest, type UpdateMemberResponse } from '../../gen/raftctl/v1/member.js';
import type { CallOptions } from '../api.js';
import type { Proposing } from '../calls/proposing.js';
import type { NodeContext } from '../context.js';
import type { Control } from '../state/keyspace.js';
import { updatedMember } from '../state/member-records.js';
import type { Announcements } from './roster.js';

/**
 * Updates member records without changing the configuration: on an operator's request, when a node restarts at a new
 * address, and when a data directory becomes known or invalid. Nodes dial a new address as soon as they apply it.
 */
export class MemberUpdates {
  /** This node's outdated address in the member list, after a restart at a new one. */
  private staleAddress: string | undefined;
  /** Kinds of automatic updates in flight. */
  private readonly inFlight = new Set<Control['$case']>();

  constructor(
    private readonly context: NodeContext,
    private readonly proposing: Proposing,
    private readonly announcements: Announcements,
  ) {}

  /**
   * Changes a member's address, name, zone or priority.
   * @throws RaftctlError E_USAGE, E_NOT_FOUND, as `Proposing.propose`; E_CONFLICT if another member has the address or
   * name, or the configuration index differs; E_WRONG_NODE if a node with another data directory asks to join from there
   */
  async update(request: UpdateMemberRequest, call: CallOptions = {}): Promise<UpdateMemberResponse> {
    const change = changeOf(request);
    await this.context.untilLeaderReady({ signal: call.signal, onAbort: () => this.context.notLeaderError() });
    const { configIndex } = this.context.applied;
    if (request.ifConfigIndex !== 0 && request.ifConfigIndex !== configIndex) {
      const message = `the configuration index is ${configIndex}, not ${request.ifConfigIndex}`;
      throw new RaftctlError('E_CONFLICT', message, { hint: 'raftctl member list' });
    }
    const updated = updatedMember(this.context.members, change);
    if ('code' in updated) throw new RaftctlError(updated.code, updated.message, { hint: 'raftctl member list' });
    if (updated.text === '') return { member: updated.member, changed: false };
    this.refuseNamesake(change);
    const { by, reason } = request;
    const value = { member: change, by, reason, atMs: this.context.clusterTimeMs() };
    await this.proposing.proposeControl({ $case: 'setMember', value }, call);
    return { member: this.context.memberById(request.id), changed: true };
  }

  /** The caller may be unable to reach the new address, and so cannot always tell which node runs there. */
  private refuseNamesake({ id, address }: Member): void {
    const { context } = this;
    const present = id === context.options.id ? context.options.address : context.linkTo(id)?.saysAddress;
    if (this.announcements.namesakeOf(id) !== address || present === address) return;
    const message = namesakeText(id, address);
    throw new RaftctlError('E_WRONG_NODE', message, { hint: 'restart it with an unused --id and a new --data-dir' });
  }

  /** Whether this node has moved, and the member list still has its old address. */
  get hasMoved(): boolean {
    return this.staleAddress !== undefined;
  }

  /** Compares with the address of the last run, so that an address set by an operator stays until the node moves. */
  onStart(): void {
    const { id, address, store } = this.context.options;
    if (store.settings.address === address) return;
    const listed = this.context.memberById(id)?.address;
    if (store.settings.address === undefined || listed === undefined || listed === address) this.saveAddress();
    else this.staleAddress = listed;
  }

  onTick(): void {
    const { context } = this;
    if (this.hasMoved && context.memberById(context.options.id)?.address !== this.staleAddress) this.saveAddress();
    if (!context.isLeader || context.ticks % context.options.config.heartbeatTicks !== 0) return;
    for (const command of [unrecordedInstance(context), copiedInstance(context), this.unrecordedMove()]) {
      if (command === undefined || this.inFlight.has(command.$case) || !context.quorum.isReachable) continue;
      this.inFlight.add(command.$case);
      this.proposing
        .proposeControl(command)
        .catch((thrown) => context.options.logger.debug('a member was not updated', { reason: messageOf(thrown) }))
        .finally(() => this.inFlight.delete(command.$case));
    }
  }

  /** The command that records a member's new address. Only its own report, on an accepted link, is trusted. */
  private unrecordedMove(): Control | undefined {
    const { options, members } = this.context;
    const moved = options.transport.links().filter((link) => link.connected && link.hasMoved);
    const reported = new Map(moved.map((link) => [link.id, link.saysAddress]));
    if (this.hasMoved) reported.set(options.id, options.address);
    for (const { id, address: listed } of members) {
      const address = reported.get(id);
      // A loopback address never replaces a routable one: other machines could not dial it.
      if (address === undefined || address === listed || (isLocal(address) && !isLocal(listed))) continue;
      const takesAddress = members.some((other) => other.id !== id && other.address === address);
      const member = Member.create({ id, address });
      const value = {
        member,
        by: `node ${id}`,
        reason: 'started there',
        atMs: this.context.clusterTimeMs(),
        takesAddress,
      };
      return { $case: 'setMember', value };
    }
    return undefined;
  }

  private saveAddress(): void {
    this.staleAddress = undefined;
    const { address, logger, store } = this.context.options;
    store.saveSettings({ address }).catch((thrown: unknown) => {
      logger.warn('could not save the address of this node', { reason: messageOf(thrown) });
    });
  }
}

/**
 * The command that records a member's data directory, once that member has acknowledged part of the log.
 * The voters of a recovery or a restore are recorded at once, because some may wait to learn of each other.
 */
export function unrecordedInstance(context: NodeContext): Control | undefined {
  const { id: self, store } = context.options;
  for (const { id } of context.members.filter(({ instance }) => instance === undefined)) {
    const link = context.linkTo(id);
    const present = id === self ? store.identity.instance : link?.connected && link.instance;
    const instance = context.founders.instanceOf(id) ?? (context.matchOf(id) > 0 && present);
    if (instance) return { $case: 'recordInstance', value: { id, instance } };
  }
  return undefined;
}

/** The command that keeps a removed voter out, if it was last seen in a copy. Later leaders may never have met it. */
function copiedInstance(context: NodeContext): Control | undefined {
  const { removed, seenInCopy } = context;
  const id = removed.find(({ member }) => member?.instance && seenInCopy.has(member.id))?.member?.id;
  return id === undefined ? undefined : { $case: 'forgetInstance', value: { id } };
}

function isLocal(address: string): boolean {
  return isLoopback(parseAddress(address)?.host ?? '');
}

/** The update as it goes into the log. Empty and absent fields keep their values. */
function changeOf({ id, address, name, zone, priority }: UpdateMemberRequest): Member {
  if ([address, name, zone, priority].every((field) => field === undefined)) {
    throw new RaftctlError('E_USAGE', `nothing to update for node ${id}`, {
      hint: 'give an address, a name, a zone or a priority',
    });
  }
  if (name === '') throw new RaftctlError('E_USAGE', 'a name must not be empty');
  if (address === '') throw new RaftctlError('E_USAGE', 'an address must not be empty');
  return Member.create({ id, address: address ?? '', name: name ?? '', zone, priority });
}
