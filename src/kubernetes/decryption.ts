/** Decrypts values with the API server's keys. */
import { createDecipheriv } from 'node:crypto';
import { xsalsa20poly1305 } from '@noble/ciphers/salsa.js';
import type { Encryption } from './encryption.js';

/** By label. Two resources may each have a key of the same name. */
export type EncryptionKeys = ReadonlyMap<string, readonly Buffer[]>;

type Cipher = (secret: Buffer, data: Uint8Array, storageKey: string) => Uint8Array;

const ciphers: ReadonlyMap<string, Cipher> = new Map(
  Object.entries({
    aescbc(secret, data) {
      const cipher = createDecipheriv(`aes-${secret.length * 8}-cbc`, secret, data.subarray(0, 16));
      return Buffer.concat([cipher.update(data.subarray(16)), cipher.final()]);
    },
    // The tag also covers the key under which the value is stored.
    aesgcm(secret, data, storageKey) {
      const name = `aes-${secret.length * 8}-gcm` as 'aes-256-gcm';
      const cipher = createDecipheriv(name, secret, data.subarray(0, 12), { authTagLength: 16 });
      cipher.setAAD(Buffer.from(storageKey)).setAuthTag(data.subarray(-16));
      return Buffer.concat([cipher.update(data.subarray(12, -16)), cipher.final()]);
    },
    secretbox: (secret, data) => xsalsa20poly1305(secret, data.subarray(0, 24)).decrypt(data.subarray(24)),
  } satisfies Record<string, Cipher>),
);

export function canDecrypt({ provider }: Encryption): boolean {
  return ciphers.has(provider);
}

/**
 * Tries each key whose name the value begins with, as the API server does. A key that fails gives undefined.
 * CBC has no tag, so a wrong key can give bytes too.
 */
export function* decrypted(storageKey: string, value: Uint8Array, { provider }: Encryption, keys: EncryptionKeys) {
  for (const [label, secrets] of keys) {
    const prefix = Buffer.from(`k8s:enc:${label.replace(':', ':v1:')}:`);
    if (!prefix.equals(value.subarray(0, prefix.length))) continue;
    for (const secret of secrets) {
      try {
        yield { label, plain: ciphers.get(provider)!(secret, value.subarray(prefix.length), storageKey) };
      } catch {
        yield { label, plain: undefined };
      }
    }
  }
}
