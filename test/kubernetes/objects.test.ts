import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { rootsReachedBy } from '../../src/clusters/keys/kubernetes.js';
import { fieldChanges } from '../../src/kubernetes/changes.js';
import { NeededKeys } from '../../src/kubernetes/encryption.js';
import { placeOf, ROOTS, Selector } from '../../src/kubernetes/keys.js';
import { hasFinished, isMadeAgain } from '../../src/kubernetes/left-out.js';
import { dropServerFields } from '../../src/kubernetes/manifests.js';
import { type Decoded, jsonText, readObject } from '../../src/kubernetes/objects.js';
import type { Json, JsonObject } from '../../src/kubernetes/protobuf.js';
import { manifestText } from '../../src/kubernetes/yaml-text.js';
import { readRecorded } from './recorded.js';

const { pairs, served } = readRecorded();
const keys = new Map(
  ['aescbc', 'aesgcm', 'secretbox'].map((name) => [
    `${name}:first`,
    [Buffer.alloc(32), Buffer.from(name.padEnd(32, '.'))],
  ]),
);
const storedAt = (key: string) => pairs.find((pair) => pair.key === key)!.value;

describe('a stored value', () => {
  test('decodes to the object that a real API server has sent, with each cipher', () => {
    const decoded = pairs.map(({ key, value, version }) => {
      const object = JSON.parse(jsonText((readObject(key, value, keys) as Decoded).object));
      return { ...object, metadata: { ...object.metadata, resourceVersion: String(version) } };
    });
    const byUid = (objects: typeof served) => new Map(objects.map((object) => [object.metadata.uid, object]));
    expect(byUid(decoded)).toEqual(byUid(served));
    expect(served.length).toBeGreaterThan(20);
  });

  test('names the key that it needs, and is not decrypted under another name or with a wrong key', () => {
    const key = '/registry/secrets/default/aesgcm';
    expect(readObject(key, storedAt(key), new Map())).toEqual({
      problem: 'the encryption key aesgcm:first is needed',
      needsKey: true,
    });
    expect(readObject(`${key}2`, storedAt(key), keys)).toMatchObject({
      problem: expect.stringContaining('does not decrypt'),
    });
    expect(readObject(key, Buffer.from('k8s:enc:kms:v2:vault:abc'), keys)).toEqual({
      problem: 'only the API server can decrypt with kms:vault',
    });
  });

  test('reports a field and a kind that the table lacks', () => {
    const field = (number: number, bytes: Uint8Array | string) =>
      new BinaryWriter().tag(number, WireType.LengthDelimited).bytes(Buffer.from(bytes)).finish();
    const stored = (kind: string, ...fields: Uint8Array[]) =>
      readObject(
        '',
        Buffer.concat([
          Buffer.from('k8s\0'),
          field(1, Buffer.concat([field(1, 'v1'), field(2, kind)])),
          field(2, Buffer.concat(fields)),
        ]),
        keys,
      );
    expect(stored('ConfigMap', field(98, ''), field(99, 'new'))).toMatchObject({
      unknownFields: [
        { name: 'v1.ConfigMap field 98', isZero: true },
        { name: 'v1.ConfigMap field 99', isZero: false },
      ],
    });
    expect(stored('Novelty')).toEqual({ problem: expect.stringMatching(/^the kind v1.Novelty is not in Kubernetes/) });
  });

  test('is read from a frame of compression, unless that is damaged or of a later algorithm', () => {
    const plain = Buffer.from('{"apiVersion":"v1","kind":"Secret"}');
    const read = (head: string, body: Uint8Array) =>
      readObject('', Buffer.concat([Buffer.from('\0k8s'), Buffer.from(head, 'hex'), body]), keys);
    const decoded = { object: { kind: 'Secret' } };
    // The algorithm, and the checksum from Go's hash/crc32.
    expect(read('003b94f72d', plain)).toMatchObject(decoded);
    expect(
      read(
        '01c416afe9',
        Buffer.from('23aa564a2cc80c4b2d2acecccf53b2522a3354d251cacecc4b51b2520a4e4d2e4a2d51aa050c00', 'hex'),
      ),
    ).toMatchObject(decoded);
    expect(read('0243e36e4a', plain)).toEqual({
      problem: expect.stringContaining('has a compression that Kubernetes'),
    });
    expect(read('0043e36e4a', plain)).toEqual({ problem: 'the compressed value is damaged' });
  });

  test('is read from CBOR', () => {
    const text = (word: string) => (0x40 + word.length).toString(16) + Buffer.from(word).toString('hex');
    // The items are examples of RFC 8949, appendix A.
    const list = '8a 1903e8 3863 1b0020000000000001 f93e00 fa47c35000 fb3ff199999999999a f5 f6 62c3bc d64101';
    const hex = `d9d9f7a3${text('apiVersion')}${text('a/v1')}${text('kind')}${text('A')}${text('list')}${list}`;
    const value = Buffer.from(hex.replaceAll(' ', ''), 'hex');
    expect((readObject('', value, keys) as Decoded).object['list']).toEqual([
      1000,
      -100,
      2n ** 53n + 1n,
      1.5,
      100_000,
      1.1,
      true,
      null,
      'ü',
      'AQ==',
    ]);
    for (let end = 3; end < value.length; end++)
      expect(readObject('', value.subarray(0, end), keys)).toEqual({ problem: 'the CBOR value is damaged' });
  });

  test('with any damage gives an object that can be printed, or a problem', async () => {
    const damage = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { minLength: 1, maxLength: 4 });
    await fc.assert(
      fc.property(fc.constantFrom(...pairs), damage, fc.nat(3), ({ key, value }, changes, cut) => {
        const bytes = Buffer.from(value.subarray(0, value.length - cut));
        for (const [at, byte] of changes) bytes[at % bytes.length] = byte;
        const read = readObject(key, bytes, keys);
        if ('object' in read) dropServerFields(read.object);
        expect('problem' in read ? read.problem : manifestText(read.object)).not.toBe('');
      }),
      { numRuns: 500 },
    );
  });
});

