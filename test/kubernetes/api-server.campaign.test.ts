/** The API server judges how we read its files and its values, and what we leave out. The tests run in order. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { checkout } from '../harness/environment.js';
import { ControlPlane } from './control-plane.js';
import { accepted, refused, rotation } from './encryption-files.js';

const host = new ControlPlane();
const KEYS = '--encryption-config keys.yaml';
const json = async (script: string) => JSON.parse(await host.sh(script));
const create = (object: string) => host.sh(`echo '${object}' | kubectl create -f -`);

function startWith(file: string, ...flags: string[]): Promise<void> {
  writeFileSync(join(host.root, 'keys.yaml'), file);
  return host.startApiServer('--encryption-provider-config=keys.yaml', ...flags);
}

/** The encrypted objects, as `KEY RESOURCE`. */
async function keysInUse(): Promise<string[]> {
  const rows = '.data.kubernetes.encryption[] | select(.encryptionKey) | "\\(.encryptionKey) \\(.resource)"';
  return json(`raftctl kv usage --json | jq '[${rows}]'`);
}

beforeAll(() => host.start(), 300_000);
afterAll(() => host.remove());

test('after the printed advice, a backup passes the check exactly if it has no plain password', async () => {
  const secret = (n: number) =>
    `{"apiVersion":"v1","kind":"Secret","metadata":{"name":"s${n}"},"stringData":{"a":"${'x'.repeat(n * 100)}","b":"PLAIN-${n}"}}`;
  const items = Array.from({ length: 100 }, (_, n) => secret(n));
  writeFileSync(join(host.root, 'secrets.json'), `{"apiVersion":"v1","kind":"List","items":[${items}]}`);
  await host.sh('kubectl create -f secrets.json');
  const check = async (name: string) => {
    await host.sh(`raftctl snapshot save ${name}`);
    const { exitCode, stderr } = await host.run(`raftctl kv usage --snapshot ${name} --require-encryption`);
    expect(exitCode, stderr).toBe(readFileSync(join(host.root, name)).includes('PLAIN-') ? 5 : 0);
    return stderr;
  };
  const [, rewrite, defragment] = /run: (.*?); then wait .*: (raftctl .*)$/m.exec(await check('plain.db')) ?? [];
  await startWith(rotation('old'), '--etcd-compaction-interval=2s');
  await host.sh(`${rewrite}`);
  const revision = await host.sh('raftctl kv usage --json | jq .data.revision');
  await host.holds(`[ $(raftctl kv usage --json | jq .data.oldestRevision) -gt ${revision.trim()} ]`);
  expect(await check('compacted.db')).toMatch(/not encrypted: \d+ (?:Secrets?|pieces? of Secrets) in free pages/);
  await host.sh(`export RAFTCTL_CONFIG=saved.yaml; raftctl context add prod --from etc/kubernetes/manifests/etcd.yaml
    raftctl context use prod; ${defragment} --yes`);
  expect(await check('clean.db')).toBe('');
}, 300_000);

test('a key is listed for as long as the API server needs it', async () => {
  await host.sh('kubectl delete --raw /api/v1/namespaces/default/secrets; kubectl create configmap settings');
  await startWith(rotation('new', 'old'));
  await host.sh('kubectl create secret generic login');
  expect(await keysInUse()).toEqual(expect.arrayContaining(['aescbc:new secrets', 'aescbc:old configmaps']));
  await host.sh('kubectl get configmaps -A -o json | kubectl replace -f -');
  expect(await keysInUse()).toEqual(['aescbc:new configmaps', 'aescbc:new secrets']);
  await startWith(
    rotation('new').replace('"providers":[', '"providers":[{"identity":{}},').replace(',{"identity":{}}]', ']'),
  );
  await host.sh('kubectl get configmaps -A -o json | kubectl replace -f -; kubectl delete secret login');
  expect(await keysInUse()).toEqual([]);
}, 300_000);

test.each(refused)('both refuse a file with $name', async ({ text }) => {
  await expect(startWith(text)).rejects.toThrow(/error while parsing file/);
  expect((await host.run(`raftctl kv list --manifest ${KEYS}`)).exitCode).toBe(2);
});

test.each(accepted)('both read the file of $name', async ({ text, label }) => {
  await startWith(text);
  await host.sh('kubectl create secret generic login --from-literal=password=hunter2');
  const [manifest, inUse] = [
    await host.run(`raftctl kv get /registry/secrets/default/login --manifest ${KEYS}`),
    await keysInUse(),
  ];
  await host.sh('kubectl delete secret login');
  expect([manifest.stdout, inUse]).toEqual([expect.stringContaining(btoa('hunter2')), [`${label} secrets`]]);
});

test("a namespace with a StatefulSet, its claims and an operator's Secret comes back whole", async () => {
  await startWith(accepted[0]!.text, '--feature-gates=CBORServingAndStorage=true');
  host.startControllers();
  await host.sh(
    `kubectl apply -f '${checkout}/test/kubernetes/database.yaml'; kubectl wait crd --all --for condition=established`,
  );
  const spec = '{"id":9007199254740993,"rate":1e-7,"half":0.5,"debt":-70000,"note":"größe","list":[true,{}]}';
  await create(
    `{"apiVersion":"example.com/v1","kind":"Database","metadata":{"name":"pg","namespace":"bank"},"spec":${spec}}`,
  );
  expect(await host.sh('raftctl kv get /registry/example.com/databases/bank/pg --raw | od -An -tx1 -N3')).toBe(
    ' d9 d9 f7\n',
  );
  // The test is the operator.
  const { uid } = (await json('kubectl get database pg -n bank -o json')).metadata;
  const ownerReferences = [{ apiVersion: 'example.com/v1', kind: 'Database', name: 'pg', uid, controller: true }];
  const metadata = { name: 'superuser', namespace: 'bank', ownerReferences };
  await create(
    JSON.stringify({ apiVersion: 'v1', kind: 'Secret', metadata, stringData: { password: crypto.randomUUID() } }),
  );

  const isRunning = () =>
    host.holds(`kubectl get pvc,pods,secrets -n bank -o json | jq -e '.items |
      (map(select(.status.phase == "Bound" and .metadata.ownerReferences[0].kind == "StatefulSet")) | length == 2) and
      (map(select(.kind == "Pod")) | length == 2) and any(.data.token)'`);
  const state = `kubectl get -n bank statefulsets,pvc,serviceaccounts,databases -o jsonpath='{range .items[*]}{.metadata.name} {.spec}{end}'
    kubectl get -n bank secret superuser -o jsonpath={.data}; kubectl get all,secrets,configmaps -n bank -o name`;
  await isRunning();
  const before = await host.sh(state);
  await host.sh('raftctl snapshot save bank.db; kubectl delete namespace bank');
  await host.holds('[ $(kubectl get pv | grep -c Released) = 2 ]');

  const { stderr, exitCode } = await host.run(
    `raftctl kv list --manifest -n bank --snapshot bank.db ${KEYS} | kubectl apply -f -`,
  );
  expect(exitCode, stderr).toBe(0);
  expect(stderr).toContain('controllers: configmaps (1), controllerrevisions (1), pods (2), serviceaccounts (1);');
  await host.sh(`${/kubectl patch .*/.exec(stderr)?.[0]}`);
  await isRunning();
  expect(await host.sh(state)).toBe(before);
}, 300_000);
