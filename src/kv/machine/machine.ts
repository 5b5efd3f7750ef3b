import { assert } from '../../base/assert.js';
import { KV_COMMAND_KEYS_BASIC_MAX, KV_COMMAND_KEYS_MAX, KV_KEY_BYTES_MAX, keyProblem } from '../../base/kv-limits.js';
import { type RequestOp, TxnRequest } from '../../gen/etcdserverpb/etcd.js';
import {
  KvAnswer,
  KvCommand,
  type KvExpectation,
  KvRefusal,
  KvResult,
  type KvRevoke,
  KvTxnOutcome,
} from '../../gen/raftctl/v1/kv.js';
import type { KvVersion } from '../../gen/raftctl/v1/store.js';
import type {
  AppliedCommand,
  SizeEstimate,
  Slice,
  Slicing,
  StateMachine,
  StateTxn,
  StateView,
  Steps,
} from '../../node/ports.js';
import { describeBytes, oneLine, quoted } from '../../state-machine/describe-bytes.js';
import { encode, SharingReader, tryDecode } from '../../wire/index.js';
import { compact, skipKvRevisions, sweep } from './compaction.js';
import { KeyEstimate, TXN_TAG } from './estimate.js';
import { answerQuery, readPair, withoutValue } from './pairs.js';
import { NO_BYTES, NO_LEASE, readChange, readRevisions, readVersion } from './records.js';
import { KvError } from './refusals.js';
import { checkTxn, hasOperation } from './requests.js';
import { retain } from './retention.js';
import { type Paused, Work } from './slices.js';
import { TxnPlan } from './txn.js';
import { Writer } from './writer.js';

type Operation = KvCommand['op'];
type KeyOperation = Extract<Operation, { $case: 'put' | 'delete' | 'compareAndSet' }>;

/**
 * A key-value store with etcd's data model: revisions, history, leases and transactions. It has no clock: expiries and
 * compactions are commands.
 *
 * Commands are `KvCommand`, results `KvResult`, queries `KvQuery`, answers `KvAnswer`. Raw proposals have no effect.
 */
export class KvMachine implements StateMachine {
  readonly name = 'kv';

  apply(txn: StateTxn, command: AppliedCommand): Uint8Array {
    const step = this.applyInSlices(txn, command, { slice: { workLeft: Infinity }, isLarge: false }).next();
    assert(step.done === true, 'an endless slice needs no pause');
    return step.value;
  }

  *applyInSlices(txn: StateTxn, command: AppliedCommand, { slice, isLarge, progress }: Slicing): Steps<Uint8Array> {
    if (command.kind === 'raw') return NO_BYTES;
    const begun = progress && KvTxnOutcome.decode(progress);
    if (begun === undefined && slice.workLeft <= 0) yield;
    const changes = begun?.changes.reduce((sum, count) => sum + count, 0);
    const writer = new Writer(txn, command.index, changes);
    const keysMax = isLarge ? KV_COMMAND_KEYS_MAX : KV_COMMAND_KEYS_BASIC_MAX;
    try {
      const result = yield* run({ writer, slice, keysMax, begun }, command);
      writer.finish();
      return encode(KvResult, result);
    } catch (thrown) {
      if (!(thrown instanceof KvError)) throw thrown;
      return encode(KvResult, { applied: false, version: 0, refusal: thrown.refusal });
    }
  }

  estimate(view: StateView, putsAhead: number): SizeEstimate {
    return new KeyEstimate(view, putsAhead);
  }

  mayReturnMuch(payload: Uint8Array, view: StateView | undefined, bytesMax: number): boolean {
    if (payload[0] === TXN_TAG) return false;
    const op = tryDecode(KvCommand, new SharingReader(payload))?.op;
    if (op?.$case !== 'put' && op?.$case !== 'delete' && op?.$case !== 'compareAndSet') return false;
    if (op.$case === 'put' && op.value.omitPrev) return false;
    const key = Buffer.from(op.value.key);
    return (
      view === undefined || (key.length <= KV_KEY_BYTES_MAX && (readVersion(view, key)?.valueBytes ?? 0) > bytesMax)
    );
  }

