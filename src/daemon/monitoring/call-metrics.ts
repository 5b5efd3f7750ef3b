import type { MethodDefinition } from '@grpc/grpc-js';
import { Counter, Histogram, type Registry } from '@prometheus-io/client';
import { errorCodes } from '../../base/error-codes.js';
import type { CallObserver } from '../../server/index.js';

/** The buckets of all histograms. */
export const secondsBuckets = [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 10];

type Method = Pick<MethodDefinition<unknown, unknown>, 'path' | 'requestStream' | 'responseStream'>;

/** The metrics of gRPC calls. A caller cannot invent labels: they are registered methods and known error codes. */
export class CallMetrics {
  readonly #calls: Counter<string>;
  readonly #seconds: Histogram<string>;
  readonly #refused: Counter<string>;

  constructor(registry: Registry) {
    const metric = (name: string, help: string, ...labelNames: string[]) => ({
      name: `raftctl_${name}`,
      help,
      labelNames,
      registers: [registry],
    });
    this.#calls = new Counter(metric('calls_total', 'gRPC calls that have ended.', 'method', 'code'));
    this.#seconds = new Histogram({
      ...metric('call_seconds', 'Duration of successful gRPC calls, except streams.', 'method'),
      buckets: secondsBuckets,
    });
    this.#refused = new Counter(metric('refused_total', 'Failed calls and refused connections.', 'code'));
    for (const code of ['E_INTERNAL', 'E_OVERLOADED', 'E_PERMISSION']) this.#refused.inc({ code }, 0);
  }

  /** The series of a method appear with its first call. */
  observerOf({ path, requestStream, responseStream }: Method): CallObserver {
    const method = path.slice(path.lastIndexOf('.') + 1);
    const seconds = requestStream || responseStream ? undefined : this.#seconds.labels({ method });
    return (result, elapsedMs) => {
      const hasFailed = result !== 'OK' && result !== 'CANCELLED';
      // A custom state machine can throw any code.
      const code = hasFailed && !Object.hasOwn(errorCodes, result) ? 'E_INTERNAL' : result;
      this.#calls.inc({ method, code });
      if (code === 'OK') seconds?.observe(elapsedMs / 1000);
      if (hasFailed) this.refused(code);
    };
  }

  /** Counts a refused connection or a failed call. */
  refused(code: string): void {
    this.#refused.inc({ code });
  }
}
