import { isLoopback, parseAddress } from '../../base/address.js';
import { messageOf } from '../../base/errors.js';
import type { SetMember } from '../../gen/raftctl/v1/control.js';
import { Member } from '../../gen/raftctl/v1/member.js';
import { type Proposing, proposeControl } from '../calls/proposing.js';
import type { NodeContext } from '../context.js';
import type { Candidacy } from '../leadership/candidacy.js';

/**
 * Keeps the addresses in the member list true when nodes are started at others. A node remembers the address that it went by. If it is started at
 * another one, it tells its peers, and the leader writes that down. An address that an operator has set stays as long as the node does not move.
 */
export class MemberAddresses {
  /** The address that the member list had of this node when it was started elsewhere; undefined if it was not, or the list has changed since. */
  #before: string | undefined;
  #recording = false;

  constructor(
    private readonly context: NodeContext,
    private readonly proposing: Proposing,
    private readonly candidacy: Candidacy,
  ) {}

  /** Whether this node has moved, and the member list does not have it yet. */
  get hasMoved(): boolean {
    return this.#before !== undefined;
  }

  /** Called once, when the member list is known. */
  onStart(): void {
    const { options } = this.context;
    const before = options.store.settings.address;
    const listed = this.#listed();
    if (before === options.address) return;
    if (before === undefined || listed === undefined || listed === options.address) this.#settle();
    else this.#before = listed;
  }

  /** Called at each tick. */
  onTick(): void {
    const { context } = this;
    if (this.#before !== undefined && this.#listed() !== this.#before) {
      this.#before = undefined;
      this.#settle();
    }
    const { heartbeatTicks } = context.options.config;
    if (!context.isLeader || this.#recording || context.ticks % heartbeatTicks !== 0) return;
    const moved = this.#movedMember();
    if (moved === undefined || !context.quorumReachable()) return;
    this.#recording = true;
    proposeControl(this.proposing, { command: { $case: 'setMember', value: moved } })
      .catch((thrown: unknown) => {
        const facts = { member: moved.member?.id, reason: messageOf(thrown) };
        context.options.logger.debug('the new address of a member was not recorded', facts);
      })
      .finally(() => {
        this.#recording = false;
      });
  }

  /** A member that was started elsewhere. Only its own word counts, on a link that was accepted. */
  #movedMember(): SetMember | undefined {
    const { options, members, quorum } = this.context;
    const said = new Map(
      options.transport
        .links()
        .map((link) => [link.id, link.connected && link.hasMoved ? link.saysAddress : undefined]),
    );
    if (this.hasMoved) said.set(options.id, options.address);
    for (const { id, address: listed } of members) {
      const address = said.get(id);
      if (address === undefined || address === listed || !isWider(address, listed)) continue;
      const takesAddress = members.some((other) => other.id !== id && other.address === address);
      if (takesAddress && !quorum.allUnderstand('taken-addresses')) continue;
      const member = Member.create({ id, address });
      return { member, by: `node ${id}`, reason: 'started there', atMs: options.wallClock(), takesAddress };
    }
    return undefined;
  }

  #listed(): string | undefined {
    return this.context.memberById(this.context.options.id)?.address;
  }

  /** The member list is as it should be for this address. */
  #settle(): void {
    const { address, logger } = this.context.options;
    this.candidacy.save({ address }).catch((thrown: unknown) => {
      logger.warn('the address of this node is not remembered', { reason: messageOf(thrown) });
    });
  }
}

/** Whether an address can be dialled from as far as another one: a loopback address means another machine to each node. */
function isWider(address: string, than: string): boolean {
  const [next, before] = [address, than].map((text) => isLoopback(parseAddress(text)?.host ?? ''));
  return !next || before === true;
}
