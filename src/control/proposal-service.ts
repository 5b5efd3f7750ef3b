import {
  type ProposalServiceServer,
  ProposalServiceService,
  type ProposeRequest,
  type ProposeResponse,
  type ProposeStreamResponse,
  type QueryRequest,
  type QueryResponse,
} from '../gen/raftctl/v1/proposal.js';
import type { NodeApi } from '../node/api.js';
import type { CallRunner, Duplex } from './call-runner.js';
import { readConsistency } from './request-checks.js';
import { checkProposal, decodeProposalBatch, type ProposalBatch } from './services/proposal-batch.js';
import { ProposeStream } from './services/propose-stream.js';

/** The service as the proto file has it; the messages of a stream are decoded no further than must be. */
export const proposalDefinition = {
  ...ProposalServiceService,
  proposeStream: { ...ProposalServiceService.proposeStream, requestDeserialize: decodeProposalBatch },
};

/** Proposals and queries in whatever form the state machine has. */
export function proposalService(node: NodeApi, runner: CallRunner) {
  return {
    propose: runner.unary('changes', (request: ProposeRequest): Promise<ProposeResponse> => {
      checkProposal(request);
      return node.propose(request);
    }),
    proposeStream: runner.duplex('changes', (call: Duplex<ProposalBatch, ProposeStreamResponse>, { signal }) =>
      new ProposeStream(call, signal, node, runner.limits.unaryDefaultMs).run(),
    ),
    query: runner.unary('reads', (request: QueryRequest, context): Promise<QueryResponse> => {
      return node.query(request.query, readConsistency(request.consistency), context);
    }),
  } satisfies Record<keyof ProposalServiceServer & string, unknown>;
}
