import { setTimeout as pause } from 'node:timers/promises';
import { type Random, randomInt } from '../../src/base/random.js';
import type { Answer, Call, HistoryStep } from './history.js';

/** A call and the register that it is for. */
export type KeyedCall = Call & { readonly key: string };
/** A result, a definite failure, or an unknown outcome. */
export type Outcome = Answer | 'fail' | 'info';
/** Sends a call to the system under test, as the given client. Throws if the response is invalid. */
export type Ask = (process: number, call: KeyedCall) => Promise<Outcome>;

/** A key is retired after this many operations, because short histories are easier to check. */
const operationsOfKey = 150;
/** Milliseconds between two calls of one client: after an answer, and after a refusal. */
const thinkMs = [2, 12] as const;
const refusedMs = 50;

/** Which registers there are, and how busy they are. */
export interface WorkloadOptions {
  /** Keeps keys apart if several workloads share a history. */
  readonly keyPrefix?: string;
  /** Number of keys in use at a time. */
  readonly keysAtOnce?: number;
  /** Use only this register, and stop after `operationsMax` calls. */
  readonly onlyRegister?: { readonly key: string; readonly operationsMax: number };
  /** Number of the last client before this workload. */
  readonly processesBefore?: number;
  /** Minimum and maximum pause between the calls of a client. */
  readonly thinkMs?: readonly [number, number];
  /** Also delete keys. `lostWrites` cannot check such a history. */
  readonly withDeletes?: boolean;
}

/** Generates calls with unique values, and records their history. */
export class Workload {
  readonly history: HistoryStep[] = [];
  readonly counts = { ok: 0, fail: 0, info: 0 };
  readonly keys: string[] = [];
  #operations = 0;
  #processes: number;
  /** The latest value seen for each key, so that a cas can succeed. Null after a delete. */
  readonly #seen = new Map<string, string | null>();

  constructor(
    private readonly random: Random,
    private readonly options: WorkloadOptions = {},
  ) {
    this.#processes = options.processesBefore ?? 0;
  }

  /** Number of the last client so far. */
  get processes(): number {
    return this.#processes;
  }

  /** Runs one client until `signal`. @throws Error if a response is invalid */
  client(ask: Ask, signal: AbortSignal): Promise<void> {
    return this.#repeat(ask, signal, (process) => this.#anyCall(this.#anyKey(), `${process}.${this.#operations}`));
  }

  /** Like `client`, but only reads. */
  reader(ask: Ask, signal: AbortSignal): Promise<void> {
    return this.#repeat(ask, signal, () => ({ f: 'read', key: this.#anyKey() }));
  }

  /** Writes once as a new client. Returns whether the write was acknowledged. */
  async write(ask: Ask, key: string): Promise<boolean> {
    if (!this.keys.includes(key)) this.keys.push(key);
    const process = ++this.#processes;
    return (await this.#operate(ask, process, { f: 'write', key, value: `${process}` })) === 'ok';
  }

  /** Reads every key, retrying until it succeeds. Returns false if `signal` aborts first. */
  async finalReads(ask: Ask, signal: AbortSignal): Promise<boolean> {
    const process = ++this.#processes;
    for (const key of this.keys) {
      while ((await this.#operate(ask, process, { f: 'read', key })) !== 'ok') {
        if (signal.aborted) return false;
        await pause(refusedMs);
      }
    }
    return true;
  }

  async #repeat(ask: Ask, signal: AbortSignal, nextCall: (process: number) => KeyedCall): Promise<void> {
    let process = ++this.#processes;
    while (!signal.aborted && !this.#isDone()) {
      const type = await this.#operate(ask, process, nextCall(process));
      if (type === 'info') process = ++this.#processes;
      await pause(type === 'fail' ? refusedMs : randomInt(this.random, ...(this.options.thinkMs ?? thinkMs)));
    }
  }

  /** One operation, from its call to its answer. */
  async #operate(ask: Ask, process: number, call: KeyedCall): Promise<'ok' | 'fail' | 'info'> {
    const { f, key } = call;
    this.history.push({ type: 'invoke', process, ...call, time: now() });
    const answer = await ask(process, call);
    const time = now();
    if (answer === 'fail' || answer === 'info') this.history.push({ type: answer, process, f, key, time });
    else {
      this.history.push({ type: 'ok', process, f, key, ...answer, time });
      const value =
        f === 'write' ? call.value : f === 'cas' && answer.swapped ? call.to : (answer.value ?? answer.prev);
      if (f === 'delete') this.#seen.set(key, null);
      else if (typeof value === 'string') this.#seen.set(key, value);
    }
    const type = typeof answer === 'string' ? answer : 'ok';
    this.counts[type]++;
    return type;
  }

  #isDone(): boolean {
    const { onlyRegister } = this.options;
    return onlyRegister !== undefined && this.#operations >= onlyRegister.operationsMax;
  }

  #anyKey(): string {
    const { keyPrefix = '', keysAtOnce = 3, onlyRegister } = this.options;
    const begun = Math.floor(this.#operations++ / operationsOfKey);
    const key = onlyRegister?.key ?? `${keyPrefix}k${begun + randomInt(this.random, 0, keysAtOnce)}`;
    if (!this.keys.includes(key)) this.keys.push(key);
    return key;
  }

  #anyCall(key: string, value: string): KeyedCall {
    const kind = randomInt(this.random, 0, 10);
    if (kind < 4) return { f: 'read', key };
    if (kind < 7) return { f: 'write', key, value };
    if (kind === 7 && this.options.withDeletes) return { f: 'delete', key };
    const seen = this.#seen.get(key);
    return { f: 'cas', key, from: seen === undefined ? 'nothing' : seen, to: value };
  }
}

function now(): number {
  return Math.round(performance.now());
}
