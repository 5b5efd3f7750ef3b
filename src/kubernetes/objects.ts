/** Turns a stored value into the object that it holds. */
import { isDeeperThan, isMapping } from '../input/yaml-file.js';
import { canDecrypt, decrypted, type EncryptionKeys } from './decryption.js';
import { encryptionOf } from './encryption.js';
import { decodeEnvelope, type Json, type JsonObject, parseJson, type UnknownField } from './protobuf.js';
import { tableVersion } from './type-table.js';

export interface Decoded {
  readonly object: JsonObject;
  readonly unknownFields: readonly UnknownField[];
  readonly wasEncrypted: boolean;
}

export interface Unreadable {
  /** A clause that many objects may share: `the encryption key aescbc:key1 is needed`. */
  readonly problem: string;
  /** The API server's encryption file would help. */
  readonly needsKey?: true;
}

const MAGIC = Buffer.from('k8s\0');
/** Deeper JSON could overflow the stack of the code that prints or compares it. */
const LEVELS_MAX = 200;

/** Never throws. @param key in the store, because some ciphers bind a value to it */
export function readObject(key: string, value: Uint8Array, keys: EncryptionKeys): Decoded | Unreadable {
  const encryption = encryptionOf(value);
  if (encryption === undefined) return decode(value, false) ?? { problem: 'the value is not an object of Kubernetes' };
  const { label } = encryption;
  if (!canDecrypt(encryption)) return { problem: `only the API server can decrypt with ${label}` };
  if (!keys.has(label)) return { problem: `the encryption key ${label} is needed`, needsKey: true };
  for (const plain of decrypted(key, value, encryption, keys)) {
    const decoded = decode(plain, true);
    if (decoded !== undefined) return decoded;
  }
  return { problem: `the given key ${label} does not decrypt the value`, needsKey: true };
}

/** Undefined if the bytes are neither protobuf nor JSON of an object. */
function decode(bytes: Uint8Array, wasEncrypted: boolean): Decoded | Unreadable | undefined {
  let found: { object: Json | undefined; type?: string; unknownFields: UnknownField[] };
  try {
    found = MAGIC.equals(bytes.subarray(0, MAGIC.length))
      ? decodeEnvelope(bytes.subarray(MAGIC.length))
      : { object: parseJson(Buffer.from(bytes).toString()), unknownFields: [] };
  } catch {
    return undefined;
  }
  const { object, type, unknownFields } = found;
  if (object === undefined) return { problem: `the kind ${type} is not in Kubernetes ${tableVersion}` };
  if (!isObject(object) || typeof object['kind'] !== 'string' || typeof object['apiVersion'] !== 'string')
    return undefined;
  if (isDeeperThan(LEVELS_MAX, object)) return { problem: `the object has over ${LEVELS_MAX} levels` };
  if (object['apiVersion'] === 'apiextensions.k8s.io/v1beta1') upgradeDefinition(object);
  return { object, unknownFields, wasEncrypted };
}

/** The API server stores a CustomResourceDefinition in a version that it no longer serves. This converts it to v1. */
function upgradeDefinition(definition: JsonObject): void {
  const {
    version: _,
    validation: schema,
    subresources,
    additionalPrinterColumns,
    selectableFields,
    preserveUnknownFields,
    ...spec
  } = partOf(definition, 'spec');
  const objectsIn = (list: Json | undefined) => (Array.isArray(list) ? list.filter(isObject) : undefined);
  const defined = (object: JsonObject) =>
    Object.fromEntries(Object.entries(object).filter(([, value]) => value !== undefined));
  // v1beta1 has at the top what all versions share.
  spec['versions'] = objectsIn(spec['versions'])?.map((own) => {
    const version: JsonObject = { schema, subresources, additionalPrinterColumns, selectableFields, ...own };
    const columns = objectsIn(version['additionalPrinterColumns'])?.map(({ JSONPath: jsonPath, ...column }) =>
      defined({ ...column, jsonPath }),
    );
    return defined({ ...version, additionalPrinterColumns: columns });
  });
  const { webhookClientConfig: clientConfig, conversionReviewVersions, ...conversion } = partOf(spec, 'conversion');
  if (clientConfig !== undefined)
    spec['conversion'] = { ...conversion, webhook: defined({ clientConfig, conversionReviewVersions }) };
  definition['apiVersion'] = 'apiextensions.k8s.io/v1';
  definition['spec'] = defined({ ...spec, preserveUnknownFields: preserveUnknownFields || undefined });
}

export function isObject(value: Json | undefined): value is JsonObject {
  return isMapping(value);
}

/** The object at a path of fields, or an empty one. */
export function partOf(object: JsonObject, ...path: readonly string[]): JsonObject {
  return path.reduce((parent, field) => (isObject(parent[field]) ? parent[field] : {}), object);
}

/** JSON with every digit. */
export function jsonText(value: Json | undefined): string {
  // `rawJSON` is not in TypeScript's declarations yet.
  const { rawJSON } = JSON as JSON & { rawJSON(text: string): unknown };
  return JSON.stringify(value, (_, part: unknown) => (typeof part === 'bigint' ? rawJSON(String(part)) : part));
}
