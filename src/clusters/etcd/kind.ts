import { hintFor, type OtherKind } from '../access/choice.js';
import { etcdctlSettings, etcdctlVariables } from './variables.js';

export const etcd: OtherKind = {
  name: 'etcd',
  title: 'an etcd cluster',
  fromEnvironment: (env) => etcdctlVariables(env, async (access) => (await import('./access.js')).identify(access)),
  exportedSettings: etcdctlSettings,
  contextFields: ['user', 'skipVerify', 'distribution', 'dataDir'],
  hosted: {
    files: [
      '/etc/kubernetes/manifests/etcd.yaml',
      ...['k3s', 'rke2'].map((name) => `/var/lib/rancher/${name}/server/db/etcd/config`),
    ],
    distributions: ['kubeadm', 'k3s', 'rke2'],
    read: async (...file) => (await import('./control-plane.js')).readControlPlane(...file),
  },
  recognises: async (access) => (await import('./access.js')).recognises(access),
  withoutSecrets: async (access) => (await import('./access.js')).withoutSecrets(access),
  async open(opening) {
    const target = await (await import('./access.js')).targetOf(opening);
    const { found, context } = opening.chosen;
    const { openCluster } = await import('./cluster.js');
    return openCluster({ ...target, timeoutMs: opening.timeoutMs ?? target.timeoutMs }, found ?? context);
  },
  otherTool: (command) => hintFor(command, otherTools) ?? 'etcdctl --help',
};

const noHistory = 'etcd keeps no history, so read its logs: raftctl history --logs FILE';
const noRecord =
  'etcd keeps no record of changes. To continue one, type it again. To see how far it is: raftctl member list';

/** Alternatives on etcd, by command or topic. */
const otherTools: Readonly<Record<string, string>> = {
  audit: noHistory,
  auth: 'etcdctl user get NAME --detail',
  bench: 'etcdctl check perf',
  'check net': 'etcdctl endpoint health --cluster',
  'check perf': 'etcdctl check perf',
  'cluster bootstrap': 'start each member with etcd --initial-cluster',
  'leader prefer': 'raftctl leader transfer',
  'leader step-down': 'raftctl leader transfer',
  log: 'etcd-dump-logs DATA-DIR',
  'member change abort': noRecord,
  'member change leave': noRecord,
  'member change list': noRecord,
  'member change revert': noRecord,
  'member change status': noRecord,
  'member change watch': noRecord,
  'node drain': 'before you stop the leader: raftctl leader transfer',
  'node election': 'every voter of etcd may lead. To choose one: raftctl leader transfer NAME',
  'node list': 'raftctl status -o wide',
  'node ready': 'etcdctl endpoint health',
  'node reset': 'after raftctl member remove NAME, delete its data directory',
  'node show': 'raftctl status -o wide',
  'node undrain': 'to give the leadership back: raftctl leader transfer NAME',
  progress: 'raftctl status --watch',
  propose: 'raftctl kv put KEY VALUE',
  recover: 'raftctl recover plan --help',
  register: 'etcdctl get, put or txn',
  'snapshot list': 'look in member/snap of the data directory',
  'snapshot trigger': 'etcd --snapshot-count sets how often. For a backup: raftctl snapshot save FILE',
};
