/** The commands on the recorded objects, in one of our nodes and in its snapshots. The campaign runs them on etcd. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { parseAllDocuments } from 'yaml';
import type { Client } from '../../src/client/index.js';
import { openClient } from '../../src/client/library/client.js';
import { temporaryFolder } from '../harness/binary.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';
import { runInProcess } from '../harness/in-process-command.js';
import { toResult } from '../harness/raftctl.js';
import { encryptionFile, readRecorded } from './recorded.js';

const { pairs } = readRecorded();
const folder = temporaryFolder();
const running = new InProcessCluster();
let [address, nodes] = ['', undefined as Client | undefined];

async function raftctl<Data>(
  line: string,
  env: NodeJS.ProcessEnv = { RAFTCTL_ENDPOINTS: address, RAFTCTL_TIMEOUT: '1m' },
) {
  const args = line.split(' ');
  return toResult<Data>(args, (await runInProcess(args, folder.path, env))!);
}

function write(name: string, content: string | Buffer): void {
  mkdirSync(dirname(join(folder.path, name)), { recursive: true });
  writeFileSync(join(folder.path, name), content);
}

const stored = (key: string) => pairs.find((pair) => pair.key === `/registry/${key}`)!.value;
const namesIn = (yaml: string) =>
  parseAllDocuments(yaml).map((one) => `${one.get('kind')}/${one.getIn(['metadata', 'name'])}`);

beforeAll(async () => {
  const node = await running.startNode(1);
  await running.bootstrapOverGrpc([node]);
  address = node.address;
  nodes = openClient({ endpoints: [address], timeoutMs: 60_000 });
  expect(await raftctl('kv put /registry/health first')).toMatchObject({ exitCode: 0, stderr: '' });
  for (const { key, value } of pairs) await nodes.kv.put(key, value);
  await nodes.kv.put('/registry/configmaps/shop2/settings', stored('configmaps/shop/settings'));
  write('keys.yaml', encryptionFile());
  await raftctl('snapshot save first.snap');
});
afterAll(async () => {
  nodes?.close();
  await running.close();
  folder.remove();
});

describe.each(['', ' --snapshot first.snap'])('objects as YAML%s', (source) => {
  test('a namespace comes in the order of its needs, and without all that controllers create again', async () => {
    const { stdout, stderr, exitCode } = await raftctl(
      `kv list --manifest -n shop --encryption-config keys.yaml${source}`,
    );
    expect(namesIn(stdout)).toEqual([
      'Namespace/shop',
      'ServiceAccount/worker',
      'ConfigMap/settings',
      'Secret/login',
      'Service/peers',
      'Service/web',
      'Widget/one',
      'Deployment/web',
      'Job/once',
    ]);
    expect(stdout).not.toMatch(/uid|resourceVersion|managedFields|status:|10\.96\./);
    expect([exitCode, stderr]).toEqual([
      0,
      expect.stringMatching(/^left out: events \(\d+\); created again .* pods \(2\), /),
    ]);
  });

  test('a resource that is named is whole, and so is one key', async () => {
    expect(namesIn((await raftctl(`kv list --manifest --resource pod${source}`)).stdout)).toHaveLength(2);
    expect(namesIn((await raftctl(`kv list --manifest --prefix /registry/replicasets/${source}`)).stdout)).toHaveLength(
      1,
    );
    expect(
      (await raftctl(`kv get /registry/example.com/widgets/shop/one --manifest --json${source}`)).stdout,
    ).toContain('9007199254740993');
  });

  test('a resource has the names of kubectl, and an unknown one is reported', async () => {
    const { stdout, stderr } = await raftctl(
      `kv list --manifest -n shop --resource deployments.apps,svc,pots${source}`,
    );
    expect(namesIn(stdout)).toEqual(['Service/peers', 'Service/web', 'Deployment/web']);
    expect(stderr).toContain('no key belongs to the resource pots;');
  });

  test('output that lacks an object, or is empty, fails and says why', async () => {
    const needsKey = expect.stringMatching(/the encryption key aescbc:first is needed.*--encryption-config/s);
    expect(await raftctl(`kv list --manifest -n shop${source}`)).toMatchObject({ exitCode: 12, stderr: needsKey });
    expect(await raftctl(`kv get /registry/secrets/shop/login --manifest${source}`)).toMatchObject({
      exitCode: 9,
      stdout: '',
      stderr: needsKey,
    });
    expect(await raftctl(`kv list --manifest -n shopp${source}`)).toMatchObject({ exitCode: 1, stdout: '' });
  });
});

test('a write into the keys of Kubernetes needs a confirmation, and other writes do not', async () => {
  write('ranges.txt', '\ndel /q /s\n');
  write('failure.txt', 'mod("a") = "1"\n\n\nput /registry/pods/a/b 1\n');
  const before = (await raftctl('kv list -o json')).json.data;
  for (const line of [
    'put /registry/a 1',
    'cas /registry/a 1 --expect-absent',
    'delete /registry/health',
    'delete --prefix /',
    'txn ranges.txt',
    'txn failure.txt',
  ]) {
    expect(await raftctl(`kv ${line}`), line).toMatchObject({
      exitCode: 11,
      stderr: expect.stringMatching(/keys under \/registry\/.*kubectl/s),
    });
  }
  expect((await raftctl('kv list -o json')).json.data).toEqual(before);
  for (const key of ['/registry', '/kubernetes.io/a'])
    expect(await raftctl(`kv put ${key} 1`)).toMatchObject({ exitCode: 0, stderr: '' });
});

test('a value whose key no live value uses gets its own warning', async () => {
  const codes = async (name: string) =>
    (await raftctl(`kv put /registry/secrets/a/b k8s:enc:aescbc:v1:${name}:x --json`)).json.warnings?.map(
      ({ code }) => code,
    );
  expect([await codes('first'), await codes('firs')]).toEqual([['W_KUBERNETES'], ['W_KUBERNETES', 'W_ENCRYPTION_KEY']]);
});

test('plain Secrets are found live, and in the history of a snapshot; a diff hides their values', async () => {
  const secrets = async (flags: string) => {
    const { exitCode, json } = await raftctl<{ kubernetes: { secrets: unknown[] } }>(
      `kv usage --require-encryption --json${flags}`,
    );
    return [exitCode, json.data?.kubernetes.secrets[0]];
  };
  expect(await secrets('')).toEqual([5, { encryptionKey: null, secrets: 1, oldRevisions: null }]);
  expect((await raftctl('doctor')).stdout).toContain('1 of 5 Secrets of Kubernetes is not encrypted');
  expect((await raftctl('kv usage')).stdout).toMatch(/NAMESPACE\n.* shop\n/);

  await nodes?.kv.put('/registry/secrets/default/plain', stored('secrets/default/aescbc'));
  await nodes?.kv.deletePrefix('/registry/events/');
  await raftctl('snapshot save second.snap');
  expect(await secrets('')).toEqual([0, { encryptionKey: 'aescbc:first', secrets: 3, oldRevisions: null }]);
  expect(await secrets(' --snapshot second.snap')).toEqual([5, { encryptionKey: null, secrets: 0, oldRevisions: 1 }]);
  expect((await raftctl('snapshot restore plan second.snap --dry-run')).stdout).toContain(
    'keys aescbc:first, aesgcm:first, secretbox:first',
  );

  const diff = 'snapshot diff first.snap second.snap --encryption-config keys.yaml';
  const { stdout } = await raftctl(diff);
  expect(stdout).toMatch(/data\.password: changed, value hidden.*^events +0 +\d+ +0\nsecrets +0 +0 +1\n/ms);
  expect(stdout).not.toContain('/registry/events');
  for (const format of ['json', 'yaml', 'ndjson', 'wide'])
    expect((await raftctl(`${diff} -o ${format}`)).stdout).not.toContain(btoa('plain-text'));
  expect((await raftctl(`${diff} --resource deploy --detailed-exitcode`)).exitCode).toBe(0);
  expect((await raftctl(`${diff} --resource secrts --detailed-exitcode`)).exitCode).toBe(1);
  expect((await raftctl(`${diff} --show-secrets`)).stdout).toContain(btoa('plain-text'));
  expect((await raftctl(`${diff} --resource events -n shop -q`)).stdout).toMatch(
    /^(?:\/registry\/events\/shop\/.*\n)+$/,
  );
});

test('the revision for a deleted namespace is one at which it has all its objects', async () => {
  const key = '/registry/namespaces/gone';
  const put = (metadata: object) =>
    nodes?.kv.put(
      key,
      JSON.stringify({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'gone', ...metadata } }),
    );
  await put({});
  await nodes?.kv.put('/registry/configmaps/gone/settings', stored('configmaps/shop/settings'));
  await put({ deletionTimestamp: '2027-01-01T00:00:00Z' });
  await nodes?.kv.delete('/registry/configmaps/gone/settings');
  await put({ deletionTimestamp: '2027-01-01T00:00:00Z', finalizers: [] });
  const during = await raftctl('kv list --manifest -n gone');
  await nodes?.kv.delete(key);
  await raftctl('snapshot save third.snap');

  const { stderr } = await raftctl(`kv get ${key} --manifest --snapshot third.snap`);
  const [, hint = '', revision] = /raftctl (kv get .*(--rev \d+).*)/.exec(stderr) ?? [];
  expect(during).toMatchObject({ exitCode: 12, stderr: expect.stringContaining(`${revision}\n`) });
  expect(namesIn((await raftctl(hint)).stdout)).toEqual(['Namespace/gone']);
  const { stdout } = await raftctl(`kv list --manifest -n gone --snapshot third.snap ${revision}`);
  expect(namesIn(stdout)).toEqual(['Namespace/gone', 'ConfigMap/settings']);
});

describe('objects that a filter could lose', () => {
  const object = (apiVersion: string, kind: string, namespace: string, rest: object = {}) =>
    JSON.stringify({ apiVersion, kind, metadata: { name: 'one', namespace }, ...rest });
  const definition = { spec: { versions: [{ name: 'v1', served: false }] } };
  const added = {
    '/openshift.io/routes/lab/one': 'k8s\0\n\x1e\n\x15route.openshift.io/v1\x12\x05Route',
    '/registry/a.example/a.example/flunders/lab/one': object('a.example/v1', 'Flunder', 'lab'),
    '/registry/apiextensions.k8s.io/customresourcedefinitions/flunders.a.example': object('a/v1', 'D', '', definition),
    '/registry/configmaps/lab/sealed': 'k8s:enc:secretbox:v1:old-2026-05-04T10:15:00+02:00:…',
    '/registry/cronjobs/lab/one': object('batch/v1beta1', 'CronJob', 'lab'),
    '/registry/deep/er/and/lab/one': object('b.example/v1', 'Deep', 'lab'),
    '/registry/deep/er/and/zoo/one': object('b.example/v1', 'Deep', 'zoo'),
    '/second/configmaps/lab/one': object('v1', 'ConfigMap', 'lab'),
  };
  beforeAll(async () => {
    await raftctl('snapshot save without.snap');
    for (const [key, value] of Object.entries(added)) await nodes?.kv.put(key, value);
    await raftctl('snapshot save with.snap');
  });

  test.each(['', ' --snapshot with.snap'])('are printed or named%s', async (source) => {
    const { stdout, stderr, exitCode } = await raftctl(`kv list --manifest -n lab${source}`);
    expect([exitCode, namesIn(stdout)]).toEqual([12, ['Flunder/one', 'CronJob/one', 'Deep/one']]);
    expect(stderr).toContain('route.openshift.io/v1.Route is not in Kubernetes');
    expect(stderr).toContain('unknown prefix or form: /second/configmaps/lab/one;');
    expect(stderr).toContain('version of flunders.a.example in a.example/v1, cronjobs in batch/v1beta1;');
    const second = await raftctl(`kv list --manifest -n lab --prefix /second/${source}`);
    expect([second.exitCode, namesIn(second.stdout)]).toEqual([0, ['ConfigMap/one']]);
  });

  test('are in a diff, in the count of keys, and guarded against writes', async () => {
    const { stdout, stderr } = await raftctl('snapshot diff without.snap with.snap -n lab');
    expect([stdout, stderr]).toEqual([expect.stringMatching(/^routes +1 /m), expect.stringContaining('and 2 more')]);
    expect((await raftctl('kv usage')).stdout).toMatch(/ 1 +configmaps +secretbox:old-2026-05-04T10:15:00\+02:00\n/);
    expect((await raftctl('kv delete /openshift.io/routes/lab/one')).exitCode).toBe(11);
    expect((await raftctl('kv usage --prefix /registry/pods/ --require-encryption')).exitCode).toBe(1);
  });
});

test('a private key in place of its file is not shown', async () => {
  const { exitCode, stderr } = await raftctl('snapshot verify first.snap --identity AGE-SECRET-KEY-1HIDDEN');
  expect([exitCode, stderr.includes('HIDDEN')]).toEqual([2, false]);
});

describe.each(['k3s', 'rke2'])('on a server of %s', (name) => {
  const file = `/var/lib/rancher/${name}/server/db/etcd/config`;
  const env = { RAFTCTL_HOST_ROOT: name, RAFTCTL_CONFIG: `${name}.yaml` };

  test('a command finds the cluster, unless it changes something or another one is named', async () => {
    write(name + file, `data-dir: ${dirname(file)}\nlisten-client-urls: http://${address},https://10.0.0.1:2379\n`);
    expect(await raftctl('kv get /registry/health', env)).toMatchObject({
      stdout: 'first\n',
      stderr: `using http://${address}, from ${name}${file}\n`,
    });
    expect((await raftctl('kv get a -e 127.0.0.1:1 --timeout 100ms', env)).exitCode).toBe(3);
    const { exitCode, stderr } = await raftctl('kv put a 1', env);
    expect(exitCode).toBe(2);
    for (const [, line = ''] of stderr.matchAll(/raftctl (context [^&\n]*[^ &\n])/g))
      expect((await raftctl(line, env)).stdout).toContain('local');
    expect((await raftctl('context list --json', env)).stdout).toContain('"local"');
    expect((await raftctl('kv put a 1', env)).exitCode).toBe(0);
  });
});
