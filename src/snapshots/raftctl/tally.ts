import { DATA_FORMAT } from '../../base/peer-facts.js';
import { Member } from '../../gen/raftctl/v1/member.js';
import type { SnapshotFileHeader } from '../../gen/raftctl/v1/storage.js';
import { KvRevisions } from '../../gen/raftctl/v1/store.js';
import { damagedInput, type SnapshotInput } from '../../input/snapshot-input.js';
import { Table } from '../../kv/machine/records.js';
import type { StateRecord } from '../../node/ports.js';
import { KeyspacePrefix } from '../../node/state/keyspace.js';
import { decodeStoredRecord } from '../../node/state/offline-records.js';

/** Collects the main facts of a snapshot from its records. It decodes only a few of them. */
export class SnapshotTally {
  /** The current keys of the key-value store. */
  keys = 0;
  /** Its counters. An old format has them only after it is converted. */
  revisions = KvRevisions.create({ revision: 1 });
  /** The data directories of the voters that were removed. */
  readonly formerInstances: string[] = [];
  readonly #members = new Map<number, Member>();

  constructor(private readonly input: SnapshotInput) {}

  /** @throws RaftctlError E_CORRUPT */
  add({ key, value }: StateRecord, { stateMachine, formatVersion }: SnapshotFileHeader): void {
    if (key[0] === KeyspacePrefix.members) {
      const member = decodeRecord(this.input, Member.decode, value);
      this.#members.set(member.id, member);
    }
    if (key[0] === KeyspacePrefix.tombstones) {
      const stored = decodeRecord(this.input, () => decodeStoredRecord({ key, value }), value);
      if (stored.type === 'tombstone') this.formerInstances.push(stored.tombstone.member?.instance ?? '');
    }
    if (key[0] !== KeyspacePrefix.machine || stateMachine !== 'kv') return;
    // In an old format, each record of the store is a key.
    if (formatVersion !== DATA_FORMAT || key[1] === Table.live) this.keys++;
    else if (key[1] === Table.revisions) this.revisions = decodeRecord(this.input, KvRevisions.decode, value);
  }

  /** The data directories of the members, as far as they are known. */
  get instances(): string[] {
    return [...this.#members.values()].flatMap(({ instance }) => instance || []);
  }

  /** The members of the configuration, by id. */
  members({ confState }: SnapshotFileHeader) {
    const voters = [...(confState?.voters ?? []), ...(confState?.votersOutgoing ?? [])];
    const ids = new Set([...voters, ...(confState?.learners ?? [])]);
    return [...ids]
      .sort((a, b) => a - b)
      .map((id) => {
        const { name, address } = this.#members.get(id) ?? {};
        const role = voters.includes(id) ? ('voter' as const) : ('learner' as const);
        return { id: String(id), name: name || null, role, peerAddresses: address ? [address] : [] };
      });
  }
}

/** @throws RaftctlError E_CORRUPT */
export function decodeRecord<Item>(input: SnapshotInput, decode: (value: Uint8Array) => Item, value: Uint8Array): Item {
  try {
    return decode(value);
  } catch {
    throw damagedInput(input, 'a record does not decode');
  }
}
