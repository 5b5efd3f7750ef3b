import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { afterThisTest } from '../../clean-up.js';
import { InProcessCluster } from '../../harness/in-process-cluster.js';
import { freePorts } from '../../harness/ports.js';
import { base64, JsonClient } from '../../server/etcd/json-client.js';
import { writeEtcdFile, written } from '../../snapshots/etcd-writer/stores.js';
import { describeWith } from '../describe-with.js';
import { startEtcd } from './cluster.js';

const LEASES = { long: '9223372036854775807', revoked: '77', short: '5' };

describeWith('etcd', 'data that moves from etcd to our nodes and back', () => {
  test('keeps every key, and the restored etcd works on it', async () => {
    const etcd = await startEtcd({ members: 1 });
    const running = new InProcessCluster();
    afterThisTest(() => running.close());
    const source = etcd.member('infra1').clientUrl.replace('http://', '');
    const node = `127.0.0.1:${(await freePorts(1))[0]}`;
    const ask = async (address: string, route: string, body: object) => {
      const answer = await new JsonClient(address).call(`/v3/${route}`, body);
      expect(answer.status, JSON.stringify(answer.body)).toBe(200);
      return answer.body;
    };
    const sh = async (script: string) => {
      const { exitCode, stdout, stderr } = await etcd.shell(`set -eo pipefail\n${script}`);
      expect(exitCode, stderr).toBe(0);
      return stdout;
    };
    /** All that etcdctl knows about each key, as one hash. */
    const keysAt = (address: string) =>
      sh(
        `ETCDCTL_ENDPOINTS=${address} etcdctl get '' --prefix -w json --command-timeout 60s | sed 's/.*"kvs"//' | sha256sum`,
      );

    for (const ID of [LEASES.long, LEASES.revoked]) await ask(source, 'lease/grant', { ID, TTL: 3600 });
    // These values need a tree of three levels. Later rounds overwrite some keys.
    for (let round = 0; round < 36; round++) {
      const success = Array.from({ length: 100 }, (_, at) => {
        const key = Buffer.of(0x6b, round % 30, at, 0xff, 0).toString('base64');
        const value = Buffer.alloc(at < 20 ? 9000 : at - 20, round + at).toString('base64');
        return { request_put: { key, value, lease: [LEASES.long, LEASES.revoked][at % 10] ?? '0' } };
      });
      await ask(source, 'kv/txn', { success });
    }
    await ask(source, 'kv/put', { key: base64('large'), value: Buffer.alloc(1_400_000, 0xfe).toString('base64') });
    await ask(source, 'kv/deleterange', { key: base64('k\x01'), range_end: base64('k\x02') });
    const original = await keysAt(source);

    await sh(`etcdctl snapshot save first.db
      raftctl snapshot restore plan first.db --name prod --peer 1=${node} --out plan.json --confirm prod
      raftctl snapshot restore apply plan.json --snapshot first.db --data-dir ${running.dataDir(1)} --id 1 --confirm prod`);
    await running.startNode(1, { listen: node });
    expect(await keysAt(node)).toBe(original);

    // Without a write since the restore, no key has the revision of the store.
    await sh(`export ETCDCTL_ENDPOINTS=${node}
      etcdctl snapshot save back.db; raftctl snapshot save own.snap; raftctl snapshot export own.snap exported.db`);
    const [streamed, exported] = ['back.db', 'exported.db'].map((name) => readFileSync(join(etcd.home, name)));
    expect(streamed!.equals(exported!)).toBe(true);
    const { revision } = (await ask(node, 'kv/range', { key: base64('a') })).header;
    const status = await sh('"$(command -v etcdutl || echo etcdctl)" snapshot status back.db -w json');
    expect(JSON.parse(status)).toMatchObject({ revision: Number(revision) });
    await etcd.restore(['back.db']);
    expect(await keysAt(source)).toBe(original);
    expect((await ask(source, 'kv/range', { key: base64('a') })).header).toMatchObject({ revision });
    await expect(etcd.etcdctl(['get', 'large', `--rev=${revision - 1}`])).rejects.toThrow('compacted');

    // This time the last revision is a deletion, which a watch from there must see.
    await ask(node, 'lease/grant', { ID: LEASES.short, TTL: 600 });
    await ask(node, 'kv/put', { key: base64('gone'), lease: LEASES.short });
    const last = (await ask(node, 'lease/revoke', { ID: LEASES.short })).header.revision;
    await sh(`ETCDCTL_ENDPOINTS=${node} etcdctl snapshot save deleted.db`);
    await etcd.restore(['deleted.db']);
    const next = await new JsonClient(source).stream('/v3/watch', {
      create_request: { key: base64('gone'), start_revision: last },
    });
    await next();
    expect((await next()).result.events).toMatchObject([{ type: 'DELETE', kv: { mod_revision: last } }]);

    await ask(source, 'kv/put', { key: base64('gone') });
    expect((await next()).result.events).toMatchObject([{ kv: { mod_revision: String(Number(last) + 1) } }]);
    await ask(source, 'kv/put', { key: base64('large') });
    expect((await ask(source, 'kv/range', { key: base64('large') })).kvs).toMatchObject([{ version: '2' }]);
    const count = async () =>
      (await ask(source, 'kv/range', { key: base64('k'), range_end: base64('l'), count_only: true })).count;
    await ask(source, 'lease/revoke', { ID: LEASES.revoked });
    expect(await count()).toBe('2610');
    const { header } = await ask(source, 'kv/deleterange', { key: base64('k\x02'), range_end: base64('l') });
    await sh(`etcdctl compaction --physical ${header.revision}; etcdctl defrag
      etcdctl snapshot save end.db; raftctl snapshot verify end.db`);
    expect(await count()).toBe('90');
  });

  test('ends a lease that no client renews', async () => {
    const etcd = await startEtcd({ members: 1 });
    const store = { revision: 2, leases: [{ id: '5', ttlSeconds: 2 }], changes: [written('lock', 2, { lease: '5' })] };
    await etcd.restore([await writeEtcdFile(join(etcd.home, 'lease.db'), store)]);
    const client = new JsonClient(etcd.member('infra1').clientUrl.replace('http://', ''));
    const next = await client.stream('/v3/watch', { create_request: { key: base64('lock'), start_revision: 3 } });
    await next();
    expect((await next()).result.events).toMatchObject([{ type: 'DELETE' }]);
  });
});
