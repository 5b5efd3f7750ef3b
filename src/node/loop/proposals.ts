import { assert } from '../../base/assert.js';
import type { RaftctlError } from '../../base/errors.js';
import { RenewedMap } from '../../base/renewed-map.js';
import { Command, CommandKind } from '../../gen/raftctl/v1/proposal.js';
import { encode, entryMemory, fieldBytes, writeFieldHead } from '../../wire/index.js';
import type { Proposal, ProposalResult } from '../api.js';
import { readU64, u64Bytes } from '../state/keyspace.js';
import { SESSION_RESULTS_MAX, sessionProblem } from '../state/sessions.js';
import type { QueuedProposal } from './inbox.js';

/** What became of the proposal that stands so far behind the first one of its entry. */
type OutcomeAt = (at: number) => ProposalResult | RaftctlError;

const prefixBytes = 12;
const contextBytes = prefixBytes + 8;

/**
 * Proposals that wait for their entry to be applied. An answer is found by the id in the entry's context, never by order: after a
 * change of leader, entries of others stand where ours would have been.
 *
 * A context is 20 bytes: node id (8), a number drawn at start (4), a counter (8); all big-endian.
 */
export class PendingProposals {
  private readonly waiting = new RenewedMap<number, readonly QueuedProposal[]>();
  private readonly prefix = new Uint8Array(prefixBytes);
  private counter = 0;

  /** @param bootNonce tells the contexts of this process from those of an earlier one with the same id */
  constructor(nodeId: number, bootNonce: number) {
    this.prefix.set(u64Bytes(nodeId));
    new DataView(this.prefix.buffer).setUint32(8, bootNonce >>> 0);
  }

  /**
   * Begins to wait: each is told once, by `resolve` or `failAll`.
   * @param proposals that share an entry
   * @returns its context
   */
  add(proposals: readonly QueuedProposal[]): Uint8Array {
    const id = ++this.counter;
    const context = new Uint8Array(contextBytes);
    context.set(this.prefix);
    context.set(u64Bytes(id), prefixBytes);
    this.waiting.set(id, proposals);
    return context;
  }

  /** Answers what waits under this context, if it is one of ours and still waits. Returns when it was begun. */
  resolve(context: Uint8Array, outcome: ProposalResult | RaftctlError): number | undefined {
    return this.resolveEach(context, () => outcome);
  }

  /** The same for proposals that share an entry, each with its own outcome. */
  resolveEach(context: Uint8Array, outcomeAt: OutcomeAt): number | undefined {
    const id = this.idOf(context);
    const proposals = id === undefined ? undefined : this.waiting.get(id);
    if (id === undefined || proposals === undefined) return undefined;
    this.waiting.delete(id);
    tell(proposals, outcomeAt);
    return proposals[0]?.startedMs;
  }

  /** Ends all waits with an error. */
  failAll(reason: RaftctlError): void {
    const all = [...this.waiting.values()];
    this.waiting.clear();
    for (const proposals of all) tell(proposals, () => reason);
  }

  /** Undefined for a context that is not of this process. */
  private idOf(context: Uint8Array): number | undefined {
    if (context.length !== contextBytes) return undefined;
    for (let i = 0; i < prefixBytes; i++) if (context[i] !== this.prefix[i]) return undefined;
    return readU64(context, prefixBytes);
  }
}

/** Tells those who wait what has become of their proposals. */
export function tell(proposals: readonly QueuedProposal[], outcomeAt: OutcomeAt): void {
  let at = 0;
  for (const { onOutcome, position } of proposals) onOutcome(outcomeAt(at++), position);
}

/** Bytes of the payloads that share an entry: a turn applies whole entries, and messages and ticks wait meanwhile. */
const BATCH_BYTES_MAX = 128 * 1024;

const NOTHING = new Uint8Array();
/** Field numbers with wire types: of a Command's payload, and of what is in a CommandBatch. */
const Tag = { payload: 0x1a, kind: 0x08, payloads: 0x12 } as const;

/**
 * How many of the proposals from this position on can share an entry: those of one kind whose sessions count on from one another, or that have none.
 * @param payloadBytesMax of one proposal
 */
export function batchLength(proposals: readonly Proposal[], start: number, payloadBytesMax: number): number {
  const first = proposals[start];
  if (first === undefined || !mayShare(first)) return 1;
  const bytesMax = Math.min(BATCH_BYTES_MAX, payloadBytesMax);
  const end = Math.min(proposals.length, start + SESSION_RESULTS_MAX);
  let bytes = first.payload.length;
  for (let position = start + 1; position < end; position++) {
    const next = proposals[position];
    bytes += next?.payload.length ?? 0;
    if (next === undefined || bytes > bytesMax || !isNext(first, next, position - start)) return position - start;
  }
  return end - start;
}

/** A batch of another kind would stop every replica, and one whose first session is refused would take the others with it. */
function mayShare({ kind, session }: Proposal): boolean {
  const isOfMachine = kind === CommandKind.MACHINE || kind === CommandKind.RAW;
  return isOfMachine && (session === undefined || sessionProblem(session) === undefined);
}

/** Whether a proposal may stand so far behind another one in an entry, which has the session of that one alone. */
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

/** Data of the entry of these proposals, each payload copied once: a Command, and where they are several a CommandBatch in it. */
export function encodeCommands(proposals: readonly Proposal[]): Uint8Array {
  const [first] = proposals;
  assert(first !== undefined, 'an entry is for a proposal');
  if (proposals.length === 1) return encode(Command, first, entryMemory);
  const { kind, session } = first;
  const head = encode(Command, { kind: CommandKind.BATCH, session, payload: NOTHING });
  let batchBytes = 2;
  for (const { payload } of proposals) batchBytes += fieldBytes(payload.length);
  const data = entryMemory.take(head.length + fieldBytes(batchBytes));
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
