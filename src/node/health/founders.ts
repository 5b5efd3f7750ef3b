import { messageOf, RaftctlError } from '../../base/errors.js';
import { describeFirstElection } from '../../base/lost-quorum.js';
import { nameIn } from '../../base/words.js';
import type { Member } from '../../gen/raftctl/v1/member.js';
import type { NodeOptions } from '../options.js';
import type { AppliedMark, LogStore, NodeIdentity } from '../ports.js';

interface FoundersContext {
  readonly options: Pick<NodeOptions, 'store' | 'transport' | 'logger'>;
  readonly applied: AppliedMark;
  readonly members: readonly Member[];
}

/**
 * Holds back the first election after a recovery or a restore, until the voters of the plan know each other's data
 * directories.
 *
 * A plan cannot name the directories, and can be applied again to a disk that was lost later. That node has forgotten
 * its votes and entries. Together with a voter that never ran, it could elect a leader that lacks acknowledged writes.
 *
 * So a voter neither votes nor campaigns until it has the instances of all other voters on its disk. A node that was
 * set up again never gets that far, because each node that has voted refuses it. The first leader writes the
 * instances to the log, which also frees the voters that it alone can reach.
 */
export class Founders {
  /** The instances of the voters that this node has met. The newest may not be on the disk yet. */
  readonly #met: Map<number, string>;

  constructor(private readonly context: FoundersContext) {
    this.#met = new Map(context.options.store.identity.origin?.met);
  }

  /** The voters that this node must meet before it votes. */
  get awaited(): number[] {
    const { options, applied, members } = this.context;
    return awaitedVoters(options.store.identity, applied, members);
  }

  /** The instance with which this node has met a voter of the plan. A later member with the same id has none. */
  instanceOf(id: number): string | undefined {
    const { options, members } = this.context;
    const index = options.store.identity.origin?.index ?? 0;
    return members.some((member) => member.id === id && member.addedIndex <= index) ? this.#met.get(id) : undefined;
  }

  /** E_NO_LEADER while this node waits for voters. */
  error(): RaftctlError | undefined {
    const names = this.awaited.map((id) => nameIn(this.context.members, id));
    if (names.length === 0) return undefined;
    const message = `no leader — ${describeFirstElection(names).what}`;
    return new RaftctlError('E_NO_LEADER', message, { retryable: true, hint: 'raftctl doctor' });
  }

  /** Stores the instances of the awaited voters that have connected. */
  onTick(): void {
    const { store, transport, logger } = this.context.options;
    const { origin } = store.identity;
    const unmet = this.awaited.filter((id) => !this.#met.has(id));
    if (origin === undefined || unmet.length === 0) return;
    const found = transport
      .links()
      .flatMap(({ id, connected, instance }) => (connected && instance && unmet.includes(id) ? { id, instance } : []));
    if (found.length === 0) return;
    for (const { id, instance } of found) this.#met.set(id, instance);
    store.noteFindings({ origin: { ...origin, met: [...this.#met] } }).catch((thrown: unknown) => {
      // The next tick tries again.
      for (const { id } of found) this.#met.delete(id);
      logger.error('could not record the data directory of a voter', { reason: messageOf(thrown) });
    });
  }
}

/** The other voters of a plan whose instances a voter has neither stored itself nor learned from the log. */
export function awaitedVoters(
  { nodeId, origin }: NodeIdentity,
  { configIndex, confState: { voters } }: AppliedMark,
  members: readonly Member[],
): number[] {
  if (origin?.index !== configIndex || !voters.includes(nodeId)) return [];
  const isKnown = (id: number) =>
    origin.met.some(([met]) => met === id) || members.some((member) => member.id === id && member.instance);
  return voters.filter((id) => id !== nodeId && !isKnown(id));
}

/** The index of the first configuration: that of the bootstrap, or of the last plan. */
export function firstIndexOf({ identity }: LogStore): number {
  return identity.origin?.index ?? 1;
}

/** The log and the term are still those of the bootstrap or the plan. Such a node has promised no leader a lease. */
export function hasNeverFollowed(store: LogStore): boolean {
  return store.lastIndex() === firstIndexOf(store) && store.initialState().hardState.term === store.applied.term;
}
