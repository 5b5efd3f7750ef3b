import { spawnSync } from 'node:child_process';
import { mkdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import * as fc from 'fast-check';
import { describe, expect, onTestFinished, test } from 'vitest';
import { manualPlanText } from '../../../src/cli/recovery/manual-plan.js';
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
    const log = { memberId: 'a1', clusterId: 'c', commit: 19, lastIndex: 20 };
    const sources = [live(2, 7), file('dir', 5, { type: 'directory', memberId: 'a1', log })];
    const kept = recover(sources);
    expect([chosen(kept), kept.mayBeLost[1]]).toEqual(['dir', '1 later entry in the log of dir']);
    expect(kept.steps[1]?.title).toMatch(/^Apply the committed entries/);
    const { mayBeLost } = recover(sources, five(), { base: 'm2' });
    expect(mayBeLost[1]).toBe('3 later entries in the log of dir, 2 of them committed; to keep those, add --base dir');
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
    const check = () => spawnSync('sh', ['-c', plan.steps[2]!.machines[0]!.commands[0]!], { encoding: 'utf8' });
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
  const ids = record(1, numbers(2n ** 64n - 1n, 12n));
  const log = Buffer.concat([ids, entry(1n, 8n), entry(1n, 9n), record(3, numbers(1n, 0n, 7n)), entry(2n, 8n)]);

  test('ends with its last whole entry, which may replace later ones', () => {
    const end = { memberId: 'ffffffffffffffff', clusterId: 'c', commit: 7, lastIndex: 8 };
    expect(logEndOf(Buffer.concat([log, Buffer.alloc(64)]), 8)).toEqual(end);
    expect(logEndOf(log.subarray(0, -10), 8)).toEqual({ ...end, lastIndex: 9 });
    expect(logEndOf(ids, 8)).toMatchObject({ lastIndex: 7 });
  });

  test('is read up to any damage', async () => {
    await fc.assert(
      fc.property(fc.nat(log.length - ids.length), fc.uint8Array({ maxLength: 16 }), (at, bytes) => {
        const damaged = Buffer.from(log);
        Buffer.from(bytes).copy(damaged, ids.length + at);
        expect(logEndOf(damaged, 8)).toBeDefined();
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

  test('gives a database its hash, because k3s restores none without', () => {
    expect(commands(planOf('k3s', { type: 'database' })).join('\n')).toMatch(
      /sha256sum -c\n.*openssl dgst.*\n.*>>restore.*\n.*cluster-reset/,
    );
  });
});
