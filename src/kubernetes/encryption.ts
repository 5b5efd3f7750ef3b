/** Tells from the prefix of a stored value which key the API server has encrypted it with. */

export interface Encryption {
  readonly provider: string;
  readonly keyName: string;
  /** `aescbc:key1`, for people and documents. */
  readonly label: string;
  /** The bytes of the prefix. */
  readonly prefix: Uint8Array;
}

const ENCRYPTED = Buffer.from('k8s:enc:');
const PREFIX_BYTES_MAX = 300;

/**
 * A colon ends the name, but the name may have colons too, and so may the random bytes after it. A colon belongs to the
 * name only if chance is ruled out: in a time of day, as after a rotation in k3s and RKE2, or before a long word.
 */
const prefixPattern = /^k8s:enc:(\w+):v\d+:((?:\d\d:\d\d:\d\d(?:[+-]\d\d:\d\d)?|[^:])*(?::[\w.-]{8,})*):/;

/** The data of these providers shows where it begins, which tells the end of any name. */
const beginsData: ReadonlyMap<string, (rest: Uint8Array) => boolean> = new Map([
  ['aescbc', (rest: Uint8Array) => rest.length % 16 === 0],
  // A length of 16 bits, or a tag of protobuf.
  ['kms', ([first = 0]: Uint8Array) => first < 0x20],
]);

/** Undefined for a value that is not encrypted. With the API server's keys, `decrypted` needs no guess at the name. */
export function encryptionOf(value: Uint8Array): Encryption | undefined {
  if (value[3] !== ENCRYPTED[3] || !ENCRYPTED.equals(value.subarray(0, ENCRYPTED.length))) return undefined;
  const head = Buffer.from(value.subarray(0, PREFIX_BYTES_MAX)).toString('latin1');
  const [shortest, provider = '', name = ''] = prefixPattern.exec(head) ?? [];
  if (shortest === undefined) return undefined;
  const longer = head.slice(shortest.length).matchAll(/[\w.+/@=-]*:/gy);
  const ends = [shortest.length, ...longer.map((part) => shortest.length + part.index + part[0].length)];
  const end = ends.find((at) => beginsData.get(provider)?.(value.subarray(at))) ?? shortest.length;
  const keyName = Buffer.from(value.subarray(shortest.length - name.length - 1, end - 1)).toString();
  return { provider, keyName, label: `${provider}:${keyName}`, prefix: value.subarray(0, end) };
}

/** Finds the keys that the current values of a snapshot need. It remembers the name of each encrypted object. */
export class NeededKeys {
  readonly #labels = new Map<string, string>();

  /** Takes the versions in the order of their revisions. A deletion has an empty value. */
  add({ key, value }: { readonly key: Uint8Array; readonly value: Uint8Array }): void {
    const label = encryptionOf(value)?.label;
    if (label === undefined && this.#labels.size === 0) return;
    const name = Buffer.from(key).toString('latin1');
    if (label === undefined) this.#labels.delete(name);
    else this.#labels.set(name, label);
  }

  labels(): string[] {
    return [...new Set(this.#labels.values())].sort();
  }
}

/** For a restore plan. */
export function neededKeysText(labels: readonly string[]): string {
  const keys = labels.length === 1 ? 'the key' : 'the keys';
  return `the encryption file of each API server must have ${keys} ${labels.join(', ')}, or it does not become ready`;
}
