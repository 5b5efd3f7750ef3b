/** Questions about the keys that Kubernetes has in a cluster. */
import { optional } from '../../base/errors.js';
import { counted } from '../../base/words.js';
import type { KvKeys } from '../../client/index.js';
import { Census, encryptionSteps } from '../../kubernetes/census.js';
import type { Encryption } from '../../kubernetes/encryption.js';
import { placeOf, ROOTS } from '../../kubernetes/keys.js';
import type { Finding, NotChecked } from '../../model/observation.js';
import { toRange } from '../../rpc/keys/messages.js';
import { bytesOf, KeyPager } from './key-pager.js';
import type { Keys } from './keys.js';

/** The roots of Kubernetes that a key or a range reaches into. */
export function rootsReachedBy(keys: KvKeys): string[] {
  const { key, rangeEnd } = toRange(keys);
  const isOpen = rangeEnd.length === 1 && rangeEnd[0] === 0;
  return ROOTS.filter((prefix) => {
    const root = toRange({ prefix });
    if (Buffer.compare(key, root.rangeEnd) >= 0) return false;
    return rangeEnd.length === 0
      ? Buffer.compare(key, root.key) >= 0
      : isOpen || Buffer.compare(rangeEnd, root.key) > 0;
  });
}

/**
 * Whether a live value shows that the API server still has an encryption key. It looks among the objects of the same
 * resource, because each resource may have its own keys.
 */
export async function isKeyInUse(keys: Keys, key: string | Uint8Array, { prefix }: Encryption): Promise<boolean> {
  const range = toRange({ prefix: placeOf(key)?.prefix ?? key });
  for await (const { kvs } of pagerOf(keys).pages(range)) {
    if (kvs.some(({ value }) => Buffer.compare(value.subarray(0, prefix.length), prefix) === 0)) return true;
  }
  return false;
}

const pagerOf = (keys: Keys) => new KeyPager((...page) => keys.range(...page));

/** A diagnosis must not add much load. */
const DIAGNOSIS_SECRET_BYTES_MAX = 64 * 1024 * 1024;
const countCommand = (root: string) => `raftctl kv usage --prefix ${root}secrets/`;

/** For `doctor`. A cluster whose keys cannot be read is not known to serve Kubernetes, and gets no line. */
export async function checkSecrets(keys: Keys): Promise<{ findings: Finding[]; notChecked: NotChecked[] }> {
  for (const root of ROOTS) {
    const census = new Census();
    const reason = await readSecrets(keys, root, census);
    const counts = census.result()?.secrets;
    if (counts === undefined && reason !== undefined) break;
    if (counts === undefined) continue;
    const notChecked = reason === undefined ? [] : [{ check: 'the encryption of all Secrets', reason }];
    const plain = counts.find(({ encryptionKey }) => encryptionKey === null)?.secrets ?? 0;
    if (plain === 0) return { findings: [], notChecked };
    const total = counts.reduce((sum, { secrets }) => sum + secrets, 0);
    const finding: Finding = {
      id: 'plain-secrets',
      code: 'W_PLAIN_SECRETS',
      severity: 'warning',
      what: `${plain} of ${counted(total, 'Secret')} of Kubernetes ${plain === 1 ? 'is' : 'are'} not encrypted`,
      evidence: ['each backup and each data directory shows their values'],
      next: [
        ...(plain === total ? ['give the API servers an EncryptionConfiguration'] : []),
        ...Object.values(encryptionSteps),
      ],
    };
    return { findings: [finding], notChecked };
  }
  return { findings: [], notChecked: [] };
}

/** Returns why it has not read all. */
async function readSecrets(keys: Keys, root: string, census: Census): Promise<string | undefined> {
  const pages = pagerOf(keys).pages({ ...toRange({ prefix: `${root}secrets/` }), consistency: 'local' });
  for (let bytes = 0; bytes < DIAGNOSIS_SECRET_BYTES_MAX;) {
    const step = await optional(pages.next());
    if (step === undefined) return `a read failed; try: ${countCommand(root)}`;
    if (step.done) return undefined;
    for (const pair of step.value.kvs) {
      census.add(pair, { keys: 1, liveBytes: 0, oldRevisions: 0, historyBytes: 0 });
      bytes += bytesOf(pair);
    }
  }
  return `they are too large; for all: ${countCommand(root)}`;
}
