/** The verdict of `kv usage --require-encryption`. */
import { RaftctlError } from '../../base/errors.js';
import { counted } from '../../base/words.js';
import type { StoredUsage } from '../../clusters/keys/usage/measure.js';
import { encryptionSteps } from '../../kubernetes/census.js';

/** Undefined if no plain Secret was found. The hint has the steps that remain, and always ends with the defragmentation. */
export function plainSecretsError({ kubernetes, remains }: StoredUsage, prefix: string): RaftctlError | undefined {
  const plain = kubernetes?.secrets.find(({ encryptionKey }) => encryptionKey === null);
  const { secrets = 0, oldRevisions = 0 } = plain ?? {};
  const { secrets: freed = 0, pieces = 0 } = remains ?? {};
  if (secrets + oldRevisions + freed + pieces === 0) {
    if (kubernetes !== null && (prefix === '' || kubernetes.secrets.length > 0)) return undefined;
    const wanted = kubernetes === null ? 'an object of Kubernetes' : 'a Secret under this prefix';
    return new RaftctlError('E_NOT_FOUND', `no key holds ${wanted}, so nothing is checked`);
  }
  const found = [
    secrets > 0 && counted(secrets, 'Secret'),
    oldRevisions > 0 && `${counted(oldRevisions, 'old revision')} of Secrets`,
    freed > 0 && `${counted(freed, 'Secret')} in free pages`,
    pieces > 0 && `${counted(pieces, 'piece')} of Secrets in free pages`,
  ];
  const { rewrite, compact, defragment } = encryptionSteps;
  const steps = [
    secrets > 0 && `with an EncryptionConfiguration, run: ${rewrite}`,
    secrets + oldRevisions > 0 && compact,
    `clear the free pages: ${defragment}`,
  ];
  return new RaftctlError('E_UNHEALTHY', `not encrypted: ${found.filter(Boolean).join(' and ')}`, {
    facts: ['the backups from before the last step keep them'],
    hint: steps.filter(Boolean).join('; then '),
  });
}
