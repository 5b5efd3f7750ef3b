/** A plan fits its host, proves its end, and leaves nothing behind. The judge is the printed plan, typed literally. */
import { spawnSync } from 'node:child_process';
import { beforeEach, expect, test } from 'vitest';
import { distributionNamed } from '../../src/clusters/etcd/distributions.js';
import { describeWith } from '../clusters/describe-with.js';
import { waitUntil } from '../wait-until.js';
import { blocksOf, type Machine, newMachines } from './plans/machines.js';

const MANIFEST = '/etc/kubernetes/manifests/etcd.yaml';
const RISKS = '--accept-risk running-node';

async function typeIn(blocks: ReturnType<typeof blocksOf>, afterEach = ':'): Promise<void> {
  expect(blocks).not.toEqual([]);
  for (const { machine, script } of blocks) await machine.sh(`{\n${script}} && ${afterEach}`);
}

const revisionOf = async (machine: Machine): Promise<number> =>
  JSON.parse(await machine.etcdctl('get none -w json')).header.revision;

/** Saves an encrypted backup in which the colour is green, and changes it. Returns the last revision. */
async function backUpAndGoOn(here: Machine): Promise<number> {
  await waitUntil(() => here.etcdctl('put /registry/colour green').catch(() => false));
  await here.etcdctl('put /registry/pods/finished x');
  await here.sh(
    `age-keygen -o key && raftctl snapshot save backup -e ${here.clientUrl} --recipient $(age-keygen -y key)`,
  );
  for (const colour of ['blue', 'black', 'white', 'grey', 'red']) await here.etcdctl(`put /registry/colour ${colour}`);
  return revisionOf(here);
}

/** The promises of every plan. Only etcdctl and the files are witnesses. */
async function expectEnd(machines: readonly Machine[], lostRevision: number, ownFiles: readonly string[]) {
  for (const machine of machines) {
    expect(await machine.etcdctl('get /registry/colour --print-value-only')).toBe('green\n');
    expect((await machine.etcdctl('member list')).match(/ started, .*false$/gm)).toHaveLength(machines.length);
    await expect(machine.etcdctl(`get /registry/colour --rev ${lostRevision}`)).rejects.toThrow('compacted');
  }
  expect(machines.flatMap((machine) => machine.list('home'))).toEqual(ownFiles);
}

/** As kubeadm writes it, with the volume that an earlier restore has left. */
const manifestOf = ({ clientUrl }: Machine, hostPath: string) => `kind: Pod
spec:
  containers:
  - command:
    - etcd
    - --data-dir=/var/lib/etcd
    - --listen-client-urls=${clientUrl}
    name: etcd
    volumeMounts:
    - mountPath: /var/lib/etcd
      name: etcd-data
  volumes:
  - hostPath:
      path: ${hostPath}
      type: DirectoryOrCreate
    name: etcd-data
`;

