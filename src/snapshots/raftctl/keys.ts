/** The keys in a snapshot of the key-value store, for `KeySource` of `src/snapshots/key-file.ts`. */
import { usageError } from '../../base/errors.js';
import { DATA_FORMAT } from '../../base/peer-facts.js';
import { KvLease } from '../../gen/raftctl/v1/store.js';
import {
  asFile,
  damagedInput,
  inspectHint,
  passOver,
  type SnapshotInput,
  withSha256,
} from '../../input/snapshot-input.js';
import { keyValueOf } from '../../kv/machine/history.js';
import { decodeChange, Table } from '../../kv/machine/records.js';
import type { StateRecord } from '../../node/ports.js';
import { KeyspacePrefix } from '../../node/state/keyspace.js';
import { SnapshotDecoder } from '../../storage/snapshots/snapshot-file.js';
import { decodeRecord, SnapshotTally } from './tally.js';
import { readUpgraded } from './upgraded.js';

/**
 * Verifies a snapshot, and opens its keys. Each pass over an old format converts it again.
 * @throws RaftctlError E_CORRUPT; E_USAGE if the file is unreadable, or that of another state machine
 */
export async function openOwnKeys(input: SnapshotInput) {
  await using owner = new AsyncDisposableStack();
  const file = owner.use(await asFile(input));
  const decoder = new SnapshotDecoder();
  const hashed = withSha256(passOver(file, input));
  const tally = new SnapshotTally(input);
  for await (const records of readUpgraded(hashed, decoder)) {
    const header = { ...decoder.header, formatVersion: DATA_FORMAT };
    if (header.stateMachine !== 'kv') break;
    for (const record of records) tally.add(record, header);
  }
  const { stateMachine } = decoder.header;
  if (stateMachine !== 'kv') {
    const message = `${input.name} is a snapshot of the state machine ${stateMachine}, which has no keys and values`;
    throw usageError(message, inspectHint(input));
  }
  const { revision, compacted } = tally.revisions;
  if (compacted > revision) throw damagedInput(input, 'it is compacted beyond its last revision');

  async function* read<Item>(table: number, decode: (value: Uint8Array) => Item): AsyncGenerator<Item[]> {
    for await (const records of readUpgraded(passOver(file, input))) {
      if (records.length > 0 && tableOf(records[0]!) > table) return;
      const items = records
        .filter((record) => tableOf(record) === table)
        .map(({ value }) => decodeRecord(input, decode, value));
      if (items.length > 0) yield items;
    }
  }
  owner.move();
  return {
    ...{ name: input.name, bytes: hashed.bytes(), sha256: hashed.sha256(), keys: tally.keys },
    members: tally.members(decoder.header),
    revision,
    compactedRevision: compacted,
    leases: () => read(Table.leases, decodeLease),
    versions: () => read(Table.changes, (value) => keyValueOf(decodeChange(value))),
    [Symbol.asyncDispose]: () => file.close(),
  };
}

/** The table of a record of the store. The cluster's own records come after all tables. */
function tableOf({ key }: StateRecord): number {
  return key[0] === KeyspacePrefix.machine ? (key[1] ?? -1) : Number.POSITIVE_INFINITY;
}

function decodeLease(value: Uint8Array) {
  const { id, ttlSeconds } = KvLease.decode(value);
  return { id, ttlSeconds };
}
