/**
 * Member ids of 64 bits, as etcd has them. Views and planners use numbers, which hold only 53 bits. So each wide id has
 * a stand-in: 2^52 plus its upper 52 bits. It is the same in every run, and sorts like the id. It has 16 digits, so it
 * cannot be mistaken for an index, a size or a time. The output of every command replaces stand-ins with their ids.
 */
const wideIds = new Map<number, string>();

/** The stand-in of a 64-bit id; 0 for 0. @param id decimal, or hexadecimal with `0x` */
export function standInFor(id: string): number {
  const wide = BigInt(id);
  return wide === 0n ? 0 : register(wide.toString(16), 2 ** 52 + Number(wide >> 12n));
}

/** A stand-in for a future member, which has no id yet. It is shown as its name. */
export function standInForName(name: string): number {
  return register(name, 2 ** 52);
}

function register(shown: string, wanted: number): number {
  let standIn = wanted;
  // Ids are hashes, so a collision is very unlikely. It must still not merge two members.
  while ((wideIds.get(standIn) ?? shown) !== shown) standIn--;
  wideIds.set(standIn, shown);
  return standIn;
}

/** An id as people see it: hexadecimal for a stand-in, as etcdctl prints it. Any other number is unchanged. */
export function shownId(id: number): string | number {
  return wideIds.get(id) ?? id;
}

/** The 64-bit id of a stand-in, in decimal, for a request. */
export function wireId(standIn: number): string {
  const hex = wideIds.get(standIn);
  return String(hex === undefined ? standIn : BigInt(`0x${hex}`));
}

/** Replaces the stand-ins in a text with their ids. */
export function withShownIds(text: string): string {
  return wideIds.size === 0 ? text : text.replace(/\b\d{16}\b/g, (digits) => wideIds.get(Number(digits)) ?? digits);
}

/** Whether a word has the form of a wide id. A few of them also look like decimal numbers. */
export function isWideId(word: string): boolean {
  return /^[0-9a-f]{10,16}$/.test(word);
}
