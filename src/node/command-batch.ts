import { assert } from '../base/assert.js';
import { Command, CommandKind } from '../gen/raftctl/v1/proposal.js';
import { encode, entryMemory, fieldBytes, writeFieldHead } from '../wire/index.js';
import type { Proposal } from './api.js';
import { SESSION_RESULTS_MAX, sessionProblem } from './state/sessions.js';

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
