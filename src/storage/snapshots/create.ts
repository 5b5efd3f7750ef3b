import { type FileHandle, open, rm } from 'node:fs/promises';
import { AssertionError } from '../../base/assert.js';
import { messageOf, RaftctlError } from '../../base/errors.js';
import type { BootstrapSpec, SnapshotInfo } from '../../gen/raftctl/v1/cluster.js';
import type { AppliedState } from '../../gen/raftctl/v1/storage.js';
import type { NodeIdentity } from '../../node/ports.js';
import type { Environment } from '../database/environment.js';
import type { CarriedRecord } from '../database/sealed-record.js';
import { EarlierState } from '../earlier-state.js';
import { SNAPSHOT_CHUNK_BYTES } from '../limits.js';
import { appliedRecord, bootstrapRecord, keyspaceNumber } from '../stored-state.js';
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
