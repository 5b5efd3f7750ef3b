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

/** Undefined for a value that is not encrypted. */
export function encryptionOf(value: Uint8Array): Encryption | undefined {
  if (value[3] !== ENCRYPTED[3] || !ENCRYPTED.equals(value.subarray(0, ENCRYPTED.length))) return undefined;
  const head = Buffer.from(value.subarray(0, PREFIX_BYTES_MAX)).toString('latin1');
  const [prefix, provider = '', name = ''] = /^k8s:enc:(\w+):v\d+:([^:]*):/.exec(head) ?? [];
  if (prefix === undefined) return undefined;
  const keyName = Buffer.from(name, 'latin1').toString();
  return { provider, keyName, label: `${provider}:${keyName}`, prefix: value.subarray(0, prefix.length) };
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
