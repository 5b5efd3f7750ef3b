/**
 * Exit 0 means that it was proven. Each command that checks a backup of our own nodes gets each fault that its page
 * names, and each sound case that only looks like one. `damage.products.test.ts` does the same with etcd.
 */
import { randomBytes } from 'node:crypto';
import { cpSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { createClient } from '../../src/client/index.js';
import { KVClient, KVService } from '../../src/gen/etcdserverpb/etcd.js';
import { numberAt } from '../../src/planning/recovery/later-incarnation.js';
import { afterThisTest } from '../clean-up.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';
import { unary } from '../server/control-server.js';
import { waitUntil } from '../wait-until.js';

const words = (line: string) => line.split(' ');

async function start() {
  const cluster = await InProcessCluster.start({ ids: [1], voters: [1] });
  const client = createClient({ endpoints: [cluster.address(1)], timeoutMs: 60_000 });
  const offline = (line: string) => cluster.execute<Record<string, unknown>>([...words(line), '--json']);
  let plans = 0;
  return {
    cluster,
    client,
    offline,
    run: (line: string) => cluster.run<Record<string, unknown>>(words(line)),
    succeed: (line: string) => cluster.succeed<Record<string, unknown>>(words(line)),
    async restore(file: string) {
      await cluster.stop(1);
      const plan = `snapshot restore plan ${file} --same-cluster`;
      const confirm = `--confirm ${(await offline(`${plan} --dry-run`)).data['clusterId']}`;
      expect((await offline(`${plan} --out ${++plans}.json ${confirm}`)).json.errors).toEqual([]);
      cluster.wipe(1);
      const apply = `snapshot restore apply ${plans}.json --snapshot ${file} --data-dir node-1 --id 1`;
      expect((await offline(`${apply} ${confirm}`)).json.errors).toEqual([]);
      await cluster.startNode(1);
    },
    async close() {
      client.close();
      await cluster.close();
    },
  };
}

type Setting = Awaited<ReturnType<typeof start>>;

describe('a folder of backups', () => {
  let own: Setting;
  const path = (...names: string[]) => join(own.cluster.folder, ...names);

  beforeAll(async () => {
    own = await start();
    const identity = await generateIdentity();
    writeFileSync(path('identity'), identity);
    await own.succeed('snapshot save --dir empty');
    // Three blocks of age. In gzip's code for a run of equal bytes, a changed bit may leave the content as it is.
    await own.client.kv.put('large', randomBytes(150_000));
    await own.client.kv.put('leased', '1', { lease: (await own.client.leases.grant(3600)).id });
    await own.succeed('snapshot save --dir plain');
    await own.succeed('snapshot save --dir packed --gzip');
    for (const folder of ['sealed', 'sealed-again'])
      await own.succeed(`snapshot save --dir ${folder} --recipient ${await identityToRecipient(identity)}`);
  });
  afterAll(() => own.close());

  /** The exit code of a check of a copy of the folder, whose only file is changed. */
  async function exitAfter(check: string, folder: string, change: (file: string) => void) {
    rmSync(path('copy'), { recursive: true, force: true });
    cpSync(path(folder), path('copy'), { recursive: true });
    change(path('copy', readdirSync(path('copy'))[0]!));
    return (await own.offline(`snapshot ${check} copy`)).exitCode;
  }

  const rewrite = (change: (bytes: Buffer) => Uint8Array) => (file: string) =>
    writeFileSync(file, change(readFileSync(file)));
  const flip = (at: (length: number) => number) =>
    rewrite((bytes) => bytes.with(at(bytes.length), bytes.at(at(bytes.length))! ^ 1));
  const redate = (year: number) => (file: string) => renameSync(file, file.replace(/-\d{4}(?=\d{4}T)/, `-${year}`));
  const damages = Object.entries({
    'its second half lost': rewrite((bytes) => bytes.subarray(0, bytes.length >> 1)),
    'its last byte lost': rewrite((bytes) => bytes.subarray(0, -1)),
    'a changed bit in the middle': flip((length) => length >> 1),
    'a changed bit near the end': flip((length) => length - 6),
    'zeros for its second half': rewrite((bytes) => bytes.fill(0, bytes.length >> 1)),
    'its content twice': rewrite((bytes) => Buffer.concat([bytes, bytes])),
  });

  describe.each([
    ['verify --max-age 1h', 'plain'],
    ['verify --max-age 1h', 'packed'],
    ['verify --max-age 1h', 'sealed'],
    ['verify --identity identity', 'sealed'],
    ['drill', 'plain'],
    ['drill --identity identity', 'sealed'],
  ])('%s, on a %s file', (check, folder) => {
    test.each(damages)('finds %s', async (_, damage) => expect(await exitAfter(check, folder, damage)).toBe(14));

    test('passes a copy, next to a partial file and a damaged older backup', async () => {
      const addOthers = (file: string) => {
        for (const other of [`${file}.0123456789ab.partial`, file.replace(/-\d{4}(?=\d{4}T)/, '-2020')])
          writeFileSync(other, 'damaged');
      };
      expect(await exitAfter(check, folder, addOthers)).toBe(0);
    });
  });

  test.each(['plain', 'sealed'])(
    'verify --max-age finds a %s backup that is old, in the future or gone',
    async (folder) => {
      for (const change of [redate(2020), redate(2999), (file: string) => rmSync(file)])
        expect(await exitAfter('verify --max-age 1h', folder, change)).toBe(5);
    },
  );

  test('without the identity, verify finds an encrypted file that ends with a whole block, or is another one', async () => {
    const firstBlock = rewrite((bytes) => bytes.subarray(0, bytes.indexOf('\n--- ') + 49 + 16 + 65_552));
    const other = rewrite(() => readFileSync(path('sealed-again', readdirSync(path('sealed-again'))[0]!)));
    for (const change of [firstBlock, other]) expect(await exitAfter('verify --max-age 1h', 'sealed', change)).toBe(14);
    expect(await exitAfter('verify --max-age 1h --identity identity', 'sealed', other)).toBe(0);
  });

  test('a drill fails for a backup without keys', async () => {
    expect((await own.offline('snapshot drill empty')).exitCode).toBe(5);
  });

  test('no plain file gets the name of an encrypted one', async () => {
    mkdirSync(path('named'));
    const plain = join('plain', readdirSync(path('plain'))[0]!);
    const runs = [
      await own.run('snapshot save named/a.age'),
      await own.offline(`snapshot export ${plain} named/b.age`),
    ];
    expect([runs.map(({ exitCode }) => exitCode), readdirSync(path('named'))]).toEqual([[2, 2], []]);
  });
});

test('a drill that can compare no key is not a proof', async () => {
  const cluster = await InProcessCluster.prepare({ ids: [1] });
  afterThisTest(() => cluster.close());
  await cluster.startNode(1, { stateMachine: 'register' });
  await cluster.bootstrap([1]);
  await cluster.succeed(words('snapshot save a.snap'));
  const { json } = await cluster.execute(words('snapshot drill a.snap --json'));
  expect(json).toMatchObject({ exitCode: 12, data: { drills: [{ proven: false }] } });
});

describe('cluster verify --snapshot', () => {
  /** `old.snap` has the keys a and b, and `new.snap` also has c. */
  async function startSaved() {
    const own = await start();
    afterThisTest(own.close);
    const { kv } = own.client;
    for (const key of ['a', 'b']) await kv.put(key, '1');
    await own.succeed('snapshot save old.snap');
    await kv.put('c', '1');
    await own.succeed('snapshot save new.snap');
    const verify = async (file: string) => (await own.run(`cluster verify --snapshot ${file}`)).json;
    const compact = async () => {
      const client = own.cluster.clientOf(KVClient, { address: own.cluster.address(1) });
      await unary(client, KVService.compact, { revision: String((await kv.list({})).revision), physical: false });
    };
    return { ...own, kv, verify, compact };
  }

  test('finds a cluster that was not restored, also if it had the same keys at its last compaction', async () => {
    const { kv, verify, compact } = await startSaved();
    expect(await verify('old.snap')).toMatchObject({ exitCode: 13, data: { surplus: 1 } });
    await kv.delete('c');
    await compact();
    expect(await verify('old.snap')).toMatchObject({ exitCode: 0 });
    await kv.delete('a');
    expect(await verify('old.snap')).toMatchObject({ exitCode: 13, data: { missing: 1 } });
  });

  test('finds a restore of another file, also after a client has written the key, and never passes it', async () => {
    const { kv, verify, restore, compact } = await startSaved();
    await restore('old.snap');
    expect(await verify('new.snap')).toMatchObject({ exitCode: 13, data: { missing: 1 } });
    await kv.put('c', '1');
    expect(await verify('new.snap')).toMatchObject({ exitCode: 13, data: { missing: 1 } });
    await compact();
    expect(await verify('new.snap')).toMatchObject({ exitCode: 12, data: { same: false, undecided: 1 } });
    await restore('new.snap');
    expect(await verify('old.snap')).toMatchObject({ exitCode: 13, data: { surplus: 1 } });
  });

  test('passes two restores in a row with later writes and deletions, until a compaction removes the proof', async () => {
    const { kv, verify, restore, compact, succeed } = await startSaved();
    await restore('new.snap');
    await kv.put('a', '2');
    await kv.delete('b');
    const since = { writtenSince: 1, deletedSince: 1 };
    expect(await verify('new.snap')).toMatchObject({ exitCode: 0, data: { ...since, equal: 3 } });
    const { revision } = await succeed('snapshot save second.snap');
    await waitUntil(() => numberAt(Date.now()) > Number(revision) + 1_000_000);
    await restore('second.snap');
    await kv.put('d', '1');
    await kv.delete('a');
    expect(await verify('second.snap')).toMatchObject({ exitCode: 0, data: { ...since, equal: 2 } });
    await compact();
    expect(await verify('second.snap')).toMatchObject({ exitCode: 12, data: { same: false, undecided: 2 } });
  });
});
