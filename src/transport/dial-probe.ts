import { status } from '@grpc/grpc-js';
import { type PeerHello, PeerLane } from '../gen/raftctl/v1/transport.js';
import type { TransportContext } from './context.js';
import { dialLane, type PeerStream } from './peer-stream.js';

/** Ping intervals between two probes, after a success and after a failure. */
const passedIntervals = 60;
const failedIntervals = 2;

/**
 * Tests whether this node can open a new connection to a connected peer. Raft needs only one stream, from either side.
 * But a leader dials to send a snapshot, and a follower dials to pass on writes.
 */
export class DialProbe {
  /** Why the last two probes failed; undefined if one of them passed. */
  error: string | undefined;
  /** True while the result is in doubt. That ends when a dial succeeds, or `error` is set. */
  isUntested: boolean;
  private hasFailed = false;
  private intervalsLeft: number;
  /** Set while a probe runs. */
  private stream: PeerStream | undefined;

  /** @param hasDialled whether this node has just dialled the address in the member list, which needs no proof */
  constructor(
    private readonly peer: PeerHello,
    hasDialled: boolean,
    private readonly context: TransportContext,
  ) {
    this.isUntested = !hasDialled;
    this.intervalsLeft = hasDialled ? passedIntervals : 1;
  }

  /** Call it once per ping interval. */
  onInterval(address: string): void {
    if (--this.intervalsLeft !== 0) return;
    const target = { peer: this.peer, address, lane: PeerLane.PROBE };
    const onFailed = (reason: string) => this.record(reason);
    this.stream = dialLane(target, this.context, () => this.record(), onFailed);
  }

  /** Stops trusting an earlier success, and dials again in the next interval. */
  retest(): void {
    if (!this.hasFailed && !this.isUntested) this.restart();
  }

  /** Forgets the results, for example because the peer has a new address. */
  restart(): void {
    this.close();
    this.error = undefined;
    this.isUntested = true;
    this.hasFailed = false;
    this.intervalsLeft = 1;
  }

  close(): void {
    this.stream?.abort(status.ABORTED, 'the probe has ended');
    this.stream = undefined;
  }

  private record(failure?: string): void {
    this.close();
    this.error = this.hasFailed ? failure : undefined;
    this.isUntested = failure !== undefined && !this.hasFailed;
    this.hasFailed = failure !== undefined;
    this.intervalsLeft = this.hasFailed ? failedIntervals : passedIntervals;
  }
}