test('a manifest keeps any text, in both versions of YAML, and has no character that a terminal obeys', async () => {
  const parts = fc.constantFrom(
    '\n',
    ' ',
    '\t',
    '#',
    ': ',
    '-',
    'on',
    '0',
    '1_',
    'e',
    '.',
    '"',
    "'",
    '\\',
    '\x1b',
    '\x85',
    '\u2028',
    '\u202e',
    '---',
    '~',
    '<<',
    '\r',
    ...['a', 'm', ':', '=', ',', '/', '--', 'null', '\ud800', 'k'.repeat(1100)],
  );
  const text = fc.oneof(
    fc.string({ unit: parts, maxLength: 5 }),
    fc.string({ unit: parts }),
    fc.string({ unit: 'grapheme' }),
  );
  const { object } = fc.letrec<{ object: JsonObject; value: Json }>((tie) => ({
    object: fc.dictionary(text, tie('value'), { maxKeys: 4, noNullPrototype: true }),
    value: fc.oneof(
      { maxDepth: 3 },
      text,
      text,
      fc.integer(),
      fc.constantFrom(null, true, 0.5, 1e-7, -1e21),
      tie('object'),
      fc.array(tie('value'), { maxLength: 3 }),
    ),
  }));
  await fc.assert(
    fc.property(object, (data) => {
      const yaml = manifestText({ data });
      for (const version of ['1.1', '1.2'] as const) expect(parse(yaml, { version })).toEqual({ data });
      // The library is more lenient with numbers than YAML 1.1 itself.
      expect(yaml).not.toMatch(/ -?1e(?:-7|\+21)$/m);
      expect(yaml.replaceAll(/[\n\t]/g, '')).not.toMatch(/[\p{Cc}\u2028\u202e]/u);
    }),
    { numRuns: 1000 },
  );
});

