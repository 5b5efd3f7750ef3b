import { codeOf } from '../base/errors.js';
import { CommandKind, ProposalServiceService as Proposals } from '../gen/raftctl/v1/proposal.js';
import { Sessions } from '../proposals/sessions.js';
import { type Attempt, callLeader, sessionWrite } from './routing/calls.js';
import type { ClientContext } from './routing/context.js';

/**
 * Remembers in the cluster that a batch had a refused proposal. A session keeps only its latest results, and a repeated
 * batch learns of the earlier proposals only that they were answered. Without the mark, they were all applied.
 *
 * The mark is a session of its own, which exists or does not.
 */
export class RefusalMark {
  readonly #clientId: string;

  /** @param first the payload of the batch's first proposal, which identifies it together with the client's id */
  constructor(
    private readonly context: ClientContext,
    first: Uint8Array,
  ) {
    const content = () => Buffer.concat([Buffer.from('refusal mark'), first]);
    this.#clientId = new Sessions(context.sessions.clientId).open(content).clientId;
  }

  async set(): Promise<void> {
    await this.#proposeNoOp(1);
  }

  /** Only sequence 1 can begin a session, so this does not set the mark. */
  isSet(): Promise<boolean> {
    return this.#proposeNoOp(2);
  }

  /** False if the session does not take this sequence. */
  #proposeNoOp(sequence: number): Promise<boolean> {
    const { context } = this;
    const session = { clientId: this.#clientId, sequence, lowestPending: sequence };
    const request = { kind: CommandKind.UNSPECIFIED, payload: new Uint8Array(), session };
    const attempt: Attempt<boolean> = async (node, deadlineMs, signal) => {
      try {
        await node.unary(Proposals.propose, request, deadlineMs, signal);
        return true;
      } catch (thrown) {
        if (codeOf(thrown) === 'E_SESSION_EXPIRED') return false;
        throw thrown;
      }
    };
    return callLeader(context, attempt, sessionWrite(context, context.sessions));
  }
}
