/** The commands that turn one source into a new cluster. */

import { isAbsolute, posix } from 'node:path';
import { parseAddress, withoutScheme } from '../../../base/address.js';
import { shellWord } from '../../../base/shell-word.js';
import { laterNumber, NUMBERS_PER_SECOND } from '../../../planning/recovery/index.js';
import type { ManualStep, NewMember, PlanOptions } from '../../recovery.js';
import { type Distribution, distributionNamed, MANIFESTS, OF_SYSTEM } from '../distributions.js';
import type { Source } from './sources.js';
import { needsReplay } from './sources.js';

export interface Decision {
  readonly base: Source;
  readonly sources: readonly Source[];
  readonly members: readonly NewMember[];
  /** The names of the old members that the plan stops, besides those of the new cluster. */
  readonly others: readonly string[];
  /** If so, a missing database shows that the data directory is wrong. */
  readonly hasOldData: boolean;
  /** No client of the new cluster has seen a later revision, so its watches can resume. */
  readonly keepsRevisions: boolean;
}

/** The names that one plan uses. */
interface Paths {
  readonly stamp: string;
  /** The plain copy of the data, in the working directory of each machine. */
  readonly file: string;
  readonly dataDir: string;
}

/** The part of a plan that depends on what runs etcd. */
interface Procedure {
  /** The members that get the file. */
  readonly receivers: readonly NewMember[];
  readonly afterCopy: readonly string[];
  readonly stop: readonly string[];
  readonly restore: readonly ManualStep[];
  /** After the comparison. */
  readonly rejoin: readonly ManualStep[];
  /** Whether the revision jumps. */
  readonly jumps: boolean;
  /** On each member, once the result is checked. */
  readonly resume: readonly string[];
  readonly notes: readonly string[];
}

const onEach = (machines: readonly string[], commands: readonly string[]) =>
  machines.map((member) => ({ member, commands }));
const namesOf = (members: readonly NewMember[]) => members.map(({ name }) => name);

export function stepsOf(decision: Decision, options: PlanOptions) {
  const { base, members, others } = decision;
  const distribution = distributionNamed(options.distribution) ?? base.distribution;
  const stamp = options.now.toISOString().replaceAll(/[-:]|\.\d+/g, '');
  const paths = {
    stamp,
    file: `restore-${stamp}.db`,
    dataDir: options.dataDir ?? distribution?.dataDir ?? '/var/lib/etcd',
  };
  const how = distribution?.service
    ? byService(decision, paths, distribution.service)
    : byEtcdutl(decision, paths, options.now, distribution !== undefined);
  const here = (title: string, commands: string[]) => ({ title, machines: [{ member: null, commands }] });
  const stop = {
    title: distribution ? 'Stop the control plane' : 'Stop etcd',
    machines: onEach([...namesOf(members), ...others], how.stop),
  };
  const replay = here(
    `Apply the committed entries in the log of ${base.name} to a copy of its database`,
    replaying(base, `replay-${stamp}`, paths.file),
  );
  const { commands: making, local } = plainCopy(base, paths.file);
  const copy = here(
    `Copy the data to ${how.receivers.length < members.length ? namesOf(how.receivers) : 'each member'}`,
    [...making, ...toEach(how.receivers, local, paths.file), ...how.afterCopy],
  );
  // Under another name, a member's database could be taken for a snapshot that has lost its hash.
  const source = needsReplay(base) ? `replay-${stamp}/member/snap/db` : local;
  const compare = `raftctl cluster verify --snapshot ${source}${how.jumps ? '' : ' --as-saved'}`;
  const check = {
    title: `Compare the cluster with the data${how.resume.length > 0 ? ', and only then start Kubernetes' : ', with a new member among the endpoints'}`,
    machines: [
      { member: null, commands: ['raftctl wait healthy', compare] },
      ...onEach(how.resume.length > 0 ? namesOf(members) : [], how.resume),
    ],
  };
  // During a replay, etcd dials the old members.
  const steps: ManualStep[] = [
    ...(needsReplay(base) ? [stop, replay, copy] : [copy, stop]),
    ...how.restore,
    check,
    ...how.rejoin,
  ];
  const notes = [
    `etcd's data directory must be ${paths.dataDir} on each machine; otherwise plan again with --data-dir`,
    ...how.notes,
    ...(base.file?.identity === undefined
      ? []
      : [`${paths.file} is not encrypted: afterwards remove it from each machine`]),
    ...[...new Set(base.alarms)].map(
      (type) =>
        `the data has the alarm ${type}, so the new cluster refuses writes at first: ${type === 'NOSPACE' ? 'raftctl cluster maintain' : 'raftctl doctor'}`,
    ),
    ...(base.hasBadMetaPage
      ? [`a meta page of ${base.name} is damaged, so its database may lack its last commit`]
      : []),
  ];
  return { steps, notes };
}

