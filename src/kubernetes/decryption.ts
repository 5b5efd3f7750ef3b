/** Reads the API server's `EncryptionConfiguration`, and decrypts values with its keys. */
import { createDecipheriv } from 'node:crypto';
import { xsalsa20poly1305 } from '@noble/ciphers/salsa.js';
import { isMapping, readYaml } from '../input/yaml-file.js';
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

/** The results of all keys that may fit. CBC has no tag, so a wrong key can give bytes too. */
export function* decrypted(storageKey: string, value: Uint8Array, encryption: Encryption, keys: EncryptionKeys) {
  for (const secret of keys.get(encryption.label) ?? []) {
    try {
      yield ciphers.get(encryption.provider)!(secret, value.subarray(encryption.prefix.length), storageKey);
    } catch {
      // The next key of this name may fit.
    }
  }
}

/** No error shows a secret. @throws RaftctlError E_USAGE */
export async function readEncryptionFile(path: string): Promise<EncryptionKeys> {
  const hint = "name the file of the API server's encryption-provider-config";
  const { value, refuse } = await readYaml(path, { wanted: { name: 'an EncryptionConfiguration' }, hint });
  const resources = isMapping(value) && value['kind'] === 'EncryptionConfiguration' ? value['resources'] : undefined;
  if (!Array.isArray(resources)) return refuse([], 'it is not an EncryptionConfiguration with resources');
  const listIn = (parent: unknown, field: string) => {
    const list = isMapping(parent) ? parent[field] : undefined;
    return Array.isArray(list) ? list.filter(isMapping) : [];
  };
  const keys = new Map<string, Buffer[]>();
  for (const [at, resource] of resources.entries()) {
    for (const [provider, settings] of listIn(resource, 'providers').flatMap(Object.entries)) {
      for (const { name, secret } of ciphers.has(provider) ? listIn(settings, 'keys') : []) {
        const bytes = Buffer.from(String(secret), 'base64');
        if (![16, 24, 32].includes(bytes.length))
          refuse(['resources', at], `the secret of ${provider}:${name} is not 16, 24 or 32 bytes in base64`);
        keys.getOrInsert(`${provider}:${name}`, []).push(bytes);
      }
    }
  }
  return keys;
}
