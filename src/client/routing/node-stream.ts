import type { ServiceError } from '@grpc/grpc-js';
import type { RaftctlError } from '../../base/errors.js';
import { ProposalServiceService as Proposals } from '../../gen/raftctl/v1/proposal.js';
import { ProposalStream } from '../../proposals/stream.js';
import { disconnectError } from '../../rpc/status-error.js';
import type { Connection } from './connection.js';

/** One `ProposeStream` call. If it breaks, each unanswered proposal gets an error that says if it may be applied. */
export class NodeStream extends ProposalStream {
  /** Why the stream has ended. It is set before the unanswered proposals get their errors. */
  failure: RaftctlError | undefined;
  /** Whether it has ended with unanswered proposals. */
  hasLostProposals = false;

  /** @param onLost called if the node or the connection ends the stream */
  constructor(
    readonly node: Connection,
    onLost: (failure: RaftctlError) => void,
    ordered?: true,
  ) {
    const call = node.duplex(Proposals.proposeStream);
    super(call, ordered);
    const lose = (failure: RaftctlError) => {
      if (this.failure !== undefined) return;
      this.#fail(failure);
      onLost(failure);
    };
    call.on('error', (error: ServiceError) => lose(node.failure(error, Proposals.proposeStream.path)));
    call.on('end', () => lose(disconnectError(`${node.address} ended the stream`)));
  }

  leave(): void {
    if (this.failure === undefined) this.#fail(disconnectError(`the client has left ${this.node.address}`));
  }

  #fail(failure: RaftctlError): void {
    this.failure = failure;
    this.hasLostProposals = this.unanswered > 0;
    const doubt = failure.changed === 'no' ? failure.with({ changed: 'unknown' }) : failure;
    // A node stops reading at an oversized message. Any other refusal before the first response is of the whole call.
    if (failure.code === 'E_TOO_LARGE') this.close(doubt, failure);
    else this.close(this.hasResponded ? doubt : failure);
  }
}
