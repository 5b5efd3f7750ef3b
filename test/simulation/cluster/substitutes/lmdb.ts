import type { Inode } from '../files.js';
import { type Machine, machineOf, systemError } from '../machine.js';
import { bytesOf, OrderedTable, textOf } from '../ordered-table.js';

/*
 * The parts of `lmdb` that `src/storage` uses, on simulated disks. A transaction becomes visible and durable atomically
 * when it is flushed (`overlappingSync: false`). The next one collects writes meanwhile. Read transactions see a
 * snapshot.
 */

type Change = { readonly table: string; readonly key: string; readonly value: Uint8Array | undefined };

interface Gathered {
  readonly changes: Change[];
  readonly flushed: Promise<void>;
  readonly resolve: () => void;
  readonly reject: (reason: Error) => void;
}

interface RangeOptions {
  readonly start?: Uint8Array;
  readonly end?: Uint8Array;
  readonly offset?: number;
  readonly limit?: number;
  readonly reverse?: boolean;
  readonly exclusiveStart?: boolean;
  readonly inclusiveEnd?: boolean;
  readonly transaction?: ReadTransaction;
}

class ReadTransaction {
  readonly #tables: Map<string, OrderedTable>;
  #isDone = false;

  constructor(machine: Machine) {
    this.#tables = new Map([...machine.tables].map(([name, table]) => [name, table.clone()]));
  }

