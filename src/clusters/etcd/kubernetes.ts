/** Recognises the data of Kubernetes, which keeps caches by revision and compacts its own history. */
import { KVService, RangeRequest } from '../../gen/wide/etcdserverpb/etcd.js';
import { NeededKeys } from '../../kubernetes/encryption.js';
import { ROOTS } from '../../kubernetes/keys.js';
import type { KeyPair } from '../../snapshots/key-file.js';
import type { EtcdConnection, Receiver } from './connection.js';
import { allMarks, type Distribution, distributionWith } from './distributions.js';

/** The key in which the API server notes its compactions under any prefix, and the usual prefixes. */
const prefixes = ['compact_rev_key', ...ROOTS].map((text) => Buffer.from(text));

/** Whether a member has such a key. Needs no quorum. @throws RaftctlError if the caller may not read the keys */
export async function servesKubernetes(connection: EtcdConnection, to: Receiver): Promise<boolean> {
  for (const prefix of prefixes) if (await hasPrefix(connection, to, prefix)) return true;
  return false;
}

/** The distribution whose keys a member has. @throws as `servesKubernetes` */
export async function servedDistribution(connection: EtcdConnection, to: Receiver): Promise<Distribution | undefined> {
  const found = new Set<string>();
  for (const mark of allMarks) if (await hasPrefix(connection, to, Buffer.from(mark))) found.add(mark);
  return distributionWith(found);
}

async function hasPrefix(connection: EtcdConnection, to: Receiver, key: Buffer): Promise<boolean> {
  const rangeEnd = Buffer.concat([key, Buffer.of(0xff)]);
  const request = RangeRequest.create({ key, rangeEnd, countOnly: true, serializable: true });
  return (await connection.call(to, KVService.range, request)).count > 0n;
}

/** Learns from the versions in a file what a plan must know about Kubernetes. */
export class KubernetesSigns {
  hasKeys = false;
  readonly needed = new NeededKeys();
  readonly #marks = new Set<string>();

  add(version: KeyPair): void {
    this.hasKeys ||= prefixes.some((prefix) => prefix.equals(version.key.subarray(0, prefix.length)));
    this.needed.add(version);
    const { key } = version;
    for (const [mark, bytes] of markBytes) {
      if (key[bytes.length - 1] === bytes.at(-1) && bytes.equals(key.subarray(0, bytes.length))) this.#marks.add(mark);
    }
  }

  get distribution(): Distribution | undefined {
    return distributionWith(this.#marks);
  }
}

const markBytes = allMarks.map((mark) => [mark, Buffer.from(mark)] as const);
