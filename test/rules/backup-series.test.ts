/** A backup expires only for one that continues it. Models of clusters save into a model of a folder. */

import { expect, test } from 'vitest';
import { type Random, randomInt, seededRandom } from '../../src/base/random.js';
import { backupName, clusterLabel, parseBackupName, seriesOf } from '../../src/operations/backup/backup-name.js';
import { expiredBackups } from '../../src/operations/backup/retention.js';
import { earlierInSeries, endedByRestore, type PlacedBackup, placeBackup } from '../../src/operations/backup/series.js';
import { type FullLineage, markOf, memberMarks } from '../../src/snapshots/lineage.js';
import { oneOf } from '../base/choice.js';
import { seed } from '../harness/environment.js';

type Product = 'raftctl' | 'etcd' | 'vault' | 'consul';

/** The data of a cluster. Each write has a number that no other one has. */
interface Data {
  readonly writes: readonly { readonly position: number; readonly number: number }[];
  readonly position: number;
  readonly compactedTo: number;
  readonly bumpedTo?: number;
}

type File = PlacedBackup & { readonly data: Data; readonly owner: Model };

const empty: Data = { writes: [], position: 1, compactedTo: 0 };
const HOUR_MS = 3_600_000;
const BUMP = 1_000_000_000;
let counter = 0;
const newMarks = () => [1, 2, 3].map(() => markOf(++counter));

/** A cluster. All have the same id, as if they came from one template. */
class Model {
  data = empty;
  members = newMarks();
  /** Twins with the same peer URLs begin with the same ids. */
  ids = [1, 2, 3].map((id) => markOf('id', id));
  removedIds: string[] = [];
  founding = markOf(++counter);
  /** After a loss, only a fall shows it. So the cluster must not pass this position before its next backup. */
  ceiling = Infinity;

  /** @param endsAlike its last write is the same as that of its twin at the same revision */
  constructor(
    readonly product: Product,
    readonly endsAlike = false,
  ) {}

  write(count: number): void {
    const { writes, position } = this.data;
    const length = Math.max(0, Math.min(count, this.ceiling - position - 1));
    const more = Array.from({ length }, (_, at) => ({ position: position + at + 1, number: ++counter }));
    this.data = { ...this.data, writes: [...writes, ...more], position: position + length };
  }

  compact(): void {
    this.data = { ...this.data, compactedTo: this.data.position };
  }

  replaceMember(): void {
    this.members = [...this.members.slice(1), markOf(++counter)];
    this.removedIds.push(this.ids[0]!);
    this.ids = [...this.ids.slice(1), markOf(++counter)];
  }

  /** The last writes are missing, as on a member that lags. */
  staleData(count: number): Data {
    const writes = this.data.writes.filter(({ position }) => position <= this.data.position - count);
    const position = Math.max(this.data.compactedTo, writes.at(-1)?.position ?? 1);
    return { ...this.data, writes: this.data.writes.filter((write) => write.position <= position), position };
  }

  lineageOf({ writes, position, compactedTo, bumpedTo }: Data, asked: readonly number[]): FullLineage {
    const general = { position, ...memberMarks(this.members) };
    if (this.product === 'raftctl') return { ...general, founding: this.founding };
    if (this.product !== 'etcd') return general;
    const marksAt = (at: number) =>
      writes.flatMap((write) => (write.position === at ? markOf(this.endsAlike ? at : write.number) : []));
    // Every second key was overwritten, so a compaction has removed it.
    const kept = writes.filter((write) => write.position > compactedTo || write.position % 2 === 0);
    const contentAt = (at: number) => markOf(kept.filter((write) => write.position <= at));
    return {
      ...general,
      lastWrite: marksAt(position)[0],
      writes: new Map(asked.filter((at) => at > compactedTo && at <= position).map((at) => [at, marksAt(at)])),
      content: contentAt(position),
      contents: new Map(
        asked.filter((at) => kept.some((write) => write.position === at)).map((at) => [at, contentAt(at)]),
      ),
      hasWholeHistory: compactedTo === 0,
      keptWrites: new Map(asked.map((at) => [at, kept.some((write) => write.position === at) ? marksAt(at) : []])),
      oldestWrite: kept[0] && markOf(kept[0]),
      ...{ bumpedTo, ids: this.ids, removedIds: this.removedIds },
    };
  }
}

