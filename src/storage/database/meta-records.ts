import { BinaryReader, BinaryWriter } from '@bufbuild/protobuf/wire';
import { ConfState, HardState } from '../../gen/raft/v1/raft.js';
import { BootstrapSpec } from '../../gen/raftctl/v1/cluster.js';
import { AppliedState, LogBounds } from '../../gen/raftctl/v1/storage.js';
import type { AppliedMark } from '../../node/ports.js';
import { encode, type MessageCodec } from '../../wire/index.js';
import { damagedRecord, inconsistent } from '../damage.js';
import type { Environment, KeyspaceNumber, WriteBatch } from './environment.js';
import { unsealRecord } from './sealed-record.js';
import type { HeldTransaction } from './table.js';

/** One record of the meta table. */
class MetaRecord<T> {
  readonly #key: Uint8Array;

  constructor(
    name: string,
    readonly codec: MessageCodec<T> & { decode(bytes: Uint8Array): T },
  ) {
    this.#key = Buffer.from(name);
  }

  /** Returns undefined if the record was never written. @throws RaftctlError E_CORRUPT */
  read({ meta }: Environment, held?: HeldTransaction): T | undefined {
    const sealed = meta.get(this.#key, held);
    if (sealed === undefined) return undefined;
    const value = unsealRecord(this.#key, sealed);
    if (value === undefined) throw damagedRecord(meta.name, this.#key);
    try {
      return this.codec.decode(value);
    } catch {
      throw damagedRecord(meta.name, this.#key, 'it cannot be decoded');
    }
  }

  write(batch: WriteBatch, { meta }: Environment, value: T): void {
    batch.putSealed(meta, this.#key, encode(this.codec, value));
  }
}

/** How much of the journal the database has. Written in the same transaction as those journal records. */
export interface JournalMark {
  readonly id: number;
  /** The database has all records with a lower sequence number. */
  readonly settled: number;
  /** The journal files exist, and may have later records. False after a clean stop. */
  readonly hasFiles: boolean;
}

/** The owner of the database and the time of its last start. */
export interface BootRecord {
  readonly nodeId: number;
  readonly startedMs: number;
}

export const hardStateRecord = new MetaRecord('hard-state', HardState);
export const boundsRecord = new MetaRecord('log-bounds', LogBounds);
export const appliedRecord = new MetaRecord('applied-state', AppliedState);
export const bootstrapRecord = new MetaRecord('bootstrap-spec', BootstrapSpec);
export const journalMark = new MetaRecord<JournalMark>('journal', {
  encode: ({ id, settled, hasFiles }, writer = new BinaryWriter()) =>
    writer.fixed64(id).fixed64(settled).bool(hasFiles),
  decode: (bytes) => {
    const reader = new BinaryReader(bytes);
    const [id, settled] = [Number(reader.fixed64()), Number(reader.fixed64())];
    // Earlier builds wrote no flag.
    return { id, settled, hasFiles: reader.pos < reader.len && reader.bool() };
  },
});
export const bootRecord = new MetaRecord<BootRecord>('boot', {
  encode: ({ nodeId, startedMs }, writer = new BinaryWriter()) => writer.fixed64(nodeId).fixed64(startedMs),
  decode: (bytes) => {
    const reader = new BinaryReader(bytes);
    return { nodeId: Number(reader.fixed64()), startedMs: Number(reader.fixed64()) };
  },
});

/** See `AppliedState.keyspace`. */
const UNFINISHED_KEYSPACES = 2;

/** The record for an applied mark and the live keyspace. */
export function appliedState(applied: AppliedMark, live: KeyspaceNumber): AppliedState {
  return { keyspace: applied.progress === undefined ? live : live + UNFINISHED_KEYSPACES, ...applied };
}

/** The verified content of the meta table. */
export interface StoredState {
  readonly hardState: HardState;
  readonly bounds: LogBounds;
  readonly applied: AppliedMark;
  readonly keyspace: KeyspaceNumber;
  readonly bootstrapSpec: BootstrapSpec | undefined;
}

/** Reads the meta table and checks that its records fit together. @throws RaftctlError E_CORRUPT */
export function readStoredState(environment: Environment, held?: HeldTransaction): StoredState {
  const bootstrapSpec = bootstrapRecord.read(environment, held);
  const read = <T>(record: MetaRecord<T>, initial: T): T => {
    const value = record.read(environment, held);
    if (value !== undefined || bootstrapSpec === undefined) return value ?? initial;
    throw inconsistent('the node is bootstrapped, but a meta record is missing');
  };
  const hardState = read(hardStateRecord, HardState.create());
  const log = read(boundsRecord, LogBounds.create());
  const {
    keyspace: code,
    confState = ConfState.create(),
    progress,
    ...applied
  } = read(appliedRecord, AppliedState.create());
  const keyspace = progress === undefined ? code : code - UNFINISHED_KEYSPACES;
  const begun = progress === undefined ? applied.index : applied.index + 1;
  if (keyspace !== 0 && keyspace !== 1) throw inconsistent(`there is no keyspace ${keyspace}`);
  if (applied.index < log.truncatedIndex || begun > log.lastIndex) {
    throw inconsistent(`entry ${applied.index} is applied, but the log is (${log.truncatedIndex}, ${log.lastIndex}]`);
  }
  if (hardState.commit > log.lastIndex) {
    throw inconsistent(`entry ${hardState.commit} is committed, but the log ends at ${log.lastIndex}`);
  }
  return {
    // Applied entries are committed, even if the commit index was not written yet.
    hardState: { ...hardState, commit: Math.max(hardState.commit, begun) },
    bounds: log,
    applied: { ...applied, confState, ...(progress && { progress }) },
    keyspace,
    bootstrapSpec,
  };
}
