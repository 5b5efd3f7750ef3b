/** The tests share one control plane, and run in order. With REWRITE=1 they record the values for the quick tests. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { checkout } from '../harness/environment.js';
import { ControlPlane } from './control-plane.js';
import { encryptionFile, recordedFile } from './recorded.js';

interface Served {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: { readonly uid: string; readonly name: string; readonly namespace?: string };
  readonly status?: object;
}

const host = new ControlPlane();
const json = async (script: string) => JSON.parse(await host.sh(script));
const KEYS = '--encryption-config keys.yaml';
const WIDGET =
  '{"apiVersion":"example.com/v1","kind":"Widget","metadata":{"name":"one","namespace":"shop"},"spec":{"id":9007199254740993,"share":0.5,"none":[]}}';
/** For jq: removes the defaults that the API server adds when it reads. */
const ADDED_ON_READ = 'del(.items[].spec.volumeClaimTemplates[]? | .kind, .apiVersion)';
/** A claim is stored without a phase until a controller has come to it. The API server then adds this one. */
const withPhase = (one: Served) =>
  one.kind === 'PersistentVolumeClaim' ? { ...one, status: { phase: 'Pending', ...one.status } } : one;

/** Makes the API server encrypt new Secrets with one provider. */
async function encryptWith(provider: string): Promise<void> {
  writeFileSync(join(host.root, 'keys.yaml'), encryptionFile(provider));
  await host.startApiServer('--encryption-provider-config=keys.yaml');
}

beforeAll(async () => {
  await host.start();
  await host.sh('kubectl create secret generic plain --from-literal=password=plain-text');
  for (const provider of ['aesgcm', 'secretbox', 'aescbc']) {
    await encryptWith(provider);
    await host.sh(`kubectl create secret generic ${provider} --from-literal=password=of-${provider}`);
  }
  host.startControllers();
  await host.sh(`kubectl apply -f '${checkout}/test/kubernetes/objects.yaml'`);
  await host.holds(`echo '${WIDGET}' | kubectl apply -f -`);
  await host.holds('[ $(kubectl get pods,pvc -A -o name | wc -l) -ge 4 ]');
  await host.stop('kube-controller-manager');
}, 300_000);
afterAll(() => host.remove());

test('commands that change nothing need no flags, and the others print how to save the cluster', async () => {
  const { stdout, stderr } = await host.run('raftctl status');
  expect([stdout, stderr]).toEqual([
    expect.stringMatching(/HEALTH +healthy/),
    expect.stringContaining('manifests/etcd.yaml'),
  ]);
  expect(await host.sh('raftctl doctor')).toContain('1 of 5 Secrets of Kubernetes is not encrypted');
  const refused = await host.run('raftctl kv put a 1');
  expect(refused.exitCode).toBe(2);
  const hint = /hint: (.*)/.exec(refused.stderr)?.[1];
  expect(
    await host.sh(`export RAFTCTL_CONFIG=saved.yaml; { ${hint}; raftctl kv put a 1; } >&2; raftctl kv get a`),
  ).toBe('1\n');
});

test('each stored object, fully decoded, equals the one that the API server sends', async () => {
  const resources = (await host.sh('kubectl api-resources --verbs=list,watch -o name'))
    .split('\n')
    .filter((name) => !/^$|^events\./.test(name));
  await host.sh('raftctl snapshot save all.db');
  const served: Served[] = (
    await json(`kubectl get ${resources} -A -o json --show-managed-fields | jq '${ADDED_ON_READ}'`)
  ).items;
  const decoded: Served[] = (await json(`raftctl kv list --snapshot all.db --manifest --full ${KEYS} --json`)).data
    .objects;
  // The API server renews its own lease meanwhile.
  const byId = (objects: Served[]) =>
    new Map(
      objects
        .filter(({ metadata }) => !metadata.name.startsWith('apiserver-'))
        .map((one) => [one.metadata.uid, withPhase(one)]),
    );
  const [expected, actual] = [byId(served), byId(decoded)];
  for (const [uid, object] of expected)
    expect.soft(actual.get(uid), `${object.kind} ${object.metadata.name}`).toEqual(object);
  expect(actual.size).toBe(expected.size);
  expect(new Set(served.map(({ kind }) => kind)).size).toBeGreaterThan(35);
  const yaml = await host.sh(`raftctl kv list --manifest --full ${KEYS}`);
  expect(byId(parseAllDocuments(yaml).map((document) => document.toJS()))).toEqual(actual);
  expect(yaml).toContain('id: 9007199254740993');

  if (process.env['REWRITE'] !== '1') return;
  const isRecorded = ({ kind, metadata }: Served) =>
    metadata.namespace === 'shop' ||
    metadata.name === 'shop' ||
    kind === 'CustomResourceDefinition' ||
    kind === 'Secret';
  const pairs = (await host.sh('raftctl snapshot decode all.db'))
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line))
    .filter(
      ({ type, key }) => type === 'kv' && /\/shop(?:\/|$)|^\/registry\/(?:secrets|apiextensions.k8s.io)\//.test(key),
    )
    .map(({ key, value, valueEncoding, version }) => ({
      key,
      value: Buffer.from(value, valueEncoding).toString('base64'),
      version,
    }));
  writeFileSync(recordedFile, gzipSync(JSON.stringify({ pairs, served: served.filter(isRecorded) })));
});

