/**
 * Reads the API server's encryption file by its rules. Only `apiVersion` and the names of the resources may be absent,
 * because no key depends on them. No error shows any text of the file: after a typing error, a key may stand in the
 * place of any name.
 */
import { isMapping, type Place, type Refuse, readYaml } from '../input/yaml-file.js';
import type { EncryptionKeys } from './decryption.js';

/** The version of each kind. Talos writes the older one. */
const versions = new Map<unknown, string>([
  ['EncryptionConfiguration', 'apiserver.config.k8s.io/v1'],
  ['EncryptionConfig', 'v1'],
]);
const keyBytes: Readonly<Record<string, readonly number[]>> = {
  aescbc: [16, 24, 32],
  aesgcm: [16, 24, 32],
  secretbox: [32],
};
const providers = [...Object.keys(keyBytes), 'identity', 'kms'];
const base64 = /^(?:[a-z\d+/]{4})*(?:[a-z\d+/]{2}==|[a-z\d+/]{3}=)?$/i;

/** @throws RaftctlError E_USAGE */
export async function readEncryptionFile(path: string): Promise<EncryptionKeys> {
  const hint = "name the file of the API server's encryption-provider-config";
  const wanted = { name: 'an EncryptionConfiguration' };
  const { value, refuse } = await readYaml(path, { wanted, hint, isForeign: true });
  const version = isMapping(value) ? versions.get(value['kind']) : undefined;
  if (version === undefined) return refuse([], 'it is not an EncryptionConfiguration');
  const { apiVersion, resources } = mappingAt(value, [], ['apiVersion', 'kind', 'resources'], refuse);
  if ((apiVersion ?? version) !== version) refuse(['apiVersion'], `the apiVersion of this kind is ${version}`);
  const keys = new Map<string, Buffer[]>();
  for (const [resource, at] of itemsAt(resources, ['resources'], refuse)) {
    const fields = mappingAt(resource, at, ['resources', 'providers'], refuse);
    for (const [provider, place] of itemsAt(fields['providers'], [...at, 'providers'], refuse)) {
      for (const [label, secret] of keysOf(provider, place, refuse)) keys.getOrInsert(label, []).push(secret);
    }
  }
  return keys;
}

function keysOf(value: unknown, at: Place, refuse: Refuse): [label: string, secret: Buffer][] {
  const given = Object.entries(mappingAt(value, at, providers, refuse)).filter(([, settings]) => settings !== null);
  if (given.length !== 1) refuse(at, `a provider must have exactly one of ${providers.join(', ')}`);
  const [provider, settings] = given[0]!;
  const sizes = keyBytes[provider];
  if (sizes === undefined) return [];
  const { keys } = mappingAt(settings, [...at, provider], ['keys'], refuse);
  return itemsAt(keys, [...at, provider, 'keys'], refuse).map(([key, place]) => {
    const { name, secret } = mappingAt(key, place, ['name', 'secret'], refuse);
    if (typeof name !== 'string' || name === '') refuse(place, 'a key needs a name');
    // Go's decoder skips line ends, and no other character.
    const text = typeof secret === 'string' ? secret.replaceAll(/[\r\n]/g, '') : '';
    const bytes = Buffer.from(text, 'base64');
    if (!base64.test(text) || !sizes.includes(bytes.length))
      refuse(
        [...place, 'secret'],
        `a secret of ${provider} must be ${sizes.join(', ').replace(/, (?=\d+$)/, ' or ')} bytes in base64`,
      );
    return [`${provider}:${name}`, bytes];
  });
}

function mappingAt(value: unknown, place: Place, known: readonly string[], refuse: Refuse) {
  const rule = `expected only the fields ${known.join(', ')}`;
  if (!isMapping(value)) return refuse(place, rule);
  const extra = Object.keys(value).find((name) => !known.includes(name));
  return extra === undefined ? value : refuse([...place, extra], rule);
}

function itemsAt(list: unknown, place: Place, refuse: Refuse): [item: unknown, place: Place][] {
  if (!Array.isArray(list) || list.length === 0) return refuse(place, `expected a list of ${place.at(-1)}`);
  return list.map((item, at) => [item, [...place, at]]);
}
