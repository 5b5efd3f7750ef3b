import { type ClientDuplexStream, connectivityState, Metadata, type ServiceError } from '@grpc/grpc-js';
import type { ErrorCode } from '../../base/error-codes.js';
import { RaftctlError } from '../../base/errors.js';
import { Changed, ErrorDetail } from '../../gen/raftctl/v1/errors.js';
import type { ForwardRequest, ForwardResponse, ProposalServiceClient } from '../../gen/raftctl/v1/proposal.js';
import type { OutcomeListener, Proposal, ProposalResult } from '../../node/api.js';
import { commandsMax, instanceKey } from '../../server/index.js';

/** Payload bytes in one message. A larger proposal gets its own. */
const messageBytesMax = 256 * 1024;
/** Connecting takes four round trips with TLS. If packets are dropped, TCP would keep trying for minutes. */
const connectMs = 4000;

/** One stream of proposals from this node to the leader. It never retries. */
export class ForwardStream {
  readonly #client: ProposalServiceClient;
  readonly #stream: ClientDuplexStream<ForwardRequest, ForwardResponse>;
  readonly #listeners = new Map<number, (outcome: ProposalResult | RaftctlError) => void>();
  #nextTag = 0;
  #isClosed = false;

  /**
   * @param client is closed with the stream
   * @param instance of this node's data directory
   * @param onLost called once if the stream breaks
   */
  constructor(address: string, client: ProposalServiceClient, instance: string, onLost: (reason: string) => void) {
    const metadata = new Metadata();
    metadata.set(instanceKey, instance);
    this.#client = client;
    this.#stream = client.forward(metadata);
    const lose = (reason: string) => {
      if (this.#isClosed) return;
      onLost(reason);
      this.close(`the stream to the leader at ${address} ended: ${reason}`);
    };
    this.#stream.on('data', (response: ForwardResponse) => this.#receive(response));
    this.#stream.on('error', ({ details }: ServiceError) => lose(details));
    this.#stream.on('end', () => lose('it was closed'));
    const isConnected = () => client.getChannel().getConnectivityState(false) === connectivityState.READY;
    setTimeout(
      () => this.#isClosed || isConnected() || lose(`no connection within ${connectMs} ms`),
      connectMs,
    ).unref();
  }

  /** As `NodeApi.proposeMany`: each proposal gets exactly one outcome. */
  proposeMany(proposals: readonly Proposal[], onOutcome: OutcomeListener): void {
    let commands: Proposal[] = [];
    let bytes = 0;
    for (const [position, proposal] of proposals.entries()) {
      this.#listeners.set(this.#nextTag++, (outcome) => onOutcome(outcome, position));
      commands.push(proposal);
      bytes += proposal.payload.length;
      const next = proposals[position + 1];
      if (next !== undefined && commands.length < commandsMax && bytes + next.payload.length <= messageBytesMax)
        continue;
      this.#stream.write({ firstTag: this.#nextTag - commands.length, commands });
      commands = [];
      bytes = 0;
    }
  }

  /** The proposals in flight get E_OUTCOME_UNKNOWN. */
  close(reason: string): void {
    this.#isClosed = true;
    this.#stream.cancel();
    this.#client.close();
    const error = new RaftctlError('E_OUTCOME_UNKNOWN', reason, { changed: 'unknown' });
    for (const tag of this.#listeners.keys()) this.#settle(tag, error);
  }

  #receive({ applied, failed }: ForwardResponse): void {
    for (const { firstTag, firstIndex, term, results, duplicate, oneEntry } of applied) {
      for (const [at, result] of results.entries()) {
        this.#settle(firstTag + at, { index: oneEntry ? firstIndex : firstIndex + at, term, result, duplicate });
      }
    }
    for (const { firstTag, count, error: detail = ErrorDetail.create() } of failed) {
      const { code, message, facts, retryable, hint } = detail;
      const changed = detail.changed === Changed.NO ? 'no' : 'unknown';
      const error = new RaftctlError(code as ErrorCode, message, {
        facts,
        retryable,
        changed,
        hint: hint || undefined,
      });
      for (let at = 0; at < count; at++) this.#settle(firstTag + at, error);
    }
  }

  #settle(tag: number, outcome: ProposalResult | RaftctlError): void {
    const listener = this.#listeners.get(tag);
    this.#listeners.delete(tag);
    listener?.(outcome);
  }
}
