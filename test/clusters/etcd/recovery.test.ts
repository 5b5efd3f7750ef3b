import { spawnSync } from 'node:child_process';
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import * as fc from 'fast-check';
import { describe, expect, onTestFinished, test } from 'vitest';
import { manualPlanText } from '../../../src/cli/recovery/manual-plan.js';
import { readControlPlane } from '../../../src/clusters/etcd/control-plane.js';
import { distributionNamed } from '../../../src/clusters/etcd/distributions.js';
import { parsePeers, recoveryPlan, restorePlan } from '../../../src/clusters/etcd/recovery/plans.js';
import { newestFirst, type Source } from '../../../src/clusters/etcd/recovery/sources.js';
import { logEndOf } from '../../../src/clusters/etcd/recovery/wal.js';
import type { ManualPlan, OldMember, RecoveryRequest } from '../../../src/clusters/recovery.js';
import { plainStyle } from '../../../src/output/style.js';
import { temporaryFolder } from '../../harness/binary.js';

const member = (n: number, state: OldMember['state']): OldMember => {
  return {
    id: `a${n}`,
    name: `m${n}`,
    role: 'voter',
    peerAddresses: [`https://10.0.0.${n}:2380`],
    state,
    evidence: state,
  };
};
const five = (...states: OldMember['state'][]) => [1, 2, 3, 4, 5].map((n) => member(n, states[n - 1] ?? 'stopped'));
const live = (n: number, revision: number, more: Partial<Source> = {}): Source => ({
  ...{ name: `m${n}`, type: 'member', revision, index: revision + 10, problem: null, memberId: `a${n}` },
  ...{ clusterId: 'c', members: five(), version: '3.6.4', hasKubernetesKeys: false, alarms: [], ...more },
});
const file = (path: string, revision: number, more: Partial<Source> = {}) =>
  live(0, revision, {
    ...{ name: path, type: 'snapshot', memberId: undefined, clusterId: undefined },
    ...{ file: { path, sha256: 'ab', packing: undefined }, ...more },
  });
const options = (...acceptedRisks: string[]) => {
  return { dataDir: undefined, acceptedRisks, asksEndpoints: true, now: new Date(0) };
};

function recover(sources: Source[], old = five(), request: Partial<RecoveryRequest> = {}, ...risks: string[]) {
  const usual = { files: [], lost: ['m3', 'm4', 'm5'], voters: undefined, base: undefined };
  return recoveryPlan(
    { sources: newestFirst(sources), old, endpoints: [] },
    { ...usual, ...request },
    options(...risks),
  );
}
const chosen = ({ sources }: ManualPlan) => sources.find(({ isChosen }) => isChosen)?.name;
const commands = ({ steps }: ManualPlan) =>
  steps.flatMap(({ machines }) => machines.flatMap((one) => one.commands.map((line) => `${one.member}: ${line}`)));
const both = [live(1, 5), live(2, 7)];