  jumpTo(txn: StateTxn, revision: number): void {
    const count = revision - readRevisions(txn).revision;
    if (count > 0) skipKvRevisions(txn, count);
  }

  freesSpace(payload: Uint8Array): boolean {
    const op = tryDecode(KvCommand, payload)?.op;
    if (op?.$case !== 'txn') return ['delete', 'revoke', 'compact', 'retain', 'sweep'].includes(op?.$case ?? '');
    const request = validTxn(op.value);
    return request !== undefined && !hasOperation(request, 'requestPut');
  }

  shorten(result: Uint8Array): Uint8Array {
    const { prev, ...outcome } = KvResult.decode(result);
    return encode(KvResult, { ...outcome, prev: prev && withoutValue(prev) });
  }

  read(view: StateView, query: Uint8Array): Uint8Array {
    return encode(KvAnswer, answerQuery(view, query));
  }

  describe(kind: 'machine' | 'raw', payload: Uint8Array): string {
    if (kind === 'raw') return `raw ${describeBytes(payload)}`;
    return describeCommand(tryDecode(KvCommand, payload)?.op) ?? `unknown kv command, ${describeBytes(payload)}`;
  }
}

/** The context of one command. */
interface Job {
  readonly writer: Writer;
  readonly slice: Slice;
  readonly keysMax: number;
  /** The outcome so far, if an earlier process has begun to write the command. */
  readonly begun: KvTxnOutcome | undefined;
}

function* run(job: Job, { payload, resultBytesMax }: AppliedCommand): Steps<KvResult> {
  const { writer, slice } = job;
  const command = new SharingReader(payload);
  const op = tryDecode(KvCommand, command)?.op;
  if (op === undefined) throw new KvError(KvRefusal.MALFORMED);
  switch (op.$case) {
    case 'txn':
      return yield* runTxn(job, op.value);
    case 'grant':
      writer.grant(op.value);
      break;
    case 'revoke':
      yield* runRevoke(job, op.value);
      break;
    case 'compact':
      compact(writer.txn, op.value);
      break;
    case 'retain':
      retain(writer.txn, op.value);
      break;
    case 'sweep':
      slice.workLeft -= sweep(writer.txn, op.value) * Work.write;
      break;
    default:
      return runOnKey(writer, op, command, resultBytesMax);
  }
  return { applied: true, version: 0, revision: writer.revision };
}

function* runTxn(job: Job, bytes: Uint8Array): Steps<KvResult> {
  const { writer, slice, keysMax, begun } = job;
  const request = validTxn(bytes);
  if (request === undefined) throw new KvError(KvRefusal.MALFORMED);
  const plan = new TxnPlan(writer, slice, keysMax);
  if (begun === undefined) yield* plan.decide(request);
  else plan.resume(request, begun);
  yield* write(job, plan.work, plan.write(), plan.outcome);
  return { applied: true, version: 0, revision: writer.revision, txn: plan.outcome };
}

function runRevoke(job: Job, revoke: KvRevoke): Steps<void> {
  const { writer, slice, begun: outcome = { succeeded: [], changes: [0] } } = job;
  const lease = writer.leaseOf(revoke);
  return write(job, lease.keys * Work.write, writer.revoke(lease, slice, outcome.changes), outcome);
}

/**
 * Runs the writes of a command. If they may not fit the slice, it pauses first, so that the node can hold the state
 * before them. At each later pause, the outcome so far is all that another process needs to continue.
 */
function* write({ slice, begun }: Job, work: number, writes: Paused, outcome: KvTxnOutcome): Steps<void> {
  if (begun === undefined && work > 0 && work > slice.workLeft) yield;
  for (const _ of writes) yield encode(KvTxnOutcome, outcome);
}

/** All faults count alike, because a very deep request may overflow the decoder's stack on only some replicas. */
function validTxn(bytes: Uint8Array): TxnRequest | undefined {
  try {
    const request = TxnRequest.decode(bytes);
    checkTxn(request);
    return request;
  } catch {
    return undefined;
  }
}

