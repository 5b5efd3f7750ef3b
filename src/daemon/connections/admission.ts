import { setTimeout as pause } from 'node:timers/promises';
import { type ServerOptions, status } from '@grpc/grpc-js';
import { RaftctlError } from '../../base/errors.js';
import { permissionOf } from '../../base/permissions.js';
import { RenewedMap } from '../../base/renewed-map.js';
import {
  type Caller,
  type CallGate,
  type CallShape,
  defaultShares,
  type GatedCall,
  isLoad,
  isPeerMethod,
  type Rank,
  type Refusal,
  rankOf,
  type Share,
  toStatus,
} from '../../control/index.js';
import type { MonotonicClock } from '../../node/ports.js';
import { FRAME_BYTES_MAX, transportServerOptions } from '../../transport/index.js';
import type { ReadPacer } from './read-pacer.js';
import { StrangerCalls } from './stranger-calls.js';

/** What a node takes of calls. */
export interface AdmissionLimits {
  /** Calls, and the time that they have, of callers of each rank. */
  readonly shares: Readonly<Record<Rank, Share>>;
  /** How long a caller may leave an answer that has ended untaken where memory is short, in milliseconds. */
  readonly takeWhenFullMs: number;
  /** Bytes that all messages and all that came of them may take; past it load is refused, and what is on its way cut off. */
  readonly messageMemoryMax: number;
  /**
   * Calls that cannot take so much, whatever they carry: what is there beside them is what earlier ones have left and V8 has not collected. It does
   * so only when something new comes, and nothing would where all were refused.
   */
  readonly harmlessCallsMax: number;
  /** Calls that may go on to arrive then, the oldest ones: more would only be cut off a moment later. */
  readonly arrivalsWhenFullMax: number;
}

export const defaultAdmissionLimits: AdmissionLimits = {
  shares: defaultShares,
  takeWhenFullMs: 5000,
  messageMemoryMax: 192 * 1024 * 1024,
  harmlessCallsMax: 16,
  arrivalsWhenFullMax: 32,
};

/** One request, one answer: the calls that come without grpc-js. */
const unary: CallShape = { requestStream: false, responseStream: false };

/** Between two looks at what is on its way, in milliseconds: a network brings as much in this time as a node can do without. */
const lookMs = 100;

/** The same for whether all calls are answered, while the node stops. */
const answeredLookMs = 5;

/** What admission needs of the rest. */
export interface AdmissionOptions {
  readonly pacer: Pick<ReadPacer, 'spend' | 'isRefusing'>;
  readonly clock: MonotonicClock;
  /** Bytes outside of the heap, where messages are: those that are in use, and those that nobody has collected yet. */
  readonly messageMemory: () => number;
  /** Why a call on a connection is not taken; undefined if it has a place. @param from HOST:PORT of its other end @param rank of the call */
  readonly refusalOfConnection: (from: string, rank: Rank) => string | undefined;
  /** Cuts a connection. @param from HOST:PORT of its other end */
  readonly cutOff: (from: string, reason: string) => void;
  /** Told of each refusal for load. */
  readonly onRefused: (code: 'E_OVERLOADED', reason: string) => void;
  readonly limits?: AdmissionLimits;
}

/**
 * The first look at a call, before anything of it is decoded: refusing one must be much cheaper than serving it. Tells the pacer
 * of each call and each message, and ends with E_OVERLOADED what is too much.
 */
export class Admission implements CallGate {
  readonly #limits: AdmissionLimits;
  readonly #tooMany: Refusal;
  readonly #tooLate: Refusal;
  readonly #tooBig: Refusal;
  readonly #full: RaftctlError;
  readonly #tooSlow: Refusal;
  readonly #strangers: StrangerCalls;
  /** Calls that are open but for those of strangers, and whether each ends when it is answered; a stream of requests ends when its caller wants. */
  readonly #open = new RenewedMap<GatedCall, boolean>();
  /** Unary calls whose message is not complete, and until when it must be; the oldest first. */
  readonly #arriving = new RenewedMap<GatedCall, number>();
  /** Calls that have ended here, and since when; the oldest first. They stay as long as their caller takes nothing of what was written to him. */
  readonly #untaken = new RenewedMap<GatedCall, number>();
  /** Runs while calls are there. */
  #looking: NodeJS.Timeout | undefined;
  #isFull = false;

