/** The commands with which each distribution of Kubernetes runs its etcd. Each is for root on a control-plane host. */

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
  /** Set if the distribution restores etcd itself: its program and its service. */
  readonly service?: { readonly program: string; readonly unit: string; readonly stop: readonly string[] };
}

export const MANIFESTS = '/etc/kubernetes/manifests';
/** A flag of `crictl ps`. */
export const OF_SYSTEM = '--label=io.kubernetes.pod.namespace=kube-system';

/** The kubelet starts a stopped container of a static pod again. */
const stopContainer = (crictl: string) => `${crictl} ps -q ${OF_SYSTEM} --name=^etcd$ | xargs ${crictl} stop`;

const kubeadm: Distribution = {
  name: 'kubeadm',
  dataDir: '/var/lib/etcd',
  marks: ['/registry/configmaps/kube-system/kubeadm-config', '/registry/pods/kube-system/etcd-'],
  start: [`it needs the kubelet, and ${MANIFESTS}/etcd.yaml`, 'crictl logs $(crictl ps -a -q -l --name=^etcd$)'],
  restart: stopContainer('crictl'),
  renew: [
    'kubeadm certs check-expiration',
    'kubeadm certs renew all',
    'etcd reads them without a restart; the other static pods need one',
  ],
  join: 'kubeadm join, as a control-plane node',
};

function ofRancher(program: string, unit: string, restart: string, stop: readonly string[]): Distribution {
  return {
    name: program,
    dataDir: `/var/lib/rancher/${program}/server/db/etcd`,
    marks: [`${program}/apiaddresses`],
    start: [`systemctl start ${unit}`, `journalctl -u ${unit}`],
    restart,
    renew: [`one server at a time: systemctl stop ${unit} && ${program} certificate rotate && systemctl start ${unit}`],
    join: `install ${program} as a server that joins this cluster`,
    service: { program, unit, stop: [`systemctl stop ${unit}`, ...stop] },
  };
}

const rke2Crictl = '/var/lib/rancher/rke2/bin/crictl -c /var/lib/rancher/rke2/agent/etc/crictl.yaml';

/** RKE2 comes before kubeadm, because it has static pods too. They outlive its service. */
export const distributions: readonly Distribution[] = [
  ofRancher('k3s', 'k3s', 'systemctl restart k3s', []),
  ofRancher('rke2', 'rke2-server', stopContainer(rke2Crictl), ['rke2-killall.sh']),
  kubeadm,
];

export function distributionNamed(name: string | undefined): Distribution | undefined {
  return distributions.find((one) => one.name === name);
}

export const allMarks: readonly string[] = distributions.flatMap(({ marks }) => marks);

/** The distribution whose marks were all found. */
export function distributionWith(found: ReadonlySet<string>): Distribution | undefined {
  return distributions.find(({ marks }) => marks.every((mark) => found.has(mark)));
}
