import { KvRecord } from '../gen/raftctl/v1/kv.js';
import { RegisterValue } from '../gen/raftctl/v1/register.js';
import type { StateRecord } from '../node/ports.js';

/** A state machine's record, decoded for display. */
export type MachineRecord =
  | ({ readonly type: 'kv'; readonly key: string } & KvRecord)
  | ({ readonly type: 'register' } & RegisterValue)
  | ({ readonly type: 'machine' } & StateRecord);

/** Decodes a record of the named machine. Records of custom machines, and malformed ones, stay bytes. */
export function decodeMachineRecord(machine: string, record: StateRecord): MachineRecord {
  try {
    if (machine === 'kv') return { type: 'kv', key: utf8.decode(record.key), ...KvRecord.decode(record.value) };
    if (machine === 'register') return { type: 'register', ...RegisterValue.decode(record.value) };
  } catch {
    // Fall back to the bytes.
  }
  return { type: 'machine', ...record };
}

const utf8 = new TextDecoder('utf-8', { ignoreBOM: true, fatal: true });
