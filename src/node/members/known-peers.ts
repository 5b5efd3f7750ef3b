import { ConfChangeType } from '../../gen/raft/v1/raft.js';
import type { PeerMember, PeerMembers } from '../../gen/raftctl/v1/member.js';
import { decodeConfChange } from '../../raft/conf-change.js';
import { RaftError } from '../../raft/errors.js';
import { isConfChangeEntry } from '../../raft/messages.js';
import type { RaftLog } from '../../raft/raft-log.js';
import type { RawNode } from '../../raft/raw-node.js';
import type { NodeContext } from '../context.js';
import type { NodeOptions } from '../options.js';
import type { AppliedMark } from '../ports.js';

/** Bytes of log entries that are read at a time. */
const pageBytes = 1024 * 1024;

/** What is used of the node's context. */
export interface OwnRecords extends Pick<NodeContext, 'members' | 'memberById'> {
  readonly applied: Pick<AppliedMark, 'configIndex'>;
  readonly core: Pick<RawNode, 'raft'>;
  readonly options: Pick<NodeOptions, 'hasSeeds'>;
}

/**
 * Tells members from strangers. A certificate names a node, but a removed node keeps its certificate, and what a peer says of itself proves nothing.
 *
 * A node that was down while the members changed does not know the new ones. It learns of them from the members that it does know:
 *  1. by its own records, which are the applied configuration;
 *  2. by the changes in its log that are not applied yet: a leader that it knew has sent them;
 *  3. by what a member of its own records tells of a later configuration;
 *  4. by what the nodes tell whose addresses an administrator has given it, with `--join`.
 * Until then it refuses a new member, which tries again.
 *
 * A fresh node has no records. If it was started with `--join` it hears only those that it was told of, else everyone.
 */
export class KnownPeers {
  /** What each member told last. */
  readonly #told = new Map<number, PeerMembers>();
  /** What was told last at an address that an administrator has given. */
  #toldAtSeed: PeerMembers | undefined;

  /** Members that are added in the part of the log that is not applied. */
  #addedInLog: { readonly part: string; readonly ids: ReadonlySet<number> } = { part: '', ids: new Set() };

  constructor(private readonly context: OwnRecords) {}

  /** Peer `from` tells who the members are. Only the word of a member counts. */
  hear(from: number, told: PeerMembers): void {
    const { context } = this;
    for (const id of this.#told.keys()) if (context.memberById(id) === undefined) this.#told.delete(id);
    if (context.memberById(from) !== undefined) this.#told.set(from, told);
  }

  /** A node at an address that an administrator has given tells who the members are. */
  hearAtSeed(told: PeerMembers): void {
    this.#toldAtSeed = told;
  }

  /** Whether `id` is a member, as far as this node can tell. */
  isKnown(id: number): boolean {
    const { members, options } = this.context;
    if (members.length === 0 && options.hasSeeds !== true) return true;
    return this.find(id) !== undefined || this.#isInLog(id);
  }

  /** A member, with its data directory as of the newest configuration that this node has heard of. */
  find(id: number): PeerMember | undefined {
    const own = this.context.memberById(id);
    const told = this.#newest()?.members.find((member) => member.id === id);
    return told === undefined ? own : { id, instance: told.instance ?? own?.instance };
  }

  /** The latest configuration that a member has told, if it is later than this node's own. */
  #newest(): PeerMembers | undefined {
    const { context } = this;
    const told = [...this.#told].flatMap(([id, one]) => (context.memberById(id) === undefined ? [] : one));
    if (this.#toldAtSeed !== undefined) told.push(this.#toldAtSeed);
    return told
      .filter(({ configIndex }) => configIndex > context.applied.configIndex)
      .sort((left, right) => right.configIndex - left.configIndex)[0];
  }

  /** Whether a change in the log that is not applied yet adds `id`. The log is read once, however often strangers ask. */
  #isInLog(id: number): boolean {
    const { raftLog } = this.context.core.raft;
    const part = `${raftLog.applied} ${raftLog.lastIndex()} ${raftLog.lastTerm()}`;
    if (this.#addedInLog.part !== part) this.#addedInLog = { part, ids: addedBehind(raftLog) };
    return this.#addedInLog.ids.has(id);
  }
}

/** The members as this node tells them to others. */
export function membersToTell({ applied, members }: NodeContext): PeerMembers {
  return { configIndex: applied.configIndex, members: members.map(({ id, instance }) => ({ id, instance })) };
}

/** Ids that changes in the log add which are not applied yet. */
function addedBehind(raftLog: Readonly<RaftLog>): Set<number> {
  const added = new Set<number>();
  const first = Math.max(raftLog.applied + 1, raftLog.firstIndex());
  try {
    raftLog.scan(first, raftLog.lastIndex() + 1, pageBytes, { kind: 'transfer-leader' }, (entries) => {
      for (const { nodeId, changeType } of entries
        .filter(isConfChangeEntry)
        .flatMap((e) => decodeConfChange(e).changes)) {
        if (changeType !== ConfChangeType.REMOVE_NODE) added.add(nodeId);
      }
      return true;
    });
  } catch (thrown) {
    // Such a log cannot be read now. The members that are told of count all the same.
    if (!(thrown instanceof RaftError)) throw thrown;
  }
  return added;
}
