import { type FileHandle, open, rm } from 'node:fs/promises';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { AssertionError, assert } from '../../base/assert.js';
import { type Deferred, deferred } from '../../base/deferred.js';
import { messageOf, RaftctlError } from '../../base/errors.js';
import type { BootstrapSpec, SnapshotInfo } from '../../gen/raftctl/v1/cluster.js';
import type { AppliedState } from '../../gen/raftctl/v1/storage.js';
import type { NodeIdentity } from '../../node/ports.js';
import type { Environment } from '../database/environment.js';
import { appliedRecord, bootstrapRecord, keyspaceNumber } from '../database/meta-records.js';
import { type CarriedRecord, checksumOf, keyBytes, keyText } from '../database/sealed-record.js';
import type { Table } from '../database/table.js';
import { EARLIER_BYTES_MAX, EARLIER_RECORDS_PER_TURN, OBJECTS_BYTES, SNAPSHOT_CHUNK_BYTES } from '../limits.js';
import { KeyspaceReader, unseal } from '../state/keyspace-reader.js';
import { SortedKeys } from '../state/overlay.js';
import type { SnapshotCatalog } from './catalog.js';
import { SnapshotFileWriter } from './snapshot-file.js';

export interface SnapshotCreation {
  readonly environment: Environment;
  readonly catalog: SnapshotCatalog;
  readonly identity: NodeIdentity;
  readonly nowMs: number;
  /** Asked between chunks. */
  readonly isStopped: () => boolean;
}

/**
 * Writes the state that the database has to a file, as of one moment, between two transactions. The state goes on changing meanwhile.
 * @returns the newest snapshot, which may have been there before
 * @throws RaftctlError E_STOPPED, E_NOT_BOOTSTRAPPED, E_CORRUPT, E_DISK
 */
export async function createSnapshot(creation: SnapshotCreation): Promise<SnapshotInfo> {
  const { environment, catalog, identity } = creation;
  if (creation.isStopped()) throw stopped();
  let partialPath: string | undefined;
  let handle: FileHandle | undefined;
  let info: SnapshotInfo;
  const moment = await environment.between(() => momentOf(environment, identity));
  try {
    const { index, term } = moment.applied;
    const existing = catalog.list().find((one) => one.index === index && one.term === term);
    if (existing !== undefined) return existing;
    partialPath = catalog.partialPath(`${index}-${term}`);
    await rm(partialPath, { force: true });
    handle = await open(partialPath, 'wx+', 0o600);
    info = await writeFile(handle, moment, creation);
  } catch (thrown) {
    await discard(handle, partialPath);
    throw notWritten(thrown);
  } finally {
    moment.state.close();
  }
  try {
    await catalog.add(partialPath, handle, info);
    return info;
  } catch (thrown) {
    await discard(handle, partialPath);
    throw notWritten(thrown);
  }
}

/** What the database has between two transactions. */
interface Moment {
  readonly applied: AppliedState;
  readonly bootstrap: BootstrapSpec | undefined;
  readonly state: EarlierState;
}

function momentOf(environment: Environment, { nodeId }: NodeIdentity): Moment {
  const applied = appliedRecord.read(environment);
  if (applied === undefined || applied.index === 0) {
    throw new RaftctlError('E_NOT_BOOTSTRAPPED', `node ${nodeId} has no state yet to take a snapshot of`);
  }
  const bootstrap = bootstrapRecord.read(environment);
  const keyspace = keyspaceNumber(applied);
  const state = new EarlierState(environment.states[keyspace], environment.passingStates[keyspace]);
  return { applied, bootstrap, state };
}

async function discard(handle: FileHandle | undefined, path: string | undefined): Promise<void> {
  await handle?.close();
  if (path !== undefined) await rm(path, { force: true });
}

async function writeFile(
  handle: FileHandle,
  { applied, bootstrap, state }: Moment,
  { identity, nowMs, isStopped }: SnapshotCreation,
): Promise<SnapshotInfo> {
  const { index, term, confState, configIndex } = applied;
  const writer = new SnapshotFileWriter(handle);
  const { clusterId, incarnation, stateMachine } = identity;
  await writer.writeHeader({
    clusterId,
    incarnation,
    stateMachine,
    index,
    term,
    confState,
    configIndex,
    createdMs: nowMs,
    bootstrap,
  });
  const chunks = new ChunkReader(state);
  while (!chunks.isDone) {
    if (isStopped()) throw stopped();
    await writer.writeChunk(chunks.next());
  }
  // Before the file is flushed, which takes long: what is changed from now on need not be kept.
  state.close();
  return { index, term, createdMs: nowMs, confState, ...(await writer.writeTrailer()) };
}

/** Goes through a state, about one chunk of records at a time. */
class ChunkReader {
  #isDone = false;

