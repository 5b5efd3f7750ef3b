import * as etcd from '../../src/gen/etcdserverpb/etcd.js';
import { GetRequest, KvServiceService, PutRequest } from '../../src/gen/raftctl/v1/kv.js';
import { Consistency } from '../../src/gen/raftctl/v1/proposal.js';

/** The system under test. */
export type System = 'raftctl' | 'etcd';

/** Reads are linearizable or local. */
type CallKind = 'write' | 'read' | 'read-local';

/** How one kind of call is made to one system. */
export interface CallForm {
  readonly path: string;
  readonly message: (key: string, value: string) => Uint8Array;
}

/** A write of raftctl. */
export const put: CallForm = {
  path: KvServiceService.put.path,
  message: (key, value) => PutRequest.encode({ key, value, session: undefined, omitPrev: true }).finish(),
};
const get = (consistency: Consistency): CallForm => ({
  path: KvServiceService.get.path,
  message: (key) => GetRequest.encode({ key, consistency }).finish(),
});
const range = (serializable: boolean): CallForm => ({
  path: etcd.KVService.range.path,
  message: (key) =>
    etcd.RangeRequest.encode(etcd.RangeRequest.create({ key: Buffer.from(key), serializable })).finish(),
});

/** The same calls in both systems. */
export const callForms: Readonly<Record<System, Record<CallKind, CallForm>>> = {
  raftctl: {
    write: put,
    read: get(Consistency.LINEARIZABLE),
    'read-local': get(Consistency.LOCAL),
  },
  etcd: {
    write: {
      path: etcd.KVService.put.path,
      message: (key, value) =>
        etcd.PutRequest.encode(etcd.PutRequest.create({ key: Buffer.from(key), value: Buffer.from(value) })).finish(),
    },
    read: range(false),
    'read-local': range(true),
  },
};

/** All keys have the same length. */
export function keyOf(number: number): string {
  return `key-${String(number).padStart(8, '0')}`;
}

/** A JSON string of the given size, at least 2 bytes. */
export function valueText(bytes: number): string {
  return JSON.stringify('x'.repeat(Math.max(0, bytes - 2)));
}
