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

interface OwnRecords extends Pick<NodeContext, 'members' | 'memberById' | 'joinError'> {
  readonly applied: Pick<AppliedMark, 'configIndex'>;
  readonly core: Pick<RawNode, 'raft'>;
  readonly options: Pick<NodeOptions, 'seeds' | 'certificate'>;
}

/**
 * Tells members from other nodes. A certificate is not enough, because a removed node keeps its certificate.
 *
 * A node may have missed a membership change, so it accepts a peer that appears in any of these:
 *  1. its applied configuration;
 *  2. an unapplied change in its log;
 *  3. a later configuration reported by a known member, or by a seed node (`--join`).
 *
 * A fresh node has no configuration, and may have no seed that answers. With TLS, it then accepts a peer that an admin or
 * another peer has named as a member. So the word of a removed node is not enough. Without TLS any program can claim any
 * id, and the node accepts every peer.
 */
export class KnownPeers {
  /** The last report of each member, or on a fresh node of each peer. */
  readonly #reported = new Map<number, PeerMembers>();
  #reportedBySeed: PeerMembers | undefined;
  #namedByAdmin: readonly number[] = [];
  /** Cache of the members that unapplied entries add. */
  #addedInLog: { readonly part: string; readonly ids: ReadonlySet<number> } = { part: '', ids: new Set() };

  constructor(private readonly context: OwnRecords) {}

  /** Stores a peer's member list, if the peer is a member or this node needs witnesses. */
  hear(from: number, reported: PeerMembers): void {
    const isHeard = (id: number) => this.#needsWitness || this.context.memberById(id) !== undefined;
    for (const id of this.#reported.keys()) if (!isHeard(id)) this.#reported.delete(id);
    if (isHeard(from)) this.#reported.set(from, reported);
  }

  /** Stores the members of the cluster to which an admin adds this node. */
  hearAdmin(ids: readonly number[]): void {
    this.#namedByAdmin = ids;
  }

  /** Stores a seed node's member list. */
  hearAtSeed(reported: PeerMembers): void {
    this.#reportedBySeed = reported;
  }

  /** Whether `id` is a member, as far as this node can tell. */
  isKnown(id: number): boolean {
    if (this.context.members.length === 0 && !this.#hasSeeds) return !this.#needsWitness || this.#hasWitness(id);
    return this.find(id) !== undefined || this.#isInLog(id);
  }

  /** A member, with its data directory according to the newest known configuration. */
  find(id: number): PeerMember | undefined {
    const own = this.context.memberById(id);
    const reported = this.#newest()?.members.find((member) => member.id === id);
    return reported === undefined ? own : { id, instance: reported.instance ?? own?.instance };
  }

  get #needsWitness(): boolean {
    const { members, options } = this.context;
    return members.length === 0 && options.certificate !== undefined;
  }

  #hasWitness(id: number): boolean {
    const isNamedBy = ([from, { members }]: [number, PeerMembers]) =>
      from !== id && members.some((one) => one.id === id);
    return this.#namedByAdmin.includes(id) || this.#reported.entries().some(isNamedBy);
  }

  /** Whether a seed has named the members, or may still do so in its first attempt. */
  get #hasSeeds(): boolean {
    const { options, joinError } = this.context;
    return this.#reportedBySeed !== undefined || (!!options.seeds?.length && joinError === undefined);
  }

  /** The newest reported configuration, if it is later than this node's own. */
  #newest(): PeerMembers | undefined {
    const { context } = this;
    let newest: PeerMembers | undefined;
    const isNewer = ({ configIndex }: PeerMembers) => configIndex > (newest ?? context.applied).configIndex;
    for (const [id, reported] of this.#reported) {
      if (isNewer(reported) && context.memberById(id) !== undefined) newest = reported;
    }
    return this.#reportedBySeed !== undefined && isNewer(this.#reportedBySeed) ? this.#reportedBySeed : newest;
  }

  /** Whether an unapplied change adds `id`. Cached, so that unknown peers cannot force repeated scans. */
  #isInLog(id: number): boolean {
    const { raftLog } = this.context.core.raft;
    const part = `${raftLog.applied} ${raftLog.lastIndex()} ${raftLog.lastTerm()}`;
    if (this.#addedInLog.part !== part) this.#addedInLog = { part, ids: unappliedAdditions(raftLog) };
    return this.#addedInLog.ids.has(id);
  }
}

function unappliedAdditions(raftLog: Readonly<RaftLog>): Set<number> {
  const added = new Set<number>();
  const first = Math.max(raftLog.applied + 1, raftLog.firstIndex());
  try {
    raftLog.scan(first, raftLog.lastIndex() + 1, pageBytes, { kind: 'transfer-leader' }, (entries) => {
      const changes = entries.filter(isConfChangeEntry).flatMap((entry) => decodeConfChange(entry).changes);
      for (const { nodeId, changeType } of changes) {
        if (changeType !== ConfChangeType.REMOVE_NODE) added.add(nodeId);
      }
      return true;
    });
  } catch (thrown) {
    // If the log cannot be read now, the reported members still count.
    if (!(thrown instanceof RaftError)) throw thrown;
  }
  return added;
}
