/** Values that a real API server 1.34 has stored, and the objects that it has sent for them. The campaign records them. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { checkout } from '../harness/environment.js';

export const recordedFile = join(checkout, 'test/kubernetes/recorded.json.gz');

export function readRecorded() {
  const { pairs, served } = JSON.parse(gunzipSync(readFileSync(recordedFile)).toString()) as {
    pairs: { key: string; value: string; version: number }[];
    served: { kind: string; metadata: { uid: string } }[];
  };
  return { pairs: pairs.map((pair) => ({ ...pair, value: Buffer.from(pair.value, 'base64') })), served };
}

/** The `EncryptionConfiguration` of those values. @param writer the provider that encrypts new Secrets */
export function encryptionFile(writer = 'aescbc'): string {
  const names = [...new Set([writer, 'aescbc', 'aesgcm', 'secretbox'])];
  const providers = names.map((name) => ({
    [name]: { keys: [{ name: 'first', secret: btoa(name.padEnd(32, '.')) }] },
  }));
  const resources = [{ resources: ['secrets'], providers: [...providers, { identity: {} }] }];
  return JSON.stringify({ apiVersion: 'apiserver.config.k8s.io/v1', kind: 'EncryptionConfiguration', resources });
}
