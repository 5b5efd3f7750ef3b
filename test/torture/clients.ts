import { EventEmitter, once } from 'node:events';
import { type ClientOptions, RaftctlError } from '../../src/client/index.js';
import { proposeOnce, read } from '../../src/client/machine-calls.js';
import { ClientContext } from '../../src/client/routing/context.js';
import { toSettings } from '../../src/client/routing/options.js';
import { getKey, writeKey } from '../../src/client/sharing/key-calls.js';
import { KvServiceService as Kv, type KvExpectation } from '../../src/gen/raftctl/v1/kv.js';
import { RegisterServiceService as Register, type RegisterExpectation } from '../../src/gen/raftctl/v1/register.js';
import { compareAndSetKey, deleteKey, putKey } from '../../src/wire/key-writes.js';
import type { Answer } from '../linearizability/history.js';
import type { Ask, KeyedCall, Outcome } from '../linearizability/workload.js';

/** The state machine of the cluster. */
export type MachineName = 'kv' | 'register';

/** Call timeout, longer than most elections. */
const callMs = 5000;

/**
 * Clients, each with its own session, and their statistics. They call the functions under `Client`, because the history
 * needs the log index of each read.
 */
export class Clients {
  /** Terms in which a write was acknowledged. */
  readonly terms = new Set<number>();
  /** Counts of failed calls, by error code. */
  readonly errors = new Map<string, number>();
  /** One log line per failed call, on the same clock as the history. */
  readonly refusals: string[] = [];
  readonly #clients: ClientContext[] = [];
  readonly #events = new EventEmitter<{ term: [] }>();

  constructor(
    private readonly endpoints: readonly string[],
    private readonly machine: MachineName,
  ) {}

  /** Creates a client with linearizable reads. By default it calls the leader. */
  open(options: Partial<ClientOptions> = {}): Ask {
    const client = new ClientContext(toSettings({ endpoints: this.endpoints, timeoutMs: callMs, ...options }));
    this.#clients.push(client);
    const make = this.machine === 'kv' ? askKv : askRegister;
    return async (process, call) => {
      try {
        const { term, ...answer } = await make(client, call);
        if (term !== undefined) this.#addTerm(term);
        return answer;
      } catch (thrown) {
        return this.#outcomeOf(process, call, thrown);
      }
    };
  }

  /** Waits until a write is acknowledged in a new term, or until the timeout. */
  async untilNewTerm(timeoutMs: number): Promise<void> {
    await once(this.#events, 'term', { signal: AbortSignal.timeout(timeoutMs) }).catch(() => {});
  }

  close(): void {
    for (const client of this.#clients.splice(0)) client.close();
  }

  #addTerm(term: number): void {
    if (this.terms.has(term)) return;
    this.terms.add(term);
    this.#events.emit('term');
  }

  /**
   * Takes the outcome from the error's `changed`, so that the history checks that field. Rethrows unexpected errors.
   */
  #outcomeOf(process: number, { f, key }: KeyedCall, thrown: unknown): Outcome {
    if (!(thrown instanceof RaftctlError) || thrown.code === 'E_INTERNAL') throw thrown;
    const { code, message, changed } = thrown;
    this.errors.set(code, (this.errors.get(code) ?? 0) + 1);
    const what = `process ${process}, ${f} of ${key}: ${code}, changed: ${changed}, ${message}`;
    this.refusals.push(`${Math.round(performance.now())} ${what}\n`);
    if (f !== 'read' && changed === 'yes') throw thrown;
    return f !== 'read' && changed === 'unknown' ? 'info' : 'fail';
  }
}

/** A result, with the term if the call was a write. */
type TermedAnswer = Answer & { readonly term?: number };

async function askKv(context: ClientContext, call: KeyedCall): Promise<TermedAnswer> {
  switch (call.f) {
    case 'read': {
      const { pair, index } = await getKey(context, call.key);
      return { value: textOf(pair?.value), version: pair?.version ?? 0, index };
    }
    case 'write': {
      const { prev, version, index, term } = await writeKey(context, Kv.put, putKey, {
        key: call.key,
        value: JSON.stringify(call.value),
      });
      return { prev: textOf(prev?.value), version, index, term };
    }
    case 'cas': {
      const { prev, swapped, version, index, term } = await writeKey(context, Kv.compareAndSet, compareAndSetKey, {
        key: call.key,
        expect: kvExpectation(call.from),
        value: JSON.stringify(call.to),
      });
      return { prev: textOf(prev?.value), swapped, version, index, term };
    }
    case 'delete': {
      const { prev, index, term } = await writeKey(context, Kv.delete, deleteKey, { key: call.key });
      return { prev: textOf(prev?.value), version: 0, index, term };
    }
  }
}

async function askRegister(context: ClientContext, call: KeyedCall): Promise<TermedAnswer> {
  switch (call.f) {
    case 'read': {
      const { value, index } = await read(context, Register.read, {});
      return { value: bytesText(value), version: value?.version ?? 0, index };
    }
    case 'write': {
      const { prev, version, index, term } = await proposeOnce(context, Register.write, { value: bytesOf(call.value) });
      return { prev: bytesText(prev), version, index, term };
    }
    case 'cas': {
      const { prev, swapped, version, index, term } = await proposeOnce(context, Register.compareAndWrite, {
        expect: registerExpectation(call.from),
        value: bytesOf(call.to),
      });
      return { prev: bytesText(prev), swapped, version, index, term };
    }
    case 'delete':
      throw new Error('a register cannot be deleted');
  }
}

function kvExpectation(from: string | null): KvExpectation {
  return {
    condition: from === null ? { $case: 'absent', value: true } : { $case: 'value', value: JSON.stringify(from) },
  };
}

function registerExpectation(from: string | null): RegisterExpectation {
  return { condition: from === null ? { $case: 'version', value: 0 } : { $case: 'value', value: bytesOf(from) } };
}

function textOf(value: string | undefined): string | null {
  return value === undefined ? null : (JSON.parse(value) as string);
}

function bytesOf(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}

/** A register that was never written has version 0, whatever its bytes. */
function bytesText(value: { readonly value: Uint8Array; readonly version: number } | undefined): string | null {
  return value === undefined || value.version === 0 ? null : new TextDecoder().decode(value.value);
}
