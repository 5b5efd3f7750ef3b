/** Encryption files, and the verdict of the API server on each. The campaign proves those verdicts. */

export const SECRET = btoa('CANARY'.padEnd(32, 'key'));
const OTHER = btoa('other'.padEnd(32, '.'));

const json = (resources: readonly string[], ...providers: object[]) =>
  JSON.stringify({
    kind: 'EncryptionConfiguration',
    apiVersion: 'apiserver.config.k8s.io/v1',
    resources: [{ resources, providers }],
  });
const keys = (provider: string, ...names: string[]) => ({
  [provider]: { keys: names.map((name, at) => ({ name, secret: at === 0 ? SECRET : OTHER })) },
});
const identity = { identity: {} };

/** A file for Secrets and ConfigMaps. The key `old` is the same in each. */
export const rotation = (...names: string[]) =>
  json(
    ['secrets', 'configmaps'],
    { aescbc: { keys: names.map((name) => ({ name, secret: name === 'old' ? OTHER : SECRET })) } },
    identity,
  );

export const kubespray = `apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
  - resources:
    - secrets

    providers:
    - secretbox:
        keys:
        - name: key
          secret: ${SECRET}
    - identity: {}
`;

const talos = `apiVersion: v1
kind: EncryptionConfig
resources:
- resources:
  - secrets
  providers:
  
  - secretbox:
      keys:
      - name: key2
        secret: ${SECRET}
  
  - aescbc:
      keys:
      - name: key1
        secret: ${OTHER}
  
  - identity: {}
`;

const byHand = `---
apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
  - resources: [pandas.example.com]
    providers:
      - &first
        aescbc:
          keys:
            - name: a:b
              secret: |
                ${SECRET.slice(0, 20)}
                ${SECRET.slice(20)}
      - &plain { identity: {}, aesgcm: null }
  - resources: [secrets]
    providers: [{ <<: *first }, *plain]
---
second: document
`;

/** Each resource has its own entry, and each key its own provider. The last one only keeps a name. */
const openShift = JSON.stringify({
  ...JSON.parse(json([])),
  resources: ['routes.route.openshift.io', 'secrets'].map((resource) => ({
    resources: [resource],
    providers: [
      keys('aesgcm', '12'),
      keys('aescbc', '1'),
      identity,
      { aesgcm: { keys: [{ name: '2', secret: btoa('\0'.repeat(16)) }] } },
    ],
  })),
});

const [k3sKey, rke2Key] = ['aescbckey-2026-05-04T10:15:00Z', 'secretboxkey-2026-05-04T10:15:00+02:00'];

/** The shapes are those in the sources of the distributions. `label` names the key that encrypts. */
export const accepted = [
  { name: 'k3s', label: `aescbc:${k3sKey}`, text: json(['secrets'], keys('aescbc', k3sKey, 'aescbckey'), identity) },
  {
    name: 'RKE2',
    label: `secretbox:${rke2Key}`,
    text: json(['secrets'], keys('secretbox', rke2Key), keys('aescbc', 'aescbckey'), identity),
  },
  { name: 'Talos', label: 'secretbox:key2', text: talos },
  { name: 'Kubespray', label: 'secretbox:key', text: kubespray },
  {
    name: 'OpenShift',
    label: 'aesgcm:12',
    text: openShift,
  },
  { name: 'a person', label: 'aescbc:a:b', text: byHand },
];

const changed = (from: string, to: string) => kubespray.replace(from, to);

export const refused = Object.entries({
  'the old kind in the new version': changed('EncryptionConfiguration', 'EncryptionConfig'),
  'a misspelt provider': changed('secretbox', 'secretBox'),
  'an unknown field': changed('name: key', `name: key\n          ${SECRET}: a`),
  'a repeated field': changed('name: key', 'name: key\n          name: key'),
  'two providers in one': changed('- identity', '  identity'),
  'a key without a name': changed('name: key', 'name:'),
  'a short key': changed(SECRET, btoa('16 bytes are few')),
  'a key without padding': changed(SECRET, SECRET.slice(0, -1)),
  'a key with a space': changed(SECRET, `${SECRET.slice(0, 8)} ${SECRET.slice(8)}`),
  'a key after a bar': changed(SECRET, `| ${SECRET}`),
  'a key as an alias': changed(SECRET, `*${SECRET}`),
}).map(([name, text]) => ({ name, text }));
