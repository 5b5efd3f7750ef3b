import type { System } from '../clusters/measured-cluster.js';
import type { CallKind } from './calls.js';

/** The job of a generator process. It responds with a `LoadReport`. */
export interface LoadOrder {
  readonly system: System;
  /** HOST:PORT of the node that is asked: the leader. */
  readonly address: string;
  /** `stream` uses the proposal stream of the client library, and exists only for raftctl. */
  readonly kind: CallKind | 'stream';
  /** The size of a written value, and the minimum size of a read response. */
  readonly valueBytes: number;
  /** How many keys are used, one after the other. */
  readonly keys: number;
  /** The number of calls in flight. With a rate, this is the maximum. */
  readonly inFlight: number;
  /** Calls per second, in an open loop. If absent, each caller waits for its response. */
  readonly perSecond?: number | undefined;
  readonly warmUpMs: number;
  readonly measureMs: number;
}
