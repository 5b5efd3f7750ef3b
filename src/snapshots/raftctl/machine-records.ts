import { RegisterValue } from '../../gen/raftctl/v1/register.js';
import { KvLease, KvRevisions, KvVersion } from '../../gen/raftctl/v1/store.js';
import type { Found } from '../../kv/machine/history.js';
import { type Change, decodeChange, Table } from '../../kv/machine/records.js';
import type { StateRecord } from '../../node/ports.js';

/** A state machine's record, decoded for display. */
export type MachineRecord =
  | ({ readonly type: 'kv-revisions' } & KvRevisions)
  | ({ readonly type: 'kv-key' } & Found)
  | ({ readonly type: 'kv-change' } & Change)
  | ({ readonly type: 'kv-lease' } & KvLease)
  // An index only helps to find other records.
  | { readonly type: 'kv-index' }
  | ({ readonly type: 'register' } & RegisterValue)
  | ({ readonly type: 'machine' } & StateRecord);

/** Decodes a record of the named machine. Records of custom machines, and malformed ones, stay bytes. */
export function decodeMachineRecord(machine: string, record: StateRecord): MachineRecord {
  try {
    if (machine === 'kv') return decodeKvRecord(record);
    if (machine === 'register') return { type: 'register', ...RegisterValue.decode(record.value) };
  } catch {
    // Fall back to the bytes.
  }
  return { type: 'machine', ...record };
}

function decodeKvRecord({ key, value }: StateRecord): MachineRecord {
  switch (key[0]) {
    case Table.revisions:
      return { type: 'kv-revisions', ...KvRevisions.decode(value) };
    case Table.live:
      return { type: 'kv-key', key: key.subarray(1), at: KvVersion.decode(value) };
    case Table.changes:
      return { type: 'kv-change', ...decodeChange(value) };
    case Table.leases:
      return { type: 'kv-lease', ...KvLease.decode(value) };
    case Table.deleted:
    case Table.ended:
    case Table.grants:
    case Table.leased:
    case Table.marks:
    case Table.restored:
      return { type: 'kv-index' };
    default:
      return { type: 'machine', key, value };
  }
}
