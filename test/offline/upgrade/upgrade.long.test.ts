import { createReadStream, readdirSync, readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { createBrotliDecompress } from 'node:zlib';
import { unpackTar } from 'modern-tar/fs';
import { describe, expect, test, vi } from 'vitest';
import { silentLogger } from '../../../src/base/logger.js';
import { DATA_FORMAT } from '../../../src/base/peer-facts.js';
import { KvAnswer } from '../../../src/gen/raftctl/v1/kv.js';
import { RegisterValue } from '../../../src/gen/raftctl/v1/register.js';
import { loadStateMachine } from '../../../src/machine-loader/index.js';
import { applyWholeLog } from '../../../src/node/loop/applier.js';
import * as offline from '../../../src/offline/index.js';
import { readRestorable, restoredSha256 } from '../../../src/offline/restored-snapshot.js';
import { planRecovery, planRestore } from '../../../src/planning/recovery/index.js';
import * as files from '../../../src/snapshots/raftctl/contents.js';
import { Environment } from '../../../src/storage/database/environment.js';
import { OfflineDirectory, withStore } from '../../../src/storage/offline/index.js';
import type { Upgrade } from '../../../src/storage/open-store.js';
import { upgradeDirectory } from '../../../src/upgrade/index.js';
import { afterThisTest } from '../../clean-up.js';
import { localPairs, PlainClient } from '../../end-to-end/plain-client.js';
import { InProcessCluster } from '../../harness/in-process-cluster.js';
import { JsonClient } from '../../server/etcd/json-client.js';
import type { Told } from './run.js';

const bytes = (base64: string) => Buffer.from(base64, 'base64');
const identityIn = (dataDir: string) => JSON.parse(readFileSync(join(dataDir, 'identity.json'), 'utf8'));
const note = { by: 'op', reason: 'test', createdAt: new Date().toISOString(), acceptedRisks: ['wrong-clock'] };
const planId = 'c0ffee'.padEnd(64, '0');

/** Unpacks a cluster that run.ts has recorded. */
async function oldCluster(format: number, machine = 'kv') {
  const cluster = await InProcessCluster.prepare({ ids: [1, 2, 4] });
  afterThisTest(() => cluster.close());
  const packed = createReadStream(`test/testdata/upgrade/${format}-${machine}.tar.br`);
  await pipeline(packed, createBrotliDecompress(), unpackTar(cluster.folder));
  for (const id of [1, 2]) renameSync(join(cluster.folder, `n${id}`), cluster.dataDir(id));
  const told: Told = JSON.parse(readFileSync(join(cluster.folder, 'told.json'), 'utf8'));
  const client = new PlainClient(cluster.address(1));
  afterThisTest(() => client.close());
  const call = (method: string, request: object) =>
    client.call<{ result: Buffer; duplicate: boolean }>('raftctl.v1.ProposalService', method, request, 45_000);
  const source = machine === 'counter' ? 'test/testdata/upgrade/counter.mjs' : machine;
  const start = async (...ids: number[]) => {
    const config = { tickMs: 20, keepEntries: 9999, historyMs: 0 };
    await Promise.all(ids.map((id) => cluster.startNode(id, { stateMachine: source, config })));
    await cluster.succeed(['wait', 'leader', '--timeout', '45s'], [1]);
  };
  const read = async () => (await call('Query', { query: bytes(told.query) })).result;
  const expectReads = async (reads = told.reads?.atEnd ?? []) => {
    for (const { path, request, answer } of reads) {
      const { header: _, TTL: __, ...now } = (await new JsonClient(cluster.address(1)).call(path, request)).body;
      expect(now, JSON.stringify(request)).toEqual(answer);
    }
  };
  return { cluster, told, source, start, call, read, expectReads, snapshot: join(cluster.folder, 'saved.snap') };
}

/** The pairs of an old answer, with JSON strings as their text. */
function converted(answer: string, format: number) {
  return KvAnswer.decode(bytes(answer)).pairs.map((pair) => {
    if (format >= 5) return pair;
    const parsed = JSON.parse(pair.value);
    return { ...pair, value: typeof parsed === 'string' && parsed.isWellFormed() ? parsed : pair.value };
  });
}

describe.each([
  ...[1, 2, 3, 4, 5].map((format) => ({ format, machine: 'kv' })),
  ...[1, 4].flatMap((format) => ['register', 'counter'].map((machine) => ({ format, machine }))),
])('a killed $machine cluster of format $format', ({ format, machine }) => {
  test('has the same state whether the old release or this one applied its entries', async () => {
    const { cluster, source } = await oldCluster(format, machine);
    const [leader, laggard] = [cluster.dataDir(1), cluster.dataDir(2)];
    const log = await OfflineDirectory.use(leader, (directory) => directory.read((reading) => [...reading.entries()]));
    for (const nodeId of [1, 2]) {
      const options = { nodeId, stateMachine: machine, upgrade: upgradeDirectory };
      await withStore(cluster.dataDir(nodeId), options, async (store) => {
        await store.write({ entries: log.filter(({ index }) => index > store.lastIndex()) });
        expect(store.applied.index).toBeLessThan(store.lastIndex());
        await applyWholeLog(store, await loadStateMachine(source), silentLogger);
      });
    }
    expect((await offline.offlineHash(laggard)).state).toEqual((await offline.offlineHash(leader)).state);
  });

  test('keeps its data and its answers, and agrees with a laggard and a new member', async () => {
    const { cluster, told, start, call, read, expectReads } = await oldCluster(format, machine);
    await start(1, 2, 4);
    if (machine === 'kv') expect(KvAnswer.decode(await read()).pairs).toEqual(converted(told.atEnd, format));
    else expect(await read()).toEqual(bytes(told.atEnd));
    await expectReads();
    const propose = (payload: string, sequence: number) =>
      call('Propose', {
        kind: 'COMMAND_KIND_MACHINE',
        payload: bytes(payload),
        session: { clientId: 'old', sequence },
      });
    const retries = told.proposals.map(({ payload }, at) => propose(payload, at + 1));
    const first = told.proposals.map(({ result }) => ({ duplicate: true, result: bytes(result) }));
    expect(await Promise.all(retries)).toMatchObject(first);

    await propose(told.proposals[0]?.payload ?? '', retries.length + 1);
    if (machine === 'kv') {
      const [written, ...others] = KvAnswer.decode(await read()).pairs;
      expect(written?.value, 'a new entry stores its text as it is').toBe('"green"');
      expect(written?.version).toBeGreaterThan(Math.max(...others.map(({ version }) => version)));
    } else if (machine === 'register') {
      expect(RegisterValue.decode(await read()).version).toBeGreaterThan(
        RegisterValue.decode(bytes(told.atEnd)).version,
      );
    }
    for (const id of [1, 2])
      await cluster.succeed(['member', 'update', `${id}`, '--address', cluster.address(id), '--yes'], [1]);
    await cluster.succeed(['wait', 'node=2:caught-up', '--timeout', '45s'], [1]);
    await cluster.succeed(['member', 'add', cluster.address(4), '--yes'], [1]);
    await cluster.succeed(['wait', 'node=4:caught-up', '--timeout', '45s']);
    expect(await cluster.succeed(['cluster', 'verify'])).toMatchObject({ nodes: Array(3).fill({ ok: true }) });
  });
});

describe.each([1, 4, 5])('the files of format %i', (format) => {
  test('a snapshot shows its keys, and restores them', async () => {
    const { cluster, told, snapshot, start, read, expectReads } = await oldCluster(format);
    const pairs = converted(told.atSnapshot, format);
    const { header, groups } = await files.inspectSnapshot(snapshot, 0);
    expect(header.formatVersion).toBe(format);
    expect(groups.find(({ type }) => type === 'kv')?.keys).toBe(pairs.length);
    expect(groups.map(({ type }) => type)).not.toContain('unknown');

    const voters = [{ id: 1, address: cluster.address(1) }];
    const plan = planRestore(await readRestorable(snapshot), { ...note, voters });
    const options = { dataDir: cluster.dataDir(1), file: snapshot, planId, nodeId: 1, backupDir: undefined };
    await offline.applyRestore({ ...plan, resultSha256: await restoredSha256(snapshot, plan) }, options);
    await start(1);
    expect(KvAnswer.decode(await read()).pairs).toEqual(pairs);
    // A restore compacts the history.
    await expectReads(told.reads?.atSnapshot.filter(({ path }) => path.includes('lease')));

    const later = join(cluster.folder, 'later.snap');
    await cluster.succeed(['kv', 'put', 'plumless', 'new'], [1]);
    await cluster.succeed(['snapshot', 'save', later], [1]);
    const changed = [];
    for await (const { type, name } of files.diffSnapshots(snapshot, later)) if (type === 'kv') changed.push(name);
    expect(changed).toEqual(['plumless']);
  });

  test('a directory is checked without an upgrade, and recovered with one', async () => {
    const { cluster } = await oldCluster(format);
    const dataDir = cluster.dataDir(2);
    expect((await offline.offlineCheck(dataDir)).damaged).toEqual([]);
    const plan = planRecovery([await offline.collectNode(dataDir, new Date())], { ...note, lost: [1], voters: [2] });
    expect(identityIn(dataDir).formatVersion).toBe(format);
    await offline.applyRecovery(plan, { dataDir, planId });
    await cluster.startNode(2);
    expect((await localPairs(cluster.address(2))).get('2/0')?.value).toBe(format >= 5 ? '"green"' : 'green');
  });
});

test('no reader keeps the database from reusing pages during the conversion', async () => {
  const { cluster } = await oldCluster(4);
  const hold = vi.spyOn(Environment.prototype, 'hold');
  afterThisTest(() => hold.mockRestore());
  await withStore(cluster.dataDir(1), { nodeId: 1, stateMachine: 'kv', upgrade: upgradeDirectory }, async () => {});
  expect(hold).not.toHaveBeenCalled();
});

test.each(['before', 'after'])('the next start finishes an upgrade that failed %s any write', async (when) => {
  const hashes: unknown[] = [];
  for (let failing = 1, hasFailed = true; hasFailed; failing++) {
    const dataDir = (await oldCluster(4)).cluster.dataDir(1);
    const old = (await offline.offlineHash(dataDir)).state;
    const open = (upgrade: Upgrade) =>
      withStore(dataDir, { nodeId: 1, stateMachine: 'kv', upgrade }, async () => false);
    hasFailed = await open((options, environment, found) => {
      const write = environment.write.bind(environment);
      const spy = vi.spyOn(environment, 'write').mockImplementation(async (writes) => {
        if (spy.mock.calls.length !== failing) return write(writes);
        if (when === 'after') await write(writes);
        throw new Error('no space');
      });
      return upgradeDirectory(options, environment, found).finally(() => spy.mockRestore());
    }).catch(() => true);
    // As long as the old release accepts the directory, it must find its own state.
    if (identityIn(dataDir).formatVersion === 4) expect((await offline.offlineHash(dataDir)).state).toEqual(old);
    await open(upgradeDirectory);
    expect(identityIn(dataDir).formatVersion).toBe(DATA_FORMAT);
    expect(readdirSync(join(dataDir, 'snapshots'))).toEqual(Array(2).fill(expect.stringMatching(/\.snap\.old$/)));
    hashes.push((await offline.offlineHash(dataDir)).state);
  }
  expect(hashes).toEqual(Array(4).fill(hashes.at(-1)));
});