/**
 * Lets etcd run alone on a copy, until it has applied its log. It listens only on sockets in that copy. Without a quota,
 * it cannot refuse an entry that the old cluster has accepted.
 */
function replaying({ name }: Source, copy: string, file: string): string[] {
  const flags = [
    ...['--data-dir=.', '--force-new-cluster', '--quota-backend-bytes=-1', '--listen-peer-urls=unix://peer:1'],
    ...['--listen-client-urls=unix://client:1', '--advertise-client-urls=unix://client:1'],
  ];
  const start = `(cd ${copy} && exec env -i PATH="$PATH" etcd ${flags.join(' ')} 2>log) &`;
  const wait = `until grep -qs 'ready to serve client' ${copy}/log; do kill -0 $! || exit; sleep 1; done`;
  return [
    `cp -a ${localPath(name)}/. ${copy}`,
    `(${start} ${wait}; kill $! ; wait)`,
    `cp ${copy}/member/snap/db ${file}`,
  ];
}

/** A data directory is replaced with `etcdutl`. @param isStaticPod whether the kubelet runs etcd, and not systemd */
function byEtcdutl(decision: Decision, { stamp, file, dataDir }: Paths, now: Date, isStaticPod: boolean): Procedure {
  const { base, members } = decision;
  const bump = bumpOf(decision, `restore-${stamp}.bump`, now);
  const folders = {
    file,
    dataDir,
    staging: posix.join(dataDir, `restored-${stamp}`),
    kept: posix.join(dataDir, `member-before-${stamp}`),
  };
  const restore = {
    title: 'Restore, and keep the old data',
    machines: members.map((member) => ({
      member: member.name,
      // A new token gives the cluster and its members new ids, so that they refuse the old ones.
      commands: restoring(decision, member, folders, [`--initial-cluster-token=restored-${stamp}`, ...bump.flags]),
    })),
  };
  const control = isStaticPod ? staticPods : systemd;
  const found = base.hasKubernetesKeys ? "it has Kubernetes' keys" : 'its keys may be those of Kubernetes';
  const mayServe = base.hasKubernetesKeys !== false && !decision.keepsRevisions;
  return {
    receivers: members,
    afterCopy: bump.command ? [bump.command, ...toEach(members, bump.file, bump.file)] : [],
    stop: control.stop,
    restore: [
      restore,
      { title: 'Start etcd, with its usual flags', machines: onEach(namesOf(members), control.start) },
    ],
    rejoin: [],
    jumps: bump.command !== undefined,
    resume: control.resume,
    notes: [
      `the commands are for ${base.version === undefined ? 'etcd 3.5 or later' : `etcd ${minorOf(base.version)}`}, and need root`,
      ...bump.notes,
      ...(isStaticPod ? ["kubeadm does not install etcdutl: copy it from etcd's release to each machine first"] : []),
      ...(mayServe && !isStaticPod ? [`${found}: stop the API servers first, and start them last`] : []),
    ],
  };
}

// etcd reports its start only when it has a quorum.
const systemd = { stop: ['systemctl stop etcd'], start: ['systemctl start --no-block etcd'], resume: [] };

