import { deepStrictEqual } from 'node:assert/strict';
import { gzipSync } from 'node:zlib';
import { RaftctlError } from '../../src/base/errors.js';
import { recogniseSnapshot } from '../../src/input/snapshot-input.js';
import { unequalLeases, unequalPairs } from '../../src/snapshots/key-differences.js';
import { describeSnapshot, openKeyFile, verifySnapshot } from '../../src/snapshots/readers.js';
import { entriesOf, tarOf } from '../clusters/hashicorp/archive-bytes.js';
import { kvRecords } from '../kv/machine/kv-client.js';
import { etcdDatabase, layoutOf, PAGE, sealMeta, withHash } from '../snapshots/etcd/database.js';
import { snapshotFile } from '../storage/snapshot-bytes.js';
import { Chance } from './chance.js';
import { FuzzFailure, Outcomes, type Target } from './fuzzing.js';
import { mutate } from './mutations.js';

const hangMs = 10_000;

/** Fuzzes the readers of snapshot files. Hashes are mostly recomputed, so that the damage reaches them. */
export const fuzzSnapshots: Target = async (first, budget) => {
  const outcomes = new Outcomes();
  for (const seed of budget.seeds(first)) {
    const chance = new Chance(seed);
    const file = chance.oneIn(4)
      ? await hostileArchive(chance)
      : (chance.oneIn(3) ? hostileStore : hostileDatabase)(chance);
    const { promise: hang, reject } = Promise.withResolvers<never>();
    using _timer = setTimeout(() => reject(new Error('the reader hangs')), hangMs);
    try {
      await Promise.race([hang, read(file)]);
      outcomes.add('taken');
    } catch (thrown) {
      if (!(thrown instanceof RaftctlError && ['E_CORRUPT', 'E_USAGE', 'E_TOO_LARGE'].includes(thrown.code))) {
        throw new FuzzFailure(String((thrown as Error).stack), seed);
      }
      outcomes.add(thrown.code);
    }
  }
  return outcomes;
};

/** Reads a file as every command does. */
async function read(file: Buffer): Promise<void> {
  async function* chunks() {
    yield file;
  }
  const input = () => recogniseSnapshot('the input', chunks());
  const { format, details } = await verifySnapshot(await input());
  const { groups = [] } = await describeSnapshot(await input(), 2);
  if (format === 'hashicorp') return;
  await using keys = await openKeyFile(await input());
  const pairs = (await Array.fromAsync(keys.pairs())).flat();
  const current = (await Array.fromAsync(keys.changes())).flat().filter(({ isCurrent }) => isCurrent);
  await Array.fromAsync(keys.pairs({ start: Buffer.from('app/') }, keys.compactedRevision));
  const differences = [
    await Array.fromAsync(unequalPairs(keys.pairs(), keys.pairs())),
    await Array.fromAsync(unequalLeases(keys, keys)),
  ];
  deepStrictEqual(differences, [[], []]);
  if (format !== 'etcd') return;
  const grouped = groups.reduce((sum, group) => sum + (group.type === 'kv' ? group.keys : 0), 0);
  deepStrictEqual([pairs.length, current.length, grouped], Array(3).fill(details['keys']));
}

const storeRecords = kvRecords([...'abcab'].map((key, at) => [`app/${key}`, 'x'.repeat(100 * at)]));

/** One of our files, with a changed or missing record under checksums that fit. */
function hostileStore(chance: Chance): Buffer {
  const victim = storeRecords[chance.int(0, storeRecords.length)]!;
  const changed = chance.oneIn(5) ? [] : [{ ...victim, value: mutate(Buffer.from(victim.value), chance) }];
  return Buffer.from(snapshotFile({}, [storeRecords.flatMap((record) => (record === victim ? changed : [record]))]));
}

function hostileDatabase(chance: Chance): Buffer {
  const database = etcdDatabase();
  const { root, branch, leaves, buckets } = layoutOf(database);
  const nodes = [0, PAGE, root, branch, ...leaves, ...buckets.values().map(({ header }) => header)] as const;
  for (let left = chance.int(1, 4); left > 0; left--) {
    // Headers and tables of elements lie at the start of a node.
    const at = chance.pick(nodes) + chance.int(0, chance.pick([16, 80, PAGE - 4]));
    if (at + 4 > database.length) continue;
    const number = chance.pick([0, 1, chance.int(0, 20), 0xffff, 2 ** 31, 2 ** 32 - 1]);
    chance.pick<() => unknown>([
      () => database.writeUInt32LE(number, at - (at % 4)),
      () => database.writeUInt8(database.readUInt8(at) ^ (1 << chance.int(0, 8)), at),
      () => database.fill(0, at, Math.min(database.length, at + chance.int(1, 2 * PAGE))),
      () => database.copy(database, at, chance.pick(nodes)),
    ])();
  }
  if (!chance.oneIn(10)) sealMeta(database);
  if (chance.oneIn(10)) return mutate(database, chance);
  return chance.oneIn(4) ? database : withHash(database);
}

async function hostileArchive(chance: Chance): Promise<Buffer> {
  const odd = () =>
    chance.pick<unknown>([null, -1, 0.5, 2 ** 64, '1', [], {}, [{}], { Servers: 1 }, { Servers: [{}] }]);
  const changes = chance.oneIn(3) ? { [chance.pick(['Index', 'Term', 'Size', 'Configuration'])]: odd() } : {};
  const tar = await tarOf(entriesOf(chance.bytes(chance.int(0, 2000)), changes));
  return chance.oneIn(3) ? mutate(gzipSync(tar), chance) : gzipSync(chance.oneIn(4) ? tar : mutate(tar, chance));
}
