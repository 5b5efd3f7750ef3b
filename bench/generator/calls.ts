import { GetRequest, KvServiceService, PutRequest } from '../../src/gen/raftctl/v1/kv.js';
import { Consistency } from '../../src/gen/raftctl/v1/proposal.js';
import { etcdPaths, putRequest, rangeRequest } from '../clusters/etcd-messages.js';
import type { System } from '../clusters/measured-cluster.js';

/** The kind of request. Reads are linearizable, lease-based or local. */
export const callKinds = ['write', 'read', 'read-lease', 'read-local'] as const;
export type CallKind = (typeof callKinds)[number];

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
  path: etcdPaths.range,
  message: (key) => rangeRequest(key, serializable),
});

/** The calls that each system has: etcd has no reads within a lease. */
export const callForms: Readonly<Record<System, Partial<Record<CallKind, CallForm>>>> = {
  raftctl: {
    write: put,
    read: get(Consistency.LINEARIZABLE),
    'read-lease': get(Consistency.LEASE),
    'read-local': get(Consistency.LOCAL),
  },
  etcd: {
    write: { path: etcdPaths.put, message: putRequest },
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