test('a manifest refers to no uid of the old objects', () => {
  const uid = { uid: 'old' };
  const objects: JsonObject[] = [
    { kind: 'PersistentVolume', spec: { claimRef: { name: 'data', ...uid } } },
    { kind: 'ConfigMap', metadata: { ...uid, ownerReferences: [uid] } },
    { kind: 'Pod', spec: { ephemeralContainers: [{ name: 'old' }] } },
    {
      kind: 'Secret',
      type: 'kubernetes.io/service-account-token',
      data: { token: 'old' },
      metadata: { annotations: { 'kubernetes.io/service-account.uid': 'old' } },
    },
  ].map((object) => ({ apiVersion: 'v1', ...object }));
  for (const object of objects) dropServerFields(object);
  expect(JSON.stringify(objects)).not.toContain('old');
});

test.each([
  ['v1', 'Pod', 'apps/v1', 'StatefulSet', true],
  ['apps/v1', 'ReplicaSet', 'apps/v1', 'Deployment', true],
  ['v1', 'PersistentVolumeClaim', 'v1', 'Pod', true],
  ['v1', 'PersistentVolumeClaim', 'apps/v1', 'StatefulSet', false],
  ['v1', 'PersistentVolumeClaim', 'a.example/v1', 'Pod', false],
  ['v1', 'Secret', 'postgresql.cnpg.io/v1', 'Cluster', false],
  ['v1', 'ConfigMap', 'apps/v1', 'Deployment', false],
  ['apps/v1', 'ControllerRevision', 'kubevirt.io/v1', 'VirtualMachine', false],
  ['a.example/v1', 'Pod', 'apps/v1', 'ReplicaSet', false],
])('a %s %s of a %s %s is created again whole: %s', (apiVersion, kind, ownerVersion, ownerKind, expected) => {
  const ownerReferences = [{ apiVersion: ownerVersion, kind: ownerKind, controller: true }];
  expect(isMadeAgain({ apiVersion, kind, metadata: { ownerReferences } })).toBe(expected);
  expect(isMadeAgain({ apiVersion, kind, metadata: {} })).toBe(false);
});

test('a Service keeps its address only if a client has chosen it', () => {
  const addressWith = (fields: JsonObject) => {
    const metadata = { managedFields: [{ fieldsV1: { 'f:spec': fields } }] };
    const service = { apiVersion: 'v1', kind: 'Service', metadata, spec: { clusterIP: '10.96.0.10' } };
    dropServerFields(service);
    return service.spec.clusterIP;
  };
  expect([addressWith({ 'f:clusterIP': {} }), addressWith({ 'f:ports': {} })]).toEqual(['10.96.0.10', undefined]);
});

test.each([
  ['Job', { conditions: [{ type: 'Complete', status: 'True' }] }, true],
  ['Job', { conditions: [{ type: 'Failed', status: 'True' }] }, true],
  ['Job', { conditions: [{ type: 'Suspended', status: 'True' }] }, false],
  ['Pod', { phase: 'Succeeded' }, true],
  ['Pod', { phase: 'Running' }, false],
])('a %s with the status %j has finished: %s', (kind, status, expected) => {
  expect(hasFinished({ apiVersion: kind === 'Job' ? 'batch/v1' : 'v1', kind, status })).toBe(expected);
});

test.each([
  ['/registry/minions/cp1', 'nodes', null, 'node'],
  ['/registry/services/specs/shop/web', 'services', 'shop', 'Service'],
  ['/registry/services/specs/shop/web', 'services', 'shop', 'svc'],
  ['/registry/deployments/shop/web', 'deployments', 'shop', 'deployment.apps'],
  ['/registry/roles/shop/web', 'roles', 'shop', 'roles.rbac.authorization.k8s.io'],
  ['/registry/ingress/shop/web', 'ingresses', 'shop', 'ingress'],
  ['/registry/networkpolicies/shop/web', 'networkpolicies', 'shop', 'networkpolicy'],
  ['/registry/example.com/widgets/shop/one', 'widgets.example.com', 'shop', 'widgets'],
  ['/kubernetes.io/example.com/gadgets/a.b', 'gadgets.example.com', null, 'gadgets.example.com'],
  ['/openshift.io/routes/shop/web', 'routes', 'shop', 'routes.route.openshift.io'],
  ['/openshift.io/oauth/clients/console', 'oauthclients', null, 'oauthclient'],
  ['/registry/a.example/a.example/fischers/one', 'fischers.a.example', null, 'fischers'],
])('%s holds one of the %s', (key, resource, namespace, word) => {
  expect(placeOf(Buffer.from(key))).toMatchObject({ resource, namespace });
  expect(
    [word, 'pods', `${resource}.knative.dev`].map((one) => new Selector({ resource: [one] }).has(placeOf(key))),
  ).toEqual([true, false, false]);
});

