/** Tells from the prefix of a stored value which key the API server has encrypted it with. */

export interface Encryption {
  readonly provider: string;
  readonly keyName: string;
  /** `aescbc:key1`, for people and documents. */
  readonly label: string;
  /** The label with the short words that follow it, as in `aesgcm:prod:1`. They may be data: see `wholeLabels`. */
  readonly longestLabel: string;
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

/** The words that may continue a name. The random bytes of one value in 700 begin with such a word. */
const furtherWords = /^(?:[\w.+/@=-]+:)*/;
const WORD_CHARS = 69;
/** A smaller probability rules out chance. */
const CHANCE_MAX = 1e-6;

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
  const label = `${provider}:${keyName}`;
  const words = beginsData.has(provider) ? '' : furtherWords.exec(head.slice(end))![0];
  return { provider, keyName, label, longestLabel: `${label}:${words}`.slice(0, -1), prefix: value.subarray(0, end) };
}

/**
 * Tells where the names of keys end, from many values: a word of a name repeats, and random bytes do not. If only one
 * value has a name, the label gives both readings: `aesgcm:prod or prod:1`.
 * @param counts the number of values with each `longestLabel`
 * @returns the label for each of them
 */
export function wholeLabels(counts: ReadonlyMap<string, number>): Map<string, string> {
  const beginningWith = new Map<string, number>();
  for (const [longest, count] of counts)
    for (const label of readingsOf(longest)) beginningWith.set(label, (beginningWith.get(label) ?? 0) + count);
  const wholeLabel = (longest: string) => {
    const readings = readingsOf(longest);
    const last = readings.findIndex((label, at) => {
      const longer = readings[at + 1];
      if (longer === undefined) return true;
      return mayBeChance(longer.length - label.length - 1, beginningWith.get(longer)!, counts.get(label) ?? 0);
    });
    const label = readings[last]!;
    const otherNames = readings.slice(last + 1).map((longer) => longer.slice(longer.indexOf(':') + 1));
    return counts.has(label) ? label : [label, ...otherNames].join(' or ');
  };
  return new Map(counts.keys().map((longest) => [longest, wholeLabel(longest)]));
}

/** The labels that a `longestLabel` may stand for, the shortest first. */
function readingsOf(longest: string): string[] {
  const shortest = encryptionOf(Buffer.from(`k8s:enc:${longest.replace(':', ':v1:')}:`));
  if (shortest === undefined || beginsData.has(shortest.provider)) return [longest];
  const words = longest.slice(shortest.label.length).split(':');
  return words.map((_, at) => shortest.label + words.slice(0, at + 1).join(':'));
}

/** Whether random bytes may begin with one word of this length in `count` values, and with no word in `others`. */
function mayBeChance(chars: number, count: number, others: number): boolean {
  const expected = (count + others) / 256 ** (chars + 1);
  // For each word, the probability is at most expected ** count / count!.
  let probability = WORD_CHARS ** chars;
  for (let seen = 1; seen <= count && probability > CHANCE_MAX; seen++) probability *= expected / seen;
  return probability > CHANCE_MAX;
}

/** Finds the keys that the current values of a snapshot need. It remembers the name of each encrypted object. */
export class NeededKeys {
  readonly #labels = new Map<string, string>();

  /** Takes the versions in the order of their revisions. A deletion has an empty value. */
  add({ key, value }: { readonly key: Uint8Array; readonly value: Uint8Array }): void {
    const label = encryptionOf(value)?.longestLabel;
    if (label === undefined && this.#labels.size === 0) return;
    const name = Buffer.from(key).toString('latin1');
    if (label === undefined) this.#labels.delete(name);
    else this.#labels.set(name, label);
  }

  labels(): string[] {
    const counts = new Map<string, number>();
    for (const label of this.#labels.values()) counts.set(label, (counts.get(label) ?? 0) + 1);
    return [...new Set(wholeLabels(counts).values())].sort();
  }
}

/** For a restore plan. */
export function neededKeysText(labels: readonly string[]): string {
  const keys = labels.length === 1 ? 'the key' : 'the keys';
  return `the encryption file of each API server must have ${keys} ${labels.join(', ')}, or it does not become ready`;
}