/** The kubelet runs the pod of each manifest in its folder. Caches in all of Kubernetes know the lost revisions. */
const STOPPED = '/etc/kubernetes/stopped';
const staticPods = {
  stop: [
    `mkdir -p ${STOPPED}`,
    `(cd ${MANIFESTS} && for pod in etcd kube-apiserver kube-controller-manager kube-scheduler; do [ ! -e $pod.yaml ] || mv $pod.yaml ${STOPPED} || exit; done)`,
    `until ids=$(crictl ps -q ${OF_SYSTEM} --name='^(etcd|kube-apiserver)$') && [ -z "$ids" ]; do sleep 1; done`,
  ],
  start: [`mv ${STOPPED}/etcd.yaml ${MANIFESTS}`],
  resume: [`mv ${STOPPED}/kube-*.yaml ${MANIFESTS}`, 'systemctl restart kubelet'],
};

/** k3s and RKE2 restore one server themselves, and keep its old data. The others then join it. */
function byService(
  { base, members }: Decision,
  { stamp, file, dataDir }: Paths,
  { program, unit, stop }: NonNullable<Distribution['service']>,
): Procedure {
  const first = members.find(({ name }) => name === base.name) ?? members[0]!;
  const others = namesOf(members.filter((member) => member !== first));
  const [start, folder] = [`systemctl start ${unit}`, posix.dirname(dataDir)];
  const reset = [
    ...checkingCopy(base, file),
    // Their restore refuses a database that does not end with its hash.
    ...(base.file && base.type !== 'snapshot'
      ? [`openssl dgst -sha256 -binary ${file} >${file}.sum`, `cat ${file}.sum >>${file}`]
      : []),
    `${program} server --cluster-reset=true --cluster-reset-restore-path="$PWD/${file}" --etcd-s3=false`,
    start,
  ];
  const rejoin = [`mv -T ${shellWord(folder)} ${shellWord(`${folder}-before-${stamp}`)}`, start];
  return {
    ...{ receivers: [first], afterCopy: [], stop, jumps: false, resume: [] },
    restore: [{ title: 'Restore one server, and start it', machines: onEach([first.name], reset) }],
    rejoin:
      others.length > 0 ? [{ title: 'Let the others join it, one at a time', machines: onEach(others, rejoin) }] : [],
    notes: [
      `the commands need root, and ${program} needs the server token from the time of the data`,
      `${program} reads only its config.yaml here: add any flags of its unit. ${first.name} must have no "server" setting, and the others need one`,
      'compare within 5 minutes of the start, before the API server compacts the revision of the data',
      `${program} uses lost revisions again: afterwards restart its agents, and all controllers`,
    ],
  };
}

/** The commands that give a plain file on this machine, and its path as a word of the shell. */
function plainCopy(base: Source, file: string): { commands: string[]; local: string } {
  const { file: stored, memberId } = base;
  if (needsReplay(base)) return { commands: [], local: file };
  if (stored === undefined)
    return { commands: [`raftctl snapshot save ${file} --stale --from ${memberId}`], local: file };
  const { packing, identity } = stored;
  const path = localPath(stored.path);
  if (packing === undefined && identity === undefined) return { commands: [], local: path };
  const unpack = packing === 'zip' ? 'unzip -p' : 'gzip -dc';
  const read =
    identity === undefined
      ? `${unpack} ${path}`
      : `age -d -i ${localPath(identity)} ${path}${packing ? ` | ${unpack}` : ''}`;
  return { commands: [`(umask 077 && ${read} >${file})`], local: file };
}

/** Members that restore different files would diverge. */
function checkingCopy(base: Source, file: string): string[] {
  return base.file && !needsReplay(base) ? [`echo '${base.file.sha256}  ${file}' | sha256sum -c`] : [];
}

function toEach(members: readonly NewMember[], from: string, file: string): string[] {
  return members.map((member) => `scp ${from} ${shellWord(`${hostOf(member)}:${file}`)}`);
}

/** Without `./`, scp would take a path with a colon for a host, and one with a dash for a flag. */
function localPath(path: string): string {
  return shellWord(isAbsolute(path) || path.startsWith('./') ? path : `./${path}`);
}