describe('a recovery of etcd', () => {
  test('takes the highest revision, and then the highest index', () => {
    expect(chosen(recover([...both, file('old.db', 6)]))).toBe('m2');
    expect(chosen(recover([...both, file('new.db', 8)]))).toBe('new.db');
    expect(chosen(recover([live(1, 7, { index: 30 }), live(2, 7)]))).toBe('m1');
  });

  test.each<[string, string, (...risks: string[]) => ManualPlan]>([
    [
      'a lost member runs',
      'running-node',
      (...risks) => recover(both, five('running', 'running', 'running'), {}, ...risks),
    ],
    [
      'a member is silent',
      'unreachable-node',
      (...risks) => recover(both, five('running', 'running', 'unknown'), {}, ...risks),
    ],
    [
      'a survivor was not compared',
      'not-latest-base',
      (...risks) => recover([live(1, 5), file('a', 9)], five(), {}, ...risks),
    ],
    ['the base is older', 'not-latest-base', (...risks) => recover(both, five(), { base: 'm1' }, ...risks)],
    [
      'the newest has diverged',
      'not-latest-base',
      (...risks) => recover([live(1, 5), live(2, 7, { problem: 'x' })], five(), {}, ...risks),
    ],
  ])('is refused if %s, unless %s is accepted', (_, risk, plan) => {
    expect(plan).toThrow(expect.objectContaining({ code: 'E_REFUSED', hint: expect.stringContaining(risk) }));
    expect(plan(risk).acceptedRisks).toMatchObject([{ id: risk }]);
  });

  test('is refused if the survivors are a majority, or the sources are of different clusters', () => {
    expect(() => recover(both, five(), { lost: ['m4', 'm5'] })).toThrow('are a majority');
    expect(() => recover([...both, file('other', 9, { members: [member(9, 'stopped')] })])).toThrow(
      'different clusters',
    );
    expect(() => recover([...both, file('other', 1, { clusterId: 'd' })])).toThrow('different clusters');
    expect(() => recover(both, five(), { voters: ['m3'] })).toThrow('both --lost and --voters');
  });

  test('also stops a survivor that is left out', () => {
    const lines = commands(recover(both, five(), { voters: ['m1'] }));
    expect(lines.filter((line) => line.startsWith('m2:'))).toEqual(['m2: systemctl stop etcd']);
  });

  test('says that the lost members must stay stopped', () => {
    expect(recover(both).notes.at(-1)).toMatch(/m3, m4, m5.*second cluster, so keep them stopped/);
  });

  test('keeps the committed entries of a log, and counts those that the chosen data lacks', () => {
    const log = { memberId: 'a1', clusterId: 'c', commit: 19, lastIndex: 20, lastTerm: 2 };
    const sources = [live(2, 7), file('dir', 5, { type: 'directory', memberId: 'a1', log })];
    const kept = recover(sources);
    expect([chosen(kept), kept.mayBeLost[1]]).toEqual(['dir', '1 later entry in the log of dir']);
    expect(kept.steps[2]?.title).toMatch(/^Apply the log of dir/);
    const { mayBeLost } = recover(sources, five(), { base: 'm2' });
    expect(mayBeLost[1]).toBe('3 later entries in the log of dir, 2 of them committed; to keep them, add --base dir');
  });

  test('keeps the uncommitted entries of the latest log, unless another source has committed others', () => {
    const commitMark = { file: 'last.wal', sha256: 'cd', offset: 8, record: Buffer.of(1) };
    const copy = (n: number, commit: number, lastIndex: number, lastTerm: number) => {
      const log = { memberId: `a${n}`, clusterId: 'c', commit, lastIndex, lastTerm };
      const marked = { ...log, ...(lastIndex > commit && { commitMark }) };
      return file(`dir${n}`, commit - 10, { type: 'directory', memberId: `a${n}`, log: marked });
    };
    const longer = recover([copy(1, 16, 16, 2), copy(2, 15, 20, 2)]);
    expect([chosen(longer), longer.mayBeLost]).toEqual(['dir2', [expect.stringContaining('after index 20')]]);
    expect(chosen(recover([copy(1, 15, 17, 3), copy(2, 15, 20, 2)]))).toBe('dir1');
    const deposed = recover([copy(1, 16, 16, 3), copy(2, 15, 20, 2)]);
    expect([chosen(deposed), deposed.mayBeLost[1]]).toEqual(['dir1', expect.stringMatching(/^4 later entries/)]);
  });

  test('says how to keep the log of a member on another machine', () => {
    expect(recover(both).mayBeLost[1]).toMatch(/m2 has stored but not applied; to keep them, plan on its machine/);
  });

  test.each([
    [undefined, 'raftctl member add m5=https://10.0.0.5:2380 --voter'],
    ['kubeadm', 'kubeadm join'],
    ['k3s', '"server:" and "token:"'],
  ])('under %s ends with the way back to the old voters', (name, wanted) => {
    const { regrowth } = recover(both.map((one) => ({ ...one, distribution: distributionNamed(name) })));
    expect(regrowth?.lines.join('\n')).toContain(wanted);
    expect(regrowth?.lines.at(-1)).toContain('voters=5');
  });
});

