/** The commands with which each distribution of Kubernetes runs its etcd. Each is for root on a control-plane host. */

import { shellWord } from '../../base/shell-word.js';

export interface Distribution {
  readonly name: string;
  readonly dataDir: string;
  /** Keys that show it in the data. Each is a prefix, and all must be there. */
  readonly marks: readonly string[];
  /** Brings a member back, or shows why it is down. */
  readonly start: readonly string[];
  /** Restarts the member, and nothing else if that is possible. It has no single quote. */
  readonly restart: string;
  readonly renew: readonly string[];
  /** Adds a control-plane host, and with it a member. */
  readonly join: string;
  /** Commands and comments that replace the hosts of members which a recovery has left out. */
  replacing(members: readonly string[]): string[];
  /** Set if the distribution restores etcd itself. */
  readonly service?: Service;
}

export interface Service {
  readonly program: string;
  readonly unit: string;
  /** The default of its setting `data-dir`. */
  readonly home: string;
  /** The port in the address by which a server joins. */
  readonly joinPort: number;
  /** Programs that stop what outlives the unit. */
  readonly stop: readonly string[];
}

const USUAL_DATA_DIR = '/var/lib/etcd';

export const MANIFESTS = '/etc/kubernetes/manifests';
/** A flag of `crictl ps`. */
export const OF_SYSTEM = '--label=io.kubernetes.pod.namespace=kube-system';

/** The kubelet starts a stopped container of a static pod again. Without a timeout, crictl kills it at once. */
const stopContainer = (crictl: string) =>
  `${crictl} ps -q ${OF_SYSTEM} --name=^etcd$ | xargs ${crictl} stop --timeout 30`;

const deleting = (nodes: readonly string[]) =>
  `kubectl delete node --ignore-not-found ${nodes.map(shellWord).join(' ')}`;

const kubeadm: Distribution = {
  name: 'kubeadm',
  dataDir: USUAL_DATA_DIR,
  marks: ['/registry/configmaps/kube-system/kubeadm-config', '/registry/pods/kube-system/etcd-'],
  start: [`it needs the kubelet, and ${MANIFESTS}/etcd.yaml`, 'crictl logs $(crictl ps -a -q -l --name=^etcd$)'],
  restart: stopContainer('crictl'),
  renew: [
    'kubeadm certs check-expiration',
    'kubeadm certs renew all',
    'etcd reads them without a restart; the other static pods need one',
  ],
  join: 'kubeadm join, as a control-plane node',
  replacing: (members) => [
    deleting(members),
    'kubeadm token create --print-join-command --certificate-key "$(kubeadm init phase upload-certs --upload-certs | tail -1)"',
    '# run the printed kubeadm join on one new host at a time; an old host needs kubeadm reset first',
  ],
};

function ofRancher(service: Omit<Service, 'home'>, restart: string): Distribution {
  const { program, unit } = service;
  const home = `/var/lib/rancher/${program}`;
  return {
    name: program,
    dataDir: `${home}/server/db/etcd`,
    marks: [`${program}/apiaddresses`],
    start: [`systemctl start ${unit}`, `journalctl -u ${unit}`],
    restart,
    renew: [`one server at a time: systemctl stop ${unit} && ${program} certificate rotate && systemctl start ${unit}`],
    join: `install ${program} as a server that joins this cluster`,
    replacing: (members) => [
      // A member has the name of its node, and a random suffix.
      deleting(members.map((name) => name.replace(/-[\da-f]{8}$/, ''))),
      `# install ${program} on one new host at a time, with "server:" and "token:" in its config.yaml`,
      '# an old host needs these too, and its server/db must be moved away first',
    ],
    service: { ...service, home },
  };
}

const rke2Crictl = '/var/lib/rancher/rke2/bin/crictl -c /var/lib/rancher/rke2/agent/etc/crictl.yaml';

/** RKE2 comes before kubeadm, because it has static pods too. They outlive its service. */
export const distributions: readonly Distribution[] = [
  ofRancher({ program: 'k3s', unit: 'k3s', joinPort: 6443, stop: [] }, 'systemctl restart k3s'),
  ofRancher(
    { program: 'rke2', unit: 'rke2-server', joinPort: 9345, stop: ['rke2-killall.sh'] },
    stopContainer(rke2Crictl),
  ),
  kubeadm,
];

export function distributionNamed(name: string | undefined): Distribution | undefined {
  return distributions.find((one) => one.name === name);
}

export function dataDirOf(distribution: Distribution | undefined): string {
  return distribution?.dataDir ?? USUAL_DATA_DIR;
}

/** The `data-dir` of k3s or RKE2 that has etcd's data in this folder. Undefined if the layout is another. */
export function homeOf(dataDir: string): string | undefined {
  return /^(.*)\/server\/db\/etcd$/.exec(dataDir)?.[1];
}

export const allMarks: readonly string[] = distributions.flatMap(({ marks }) => marks);

/** The distribution whose marks were all found. */
export function distributionWith(found: ReadonlySet<string>): Distribution | undefined {
  return distributions.find(({ marks }) => marks.every((mark) => found.has(mark)));
}