function hostOf({ name, peerAddresses: [url = ''] }: NewMember): string {
  const host = parseAddress(withoutScheme(url))?.host ?? name;
  return host.includes(':') ? `[${host}]` : host;
}

/** Only `member` is replaced, because a data directory is often a mount point. It moves after the restore has worked. */
function restoring(
  { base, members, hasOldData }: Decision,
  { name, peerAddresses }: NewMember,
  { file, ...folders }: Readonly<Record<'file' | 'dataDir' | 'staging' | 'kept', string>>,
  moreFlags: readonly string[],
): string[] {
  const peers = members.flatMap((member) => member.peerAddresses.map((url) => `${member.name}=${url}`));
  const flags = [
    `--data-dir=${shellWord(folders.staging)}`,
    `--name=${shellWord(name)}`,
    `--initial-advertise-peer-urls=${shellWord(peerAddresses.join())}`,
    `--initial-cluster=${shellWord(peers.join())}`,
    ...moreFlags,
    ...(base.file && base.type !== 'snapshot' ? ['--skip-hash-check'] : []),
  ];
  const [current, staged] = [folders.dataDir, folders.staging].map((folder) => shellWord(posix.join(folder, 'member')));
  const keep = `mv -T ${current} ${shellWord(folders.kept)}`;
  return [
    ...(hasOldData ? [] : [`{ [ -e ${current} ] || ${noDataBelow(folders.dataDir)}; }`]),
    ...checkingCopy(base, file),
    `${isBefore(base.version, '3.5') ? 'etcdctl' : 'etcdutl'} snapshot restore ${file} ${flags.join(' ')}`,
    `chown -R --reference ${shellWord(folders.dataDir)} ${shellWord(folders.staging)}`,
    hasOldData ? keep : `{ [ ! -e ${current} ] || ${keep}; }`,
    `mv -T ${staged} ${current}`,
    `rmdir ${shellWord(folders.staging)}`,
  ];
}

/**
 * A command that fails if a subfolder is a data directory, as with the packages of Debian and Red Hat. etcd would start
 * from there with its old data, and be healthy.
 */
function noDataBelow(dataDir: string): string {
  const advice = String.raw`'etcd may use %h: plan again with --data-dir, or move it away\n'`;
  return `! find -H ${shellWord(dataDir)} -mindepth 2 -maxdepth 2 -name member -printf ${advice} 2>/dev/null | grep .`;
}

/**
 * Clients remember revisions, so the new cluster must use none again. It continues from the time at which the plan is
 * run, as raftctl's own nodes do. One machine reads the clock, because all members need the same amount.
 */
function bumpOf({ base, sources, keepsRevisions }: Decision, file: string, now: Date) {
  const none = { file, command: undefined, flags: [] };
  if (keepsRevisions) return { ...none, notes: ['the revisions stay as they are, so watches can resume'] };
  const isKubernetes = base.hasKubernetesKeys !== false;
  if (isBefore(base.version, base.file ? '3.5' : '3.5.10')) {
    const clients = isKubernetes
      ? 'API servers, controllers and kubelets'
      : 'clients that watch, cache or compare keys';
    const note = `this etcd may lack --bump-revision, so lost revisions are used again: afterwards restart all ${clients}`;
    return { ...none, notes: [note] };
  }
  const seconds = Math.floor(now.getTime() / 1000);
  const highest = Math.max(...sources.map(({ revision }) => revision));
  const amount = laterNumber(highest, new Date(seconds * 1000).toISOString()) - base.revision;
  return {
    file,
    command: `echo $((($(date +%s) - ${seconds}) * ${NUMBERS_PER_SECOND} + ${amount})) >${file}`,
    flags: [`--bump-revision="$(cat ${file})"`, '--mark-compacted'],
    notes: ['the revision jumps ahead, so watchers list again; that needs etcdutl 3.5.10 or later'],
  };
}

function isBefore(version: string | undefined, other: string): boolean {
  return version !== undefined && version.localeCompare(other, 'en', { numeric: true }) < 0;
}

function minorOf(version: string): string {
  return version.split('.', 2).join('.');
}
