import { GetRequest, KvServiceService, PutRequest } from '../../src/gen/raftctl/v1/kv.js';
import { Consistency } from '../../src/gen/raftctl/v1/proposal.js';
import { LatencyHistogram, type LatencySummary } from '../../src/operations/load/index.js';
import { BareCaller } from './bare-caller.js';

/** Calls to one node, all at once. */
export interface FloodOrder {
  readonly kind: 'flood';
  readonly address: string;
  readonly connections: number;
  /** Calls in flight on each connection. */
  readonly callsPerConnection: number;
  /** How often each call is repeated. */
  readonly rounds: number;
  readonly valueBytes: number;
  /** Share of linearizable reads; the rest are writes. */
  readonly reads: number;
  readonly deadlineMs: number;
}

/** How the calls of a flood ended. */
export interface FloodReport {
  /** Counts by `ok` or error code. */
  readonly outcomes: Readonly<Record<string, number>>;
  readonly served: LatencySummary;
  readonly refused: LatencySummary;
  readonly elapsedMs: number;
}

/** Opens all connections, then makes all calls. */
export async function flood(order: FloodOrder): Promise<FloodReport> {
  const { address, connections, deadlineMs } = order;
  const opening = Array.from({ length: connections }, () => BareCaller.persist(address, deadlineMs));
  const callers = await Promise.all(opening);
  const outcomes: Record<string, number> = {};
  const served = new LatencyHistogram();
  const refused = new LatencyHistogram();
  const startedMs = performance.now();
  await Promise.all(
    callers.flatMap((caller, at) =>
      Array.from({ length: order.callsPerConnection }, async (_, place) => {
        const { path, message } = request(order, at, place);
        for (let round = 0; round < order.rounds; round++) {
          const beganMs = performance.now();
          const outcome = await caller.call(path, message, order.deadlineMs);
          outcomes[outcome] = (outcomes[outcome] ?? 0) + 1;
          (outcome === 'ok' ? served : refused).record(performance.now() - beganMs);
        }
      }),
    ),
  );
  for (const caller of callers) caller.close();
  return {
    outcomes,
    served: served.summary(),
    refused: refused.summary(),
    elapsedMs: performance.now() - startedMs,
  };
}

function request({ reads, valueBytes, callsPerConnection }: FloodOrder, at: number, place: number) {
  const key = `flood-${at}`;
  if ((place + 0.5) / callsPerConnection < reads) {
    const message = GetRequest.encode({ key, consistency: Consistency.LINEARIZABLE }).finish();
    return { path: KvServiceService.get.path, message };
  }
  const value = JSON.stringify('x'.repeat(valueBytes));
  const message = PutRequest.encode({ key, value, session: undefined }).finish();
  return { path: KvServiceService.put.path, message };
}
