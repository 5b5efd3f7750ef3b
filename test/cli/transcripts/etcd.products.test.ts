import { basename } from 'node:path';
import { test } from 'vitest';
import { describeWith } from '../../clusters/describe-with.js';
import { startEtcd } from '../../clusters/etcd/cluster.js';
import { play, transcriptsOf } from './play.js';
import { type Stage, Terminal } from './terminal.js';

/** Three members, infra1 to infra3. The placeholders are `<client1>`, `<peer1>`, `<id1>` and so on. */
async function etcd(): Promise<Stage> {
  // The election timeout is long, so that a busy machine does not change the leader. A slow disk is a finding.
  const cluster = await startEtcd({ flags: ['--election-timeout=3000', '--unsafe-no-fsync'] });
  await cluster.reserve('infra4');
  const [{ Status: status }] = JSON.parse(await cluster.etcdctl(['endpoint', 'status', '-w', 'json']));
  const fields = await cluster.etcdctl(['member', 'list', '-w', 'fields']);
  const placeholders = new Map<string, string>([
    ['<dir>', cluster.home],
    ['<etcd-version>', status.version],
    ['<cluster>', BigInt(/"ClusterID" : (\d+)/.exec(fields)?.[1] ?? '').toString(16)],
  ]);
  for (const at of [1, 2, 3, 4]) {
    const { clientUrl, peerUrl } = cluster.member(`infra${at}`);
    placeholders.set(`<client${at}>`, new URL(clientUrl).host).set(`<peer${at}>`, new URL(peerUrl).host);
  }
  for (const { id, name } of await cluster.memberList()) placeholders.set(`<id${name.at(-1)}>`, id);
  return {
    folder: cluster.home,
    env: cluster.env,
    placeholders,
    actions: {
      etcdctl: (words) => cluster.etcdctl(words),
      kill: (names) => Promise.all(names.map((name) => cluster.kill(name))),
    },
  };
}

describeWith('etcd', 'transcripts on etcd', () => {
  for (const path of transcriptsOf('etcd')) test(basename(path), async () => play(path, new Terminal(await etcd())));
});
