import { RaftctlError } from '../../base/errors.js';
import { numberAt } from '../../planning/recovery/later-incarnation.js';
import type { ProposedEntry } from '../../raft/raw-node.js';
import type { CallOptions } from '../api.js';
import type { NodeContext } from '../context.js';
import { encodeCommands } from '../loop/proposals.js';
import type { LinkStatus } from '../ports.js';
import { controlProposal } from '../state/control-commands.js';
import { isJumpPending } from '../state/pending-jump.js';

/** Election timeouts in one term for which reads wait. A leader of 0.2.0 makes the jump only before another entry. */
const patienceElections = 10;

/**
 * The jump of the revision after a restore or a recovery. It compacts the revision at which the nodes have started, so
 * a list or a watch that began there would fail. A leader therefore proposes it at once, and reads wait for it.
 */
export class RevisionJump {
  /** Only an offline command makes a jump pending, so one look without it is enough. */
  private mayBePending = true;
  private proposedInTerm = 0;
  private patience: { readonly term: number; readonly isExpired: () => boolean } | undefined;

  constructor(private readonly context: NodeContext) {}

  /** A member that is not connected has applied the same plan, so its version knows the entry. */
  get isDue(): boolean {
    const { store, transport } = this.context.options;
    this.mayBePending &&= isJumpPending(store.view());
    return this.mayBePending && !transport.links().some(lacksJumps);
  }

  /**
   * The entry, until it is applied. Only the first one has an effect.
   * @param hasOthers it must precede other entries, so it is repeated in case the first one was dropped
   */
  entries(hasOthers: boolean): ProposedEntry[] {
    if (!this.mayBePending) return [];
    const { role, term, leadTransferee } = this.context.core.raft;
    const isFirst = role === 'leader' && this.proposedInTerm !== term && leadTransferee === 0;
    if (!(hasOthers || isFirst) || !this.isDue) return [];
    this.proposedInTerm = term;
    const revision = numberAt(this.context.clusterTimeMs());
    const proposal = controlProposal({ $case: 'jumpRevisions', value: { revision } });
    return [{ context: new Uint8Array(), data: encodeCommands([proposal]) }];
  }

  /**
   * Waits until this node has applied the jump.
   * @param isLocal the read must work without a leader, and then gets the revision before the jump
   */
  async untilMade(call: CallOptions, isLocal: boolean): Promise<void> {
    const { context } = this;
    const isHopeless = () => {
      const { term, leaderId } = context.core.raft;
      if (leaderId === 0) return isLocal;
      if (this.patience?.term !== term) this.patience = { term, isExpired: context.electionTimer(patienceElections) };
      return this.patience.isExpired();
    };
    const onAbort = () =>
      new RaftctlError('E_CONN_TIMEOUT', 'this node has not made the jump of the revision yet', { retryable: true });
    await context.conditions.until(
      () => {
        if (!this.isDue || isHopeless()) return true;
        if (!isLocal && !context.quorum.isReachable) throw context.quorum.error();
        return false;
      },
      { signal: call.signal, onAbort },
    );
  }
}

const lacksJumps = ({ abilities }: LinkStatus) => abilities?.features.includes('revision-jumps') === false;
