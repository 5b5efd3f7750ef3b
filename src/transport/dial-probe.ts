import { messageOf } from '../base/errors.js';
import type { TransportContext } from './context.js';
import { DialledCall } from './dialled-call.js';
import { transportService } from './frame-codec.js';
import { describeStatus } from './status-error.js';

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
  /** True until a dial has succeeded, or `error` is set. */
  isUntested: boolean;
  private hasFailed = false;
  private intervalsLeft: number;
  /** Set while a probe runs. */
  private hangUp: (() => void) | undefined;

  /** @param hasDialled whether this node has just dialled the address in the member list, which needs no proof */
  constructor(
    private readonly peer: number,
    hasDialled: boolean,
    private readonly context: TransportContext,
  ) {
    this.isUntested = !hasDialled;
    this.intervalsLeft = hasDialled ? passedIntervals : 1;
  }

  /** Call it once per ping interval. */
  onInterval(address: string): void {
    if (--this.intervalsLeft !== 0) return;
    try {
      this.dial(address);
    } catch (thrown) {
      this.record(messageOf(thrown));
    }
  }

  /** Forgets the results, because the peer has a new address. */
  restart(): void {
    this.close();
    this.error = undefined;
    this.isUntested = true;
    this.hasFailed = false;
    this.intervalsLeft = 1;
  }

  close(): void {
    const { hangUp } = this;
    this.hangUp = undefined;
    hangUp?.();
  }

  private dial(address: string): void {
    const { tlsFor, config } = this.context;
    const end = (failure?: string) => {
      if (this.hangUp !== hangUp) return;
      this.close();
      this.record(failure);
    };
    const call = new DialledCall(address, tlsFor(this.peer), transportService.connect.path, (status) =>
      end(describeStatus(status).text),
    );
    const timer = setTimeout(() => end('no answer'), 2 * config.helloTimeoutMs);
    const hangUp = () => {
      clearTimeout(timer);
      call.hangUp();
    };
    this.hangUp = hangUp;
    call.onAnswered(() => end());
  }

  private record(failure: string | undefined): void {
    this.error = this.hasFailed ? failure : undefined;
    if (failure === undefined || this.hasFailed) this.isUntested = false;
    this.hasFailed = failure !== undefined;
    this.intervalsLeft = this.hasFailed ? failedIntervals : passedIntervals;
  }
}
