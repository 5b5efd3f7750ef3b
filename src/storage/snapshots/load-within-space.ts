import { RaftctlError } from '../../base/errors.js';
import { formatBytes } from '../../base/words.js';
import type { Environment } from '../database/environment.js';
import type { CarriedRecord } from '../database/sealed-record.js';
import type { DiskSpace } from '../directory/disk-space.js';
import type { KeyspaceLoader } from './loader.js';

/** Left for the journal, the small files and the transactions that follow a load. */
const MARGIN_BYTES = 2 * 1024 * 1024;
/** Other programs write too, so the disk is measured again after this many bytes. */
const UNMEASURED_BYTES_MAX = 256 * 1024 * 1024;
/** LMDB's header and pointer, and our checksum, rounded up. */
const RECORD_OVERHEAD_BYTES = 24;

/**
 * Loads all chunks, and stops before the disk is full. LMDB would report a write that is cut short as a faulty device,
 * and print a stack trace. A running node needs none of this: it keeps its reserves.
 * @throws RaftctlError E_DISK with the space that is needed
 */
export async function loadWithinSpace(
  loader: KeyspaceLoader,
  chunks: AsyncIterable<readonly CarriedRecord[]>,
  { environment, space }: { readonly environment: Environment; readonly space: DiskSpace },
): Promise<void> {
  const { pageSize } = environment;
  const spareBytes = async () => (await space.measure()) + environment.freePages.reusableBytes - MARGIN_BYTES;
  const freeBytes = await space.measure();
  let [leftBytes, isFull] = [0, false];
  for await (const records of chunks) {
    const bytes = records.reduce((sum, record) => sum + pageBytesMax(record, pageSize), 0);
    if (bytes > leftBytes && !isFull) {
      await loader.finish();
      leftBytes = Math.min(await spareBytes(), Math.max(bytes, UNMEASURED_BYTES_MAX));
      isFull = bytes > leftBytes;
    }
    // The chunks that do not fit are still counted.
    leftBytes -= bytes;
    if (!isFull) await loader.add(records);
  }
  if (!isFull) return loader.finish();
  const sizes = `it has ${formatBytes(freeBytes)} free, and needs up to ${formatBytes(-leftBytes)} more`;
  throw new RaftctlError('E_DISK', `the disk has too little space for the snapshot's data: ${sizes}`, {
    facts: [`the data goes to ${space.dataDir}`],
    hint: 'free that space, or use a folder on a larger disk',
  });
}

/** A leaf may be half empty. A value that would take half of a leaf gets whole pages of its own. */
function pageBytesMax({ key, value }: CarriedRecord, pageSize: number): number {
  const keyBytes = key.length + RECORD_OVERHEAD_BYTES;
  const isInLeaf = keyBytes + value.length < pageSize / 2;
  return 2 * keyBytes + (isInLeaf ? 2 * value.length : value.length + pageSize);
}
