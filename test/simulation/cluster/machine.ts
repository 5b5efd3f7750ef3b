import { type Random, randomInt } from '../../../src/base/random.js';
import { Files } from './files.js';
import { JournaledRecords } from './journaled-records.js';
import { OrderedTable } from './ordered-table.js';
import type { VirtualTime } from './virtual-time.js';

/** The latencies of a disk. */
export interface DiskSpeed {
  readonly writeMs: number;
  readonly flushMs: number;
}

/** The current faults of a disk. */
export interface DiskFaults {
  /** Writes fail, and reads still work. */
  isFull: boolean;
  /** No flush completes before this time. */
  stalledUntilMs: number;
  /** The next flush fails. Its data may or may not be on the disk. */
  failsNextFlush: boolean;
}

/** Called for each write that the database commits. */
export type CommitListener = (
  table: string,
  key: string,
  before: Uint8Array | undefined,
  after: Uint8Array | undefined,
) => void;

/** A machine with a disk and a power switch. Events scheduled before a crash never run after it. */
export class Machine {
  readonly files: Files;
  /** The committed content of the database. */
  tables = new Map<string, OrderedTable>();
  /** Records that are durable in the journal, but not yet in the database. */
  journaled = new JournaledRecords();
  transaction = 0;
  readonly faults: DiskFaults = { isFull: false, stalledUntilMs: 0, failsNextFlush: false };
  /** Counts how often the machine was powered on. */
  life = 0;
  isOn = false;
  /** Events on this machine are delayed until this time. */
  pausedUntilMs = 0;
  onCommit: CommitListener = () => {};
  /** Whether a bit of its disk was ever flipped. */
  hasFlippedBit = false;
  /** Whether a disk operation has failed since the last start. */
  hasFailed = false;
  /** Called before each event on this machine. */
  onEvent: () => void = () => {};

  constructor(
    readonly id: number,
    readonly time: VirtualTime,
    readonly random: Random,
    readonly speed: DiskSpeed,
  ) {
    this.files = new Files(random);
  }

  get dataDir(): string {
    return `${ROOT}/${this.id}`;
  }

  powerOn(): void {
    this.life++;
    this.isOn = true;
    this.pausedUntilMs = 0;
    this.hasFailed = false;
  }

  /** Cuts the power. Unflushed writes may be kept, lost or torn. */
  powerOff(): void {
    this.isOn = false;
    this.onPowerOff();
    this.onPowerOff = () => {};
    this.files.crash();
  }

  /** Set by the open database. */
  onPowerOff: () => void = () => {};

  /** Schedules an event. It is dropped if the machine crashes first. */
  in(delayMs: number, run: () => void): void {
    const { life } = this;
    this.time.in(delayMs, () => this.#happen(life, run));
  }

  /** Runs a callback now, or after the pause if the machine is paused. */
  now(run: () => void): void {
    this.#happen(this.life, run);
  }

  #happen(life: number, run: () => void): void {
    if (!this.isOn || this.life !== life) return;
    const leftMs = this.pausedUntilMs - this.time.nowMs;
    if (leftMs > 0) this.time.in(leftMs, () => this.#happen(life, run));
    else {
      this.onEvent();
      run();
    }
  }

  /** Runs a disk operation with the latency of a write. */
  io<T>(act: () => T): Promise<T> {
    return new Promise((resolve, reject) => {
      this.in(this.random() * this.speed.writeMs, () => {
        try {
          resolve(act());
        } catch (thrown) {
          reject(thrown);
        }
      });
    });
  }

  /** The duration of a flush that starts now. */
  flushMs(): number {
    const usualMs = this.speed.flushMs * (0.5 + this.random());
    return Math.max(usualMs, this.faults.stalledUntilMs - this.time.nowMs);
  }

  table(name: string): OrderedTable {
    const table = this.tables.get(name) ?? new OrderedTable();
    this.tables.set(name, table);
    return table;
  }

  commit(table: string, key: string, value: Uint8Array | undefined): void {
    const stored = this.table(table);
    this.onCommit(table, key, stored.get(key), value);
    if (value === undefined) stored.delete(key);
    else stored.set(key, value);
    this.journaled.onCommit(table, key, value);
  }

  /** The value that the node would find after a restart. */
  durable(table: string, key: string): Uint8Array | undefined {
    const journaled = this.journaled.get(table, key);
    return journaled === undefined ? this.tables.get(table)?.get(key) : journaled.value;
  }

  /** Copies the disk of a machine that is off. Returns a function that restores it, once. */
  copyDisk(): () => void {
    const { transaction } = this;
    const tables = new Map([...this.tables].map(([name, table]) => [name, table.clone()]));
    const journaled = this.journaled.clone();
    const putFilesBack = this.files.copy();
    return () => {
      this.tables = tables;
      this.journaled = journaled;
      this.transaction = transaction;
      putFilesBack();
    };
  }

  /** The disk is replaced by an empty one. */
  wipe(): void {
    this.tables = new Map();
    this.journaled = new JournaledRecords();
    this.transaction = 0;
    this.files.wipe();
  }

  /**
   * Flips one bit of a stored record.
   * @param ofLast picks among this number of records with the highest keys
   * @returns the table and the key, or undefined if there is no record
   */
  flipBit(table: string, ofLast = Number.POSITIVE_INFINITY): string | undefined {
    const stored = this.tables.get(table);
    const size = stored?.size ?? 0;
    const key = stored?.keyAt(randomInt(this.random, Math.max(0, size - ofLast), Math.max(1, size)));
    const value = key === undefined ? undefined : stored?.get(key);
    if (stored === undefined || key === undefined || value === undefined || value.length === 0) return undefined;
    const flipped = Buffer.from(value);
    const at = randomInt(this.random, 0, flipped.length);
    flipped[at] = (flipped[at] ?? 0) ^ (1 << randomInt(this.random, 0, 8));
    stored.set(key, flipped);
    this.hasFlippedBit = true;
    return `${table} ${Buffer.from(key, 'latin1').toString('hex')}`;
  }
}

const ROOT = '/simulated';
const machines = new Map<string, Machine>();

/** Registers the machines that the fake file system and database use. */
export function install(all: readonly Machine[]): void {
  machines.clear();
  for (const machine of all) machines.set(machine.dataDir, machine);
}

/** The machine that a path is on. */
export function machineOf(path: string): Machine {
  const machine = machines.get(path.split('/').slice(0, 3).join('/'));
  if (machine === undefined) throw new Error(`${path} is on no simulated machine`);
  return machine;
}

/** Creates an error like those of the operating system. */
export function systemError(code: string, path: string): Error {
  return Object.assign(new Error(`${code}: ${path}`), { code });
}