function runOnKey(writer: Writer, op: KeyOperation, command: SharingReader, resultBytesMax: number): KvResult {
  if (keyProblem(op.value.key) !== undefined) throw new KvError(KvRefusal.MALFORMED);
  const key = Buffer.from(op.value.key);
  const at = readVersion(writer.txn, key);
  const omitsPrev = op.$case === 'put' && op.value.omitPrev;
  const prev = at === undefined || omitsPrev ? undefined : readPair(writer.txn, { key, at }, resultBytesMax);
  if (op.$case === 'delete') {
    if (at !== undefined) writer.delete(key, at);
    return { applied: at !== undefined, prev, version: 0 };
  }
  if (op.$case === 'compareAndSet' && !matches(writer.txn, op.value.expect, at)) {
    return { applied: false, prev, version: at?.revision ?? 0 };
  }
  const { value, rawValue, ttlSeconds } = op.value;
  writer.put(key, rawValue ?? command.bytesOf(value), ttlSeconds ? writer.grantUnused(ttlSeconds) : NO_LEASE, at);
  return { applied: true, prev, version: writer.revision };
}

function matches(view: StateView, expect: KvExpectation | undefined, at: KvVersion | undefined): boolean {
  const condition = expect?.condition;
  switch (condition?.$case) {
    case 'absent':
      return condition.value === (at === undefined);
    case 'version':
      return condition.value === (at?.revision ?? 0);
    case 'value': {
      const wanted = Buffer.from(condition.value);
      return at?.valueBytes === wanted.length && wanted.equals(readChange(view, at).value);
    }
    case undefined:
      return false;
  }
}

/** The id of the lease that a command revokes, if any. */
export function revokedLease(payload: Uint8Array): string | undefined {
  const op = tryDecode(KvCommand, payload)?.op;
  return op?.$case === 'revoke' ? op.value.id : undefined;
}

function describeCommand(op: Operation): string | undefined {
  switch (op?.$case) {
    case 'put':
      return `put ${quoted(op.value.key)} = ${describeValue(op.value)}`;
    case 'delete':
      return `delete ${quoted(op.value.key)}`;
    case 'compareAndSet':
      return `cas ${quoted(op.value.key)} ${describeExpectation(op.value.expect)} -> ${describeValue(op.value)}`;
    case 'txn': {
      const request = validTxn(op.value);
      return request && describeTxn(request);
    }
    case 'grant':
      return `grant lease ${op.value.id} for ${op.value.ttlSeconds}s`;
    case 'revoke':
      return `${op.value.serial === 0 ? 'revoke' : 'expire'} lease ${op.value.id}`;
    case 'retain':
      return `keep ${op.value.historyMs / 1000}s of history`;
    case 'compact':
    case 'sweep':
      return `${op.$case} below revision ${op.value}`;
    case undefined:
      return undefined;
  }
}

function describeValue({ value, rawValue }: { value: string; rawValue?: Uint8Array | undefined }): string {
  return rawValue === undefined ? oneLine(value) : describeBytes(rawValue);
}

function describeTxn({ compare, success, failure }: TxnRequest): string {
  const first = describeOperation(success[0] ?? failure[0]);
  if (compare.length + failure.length === 0 && success.length === 1) return first;
  return `txn (${compare.length} if, ${success.length} then, ${failure.length} else): ${first}`;
}

function describeOperation({ request }: RequestOp = {}): string {
  if (request === undefined) return 'nothing';
  if (request.$case === 'requestTxn') return 'txn';
  const key = quoted(Buffer.from(request.value.key).toString());
  if (request.$case === 'requestPut') return `put ${key} = ${describeBytes(request.value.value)}`;
  const verb = request.$case === 'requestRange' ? 'get' : 'delete';
  return request.value.rangeEnd.length === 0 ? `${verb} ${key}` : `${verb} a range from ${key}`;
}

function describeExpectation(expect: KvExpectation | undefined): string {
  const condition = expect?.condition;
  switch (condition?.$case) {
    case 'absent':
      return condition.value ? 'if absent' : 'if present';
    case 'version':
      return `if version ${condition.value}`;
    case 'value':
      return `if ${oneLine(condition.value)}`;
    case undefined:
      return 'on a condition that never holds';
  }
}
