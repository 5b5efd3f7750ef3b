import type { Answer } from '../linearizability/history.js';
import type { KeyedCall } from '../linearizability/workload.js';

/** One interface through which programs use the keys. */
export interface Api {
  readonly name: string;
  /** The answer has no log index, because a public interface gives none for most calls. */
  call(call: KeyedCall): Promise<Omit<Answer, 'index'>>;
  /** Creates a lease, and returns its id. */
  grant(ttlSeconds: number): Promise<string>;
  /** Writes the keys in one transaction. */
  putAll(keys: readonly string[], value: string, lease: string): Promise<void>;
  revoke(lease: string): Promise<void>;
  /** Whether a failed write had no effect (`fail`), or may have one (`info`). Rethrows an error that no outage explains. */
  outcomeOf(thrown: unknown): 'fail' | 'info';
  close(): void;
}

/** The timeout of a call. It is long, because each unknown outcome makes the history harder to check. */
export const callMs = 20_000;

/** A lease with this time outlasts the campaign. */
export const longTtlSeconds = 86_400;