  table(name: string): OrderedTable {
    if (this.#isDone) throw new Error('Can not read from a finished transaction');
    return this.#tables.get(name) ?? new OrderedTable();
  }

  done(): void {
    if (this.#isDone) throw new Error('Can not finish a transaction more times than it was used');
    this.#isDone = true;
  }
}

class Environment {
  isClosed = false;
  /** Number of open handles. */
  roots = 0;
  #gathering: Gathered | undefined;
  #isFlushing = false;

  constructor(readonly machine: Machine) {
    machine.onPowerOff = () => this.#onPowerOff();
  }

  write(change: Change): Promise<void> {
    this.#expectOpen();
    if (this.#gathering === undefined) {
      this.#gathering = gathered();
      if (!this.#isFlushing) this.machine.in(0, () => this.#begin());
    }
    this.#gathering.changes.push(change);
    return this.#gathering.flushed;
  }

  /** Resolves when the collected writes are flushed. */
  get flushed(): Promise<void> {
    return this.#gathering?.flushed ?? Promise.resolve();
  }

  table(name: string, transaction: ReadTransaction | undefined): OrderedTable {
    this.#expectOpen();
    return transaction?.table(name) ?? this.machine.table(name);
  }

  #flushing: Gathered | undefined;

  #begin(): void {
    const batch = this.#gathering;
    this.#gathering = undefined;
    if (batch === undefined) return;
    this.#isFlushing = true;
    this.#flushing = batch;
    this.machine.in(this.machine.flushMs(), () => this.#end(batch));
  }

  #end(batch: Gathered): void {
    const { faults, dataDir, random } = this.machine;
    this.#isFlushing = false;
    this.#flushing = undefined;
    if (faults.isFull || faults.failsNextFlush) this.machine.hasFailed = true;
    if (faults.isFull) batch.reject(systemError('ENOSPC', dataDir));
    else if (faults.failsNextFlush) {
      faults.failsNextFlush = false;
      // After a failed flush, the data may still be on the disk at the next start.
      if (random() < 0.5) this.#lost = batch;
      batch.reject(systemError('EIO', dataDir));
    } else {
      this.#keep(batch);
      batch.resolve();
    }
    if (this.#gathering !== undefined) this.#begin();
  }

  /** A batch that reached the disk although its flush failed. */
  #lost: Gathered | undefined;

  /** Like LMDB, it copies the values as late as the commit. The caller may reuse them afterwards. */
  #keep({ changes }: Gathered): void {
    for (const { table, key, value } of changes) this.machine.commit(table, key, value && Buffer.from(value));
    this.machine.transaction++;
  }

  #onPowerOff(): void {
    if (this.#lost !== undefined) this.#keep(this.#lost);
    if (this.#flushing !== undefined && this.machine.random() < 0.5) this.#keep(this.#flushing);
    this.isClosed = true;
  }

  #expectOpen(): void {
    if (this.isClosed) throw new Error('Can not use a closed database');
  }
}

class Table {
  constructor(
    readonly environment: Environment,
    readonly name: string,
  ) {}

  put(key: Uint8Array, value: Uint8Array): Promise<void> {
    return this.environment.write({ table: this.name, key: textOf(key), value });
  }

  remove(key: Uint8Array): Promise<void> {
    return this.environment.write({ table: this.name, key: textOf(key), value: undefined });
  }

  /** Synchronous writes already share one transaction. */
  batch(write: () => void): Promise<void> {
    write();
    return this.environment.flushed;
  }

  get(key: Uint8Array, options: { transaction?: ReadTransaction } = {}): Uint8Array | undefined {
    return this.environment.table(this.name, options.transaction).get(textOf(key));
  }

  getBinaryFast(key: Uint8Array): Uint8Array | undefined {
    return this.get(key);
  }

  getKeysCount(options: RangeOptions = {}): number {
    return [...this.getKeys(options)].length;
  }

  *getKeys(options: RangeOptions = {}): Generator<Uint8Array> {
    for (const { key } of this.getRange(options)) yield key;
  }

  *getRange(options: RangeOptions = {}): Generator<{ key: Uint8Array; value: Uint8Array }> {
    const table = this.environment.table(this.name, options.transaction);
    let skips = options.offset ?? 0;
    let left = skips + (options.limit ?? Number.POSITIVE_INFINITY);
    const isReverse = options.reverse === true;
    let key = isReverse ? lastOf(table, options) : firstOf(table, options);
    while (key !== undefined && left-- > 0 && !isPast(key, options)) {
      const value = table.get(key);
      if (value !== undefined && skips-- <= 0) yield { key: bytesOf(key), value };
      key = isReverse ? table.keyAt(table.firstAt(key) - 1) : table.keyAt(table.firstAt(`${key}\0`));
    }
  }

  getStats(): object {
    let pages = 1;
    const table = this.environment.machine.table(this.name);
    for (let at = 0; at < table.size; at += 16) pages++;
    return {
      free: { treeBranchPageCount: 0, treeLeafPageCount: 0, overflowPages: 0 },
      treeBranchPageCount: 0,
      treeLeafPageCount: pages,
      overflowPages: 0,
      pageSize: PAGE_BYTES,
      lastPageNumber: 1,
      mapSize: 0,
      numReaders: 0,
      lastTxnId: this.environment.machine.transaction,
    };
  }
}

function firstOf(table: OrderedTable, { start, exclusiveStart }: RangeOptions): string | undefined {
  const text = start === undefined ? '' : textOf(start);
  return table.keyAt(table.firstAt(exclusiveStart === true ? `${text}\0` : text));
}

function lastOf(table: OrderedTable, { start, exclusiveStart }: RangeOptions): string | undefined {
  if (start === undefined) return table.keyAt(table.size - 1);
  const text = textOf(start);
  return table.keyAt(table.firstAt(exclusiveStart === true ? text : `${text}\0`) - 1);
}

function isPast(key: string, { end, inclusiveEnd, reverse }: RangeOptions): boolean {
  if (end === undefined) return false;
  const text = textOf(end);
  if (key === text) return inclusiveEnd !== true;
  return reverse === true ? key < text : key > text;
}

class Root extends Table {
  openDB({ name }: { name: string }): Table {
    return new Table(this.environment, name);
  }

  resetReadTxn(): void {}

  useReadTransaction(): ReadTransaction {
    return new ReadTransaction(this.environment.machine);
  }

  async close(): Promise<void> {
    if (--this.environment.roots === 0) this.environment.isClosed = true;
  }
}

/** Handles in one process share the environment. */
const opened = new WeakMap<Machine, Environment>();

export function open({ path }: { path: string }): Root {
  const machine = machineOf(path);
  const file = headerPath(machine);
  if (machine.files.get(file) === undefined) {
    machine.files.name(file, new DataFile(machine));
    machine.files.flushFolder(machine.dataDir);
  }
  let environment = opened.get(machine);
  if (environment === undefined || environment.isClosed) {
    environment = new Environment(machine);
    opened.set(machine, environment);
  }
  environment.roots++;
  return new Root(environment, 'root');
}

const PAGE_BYTES = 4096;

function headerPath({ dataDir }: Machine): string {
  return `${dataDir}/data.mdb`;
}

/**
 * The database file. The store checks its two meta pages before opening it. They are generated on demand from the
 * machine's transaction count.
 */
class DataFile implements Inode {
  constructor(private readonly machine: Machine) {}

  get content(): Buffer {
    return pagesOf(this.machine.transaction);
  }

  set content(_) {
    // All content is durable, so a crash changes nothing.
  }

  get durable(): Buffer {
    return this.content;
  }

  set durable(_) {
    // As above.
  }
}

function pagesOf(transaction: number): Buffer {
  const content = Buffer.alloc(2 * PAGE_BYTES);
  const older = Math.max(0, transaction - 1);
  for (const [page, number] of [transaction, older].entries()) {
    const at = page * PAGE_BYTES;
    content.writeUInt32LE(0xbeefc0de, at + 24);
    content.writeUInt32LE(2, at + 28);
    content.writeUInt32LE(PAGE_BYTES, at + 48);
    // Both trees are empty, because the records are kept in `Machine.tables`.
    for (const root of [88, 136]) content.writeBigUInt64LE(0xffffffffffffffffn, at + root);
    content.writeBigUInt64LE(1n, at + 144);
    content.writeBigUInt64LE(BigInt(number), at + 152);
  }
  return content;
}

function gathered(): Gathered {
  let resolve: () => void = () => {};
  let reject: (reason: Error) => void = () => {};
  const flushed = new Promise<void>((onResolve, onReject) => {
    resolve = onResolve;
    reject = onReject;
  });
  flushed.catch(() => {});
  return { changes: [], flushed, resolve, reject };
}
