import {
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  type RequestOp,
  TxnRequest,
} from '../../../src/gen/etcdserverpb/etcd.js';
import { KvCommand, type KvResult } from '../../../src/gen/raftctl/v1/kv.js';
import {
  answerRange,
  answerTxn,
  checkTxn,
  isSwept,
  KvError,
  readRevisions,
  type Sliced,
} from '../../../src/kv/machine/index.js';
import { Kv } from './kv-client.js';

/** Each character is one byte, so texts sort like keys. */
export const bytes = (text: string) => Buffer.from(text, 'latin1');
export const text = (data: Uint8Array) => Buffer.from(data).toString('latin1');
export const everything = RangeRequest.create({ key: bytes('\0'), rangeEnd: bytes('\0') });

export const put = (key: string, value = '', more: Partial<PutRequest> = {}): RequestOp => ({
  request: {
    $case: 'requestPut',
    value: PutRequest.create({ key: bytes(key), value: bytes(value), prevKv: true, ...more }),
  },
});
export const remove = (key: string, end = ''): RequestOp => ({
  request: {
    $case: 'requestDeleteRange',
    value: DeleteRangeRequest.create({ key: bytes(key), rangeEnd: bytes(end), prevKv: true }),
  },
});
export const range = (key: string, end = ''): RequestOp => ({
  request: { $case: 'requestRange', value: RangeRequest.create({ key: bytes(key), rangeEnd: bytes(end) }) },
});
export const nested = (request: Partial<TxnRequest>): RequestOp => ({
  request: { $case: 'requestTxn', value: TxnRequest.create(request) },
});
export const txnCommand = (request: Partial<TxnRequest>): KvCommand['op'] => ({
  $case: 'txn',
  value: TxnRequest.encode(TxnRequest.create(request)).finish(),
});

/** Runs the remaining slices. */
export function finish<Result>(work: Sliced<Result>): Result {
  for (let step = work.next(); ; step = work.next()) if (step.done) return step.value;
}

/** One replica of the kv machine, called with etcd's requests. Refusals are thrown. */
export class Replica extends Kv {
  get revision(): number {
    return readRevisions(this.keyspace).revision;
  }

  command(op: KvCommand['op']): KvResult {
    const result = this.applyBytes(KvCommand.encode({ op }).finish());
    if (result.refusal !== undefined) throw new KvError(result.refusal);
    return result;
  }

  txn(...success: RequestOp[]) {
    return this.request({ success });
  }

  request(fields: Partial<TxnRequest>) {
    const request = TxnRequest.create(fields);
    checkTxn(request);
    const { revision = 0, txn } = this.command(txnCommand(request));
    return finish(answerTxn(this.keyspace, request, revision, txn!));
  }

  range(fields: Partial<RangeRequest> = {}) {
    return finish(answerRange(this.keyspace, { ...everything, ...fields }));
  }

  /** Compacts and sweeps. Returns the number of sweep commands. */
  compact(value: number): number {
    this.command({ $case: 'compact', value });
    let steps = 0;
    for (; !isSwept(readRevisions(this.keyspace), value); steps++) this.command({ $case: 'sweep', value });
    return steps;
  }
}