describe('a restore of etcd', () => {
  const restore = (base: Source, peers = ['a=https://[::1]:2380']) =>
    commands(restorePlan({ sources: [base], old: [], endpoints: [] }, base, parsePeers(peers), options())).join('\n');

  test.each([
    ['3.4.0', true, /etcdctl snapshot restore (?!.*bump)/],
    ['3.5.0', true, /etcdutl snapshot restore .* --bump-revision="\$\(cat \S+\)" --mark-compacted$/m],
    ['3.10.0', false, /etcdutl snapshot restore .* --bump-revision=/],
  ])('uses the tool of %s', (version, hasKubernetesKeys, wanted) => {
    expect(restore(file('a.db', 5, { version, hasKubernetesKeys }))).toMatch(wanted);
  });

  test.each([
    ['running', 'are running'],
    ['unknown', 'may be running'],
  ] as const)('is refused if an endpoint is %s, though the members of the file are stopped', (state, message) => {
    const base = file('a.db', 5);
    const found = { sources: [base], old: five(), endpoints: [member(9, state)] };
    expect(() => restorePlan(found, base, five(), options())).toThrow(message);
  });

  test('keeps names and paths as text', () => {
    const lines = restore(file('-a:b c', 5), ['$(x) y=https://[::1]:2380']);
    expect(lines).toContain("scp './-a:b c' '[::1]:restore-19700101T000000Z.db'");
    expect(lines).toContain("--name='$(x) y'");
  });

  test('quotes a name in a comment too', async () => {
    const base = file('a.db', 5);
    const plan = restorePlan(
      { sources: [base], old: [], endpoints: [] },
      base,
      parsePeers(['$(x)=http://h:1']),
      options(),
    );
    expect(await manualPlanText('PLAN', plan, plainStyle, { headers: true, width: 80 })).toContain("# on '$(x)'\n");
  });

  test('stops at a machine whose data is in a subfolder of the data directory', () => {
    const folder = temporaryFolder();
    onTestFinished(folder.remove);
    const dataDir = join(folder.path, "etcd's");
    const base = file('a.db', 5);
    const plan = restorePlan({ sources: [base], old: [], endpoints: [] }, base, five(), { ...options(), dataDir });
    const check = () => spawnSync('sh', ['-c', plan.steps[0]!.machines[1]!.commands.at(-1)!], { encoding: 'utf8' });
    expect(check()).toMatchObject({ status: 0, stdout: '', stderr: '' });
    mkdirSync(join(dataDir, 'default', 'member'), { recursive: true });
    expect(check()).toMatchObject({ status: 1, stdout: expect.stringContaining(`etcd may use ${dataDir}/default:`) });
    renameSync(join(dataDir, 'default', 'member'), join(dataDir, 'member'));
    expect(check().status).toBe(0);
  });

  test.each([
    ['a=10.0.0.1:2380'],
    ['a,b=http://h:1'],
    ['=http://h:1'],
    ['a=http://h'],
    ['a=http://h:1', 'b=http://h:1'],
  ])('refuses the peer %s', (...peers) => expect(() => parsePeers(peers)).toThrow('--peer'));
});

describe("etcd's log", () => {
  const numbers = (...values: bigint[]) =>
    values
      .reduce((writer, value, at) => writer.tag(at + 1, WireType.Varint).uint64(value), new BinaryWriter())
      .finish();
  const record = (type: number, data: Uint8Array) => {
    const bytes = new BinaryWriter()
      .tag(1, WireType.Varint)
      .int32(type)
      .tag(3, WireType.LengthDelimited)
      .bytes(data)
      .finish();
    const padding = (8 - (bytes.length % 8)) % 8;
    const length = Buffer.of(bytes.length, 0, 0, 0, 0, 0, 0, padding && 0x80 | padding);
    return Buffer.concat([length, bytes, Buffer.alloc(padding)]);
  };
  const entry = (term: bigint, index: bigint) => record(2, numbers(0n, term, index));
  const name = '0000000000000001-0000000000000008.wal';
  const ids = record(1, numbers(2n ** 64n - 1n, 12n));
  const log = Buffer.concat([ids, entry(1n, 8n), entry(1n, 9n), record(3, numbers(1n, 0n, 7n)), entry(2n, 8n)]);

  // These records have no checksums, so none gives a commit mark.
  test('ends with its last whole entry, which may replace later ones', () => {
    const end = { memberId: 'ffffffffffffffff', clusterId: 'c', commit: 7, lastIndex: 8, lastTerm: 2 };
    expect(logEndOf(Buffer.concat([log, Buffer.alloc(64)]), name)).toEqual(end);
    expect(logEndOf(log.subarray(0, -10), name)).toEqual({ ...end, lastIndex: 9, lastTerm: 1 });
    expect(logEndOf(ids, name)).toMatchObject({ lastIndex: 7 });
  });

  test('is read up to any damage', async () => {
    await fc.assert(
      fc.property(fc.nat(log.length - ids.length), fc.uint8Array({ maxLength: 16 }), (at, bytes) => {
        const damaged = Buffer.from(log);
        Buffer.from(bytes).copy(damaged, ids.length + at);
        expect(logEndOf(damaged, name)).toBeDefined();
      }),
      { numRuns: 500 },
    );
  });
});

