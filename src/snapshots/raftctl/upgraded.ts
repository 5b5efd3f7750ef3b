import { DATA_FORMAT } from '../../base/peer-facts.js';
import type { StateRecord } from '../../node/ports.js';
import { readSnapshotFile, type SnapshotOrPath } from '../../storage/offline/snapshot-file.js';
import { SnapshotDecoder } from '../../storage/snapshots/snapshot-file.js';

/** Like `readSnapshotFile`, but the records of an old file come in the current format. Only that loads LMDB. */
export async function* readUpgraded(
  source: SnapshotOrPath,
  decoder = new SnapshotDecoder(),
): AsyncGenerator<StateRecord[]> {
  await using chunks = readSnapshotFile(source, decoder);
  const first = await chunks.next();
  const all = async function* () {
    if (!first.done) yield first.value;
    yield* chunks;
  };
  if (decoder.header.formatVersion === DATA_FORMAT) return yield* all();
  const { upgradeSnapshot } = await import('../../upgrade/convert.js');
  yield* upgradeSnapshot(all(), decoder.header);
}