  constructor(private readonly options: AdmissionOptions) {
    this.#limits = options.limits ?? defaultAdmissionLimits;
    const { shares, messageMemoryMax } = this.#limits;
    this.#tooMany = refusal(overloaded(`${shares.client.callsMax} calls are open on this node, as many as it takes`));
    this.#tooLate = refusal(overloaded('calls come faster than this node can read them'));
    const mebibytes = Math.round(messageMemoryMax / 1024 ** 2);
    this.#full = overloaded(`the messages of callers take ${mebibytes} MiB of this node’s memory, as much as they may`);
    this.#tooBig = refusal(this.#full);
    this.#tooSlow = tooSlow(shares.client.requestMs);
    this.#strangers = new StrangerCalls({
      share: shares.stranger,
      clock: options.clock,
      tooSlow: tooSlow(shares.stranger.requestMs),
      cutOff: (call, reason) => options.cutOff(call.getPeer(), reason),
    });
  }

  /** Calls and streams that are open now. */
  get openCalls(): number {
    return this.#open.size + this.#strangers.size;
  }

  /** Resolves when all open calls but streams of requests are answered, and after `patienceMs` at the latest. */
  async untilAnswered(patienceMs: number): Promise<void> {
    const untilMs = this.options.clock() + patienceMs;
    const isAwaited = () => [...this.#open.values()].includes(true);
    while (isAwaited() && this.options.clock() < untilMs) await pause(answeredLookMs);
  }

  stop(): void {
    clearInterval(this.#looking);
    this.#looking = undefined;
  }

  work(call?: GatedCall): void {
    this.options.pacer.spend(call?.getPeer());
  }

  enter(call: GatedCall, path: string, caller?: Caller, { requestStream, responseStream }: CallShape = unary) {
    if (isPeerMethod(path)) return undefined;
    this.#keepLooking();
    const rank = rankOf(path, caller);
    const refusal = this.#refusalOfConnection(call, path, rank) ?? this.#refusalOf(path, rank);
    if (refusal !== undefined) return refusal;
    if (rank === 'stranger') this.#strangers.enter(call, responseStream);
    else this.#open.set(call, !requestStream);
    return undefined;
  }

  awaitMessage(call: GatedCall): void {
    this.#keepLooking();
    if (this.#open.has(call)) this.#arriving.set(call, this.options.clock() + this.#limits.shares.client.requestMs);
  }

  hasArrived(call: GatedCall): void {
    if (!this.#strangers.hasArrived(call)) this.#arriving.delete(call);
  }

  isAnswered(call: GatedCall): void {
    if (this.#strangers.isAnswered(call)) return;
    if (this.#open.has(call) && !this.#untaken.has(call)) this.#untaken.set(call, this.options.clock());
  }

  leave(call: GatedCall): void {
    if (this.#strangers.leave(call)) return;
    this.#arriving.delete(call);
    this.#untaken.delete(call);
    this.#open.delete(call);
  }

  /** Asked before the state is read for a call that was let in: a thousand small requests may have a thousand large answers, which nobody takes. */
  refusalOfRead(): RaftctlError | undefined {
    if (!this.#isFull) return undefined;
    this.#count(this.#tooBig);
    return this.#full;
  }

  /** Without TLS a connection shows only by its calls that it is a member's. */
  #refusalOfConnection(call: GatedCall, path: string, rank: Rank): Refusal | undefined {
    const reason = this.options.refusalOfConnection(call.getPeer(), rank);
    if (reason === undefined || permissionOf(path) === 'node') return undefined;
    const tooCrowded = refusal(overloaded(reason));
    this.#count(tooCrowded);
    return tooCrowded;
  }

  #refusalOf(path: string, rank: Rank): Refusal | undefined {
    if (rank === 'stranger') return undefined;
    const refusal = this.#open.size >= this.#limits.shares[rank].callsMax ? this.#tooMany : this.#refusalOfLoad(path);
    if (refusal !== undefined) this.#count(refusal);
    return refusal;
  }

  #refusalOfLoad(path: string): Refusal | undefined {
    if (!this.#isFull && !this.options.pacer.isRefusing) return undefined;
    if (!isLoad(path)) return undefined;
    return this.#isFull ? this.#tooBig : this.#tooLate;
  }

  #count({ details }: Refusal): void {
    this.options.onRefused('E_OVERLOADED', details ?? '');
  }

  /** Looks now, and from now on: what the memory was when nobody called says nothing. */
  #keepLooking(): void {
    if (this.#looking !== undefined) return;
    this.#look();
    this.#looking = setInterval(() => {
      this.#look();
      if (this.openCalls === 0 && !this.#isFull) this.stop();
    }, lookMs).unref();
  }

  #look(): void {
    const isBusy = this.openCalls > this.#limits.harmlessCallsMax;
    this.#isFull = isBusy && this.options.messageMemory() > this.#limits.messageMemoryMax;
    const now = this.options.clock();
    this.#lookAtArriving(now);
    this.#lookAtUntaken(now);
    this.#strangers.look();
  }

  #lookAtArriving(now: number): void {
    const { arrivalsWhenFullMax } = this.#limits;
    let count = 0;
    for (const [call, untilMs] of this.#arriving) {
      count++;
      if (untilMs <= now) {
        this.#arriving.delete(call);
        call.sendStatus(this.#tooSlow);
      } else if (this.#isFull && count > arrivalsWhenFullMax) {
        this.#arriving.delete(call);
        this.#count(this.#tooBig);
        call.sendStatus(this.#tooBig);
      } else if (!this.#isFull) {
        return;
      }
    }
  }

  /** There is no telling such a caller: whatever he is told waits behind what he does not take. */
  #lookAtUntaken(now: number): void {
    const { shares, takeWhenFullMs } = this.#limits;
    for (const [call, sinceMs] of this.#untaken) {
      if (now - sinceMs < (this.#isFull ? takeWhenFullMs : shares.client.takeMs)) return;
      this.#untaken.delete(call);
      this.options.cutOff(call.getPeer(), 'its answers are not taken');
    }
  }
}

const overloaded = (reason: string) => new RaftctlError('E_OVERLOADED', reason, { retryable: true });

function refusal(error: RaftctlError): Refusal {
  const { code, details, metadata } = toStatus(error);
  return { code: code ?? status.RESOURCE_EXHAUSTED, details: details ?? error.message, metadata: metadata ?? null };
}

function tooSlow(requestMs: number): Refusal {
  const late = `the message of the call was not complete after ${requestMs} ms`;
  return refusal(new RaftctlError('E_CONN_TIMEOUT', late, { retryable: true }));
}

/** Of one message, both ways; peers have the same limit. */
export const messageBytesMax = FRAME_BYTES_MAX;
/** Calls that one connection may have open, and as long as none of them has said who makes it. */
export const streamsPerConnectionMax = 128;
export const strangerStreamsMax = 16;
/** Megabytes that one connection may hold: room for that many of the largest proposals. Less cuts off honest callers, with no word why. */
const sessionMegabytesMax = 256;
/** Between two looks whether the other end is still there, and how long its answer may take, in milliseconds. */
const keepaliveMs = 30_000;
const keepaliveAnswerMs = 10_000;
/** After this time without a call a connection is closed, in milliseconds. */
const idleMs = 5 * 60_000;

/** Limits of the gRPC server that peers and clients share. What cuts connections by their age is left out: peers keep theirs. */
export const serverOptions: ServerOptions = {
  ...transportServerOptions,
  'grpc.max_concurrent_streams': strangerStreamsMax,
  'grpc-node.max_session_memory': sessionMegabytesMax,
  'grpc.keepalive_time_ms': keepaliveMs,
  'grpc.keepalive_timeout_ms': keepaliveAnswerMs,
  'grpc.max_connection_idle_ms': idleMs,
  'grpc.enable_channelz': 0,
};