class Folder {
  files: File[] = [];
  readonly removed: File[] = [];

  constructor(readonly last: number) {}

  save(owner: Model, timeMs: number, stale?: Data) {
    const data = stale ?? owner.data;
    const asked = this.files.map(({ place }) => place.lineage.position);
    const hasId = owner.product !== 'consul';
    const cluster = clusterLabel(owner.product, hasId ? 'aa' : owner.members.join());
    const backup = { cluster, hasId, lineage: owner.lineageOf(data, asked), isStale: stale !== undefined };
    const placement = placeBackup(backup, this.files, () => false);
    // The name is the only record.
    const file = { ...(parseBackupName(backupName({ ...placement, timeMs }, false)) as PlacedBackup), data, owner };
    const earlier = earlierInSeries(file, this.files).sort((a, b) => b.timeMs - a.timeMs);
    const retention = { last: this.last, daily: 0, weekly: 0 };
    const expired = placement.reason === 'stale' ? [] : expiredBackups([file, ...earlier], retention);
    this.removed.push(...expired);
    this.files = [...this.files.filter((one) => !expired.includes(one)), file];
    if (stale === undefined) owner.ceiling = Infinity;
    return placement.reason;
  }

  of(owner: Model): File[] {
    return this.files.filter((file) => file.owner === owner);
  }
}

/** Whether a file has all writes of another one. */
const covers = (file: File, other: File) =>
  file.owner === other.owner && other.data.writes.every((write, at) => file.data.writes[at] === write);

/** Puts a cluster back to older data, in a way that its product can, and that a backup can show. */
function loseData(model: Model, folder: Folder, random: Random): void {
  const own = folder.of(model);
  const isWipe = own.length === 0 || random() < 0.5;
  const data = isWipe ? empty : oneOf(random, own).data;
  if (model.product === 'raftctl' || (model.product === 'consul' && isWipe)) {
    const highest = Math.max(model.data.position, ...own.map((file) => file.data.position));
    model.data = isWipe ? data : { ...data, position: highest + BUMP };
    model.members = newMarks();
    if (isWipe) model.founding = markOf(++counter);
    return;
  }
  const latest = own.at(-1)?.data.position ?? 0;
  if (latest !== model.data.position || model.ceiling < Infinity || data.position >= latest) return;
  const isBumped = model.product === 'etcd' && !isWipe && random() < 0.5;
  // A second restore within minutes gets a small bump.
  const bumpedTo = latest + (latest < BUMP ? BUMP : oneOf(random, [BUMP, BUMP / 100]));
  model.data = isBumped ? { ...data, position: bumpedTo, compactedTo: bumpedTo, bumpedTo } : data;
  model.removedIds = [];
  if (!isBumped) model.ceiling = latest;
}

const products: Product[] = ['raftctl', 'etcd', 'vault', 'consul'];
const seeds = Array.from({ length: 150 }, (_, at) => seed * 1000 + at);

test.each(products)('on %s, a backup is removed only if another one has all its writes', (product) => {
  const reasons = new Set<string>();
  for (const one of seeds) {
    const random = seededRandom(one);
    const models = [new Model(product), new Model(product)];
    const folder = new Folder(randomInt(random, 1, 4));
    let nowMs = Date.UTC(2027, 0, 1);
    const save = (model: Model, stale?: Data) => {
      nowMs += HOUR_MS;
      const errorMs = random() < 0.1 ? randomInt(random, -9000, 9000) * HOUR_MS + 1 : 0;
      reasons.add(folder.save(model, nowMs + errorMs, stale));
    };
    const steps: ((model: Model) => unknown)[] = [
      (model) => model.write(randomInt(random, 1, 9)),
      (model) => model.write(randomInt(random, 1, 30)),
      (model) => save(model),
      (model) => save(model),
      (model) => save(model, model.staleData(randomInt(random, 0, 9))),
      (model) => model.compact(),
      (model) => model.replaceMember(),
      (model) => loseData(model, folder, random),
    ];
    for (let step = 0; step < 120; step++) oneOf(random, steps)(oneOf(random, models));
    const lost = folder.removed.filter((file) => !folder.files.some((kept) => covers(kept, file)));
    expect(
      lost.map((file) => backupName(file, false)),
      `seed ${one}`,
    ).toEqual([]);
  }
  expect([...reasons]).toEqual(expect.arrayContaining(['continues', 'stale']));
  expect(reasons.size).toBeGreaterThan(3);
});

