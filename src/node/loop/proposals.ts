import { assert } from '../../base/assert.js';
import type { RaftctlError } from '../../base/errors.js';
import { SESSION_RESULTS_MAX } from '../../base/limits.js';
import { DATA_FORMAT } from '../../base/peer-facts.js';
import { Command, CommandKind } from '../../gen/raftctl/v1/proposal.js';
import { encode, fieldBytes, writeFieldHead } from '../../wire/index.js';
import type { Proposal, ProposalResult } from '../api.js';
import { readU64, u64Bytes } from '../state/keyspace.js';
import { sessionProblem } from '../state/sessions.js';
import type { QueuedProposal } from './inbox.js';

/** The outcome of the proposal at a position within its entry. */
type OutcomeAt = (at: number) => ProposalResult | RaftctlError;

const prefixBytes = 12;
const contextBytes = prefixBytes + 8;

/**
 * Proposals that wait for their entry to be applied. They are matched by the entry's context, never by order: after a
 * leader change, other entries may take their place in the log.
 *
 * A context has 20 bytes, big-endian: node id (8), boot nonce (4), counter (8).
 */
export class PendingProposals {
  /** The most keys that the waiting entries add. See `SizeEstimate`. */
  puts = 0;
  private readonly waiting = new Map<number, { proposals: readonly QueuedProposal[]; puts: number }>();
  private readonly prefix = new Uint8Array(prefixBytes);
  private counter = 0;

  /** @param bootNonce distinguishes this process from earlier runs of the same node */
  constructor(nodeId: number, bootNonce: number) {
    this.prefix.set(u64Bytes(nodeId));
    new DataView(this.prefix.buffer).setUint32(8, bootNonce >>> 0);
  }

  /** Registers the proposals of one entry and returns its context. Each gets exactly one outcome. */
  add(proposals: readonly QueuedProposal[], puts = 0): Uint8Array {
    const id = ++this.counter;
    const context = new Uint8Array(contextBytes);
    context.set(this.prefix);
    context.set(u64Bytes(id), prefixBytes);
    this.waiting.set(id, { proposals, puts });
    this.puts += puts;
    return context;
  }

  /** Gives all proposals of an entry the same outcome. Returns their start time, or undefined if none is waiting. */
  resolve(context: Uint8Array, outcome: ProposalResult | RaftctlError): number | undefined {
    return this.resolveEach(context, () => outcome);
  }

  /** Like `resolve`, with a separate outcome for each proposal. */
  resolveEach(context: Uint8Array, outcomeAt: OutcomeAt): number | undefined {
    const id = this.idOf(context);
    const entry = id === undefined ? undefined : this.waiting.get(id);
    if (id === undefined || entry === undefined) return undefined;
    const { proposals, puts } = entry;
    this.waiting.delete(id);
    this.puts -= puts;
    notify(proposals, outcomeAt);
    return proposals[0]?.startedMs;
  }

  failAll(reason: RaftctlError): void {
    const all = [...this.waiting.values()];
    this.waiting.clear();
    this.puts = 0;
    for (const { proposals } of all) notify(proposals, () => reason);
  }

  /** Undefined for a context of another process. */
  private idOf(context: Uint8Array): number | undefined {
    if (context.length !== contextBytes) return undefined;
    for (let i = 0; i < prefixBytes; i++) if (context[i] !== this.prefix[i]) return undefined;
    return readU64(context, prefixBytes);
  }
}

/** Passes each proposal's outcome to its listener. */
export function notify(proposals: readonly QueuedProposal[], outcomeAt: OutcomeAt): void {
  let at = 0;
  for (const { onOutcome, position } of proposals) onOutcome(outcomeAt(at++), position);
}

/** Payload bytes per entry. A turn applies whole entries, so large ones would delay messages and ticks. */
const BATCH_BYTES_MAX = 128 * 1024;

const NOTHING = new Uint8Array();
/** Protobuf tags of `Command.payload` and of the fields of `CommandBatch`. */
const Tag = { payload: 0x1a, kind: 0x08, payloads: 0x12 } as const;

/**
 * How many proposals from `start` can share an entry: same kind, and consecutive sequences or no session.
 * @param isLone whether a proposal needs an entry of its own
 */
export function batchLength(
  proposals: readonly Proposal[],
  start: number,
  payloadBytesMax: number,
  isLone = (_: Proposal) => false,
): number {
  const first = proposals[start];
  if (first === undefined || !mayShare(first)) return 1;
  const bytesMax = Math.min(BATCH_BYTES_MAX, payloadBytesMax);
  const end = Math.min(proposals.length, start + SESSION_RESULTS_MAX);
  let bytes = first.payload.length;
  for (let position = start + 1; position < end; position++) {
    const next = proposals[position];
    bytes += next?.payload.length ?? 0;
    if (next === undefined || bytes > bytesMax || !isNext(first, next, position - start)) return position - start;
    if (isLone(next) || (position === start + 1 && isLone(first))) return position - start;
  }
  return end - start;
}

/** A batch of another kind would stop every replica. An invalid first session would fail the whole batch. */
function mayShare({ kind, session }: Proposal): boolean {
  const isOfMachine = kind === CommandKind.MACHINE || kind === CommandKind.RAW;
  return isOfMachine && (session === undefined || sessionProblem(session) === undefined);
}

/** Whether `next` can follow `first` at this distance. The entry stores only the session of `first`. */
function isNext(first: Proposal, next: Proposal, distance: number): boolean {
  if (next.kind !== first.kind) return false;
  if (first.session === undefined || next.session === undefined) return first.session === next.session;
  const { clientId, sequence, lowestPending } = next.session;
  return (
    sequence === first.session.sequence + distance &&
    sequence <= Number.MAX_SAFE_INTEGER &&
    clientId === first.session.clientId &&
    lowestPending >= first.session.lowestPending &&
    lowestPending <= sequence
  );
}

/** Encodes proposals as one `Command`. A `CommandBatch` is written by hand, to copy each payload only once. */
export function encodeCommands(proposals: readonly Proposal[], timeMs?: number, isLarge = false): Uint8Array {
  const [first] = proposals;
  assert(first !== undefined, 'an entry is for a proposal');
  const { kind, session, payload } = first;
  const format = DATA_FORMAT;
  if (proposals.length === 1 && !isLarge) return encode(Command, { kind, session, payload, timeMs, format });
  const batchKind = isLarge ? CommandKind.LARGE_BATCH : CommandKind.BATCH;
  const head = encode(Command, { kind: batchKind, session, payload: NOTHING, timeMs, format });
  let batchBytes = 2;
  for (const { payload } of proposals) batchBytes += fieldBytes(payload.length);
  const data = Buffer.allocUnsafeSlow(head.length + fieldBytes(batchBytes));
  data.set(head);
  let at = writeFieldHead(data, head.length, Tag.payload, batchBytes);
  data[at++] = Tag.kind;
  data[at++] = kind;
  for (const { payload } of proposals) {
    at = writeFieldHead(data, at, Tag.payloads, payload.length);
    data.set(payload, at);
    at += payload.length;
  }
  return data;
}
