/** Compares the current keys and the leases of two files, whatever their formats. */
import type { KeyFile, KeyPair, StoredLease } from './key-file.js';

/** An item that one side lacks, or that differs in some fields. */
interface Unequal<Item> {
  readonly before: Item | undefined;
  readonly after: Item | undefined;
  /** Empty if one side lacks the item. */
  readonly fields: readonly (keyof Item)[];
}

const pairFields = ['value', 'createRevision', 'modRevision', 'version', 'lease'] as const;

/** The same pairs. @param onProgress gets the number of keys so far */
export async function* reportingPairs(pairs: AsyncIterable<KeyPair[]>, onProgress: (done: number) => void) {
  let done = 0;
  for await (const batch of pairs) {
    done += batch.length;
    onProgress(done);
    yield batch;
  }
}

/** Both sides are in key order, and have no empty batch. */
export function unequalPairs(before: AsyncGenerator<KeyPair[]>, after: AsyncGenerator<KeyPair[]>) {
  return unequal<KeyPair>(before, after, {
    order: (a, b) => Buffer.compare(a.key, b.key),
    fields: (a, b) =>
      pairFields.filter((field) =>
        field === 'value' ? Buffer.compare(a.value, b.value) !== 0 : a[field] !== b[field],
      ),
  });
}

export function unequalLeases(before: KeyFile, after: KeyFile) {
  const unsigned = ({ id }: StoredLease) => BigInt.asUintN(64, BigInt(id));
  return unequal<StoredLease>(before.leases(), after.leases(), {
    order: (a, b) => Number(unsigned(a) - unsigned(b)),
    fields: (a, b) => (a.ttlSeconds === b.ttlSeconds ? [] : ['ttlSeconds']),
  });
}

interface Comparison<Item> {
  order(a: Item, b: Item): number;
  /** The fields in which two items of the same order differ. */
  fields(a: Item, b: Item): (keyof Item)[];
}

async function* unequal<Item>(
  leftBatches: AsyncGenerator<Item[]>,
  rightBatches: AsyncGenerator<Item[]>,
  comparison: Comparison<Item>,
): AsyncGenerator<Unequal<Item>> {
  await using left = new Side(leftBatches);
  await using right = new Side(rightBatches);
  for (;;) {
    const [a, b] = [left.item ?? (await left.refill()), right.item ?? (await right.refill())];
    if (a === undefined && b === undefined) return;
    const order = a === undefined ? 1 : b === undefined ? -1 : comparison.order(a, b);
    const [before, after] = [order <= 0 ? left.take() : undefined, order >= 0 ? right.take() : undefined];
    const fields = before && after ? comparison.fields(before, after) : [];
    if (order !== 0 || fields.length > 0) yield { before, after, fields };
  }
}

/** A place in a stream of batches. */
class Side<Item> implements AsyncDisposable {
  #batch: readonly Item[] = [];
  #at = 0;

  constructor(private readonly batches: AsyncGenerator<Item[]>) {}

  /** Undefined at the end of a batch. */
  get item(): Item | undefined {
    return this.#batch[this.#at];
  }

  take(): Item | undefined {
    return this.#batch[this.#at++];
  }

  /** Returns the first item of the next batch, if there is one. */
  async refill(): Promise<Item | undefined> {
    [this.#batch, this.#at] = [(await this.batches.next()).value ?? [], 0];
    return this.item;
  }

  [Symbol.asyncDispose](): PromiseLike<void> {
    return this.batches[Symbol.asyncDispose]();
  }
}
