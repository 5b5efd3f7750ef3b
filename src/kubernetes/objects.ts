/** Turns a stored value into the object that it holds. */
import { isDeeperThan, isMapping } from '../input/yaml-file.js';
import { decodeCbor } from './cbor.js';
import { unframed } from './compression.js';
import { canDecrypt, decrypted, type EncryptionKeys } from './decryption.js';
import { encodingOf } from './encodings.js';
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

const MAGIC_BYTES = 4;
/** Deeper JSON could overflow the stack of the code that prints or compares it. */
const LEVELS_MAX = 200;

/** Never throws. @param key in the store, because some ciphers bind a value to it */
export function readObject(key: string, value: Uint8Array, keys: EncryptionKeys): Decoded | Unreadable {
  const encryption = encryptionOf(value);
  if (encryption === undefined) return decode(value, false) ?? { problem: 'the value is not an object of Kubernetes' };
  if (!canDecrypt(encryption)) return { problem: `only the API server can decrypt with ${encryption.label}` };
  let failure: Unreadable = { problem: `the encryption key ${encryption.label} is needed`, needsKey: true };
  for (const { label, plain } of decrypted(key, value, encryption, keys)) {
    const decoded = plain && decode(plain, true);
    if (decoded !== undefined) return decoded;
    // The tag of the other ciphers proves the key.
    if (plain !== undefined && encryption.provider !== 'aescbc')
      return { problem: `the key ${label} fits, but the encoding of the value is not known` };
    const otherwise = plain === undefined ? '' : ', or its encoding is not known';
    failure = { problem: `the given key ${label} does not decrypt the value${otherwise}`, needsKey: true };
  }
  return failure;
}

/** Undefined if the bytes are in no encoding of an object. */
function decode(stored: Uint8Array, wasEncrypted: boolean): Decoded | Unreadable | undefined {
  let encoding = encodingOf(stored);
  let found: { object: Json | undefined; type?: string; unknownFields: UnknownField[] };
  try {
    const bytes = encoding === 'compressed' ? unframed(stored) : stored;
    if (bytes === undefined) return { problem: `the value has a compression that Kubernetes ${tableVersion} lacks` };
    encoding = encodingOf(bytes);
    if (encoding === undefined) return undefined;
    found =
      encoding === 'protobuf'
        ? decodeEnvelope(bytes.subarray(MAGIC_BYTES))
        : {
            object: encoding === 'CBOR' ? decodeCbor(bytes) : parseJson(Buffer.from(bytes).toString()),
            unknownFields: [],
          };
  } catch {
    return { problem: `the ${encoding} value is damaged` };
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

/** The objects in a list, or none. */
export function listOf(value: Json | undefined): JsonObject[] {
  return Array.isArray(value) ? value.filter(isObject) : [];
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
