import { connectivityState, Metadata, type ServiceError } from '@grpc/grpc-js';
import { RaftctlError } from '../../base/errors.js';
import type { ProposalServiceClient } from '../../gen/raftctl/v1/proposal.js';
import { ProposalStream } from '../../proposals/stream.js';
import { instanceKey } from '../../server/index.js';

/** Connecting takes four round trips with TLS. If packets are dropped, TCP would keep trying for minutes. */
const connectMs = 4000;

/** One stream of proposals from this node to the leader. It never retries. */
export class ForwardStream extends ProposalStream {
  readonly #client: ProposalServiceClient;
  readonly #call: { cancel(): void };
  #isClosed = false;

  /**
   * @param client is closed with the stream
   * @param instance of this node's data directory
   * @param onLost called once if the stream breaks
   */
  constructor(address: string, client: ProposalServiceClient, instance: string, onLost: (reason: string) => void) {
    const metadata = new Metadata();
    metadata.set(instanceKey, instance);
    const call = client.forward(metadata);
    super(call);
    this.#client = client;
    this.#call = call;
    const lose = (reason: string) => {
      if (this.#isClosed) return;
      onLost(reason);
      this.leave(`the stream to the leader at ${address} ended: ${reason}`);
    };
    call.on('error', ({ details }: ServiceError) => lose(details));
    call.on('end', () => lose('it was closed'));
    const isConnected = () => client.getChannel().getConnectivityState(false) === connectivityState.READY;
    setTimeout(
      () => this.#isClosed || isConnected() || lose(`no connection within ${connectMs} ms`),
      connectMs,
    ).unref();
  }

  /** The proposals in flight get E_OUTCOME_UNKNOWN. */
  leave(reason: string): void {
    this.#isClosed = true;
    this.close(new RaftctlError('E_OUTCOME_UNKNOWN', reason, { changed: 'unknown' }));
    // A silent leader would never end its half, and so keep the connection open.
    this.#call.cancel();
    this.#client.close();
  }
}
