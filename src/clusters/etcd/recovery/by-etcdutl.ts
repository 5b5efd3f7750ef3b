/** Under systemd and kubeadm, `etcdutl` replaces the data directory of each member. */

import { posix } from 'node:path';
import { quotedWord, shellWord } from '../../../base/shell-word.js';
import type { NewMember } from '../../recovery.js';
import { MANIFESTS, OF_SYSTEM } from '../distributions.js';
import type { Bump } from './bump.js';
import type { PlainData } from './plain-data.js';
import {
  checkingHash,
  type Decision,
  isBefore,
  namesOf,
  onEach,
  type Paths,
  type Procedure,
  required,
} from './procedure.js';

/** @param isStaticPod whether the kubelet runs etcd, and not systemd */
export function byEtcdutl(
  decision: Decision,
  paths: Paths,
  data: PlainData,
  bump: Bump,
  isStaticPod: boolean,
): Procedure {
  const { base, members } = decision;
  const { stamp, work, file, dataDir } = paths;
  const tool = isBefore(base.version, '3.5') ? 'etcdctl' : 'etcdutl';
  // One machine reads the clock, because all members need the same amount.
  const amount = { from: `${work}/bump`, to: `restore-${stamp}.bump` };
  const flags = [
    // A new token gives the cluster and its members new ids, so that they refuse the old ones.
    `--initial-cluster-token=restored-${stamp}`,
    ...(bump.amount ? [`--bump-revision="$(cat ${amount.to})"`, '--mark-compacted'] : []),
    ...(data.hasHash ? [] : ['--skip-hash-check']),
  ];
  const machines = members.map((member) => ({
    member: member.name,
    commands: [
      // Members that restore different files would diverge.
      ...(data.sha256 ? [checkingHash(data.sha256, file)] : []),
      ...restoring(decision, member, paths, tool, flags),
    ],
  }));
  const control = isStaticPod ? staticPods : systemd;
  const found = base.hasKubernetesKeys ? "it has Kubernetes' keys" : 'its keys may be those of Kubernetes';
  const mayServe = base.hasKubernetesKeys !== false && !decision.keepsRevisions;
  return {
    checks: [
      `type ${tool} ${control.program}`,
      ...(isStaticPod ? [mountedByPod(dataDir)] : []),
      holdsData(dataDir, decision.hasOldData),
    ],
    prepare: { programs: [], commands: bump.amount ? [`echo ${bump.amount} >${amount.from}`] : [] },
    receivers: members,
    sent: [{ from: data.path, to: file }, ...(bump.amount ? [amount] : [])],
    stop: control.stop,
    restore: [
      { title: 'Restore, and keep the old data', machines },
      { title: 'Start etcd, with its usual flags', machines: onEach(namesOf(members), control.start) },
    ],
    comparison: `--snapshot ${data.path}${bump.amount ? '' : ' --as-saved'}`,
    resume: control.resume,
    rejoin: [],
    notes: [
      ...(isStaticPod ? ["kubeadm does not install etcdutl: copy it from etcd's release to each machine first"] : []),
      ...(mayServe && !isStaticPod ? [`${found}: stop the API servers first, and start them last`] : []),
      `the old data stays in ${keptFolder(paths)}: remove it when you no longer need it`,
    ],
  };
}

// etcd reports its start only when it has a quorum.
const systemd = {
  program: 'systemctl',
  stop: ['systemctl stop etcd'],
  start: ['systemctl start --no-block etcd'],
  resume: [],
};

/** The kubelet runs the pod of each manifest in its folder. Caches in all of Kubernetes know the lost revisions. */
const STOPPED = '/etc/kubernetes/stopped';
const staticPods = {
  program: 'crictl',
  stop: [
    `mkdir -p ${STOPPED}`,
    `(cd ${MANIFESTS} && for pod in etcd kube-apiserver kube-controller-manager kube-scheduler; do [ ! -e $pod.yaml ] || mv $pod.yaml ${STOPPED} || exit; done)`,
    `until ids=$(crictl ps -q ${OF_SYSTEM} --name='^(etcd|kube-apiserver)$') && [ -z "$ids" ]; do sleep 1; done`,
  ],
  start: [`mv ${STOPPED}/etcd.yaml ${MANIFESTS}`],
  resume: [
    `mv ${STOPPED}/kube-*.yaml ${MANIFESTS}`,
    `rmdir --ignore-fail-on-non-empty ${STOPPED}`,
    'systemctl restart kubelet',
  ],
};

const keptFolder = ({ dataDir, stamp }: Paths) => posix.join(dataDir, `member-before-${stamp}`);

/** Only `member` is replaced, because a data directory is often a mount point. It moves after the restore has worked. */
function restoring(
  { members, hasOldData }: Decision,
  { name, peerAddresses }: NewMember,
  paths: Paths,
  tool: string,
  moreFlags: readonly string[],
): string[] {
  const { stamp, file, dataDir } = paths;
  const staging = posix.join(dataDir, `restored-${stamp}`);
  const peers = members.flatMap((member) => member.peerAddresses.map((url) => `${member.name}=${url}`));
  const flags = [
    `--data-dir=${shellWord(staging)}`,
    `--name=${shellWord(name)}`,
    `--initial-advertise-peer-urls=${shellWord(peerAddresses.join())}`,
    `--initial-cluster=${shellWord(peers.join())}`,
    ...moreFlags,
  ];
  const [current, staged] = [dataDir, staging].map((folder) => shellWord(posix.join(folder, 'member')));
  const keep = `mv -T ${current} ${shellWord(keptFolder(paths))}`;
  return [
    `${tool} snapshot restore ${file} ${flags.join(' ')}`,
    `chown -R --reference ${shellWord(dataDir)} ${shellWord(staging)}`,
    hasOldData ? keep : `{ [ ! -e ${current} ] || ${keep}; }`,
    `mv -T ${staged} ${current}`,
    `rmdir ${shellWord(staging)}`,
  ];
}

/**
 * A new machine has no data. But a subfolder must have none either, as it has with the packages of Debian and Red Hat.
 * etcd would start from there with its old data, and be healthy.
 */
function holdsData(dataDir: string, hasOldData: boolean): string {
  const hasMember = `[ -e ${shellWord(posix.join(dataDir, 'member'))} ]`;
  if (hasOldData) return required(hasMember, 'etcd has its data elsewhere: plan again with --data-dir');
  const advice = String.raw`'etcd may use %h: plan again with --data-dir, or move it away\n'`;
  const find = `find -H ${shellWord(dataDir)} -mindepth 2 -maxdepth 2 -name member -printf ${advice}`;
  return `{ ${hasMember} || ! ${find} 2>/dev/null | grep .; }`;
}

/** After an earlier restore, the volume of one host's pod may be another folder. The old one often still has data. */
function mountedByPod(dataDir: string): string {
  const names = dataDir.split('/').filter(Boolean);
  const escaped = names.map((name) => name.replaceAll(/[$()*+.?[\\^{|]/g, '\\$&'));
  const folders = escaped.map((_, at) => `/${escaped.slice(0, at + 1).join('/')}`).reverse();
  const pattern = `^[^#]*path"?: *.?(${folders.join('|')})/?([^[:alnum:]/._-]|$)`;
  return required(
    `grep -qsE ${quotedWord(pattern)} ${MANIFESTS}/etcd.yaml ${STOPPED}/etcd.yaml`,
    'etcd.yaml has another hostPath: plan again with --data-dir',
  );
}