test('a range reaches a root exactly if it can hold a key under it', async () => {
  const bound = fc.constantFrom(
    '',
    '\0',
    '/',
    '/k',
    '/kubernetes.io/',
    '/kubernetes.io0',
    '/registry',
    '/registry/',
    '/registry/a',
    '/registry/b',
    '/registry0',
    'z',
  );
  await fc.assert(
    fc.property(bound, bound, (key, end) => {
      fc.pre(end === '' || end === '\0' || key < end);
      const holds = (one: string) => (end === '' ? one === key : one >= key && (end === '\0' || one < end));
      expect(rootsReachedBy({ key, end })).toEqual(
        ROOTS.filter((root) => [root, key].some((one) => one.startsWith(root) && holds(one))),
      );
      expect(rootsReachedBy({ prefix: key })).toEqual(
        ROOTS.filter((root) => root.startsWith(key) || key.startsWith(root)),
      );
    }),
    { numRuns: 300 },
  );
});

describe('the changes of an object', () => {
  const changes = (before: JsonObject, after: JsonObject, wasEncrypted = false, showsSecrets = false) =>
    fieldChanges(
      { object: before, unknownFields: [], wasEncrypted },
      { object: after, unknownFields: [], wasEncrypted },
      showsSecrets,
    );

  test('follow the items of a list by their names', () => {
    const [a, b] = [
      { name: 'a', image: '1' },
      { name: 'b', image: '1' },
    ];
    expect(
      changes({ list: [b] }, { list: [a, { ...b, image: '2' }] }).map(({ path, change }) => `${path} ${change}`),
    ).toEqual(['list[b].image changed', 'list[a].name added', 'list[a].image added']);
  });

  test('are empty exactly if it is the same, and show no value of a Secret or an encrypted object unasked', async () => {
    const value = fc.letrec((tie) => ({
      any: fc.oneof(
        { maxDepth: 3 },
        fc.constantFrom('hush1', 'hush2', null),
        fc.array(tie('any'), { maxLength: 2 }),
        fc.dictionary(fc.constantFrom('a', 'b'), tie('any')),
      ),
    })).any;
    await fc.assert(
      fc.property(value, value, (one, other) => {
        const [before, after] = [one, other].map(
          (data) => ({ data, metadata: { annotations: { data } } }) as JsonObject,
        ) as [JsonObject, JsonObject];
        const shown = changes(before, after, true, true);
        if (shown.length === 0) expect(after).toEqual(before);
        else expect(after).not.toEqual(before);
        expect(
          JSON.stringify([
            changes(before, after, true),
            changes({ ...before, kind: 'Secret' }, { ...after, kind: 'Secret' }),
          ]),
        ).not.toContain('hush');
      }),
    );
  });
});

test('a restore needs the keys of the current values, and not those of the history', () => {
  const needed = new NeededKeys();
  const versions = [['a', 'old'], ['b', 'gone'], ['c', 'plain'], ['a', 'new'], ['b'], ['c']];
  for (const [key = '', name] of versions)
    needed.add({ key: Buffer.from(key), value: Buffer.from(name ? `k8s:enc:aescbc:v1:${name}:…` : '') });
  expect(needed.labels()).toEqual(['aescbc:new']);
});
