/** Recognises the data of Kubernetes, which keeps caches by revision and compacts its own history. */
import { KVService, RangeRequest } from '../../gen/wide/etcdserverpb/etcd.js';
import type { EtcdConnection, Receiver } from './connection.js';

/** The key in which the API server notes its compactions under any prefix, and the usual prefixes. */
const prefixes = ['compact_rev_key', '/registry/', '/kubernetes.io/'].map((text) => Buffer.from(text));

export function isKubernetesKey(key: Uint8Array): boolean {
  return prefixes.some((prefix) => prefix.equals(key.subarray(0, prefix.length)));
}

/** Whether a member has such a key. Needs no quorum. @throws RaftctlError if the caller may not read the keys */
export async function servesKubernetes(connection: EtcdConnection, to: Receiver): Promise<boolean> {
  for (const key of prefixes) {
    const rangeEnd = Buffer.concat([key, Buffer.of(0xff)]);
    const request = RangeRequest.create({ key, rangeEnd, countOnly: true, serializable: true });
    if ((await connection.call(to, KVService.range, request)).count > 0n) return true;
  }
  return false;
}