describe('a plan under Kubernetes', () => {
  const planOf = (name: string, more: Partial<Source> = {}) => {
    const base = file('old.db', 6, { distribution: distributionNamed(name), encryptionKeys: ['aescbc:key1'], ...more });
    const old = five().slice(0, 2);
    return restorePlan({ sources: [base], old, endpoints: [] }, base, old, options());
  };

  test.each(['kubeadm', 'k3s', 'rke2'])('of %s has its steps, which a shell can parse', async (name) => {
    const plan = planOf(name);
    for (const line of plan.steps.flatMap(({ machines }) => machines.flatMap((one) => one.commands))) {
      expect(spawnSync('sh', ['-n', '-c', line]).status, line).toBe(0);
    }
    await expect(
      await manualPlanText('RESTORE PLAN', plan, plainStyle, { headers: true, width: 80 }),
    ).toMatchFileSnapshot(`plans/${name}.txt`);
  });

  test.each(['3.4.0', '3.6.0'])('gives a database of %s its hash, because k3s restores none without', (version) => {
    expect(commands(planOf('k3s', { type: 'database', version })).join('\n')).toMatch(
      /sha256sum -c\n.*openssl dgst[^\n]*sent.db\)\nnull: scp \S+sent.db .*cluster-reset/s,
    );
  });

  test('of k3s moves no folder that is not its own', () => {
    const base = file('old.db', 6, { distribution: distributionNamed('k3s') });
    const planFor = (dataDir: string) =>
      restorePlan({ sources: [base], old: [], endpoints: [] }, base, five(), { ...options(), dataDir });
    expect(() => planFor('/var/lib/etcd')).toThrow('not a data directory');
    expect(commands(planFor('/data/server/db/etcd/')).join('\n')).toMatch(/--cluster-reset.* --data-dir=\/data$/m);
  });

  const url = 'https://10.0.0.1:6443';
  test.each<[string, boolean, Record<string, string>]>([
    ['no settings', false, {}],
    ['those of a founder', false, { 'config.yaml': `cluster-init: true\ntoken: t\n# server: ${url}` }],
    ['both in config.yaml', true, { 'config.yaml': `token: "t"\nserver: '${url}'` }],
    ['no token', false, { 'config.yaml': `server: ${url}\nagent-token: t\ntoken: "" # none` }],
    [
      'a later, empty address',
      false,
      { 'config.yaml': `token: t\nserver: ${url}`, 'config.yaml.d/a.yml': `server: '' # ${url}` },
    ],
    ['a drop-in that is not read', false, { 'config.yaml': 'token: t', 'config.yaml.d/a.yaml.old': `server: ${url}` }],
    ["Rancher's JSON", true, { 'config.yaml.d/50.yaml': JSON.stringify({ server: url, token: 't' }, null, 2) }],
    ["the installer's variables", true, { env: `K3S_TOKEN='t'\nK3S_URL='${url}'` }],
    ["the installer's flags", true, { env: "K3S_TOKEN='t'", flags: `--server ${url}` }],
    ['short flags', true, { flags: `-s=${url} --token-file /t` }],
    ['the URL of something else', false, { flags: `-t t --kube-apiserver-arg=oidc-issuer-url=${url}` }],
  ])('lets a server of k3s with %s join: %s', (_, mayJoin, files) => {
    const root = folderWith(files);
    const systemctl = `systemctl() { case $5 in
      EnvironmentFiles) echo '${root}/env (ignore_errors=yes)' ;;
      ExecStart) echo '{ path=/bin/k3s ; argv[]=/bin/k3s server ${files['flags'] ?? ''} ; pid=0 }' ;; esac; }`;
    const [guard = ''] = planOf('k3s').steps.find(({ title }) => title.includes('join'))!.machines[0]!.commands;
    const { status, stderr } = spawnSync('sh', ['-c', `${systemctl}\n${guard.replaceAll('/etc/rancher/k3s', root)}`]);
    expect([status, `${stderr}`]).toEqual(mayJoin ? [0, ''] : [1, expect.stringContaining(`"server: ${url}"`)]);
  });

  test.each([
    [['--data-dir=/var/lib/etcd'], '/srv/data'],
    [['--data-dir', '/var/lib/etcd/new/'], '/srv/data/new'],
    [['--data-dir=/var/lib/etcd-2'], '/srv/lib/part/etcd-2'],
  ])('finds %s of a pod on the host', async (flags, dataDir) => {
    const volumeMounts = [
      { name: 'lib', mountPath: '/var/lib', subPath: 'part' },
      { name: 'data', mountPath: '/var/lib/etcd/' },
      { name: 'pki', mountPath: '/pki' },
    ];
    const args = [...flags, '--trusted-ca-file=/pki/ca.crt', '--listen-client-urls=https://h:1'];
    const volumes = volumeMounts.map(({ name }) => ({ name, hostPath: { path: `/srv/${name}` } }));
    const spec = { containers: [{ name: 'etcd', command: ['etcd'], args, volumeMounts }], volumes };
    const root = folderWith({ 'etcd.yaml': JSON.stringify({ kind: 'Pod', spec }) });
    expect(await readControlPlane(join(root, 'etcd.yaml'), '/host')).toMatchObject({
      dataDir,
      credentials: { cacert: '/host/srv/pki/ca.crt', key: '/host/srv/pki/healthcheck-client.key' },
    });
  });
});

function folderWith(files: Readonly<Record<string, string>>): string {
  const { path, remove } = temporaryFolder();
  onTestFinished(remove);
  for (const [name, contents] of Object.entries(files)) {
    mkdirSync(dirname(join(path, name)), { recursive: true });
    writeFileSync(join(path, name), contents);
  }
  return path;
}