  constructor(private readonly state: EarlierState) {}

  get isDone(): boolean {
    return this.#isDone;
  }

  /** The next records, each of which counts until the one behind it is asked for. */
  *next(): Generator<CarriedRecord> {
    let bytes = 0;
    for (const record of this.state.rest()) {
      // Field tags, lengths and the checksum are at most this long.
      const more = record.key.length + record.value.length + 20;
      if (bytes > 0 && bytes + more > SNAPSHOT_CHUNK_BYTES) return;
      bytes += more;
      yield record;
    }
    this.#isDone = true;
  }
}

function stopped(): RaftctlError {
  return new RaftctlError('E_STOPPED', 'the store is closed');
}

/** The disk refused a part of the file. The live data has nothing to do with it. */
function notWritten(thrown: unknown): unknown {
  if (thrown instanceof RaftctlError || thrown instanceof AssertionError) return thrown;
  return new RaftctlError('E_DISK', `the snapshot cannot be written: ${messageOf(thrown)}`, { cause: thrown });
}

/**
 * A keyspace as it was when this was made, to be read once from its first key to its last while the database goes on: what is changed ahead of the reader is
 * kept as it was. A read transaction would do the same, but as long as one lasts LMDB can neither reuse a page nor let go of one.
 */
export class EarlierState {
  /** Records that were changed and are yet to be read, as they were, sealed; undefined: there was none. */
  readonly #kept = new Map<string, Uint8Array | undefined>();
  readonly #keys = new SortedKeys([]);
  #bytes = 0;
  #records = 0;
  /** Resolves when there is room for more. */
  #room: Deferred<void> | undefined;
  /** Key of the record that was read last. */
  #last: Uint8Array | undefined;
  readonly #reader: KeyspaceReader;
  readonly #beforeChange = (key: Uint8Array) => this.#keep(key);

  /**
   * Made between two transactions.
   * @param table what is changed
   * @param passing the same one, to be read without keeping anything
   * @param bytesMax what is kept at the most; a transaction that needs more waits until enough was read
   */
  constructor(
    private readonly table: Table,
    passing: Table,
    private readonly bytesMax = EARLIER_BYTES_MAX,
  ) {
    this.#reader = new KeyspaceReader(() => passing);
    assert(table.beforeChange === undefined, 'a state is kept for one reader at a time');
    table.beforeChange = this.#beforeChange;
  }

  /**
   * The records behind those that were read, each of which counts until the one behind it is asked for: then it is read. They are gone through at once, as far as
   * one likes.
   * @throws RaftctlError E_CORRUPT
   */
  *rest(): Generator<CarriedRecord> {
    for (const record of this.#reader.following(this.#last)) {
      if (this.#keys.first !== undefined) {
        const text = keyText(record.key);
        while (this.#keys.first !== undefined && this.#keys.first < text) yield* this.#take(this.#keys.first);
        if (this.#keys.first === text) {
          yield* this.#take(text);
          continue;
        }
      }
      yield record;
      this.#last = record.key;
    }
    while (this.#keys.first !== undefined) yield* this.#take(this.#keys.first);
  }

  /** Keeps nothing from now on. */
  close(): void {
    if (this.table.beforeChange === this.#beforeChange) this.table.beforeChange = undefined;
    this.#room?.resolve();
  }

  /** @returns what the change has to wait for */
  #keep(key: Uint8Array): Promise<void> | undefined {
    if (this.#last !== undefined && Buffer.compare(key, this.#last) <= 0) return undefined;
    const text = keyText(key);
    if (this.#kept.has(text)) return undefined;
    const record = this.table.get(key);
    this.#kept.set(text, record);
    this.#keys.add(text);
    this.#bytes += bytesOf(text, record);
    if (this.#bytes > this.bytesMax) {
      this.#room ??= deferred();
      return this.#room.promise;
    }
    return ++this.#records % EARLIER_RECORDS_PER_TURN === 0 ? nextTurn() : undefined;
  }

  /** The first that is kept. */
  *#take(text: string): Generator<CarriedRecord> {
    const key = keyBytes(text);
    const record = this.#kept.get(text);
    if (record !== undefined) yield { key, value: unseal(key, record), checksum: checksumOf(record) };
    this.#last = key;
    this.#kept.delete(text);
    this.#keys.removeFirst();
    this.#bytes -= bytesOf(text, record);
    if (this.#room === undefined || this.#bytes > this.bytesMax) return;
    this.#room.resolve();
    this.#room = undefined;
  }
}

/** Also of what was not there a key is kept. */
function bytesOf(text: string, record: Uint8Array | undefined): number {
  return text.length + (record?.length ?? 0) + OBJECTS_BYTES;
}
