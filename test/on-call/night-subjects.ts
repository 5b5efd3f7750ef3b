/** The steps of the night of incidents that differ by product. Only the product's own API and programs are used. */
import { renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type EtcdCluster, startEtcd } from '../clusters/etcd/cluster.js';
import { poll, type Servers } from '../clusters/hashicorp/servers.js';

export interface NightSubject {
  readonly cluster: EtcdCluster | Servers;
  readonly names: readonly string[];
  /** The ids and addresses by which a log may name each member. */
  words(): Promise<[word: string, name: string][]>;
  /** @throws Error if the write fails */
  write(on: string, bytes: number): Promise<unknown>;
  /** The leader that this member knows, by one of its words. */
  leaderOn(name: string): Promise<string | undefined>;
  /** Starts a member in a way that fails once its log has begun. */
  failToStart(name: string): Promise<unknown>;
  /** The command of a server, to which a wrong flag is added. */
  readonly command: string;
  remove(name: string): Promise<unknown>;
  /** Brings a removed member back, with an empty data directory. */
  rejoin(name: string): Promise<unknown>;
  /** Starts a stopped member as the only one. */
  recover(name: string): Promise<unknown>;
  /** Exceeds the quota, and returns the function that ends the alarm. */
  readonly exceedQuota?: () => Promise<() => Promise<unknown>>;
}

export async function etcdNight(flags: readonly string[]): Promise<NightSubject> {
  const etcd = await startEtcd({ flags: ['--election-timeout=2000', ...flags], quotaBytes: 8 << 20 });
  const names = ['infra1', 'infra2', 'infra3'];
  const post = async (on: string, path: string, body: object) => {
    const request = { method: 'POST', body: JSON.stringify(body), signal: AbortSignal.timeout(3000) };
    const answer = await fetch(`${etcd.member(on).clientUrl}/v3/${path}`, request);
    const text = await answer.text();
    if (!answer.ok) throw new Error(text);
    return JSON.parse(text) as { leader?: string; header: { revision: string } };
  };
  return {
    cluster: etcd,
    names,
    command: 'etcd',
    words: async () =>
      (await etcd.memberList()).flatMap(({ id, name, peerUrl }): [string, string][] => [
        [id, name],
        [new URL(peerUrl).host, name],
      ]),
    write: (on, bytes) => post(on, 'kv/put', { key: btoa('filler'), value: btoa('x'.repeat(bytes)) }),
    leaderOn: async (name) => BigInt((await post(name, 'maintenance/status', {})).leader ?? 0).toString(16),
    async failToStart(name) {
      const { dataDir } = etcd.member(name);
      const initial = names.map((one) => `${one}=${etcd.member(one).peerUrl}`).join(',');
      renameSync(dataDir, `${dataDir}.kept`);
      await etcd.restart(name, ['--initial-cluster', initial]).catch(() => {});
      await etcd.shell(`rm -r ${name}; mv ${name}.kept ${name}`);
    },
    // The member may take the call itself, and end before it answers.
    remove: (name) =>
      poll(async () => {
        const listed = await etcd.memberList().catch(() => undefined);
        const id = listed?.find((one) => one.name === name)?.id;
        if (id !== undefined) await etcd.etcdctl(['member', 'remove', id]).catch(() => {});
        return listed !== undefined && id === undefined;
      }),
    async rejoin(name) {
      // etcd refuses a change of members until all have been connected for 5 s.
      await poll(() =>
        etcd.etcdctl(['member', 'add', name, '--peer-urls', etcd.member(name).peerUrl]).catch(() => false),
      );
      await etcd.join(name);
    },
    recover: (name) => etcd.restart(name, ['--force-new-cluster']),
    async exceedQuota() {
      await etcd.fill();
      return async () => {
        const { revision } = (await post(names[0]!, 'maintenance/status', {})).header;
        await etcd.etcdctl(['compact', '--physical', revision]);
        await etcd.etcdctl(['defrag', '--cluster']);
        await etcd.etcdctl(['alarm', 'disarm']);
      };
    },
  };
}

export async function serversNight(servers: Servers): Promise<NightSubject> {
  const { program } = servers;
  const ids = new Map((await servers.peers()).map(({ name, id }) => [name, id]));
  const command = { vault: 'vault server', nomad: 'nomad agent', consul: 'consul agent' }[program];
  return {
    cluster: servers,
    names: servers.members.map(({ name }) => name),
    command,
    words: async () =>
      (await servers.peers()).flatMap(({ id, name }): [string, string][] => [
        [id, name],
        [servers.member(name).raftAddress, name],
        [servers.member(name).url, name],
      ]),
    write(on, bytes) {
      const value = 'x'.repeat(Math.min(bytes, 60_000)) + crypto.randomUUID();
      if (program === 'vault') return servers.api('PUT', 'sys/policies/acl/filler', { policy: `# ${value}` }, on);
      return servers.api('PUT', program === 'nomad' ? 'var/filler' : 'kv/filler', { Items: { value } }, on);
    },
    leaderOn: async (name) =>
      program === 'vault'
        ? (await servers.api<{ leader_address: string }>('GET', 'sys/leader', undefined, name)).leader_address
        : servers.api<string>('GET', 'status/leader', undefined, name),
    async failToStart(name) {
      // Its data is damaged.
      const file = program === 'nomad' ? `${name}/server/raft/raft.db` : `${name}/raft/raft.db`;
      const flag = program === 'consul' ? '-config-file' : '-config';
      await servers.shell(`mv ${file} kept.db; yes | head -c 65536 >${file}
        timeout 60 ${command} ${flag} ${name}.json >${name}.log 2>&1; mv kept.db ${file}`);
    },
    remove: (name) =>
      program === 'vault'
        ? servers.api('POST', 'sys/storage/raft/remove-peer', { server_id: name })
        : servers.api('DELETE', `operator/raft/peer?id=${ids.get(name)}`),
    async rejoin(name) {
      // Nomad adds a server when the gossip says that it has joined, so the gossip must first have missed it.
      type Gossip = { Members: { Name: string; Status: string }[] };
      const isListed = async () =>
        (await servers.api<Gossip>('GET', 'agent/members', undefined, await servers.leader())).Members.some(
          ({ Name, Status }) => Name.startsWith(name) && Status === 'alive',
        );
      if (program === 'nomad') await poll(async () => !(await isListed()));
      await servers.join(name);
      await servers.voters(3);
      for (const peer of await servers.peers()) ids.set(peer.name, peer.id);
    },
    recover(name) {
      const { dataDir, raftAddress } = servers.member(name);
      const peers = [{ id: ids.get(name), address: raftAddress, non_voter: false }];
      writeFileSync(join(dataDir, program === 'nomad' ? 'server' : '', 'raft/peers.json'), JSON.stringify(peers));
      return servers.restart(name);
    },
  };
}