test('a deleted namespace comes back by one pipe from an encrypted backup', async () => {
  const essence = `kubectl get -n shop deployment/web service/peers configmap/settings secret/login serviceaccount/worker widget/one -o json |
    jq -S '.items[] | del(.metadata, .status)'; kubectl get namespace shop -o jsonpath='{.metadata.labels}'`;
  const before = await host.sh(essence);
  await host.sh(
    'age-keygen -o identity; raftctl snapshot save --dir backups --gzip --recipient $(age-keygen -y identity)',
  );
  host.startControllers();
  await host.sh('kubectl delete namespace shop');
  const { stdout, stderr, exitCode } = await host.run(
    `raftctl kv list --manifest --namespace shop --snapshot backups/* --identity identity ${KEYS} | kubectl apply -f -`,
  );
  expect([exitCode, stderr]).toEqual([0, expect.stringMatching(/^left out: events \(\d+\); created again [^\n]*\n$/)]);
  expect(stdout).toMatch(/^namespace\/shop created\n/);
  expect(await host.sh(essence)).toBe(before);
  await host.holds('[ $(kubectl get pods -n shop -o name | wc -l) = 2 ]');
});

test('a retained volume binds its claim again by the printed command', async () => {
  const size = '"accessModes": ["ReadWriteOnce"], "storageClassName": ""';
  const objects = [
    `"kind": "PersistentVolume", "spec": {${size}, "capacity": {"storage": "1Gi"}, "hostPath": {"path": "/none"}}`,
    `"kind": "PersistentVolumeClaim", "spec": {${size}, "resources": {"requests": {"storage": "1Gi"}}}`,
  ];
  for (const rest of objects)
    await host.sh(`echo '{"apiVersion": "v1", "metadata": {"name": "data"}, ${rest}}' | kubectl create -f -`);
  const isVolume = (phase: string) => host.holds(`kubectl get pv data | grep -q ${phase}`);
  await host.holds('kubectl get pvc data | grep -q Bound');
  const { stderr } = await host.run(
    'raftctl kv get /registry/persistentvolumeclaims/default/data --manifest >claim.yaml',
  );
  await host.sh(
    `kubectl delete pvc data --wait=false; kubectl patch pvc data -p '{"metadata":{"finalizers":null}}' || :`,
  );
  await isVolume('Released');
  await host.sh(`kubectl apply -f claim.yaml; ${/kubectl patch .*/.exec(stderr)?.[0]}`);
  await isVolume('Bound');
});

test('a diff names the changed fields, and hides Events and the values of Secrets', async () => {
  await host.sh(`raftctl snapshot save before.db; kubectl set image -n shop deployment/web web=nginx:1.28
    kubectl patch secret -n shop login -p '{"stringData":{"password":"hunter3"}}'`);
  await host.holds('kubectl get events -n shop | grep -c ScalingReplicaSet | grep -v ^1');
  const text = await host.sh(`raftctl snapshot save after.db >&2; raftctl snapshot diff before.db after.db ${KEYS}`);
  expect(text).toContain('spec.template.spec.containers[web].image: "nginx:1.27" -> "nginx:1.28"');
  expect(text).toContain('data.password: changed, value hidden');
  expect(text).not.toMatch(/registry\/events|aHVudGVy/);
  expect(text).toMatch(/^events +\d/m);
});

test('a Secret that was encrypted later is still found in the history of a backup', async () => {
  const check = 'raftctl kv usage --require-encryption';
  const { exitCode, stderr } = await host.run(check);
  expect(exitCode).toBe(5);
  await host.sh(`${/run: (.*?);/.exec(stderr)?.[1]}; ${check}; raftctl snapshot save rewritten.db`);
  expect(await host.run(`${check} --snapshot rewritten.db`)).toMatchObject({
    exitCode: 5,
    stderr: expect.stringContaining('1 old revision of Secrets'),
  });
});

test('a drill beside the running cluster disturbs nothing', async () => {
  const state =
    "raftctl status --json | jq -c '[.cluster, .source.term]'; raftctl member list; kubectl get --raw /readyz";
  const [before, logged] = [await host.sh(state), readFileSync(join(host.root, 'etcd.log'), 'utf8').length];
  expect(await host.sh('raftctl snapshot drill backups --identity identity')).toMatch(/^restored and compared/);
  expect(await host.sh(state)).toBe(before);
  expect(readFileSync(join(host.root, 'etcd.log'), 'utf8').slice(logged)).not.toMatch(/rafthttp|rejected|mismatch/);
});

test('the restore plan of a static pod brings Kubernetes back to the backup', async () => {
  await host.sh('kubectl create configmap later');
  const plan = (
    await json('raftctl snapshot restore plan backups/* --identity identity --accept-risk running-node --json')
  ).data;
  expect(plan.encryptionKeys).toEqual(['aescbc:first', 'aesgcm:first', 'secretbox:first']);
  // The test is the kubelet, and the host is its only machine.
  const standIns = `scp() { cp "$1" "\${2#*:}"; }; crictl() { :; }; systemctl() { :; }`;
  for (const { commands } of plan.steps.flatMap(({ machines }: { machines: unknown[] }) => machines)) {
    const script = commands.join(' && ').replaceAll(/(?<= |=)\/(etc|var)\//g, `${host.root}/$1/`);
    if (script.includes('crictl ps'))
      for (const program of ['kube-controller-manager', 'kube-apiserver', 'etcd']) await host.stop(program);
    await host.sh(`${standIns}; touch etc/kubernetes/manifests/kube-apiserver.yaml; ${script}`);
    if (script.includes(`mv ${host.root}/etc/kubernetes/stopped/etcd.yaml`)) host.startEtcd();
  }
  await encryptWith('aescbc');
  expect(
    await host.sh(
      'kubectl get configmap later --ignore-not-found; kubectl get secret -n shop login -o jsonpath={.data.password}',
    ),
  ).toBe(btoa('hunter2'));
});
