import type { StateRecord } from '../node/ports.js';
import { type CarriedRecord, CHECKSUM_BYTES, sealInto } from './database/sealed-record.js';

/** Records as they lie in the database, and the buffer that their values share. */
export interface SealedChunk {
  readonly records: readonly StateRecord[];
  /** The database's until it has them. */
  readonly buffer: Buffer;
}

/** @param spare a buffer that may be used again: V8 looks through its whole heap whenever some tens of megabytes were made anew */
export function sealChunk(records: readonly CarriedRecord[], spare: Buffer = Buffer.alloc(0)): SealedChunk {
  let bytes = 0;
  for (const { value } of records) bytes += CHECKSUM_BYTES + value.length;
  const buffer = spare.length < bytes ? Buffer.allocUnsafeSlow(bytes) : spare;
  let end = 0;
  const sealed = records.map((record) => {
    const start = end;
    end += CHECKSUM_BYTES + record.value.length;
    const value = buffer.subarray(start, end);
    sealInto(value, record);
    return { key: Uint8Array.prototype.slice.call(record.key), value };
  });
  return { records: sealed, buffer };
}