test.each(products)('on %s, ordinary jobs of twins keep only what their flags say', (product) => {
  for (const one of seeds) {
    const random = seededRandom(one);
    const models = [new Model(product, true), new Model(product, true)];
    const folder = new Folder(randomInt(random, 1, 4));
    for (let run = 0; run < 20; run++) {
      for (const model of models) {
        model.write(randomInt(random, 0, 9));
        if (random() < 0.3) model.compact();
        if (random() < 0.3) model.replaceMember();
        const reason = folder.save(model, Date.UTC(2027, 0, 1) + run * HOUR_MS);
        if (run > 0) expect(reason, `seed ${one}`).toBe('continues');
      }
    }
    expect(
      models.map((model) => folder.of(model).length),
      `seed ${one}`,
    ).toEqual([folder.last, folder.last]);
  }
});

test('on etcd, a series goes on after all its members were replaced, but a twin with their ids does not join it', () => {
  const [model, twin, folder] = [new Model('etcd'), new Model('etcd'), new Folder(1)];
  let hours = 0;
  const saveAfter = (owner: Model, replacements: number) => {
    for (let count = 0; count < replacements; count++) owner.replaceMember();
    // The model's compaction removes the odd revisions, so no content proves the series.
    owner.write(10 * ++hours);
    owner.compact();
    return folder.save(owner, hours * HOUR_MS);
  };
  expect([saveAfter(twin, 0), saveAfter(twin, 7)]).toEqual(['first', 'continues']);
  expect([saveAfter(model, 0), saveAfter(twin, 1), saveAfter(model, 0)]).toEqual([
    'unrelated',
    'continues',
    'continues',
  ]);
  // The twin has removed the ids of both series.
  expect([saveAfter(twin, 3), folder.of(model).length]).toEqual(['unrelated', 1]);
});

test('on etcd, a restore ends the series of its source and those after it, and no earlier one', () => {
  for (const one of seeds) {
    const random = seededRandom(one);
    const [model, folder] = [new Model('etcd'), new Folder(3)];
    let hours = 0;
    // Each wipe starts a series.
    const lives = [40, 20, 10].map((writes) => {
      model.data = empty;
      model.write(writes + randomInt(random, 0, 5));
      folder.save(model, ++hours * HOUR_MS);
      return folder.files.at(-1)!;
    });
    const source = oneOf(random, lives);
    model.data = { ...source.data, position: BUMP * 2, compactedTo: BUMP * 2, bumpedTo: BUMP * 2 };
    model.write(randomInt(random, 0, 9));
    expect(folder.save(model, ++hours * HOUR_MS), `seed ${one}`).toBe('restored');
    expect(endedByRestore(folder.files), `seed ${one}`).toEqual(
      new Set(lives.slice(lives.indexOf(source)).map(seriesOf)),
    );
  }
});

test('on etcd, a restore from a backup that the folder lacks ends no series', () => {
  const [model, folder] = [new Model('etcd'), new Folder(3)];
  model.write(40);
  folder.save(model, HOUR_MS);
  model.data = empty;
  model.write(9);
  model.data = { ...model.data, position: BUMP * 2, compactedTo: BUMP * 2, bumpedTo: BUMP * 2 };
  expect([folder.save(model, 2 * HOUR_MS), endedByRestore(folder.files).size]).toEqual(['bumped', 0]);
});

test('on etcd, a restore is not credited to a wiped cluster that began with the same write', () => {
  const [model, folder] = [new Model('etcd'), new Folder(3)];
  model.write(40);
  const good = model.data;
  folder.save(model, HOUR_MS);
  model.data = { ...empty, writes: good.writes.slice(0, 1), position: 2 };
  folder.save(model, 2 * HOUR_MS);
  // The compaction has removed the last write of the good backup.
  model.data = { ...good, position: BUMP * 2, compactedTo: BUMP * 2, bumpedTo: BUMP * 2 };
  expect([folder.save(model, 3 * HOUR_MS), endedByRestore(folder.files).size]).toEqual(['bumped', 0]);
});