describeWith('etcd', 'a printed plan', () => {
  beforeEach(({ skip }) => skip(spawnSync('etcd', ['--version']).stdout.includes(' 3.4.'), 'etcd 3.4 has no etcdutl'));

  test.each([
    ['k3s', 'k3s', 6443],
    ['rke2', 'rke2-server', 9345],
  ])('of %s lets no server found a new cluster', { timeout: 300_000 }, async (program, unit, port) => {
    const machines = await newMachines(2);
    // The plan restores m1, so the server that has founded the cluster must join.
    const [here, founder] = machines as [Machine, Machine];
    const config = `/etc/rancher/${program}/config.yaml`;
    founder.write(config, 'cluster-init: true\n# server: https://old:6443\n');
    here.write(config, `server: https://${founder.address}:${port}\ntoken: secret\n`);
    for (const machine of [founder, here]) await machine.sh(`systemctl start ${unit}`);
    const lostRevision = await backUpAndGoOn(here);
    const plan = await here.sh(
      `raftctl snapshot restore plan backup --identity key --kind etcd -e ${here.clientUrl},${founder.clientUrl} ${RISKS}`,
    );
    const blocks = blocksOf(plan, machines, here);
    const rejoin = blocks.findLastIndex(({ machine }) => machine === founder);
    await typeIn(blocks.slice(0, rejoin));

    const { exitCode, stderr } = await founder.run(blocks[rejoin]!.script);
    expect([exitCode, founder.list(`var/lib/rancher/${program}/server`)]).toEqual([1, ['db']]);
    const proof = await here.run(blocks[rejoin + 1]!.script.replace('5m', '0'));
    expect(proof.stderr).toMatch(/not met: .*voters=2/);
    founder.write(config, `cluster-init: true\n${/"(server: \S+)"/.exec(stderr)?.[1]}\ntoken: secret\n`);
    await typeIn(blocks.slice(rejoin));
    await expectEnd(machines, lostRevision, ['backup', 'key']);
  });

  test('of kubeadm replaces the folder of the volume', { timeout: 300_000 }, async () => {
    const machines = await newMachines(2);
    const [here, other] = machines as [Machine, Machine];
    for (const machine of machines) {
      machine.write(MANIFEST, manifestOf(machine, '/var/lib/etcd-restored'));
      machine.write('/etc/kubernetes/manifests/kube-apiserver.yaml', '');
      machine.write('/var/lib/etcd/member/outdated', '');
      await machine.sh('kubelet');
    }
    const lostRevision = await backUpAndGoOn(here);
    await here.sh(`raftctl context add prod --from ${MANIFEST} && raftctl context use prod`);
    const plan = await here.sh(`raftctl snapshot restore plan backup --identity key ${RISKS}`);
    const blocks = blocksOf(plan, machines, here);

    other.write(MANIFEST, manifestOf(other, '/var/lib/etcd'));
    expect((await other.run(blocks[2]!.script)).stderr).toContain('another hostPath');
    other.write(MANIFEST, manifestOf(other, '/var/lib/etcd-restored'));
    await typeIn(blocks, 'kubelet');
    await expectEnd(machines, lostRevision, ['backup', 'key']);
    expect([here.list('etc/kubernetes'), here.list('var/lib/etcd')]).toEqual([['manifests'], ['member']]);

    // A restart lets etcd shut down, and the context works meanwhile.
    here.write('log', '');
    await here.sh(distributionNamed('kubeadm')!.restart);
    expect(here.read('log')).toContain('received signal; shutting down');
    expect(await here.sh('raftctl member list')).toContain('m2');
    expect((await here.run(`raftctl context add late --from ${MANIFEST}`)).stderr).toContain(
      'only the member on this host',
    );
  });

  test('of a recovery keeps the log of a running survivor, and returns to the old voters', async () => {
    const machines = await newMachines(2);
    for (const machine of machines) await machine.sh('systemctl start --no-block etcd');
    await waitUntil(() => machines[0]!.etcdctl('put /registry/colour red').catch(() => false));
    const { header, leader } = JSON.parse(
      (await machines[0]!.etcdctl('endpoint status -w json')).replaceAll(/\d{16,}/g, '"$&"'),
    )[0].Status;
    const [here, lost] = (header.member_id === leader ? machines : machines.toReversed()) as [Machine, Machine];
    const lostRevision = await revisionOf(here);
    // The leader stores this write, and cannot commit it. A follower is in that state after each acknowledgement.
    lost.crash();
    const body = JSON.stringify({ key: btoa('/registry/colour'), value: btoa('green') });
    expect((await fetch(`${here.clientUrl}/v3/kv/put`, { method: 'POST', body })).ok).toBe(false);

    const plan = await here.sh(`raftctl recover plan --lost ${lost.name} --kind etcd -e ${here.clientUrl}`);
    await typeIn(blocksOf(plan, machines, here));
    await expectEnd([here], lostRevision, []);

    const [add, proof] = plan.slice(plan.indexOf('Then return to 2 voters')).match(/raftctl .*/g) ?? [];
    const adding = here.sh(`${add} --yes`);
    await waitUntil(async () => (await here.etcdctl('member list')).includes(lost.peerUrl));
    await lost.sh('rm -r /var/lib/etcd && ETCD_INITIAL_CLUSTER_STATE=existing systemctl start --no-block etcd');
    await adding;
    await here.sh(proof!);
    await expectEnd(machines, lostRevision, []);
  });
});
