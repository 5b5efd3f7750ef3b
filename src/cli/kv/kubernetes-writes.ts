/** The warnings before a `kv` command changes the keys of Kubernetes. */
import { orError, RaftctlError } from '../../base/errors.js';
import { counted } from '../../base/words.js';
import type { KvKeys } from '../../client/index.js';
import type { Keys } from '../../clusters/keys/keys.js';
import { isKeyInUse, rootsReachedBy } from '../../clusters/keys/kubernetes.js';
import { encryptionOf } from '../../kubernetes/encryption.js';
import type { Warning } from '../../output/result.js';

/** The keys that a command may change, and the value that it may store there. */
export type Write = KvKeys & { readonly value?: string | Uint8Array };

const advice =
  "a direct write skips the API server's checks, and one value that it cannot read breaks every list of that resource; " +
  'use kubectl, and to get an object back: raftctl kv get KEY --snapshot FILE --manifest | kubectl apply -f -';

/** Empty unless a write reaches the keys of Kubernetes, and the cluster has such keys. */
export async function kubernetesWarnings(keys: Keys, writes: readonly Write[]): Promise<Warning[]> {
  const reaching = writes.filter((write) => rootsReachedBy(write).length > 0);
  const facts: string[] = [];
  for (const prefix of new Set(reaching.flatMap(rootsReachedBy))) {
    const count = await unlessDenied(keys.count({ prefix }));
    if (count === undefined) facts.push(`may have keys under ${prefix}`);
    else if (count > 0) facts.push(`has ${counted(count, 'key')} under ${prefix}`);
  }
  if (facts.length === 0) return [];
  const warnings: Warning[] = [{ code: 'W_KUBERNETES', message: `Kubernetes ${facts.join(' and ')}: ${advice}` }];
  const seen = new Set<string>();
  for (const write of reaching) {
    const encryption = write.value === undefined ? undefined : encryptionOf(Buffer.from(write.value));
    if (encryption === undefined || !('key' in write) || seen.has(encryption.label)) continue;
    if (await unlessDenied(isKeyInUse(keys, write.key, encryption))) continue;
    seen.add(encryption.label);
    const harm = 'if the API server has lost that key, it cannot list the resource, and does not become ready';
    const message = `the value is encrypted with ${encryption.label}, which no live value of its resource is known to use; ${harm}`;
    warnings.push({ code: 'W_ENCRYPTION_KEY', message });
  }
  return warnings;
}

/** A user may have the right to write one key, and none to read the others. */
async function unlessDenied<Answer>(request: Promise<Answer>): Promise<Answer | undefined> {
  const answer = await orError(request);
  if (!(answer instanceof RaftctlError)) return answer;
  if (answer.code === 'E_PERMISSION') return undefined;
  throw answer;
}
