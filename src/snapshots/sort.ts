/** An external merge sort: runs are sorted in memory, appended to a temporary file, and merged from there. */
import { setImmediate } from 'node:timers/promises';
import { Spill } from '../input/temporary-file.js';

/** How an item is stored while it is sorted. The key is stored apart from that. */
export interface ItemCodec<Item, Sorted> {
  bytesOf(item: Item): number;
  write(item: Item, into: Buffer, at: number): void;
  /** The bytes stay valid. Return undefined to drop the item. */
  read(key: Buffer, from: Buffer, at: number): Sorted | undefined;
}

/** The limits of a run. */
export interface RunLimits {
  readonly keys: number;
  readonly bytes: number;
}

const RUN_LIMITS: RunLimits = { keys: 50_000, bytes: 8 * 1024 * 1024 };
/** The merge holds one block of each run. */
const BLOCK_BYTES = 32 * 1024;
const BATCH_BYTES = 64 * 1024;
/** An entry begins with its own size and the size of its key. */
const HEADER_BYTES = 8;

/** Yields the last item of each key, in the order of the keys' bytes. @throws RaftctlError E_DISK */
export async function* lastOfEachKey<Item extends { readonly key: Uint8Array }, Sorted>(
  batches: AsyncIterable<readonly Item[]>,
  codec: ItemCodec<Item, Sorted>,
  limits = RUN_LIMITS,
): AsyncGenerator<Sorted[]> {
  await using sorter = new KeySorter(codec, limits);
  for await (const batch of batches) await sorter.add(batch);
  yield* sorter.sorted();
}

/** Whole entries in the temporary file. */
interface Block {
  readonly position: number;
  readonly bytes: number;
}

/** The steps of `lastOfEachKey`, for a caller that has other work between them. */
export class KeySorter<Item extends { readonly key: Uint8Array }, Sorted> implements AsyncDisposable {
  readonly #spill = new Spill();
  readonly #runs: Block[][] = [];
  /** The entries of the current run. Latin-1 has one character for each byte, so these strings sort as the keys do. */
  readonly #starts = new Map<string, number>();
  #entries: Buffer;
  #filled = 0;

  constructor(
    private readonly codec: ItemCodec<Item, Sorted>,
    private readonly limits = RUN_LIMITS,
  ) {
    this.#entries = Buffer.allocUnsafeSlow(limits.bytes);
  }

  async add(batch: readonly Item[]): Promise<void> {
    for (const item of batch) {
      const keyBytes = item.key.length;
      const bytes = HEADER_BYTES + keyBytes + this.codec.bytesOf(item);
      if (this.#filled + bytes > this.#entries.length || this.#starts.size === this.limits.keys) await this.#endRun();
      if (bytes > this.#entries.length) this.#entries = Buffer.allocUnsafeSlow(bytes);
      const entries = this.#entries;
      const keyStart = entries.writeUInt32LE(keyBytes, entries.writeUInt32LE(bytes, this.#filled));
      entries.set(item.key, keyStart);
      this.codec.write(item, entries, keyStart + keyBytes);
      this.#starts.set(entries.toString('latin1', keyStart, keyStart + keyBytes), this.#filled);
      this.#filled += bytes;
    }
  }

  /** Call it once, after the last `add`. */
  async *sorted(): AsyncGenerator<Sorted[]> {
    await this.#endRun();
    this.#entries = Buffer.alloc(0);
    // The next entry is that of the last cursor.
    const cursors: Cursor[] = [];
    const advance = (cursor: Cursor) => cursor.next() && cursors.splice(placeOf(cursor, cursors), 0, cursor);
    for (const [order, blocks] of this.#runs.entries()) advance(new Cursor(order, blocks, this.#spill));
    let lastKey: string | undefined;
    while (cursors.length > 0) {
      const batch: Sorted[] = [];
      for (let bytes = 0; bytes < BATCH_BYTES && cursors.length > 0;) {
        const cursor = cursors.pop()!;
        const { block, start, keyEnd, end, key } = cursor;
        const item =
          key === lastKey ? undefined : this.codec.read(block.subarray(start + HEADER_BYTES, keyEnd), block, keyEnd);
        if (item !== undefined) batch.push(item);
        lastKey = key;
        bytes += end - start;
        advance(cursor);
      }
      if (batch.length > 0) yield batch;
      // Signal handlers run here.
      await setImmediate();
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#spill[Symbol.asyncDispose]();
  }

  async #endRun(): Promise<void> {
    this.#runs.push(await writeRun(this.#entries, this.#starts, this.#spill));
    this.#starts.clear();
    this.#filled = 0;
  }
}

async function writeRun(entries: Buffer, starts: ReadonlyMap<string, number>, spill: Spill): Promise<Block[]> {
  const blocks: Block[] = [];
  const append = async (block: Buffer) => {
    if (block.length > 0) blocks.push({ position: await spill.append(block), bytes: block.length });
  };
  const block = Buffer.allocUnsafe(BLOCK_BYTES);
  let filled = 0;
  for (const key of [...starts.keys()].sort()) {
    const start = starts.get(key)!;
    const end = start + entries.readUInt32LE(start);
    if (filled + end - start > BLOCK_BYTES) {
      await append(block.subarray(0, filled));
      filled = 0;
    }
    if (end - start > BLOCK_BYTES) await append(entries.subarray(start, end));
    else filled += entries.copy(block, filled, start, end);
  }
  await append(block.subarray(0, filled));
  return blocks;
}

/** A place in a run. */
class Cursor {
  block: Buffer = Buffer.alloc(0);
  start = 0;
  keyEnd = 0;
  end = 0;
  key = '';

  constructor(
    readonly order: number,
    private readonly blocks: Block[],
    private readonly spill: Spill,
  ) {}

  /** Returns false after the last entry. */
  next(): boolean {
    if (this.end === this.block.length) {
      const next = this.blocks.shift();
      if (next === undefined) return false;
      this.block = this.spill.read(next.position, next.bytes);
      this.end = 0;
    }
    this.start = this.end;
    this.end += this.block.readUInt32LE(this.start);
    this.keyEnd = this.start + HEADER_BYTES + this.block.readUInt32LE(this.start + 4);
    this.key = this.block.toString('latin1', this.start + HEADER_BYTES, this.keyEnd);
    return true;
  }
}

/** Cursors descend by key. Of those with the same key, the one of the latest run is last. */
function placeOf({ key, order }: Cursor, cursors: readonly Cursor[]): number {
  let [low, high] = [0, cursors.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    const other = cursors[middle]!;
    if (key < other.key || (key === other.key && order > other.order)) low = middle + 1;
    else high = middle;
  }
  return low;
}
