/** The commands that turn one source into a new cluster. */
import { isAbsolute, posix } from 'node:path';
import { parseAddress, withoutScheme } from '../../../base/address.js';
import { shellWord } from '../../../base/shell-word.js';
import type { ManualStep, NewMember, PlanOptions } from '../../recovery.js';
import type { Source } from './sources.js';

export interface Decision {
  readonly base: Source;
  readonly sources: readonly Source[];
  readonly members: readonly NewMember[];
  /** The names of the old members that the plan stops, besides those of the new cluster. */
  readonly others: readonly string[];
  /** If so, a missing database shows that the data directory is wrong. */
  readonly hasOldData: boolean;
}

const defaultDataDir = '/var/lib/etcd';
/** More revisions than the old cluster can have made since: a week of 1,600 writes a second. */
const revisionMargin = 1_000_000_000;

export function stepsOf(decision: Decision, { dataDir = defaultDataDir, now }: PlanOptions) {
  const { base, members, others } = decision;
  const stamp = now.toISOString().replaceAll(/[-:]|\.\d+/g, '');
  const names = members.map(({ name }) => name);
  const onEach = (machines: readonly string[], command: string) =>
    machines.map((member) => ({ member, commands: [command] }));
  const bump = bumpOf(decision);
  const paths = {
    file: `restore-${stamp}.db`,
    dataDir,
    staging: posix.join(dataDir, `restored-${stamp}`),
    kept: posix.join(dataDir, `member-before-${stamp}`),
  };
  const steps: ManualStep[] = [
    { title: 'Copy the data to each member', machines: [{ member: null, commands: copying(decision, paths.file) }] },
    { title: 'Stop etcd', machines: onEach([...names, ...others], 'systemctl stop etcd') },
    {
      title: 'Restore, and keep the old data',
      machines: members.map((member) => ({
        member: member.name,
        // A new token gives the cluster and its members new ids, so that they refuse the old ones.
        commands: restoring(decision, member, paths, [`--initial-cluster-token=restored-${stamp}`, ...bump.flags]),
      })),
    },
    // etcd reports its start only when it has a quorum.
    { title: 'Start etcd, with its usual flags', machines: onEach(names, 'systemctl start --no-block etcd') },
    {
      title: 'Check the cluster, with a new member among the endpoints',
      machines: [{ member: null, commands: ['raftctl wait healthy'] }],
    },
  ];
  const notes = [
    `etcd's data directory must be ${dataDir} on each machine; otherwise plan again with --data-dir`,
    `the commands are for ${base.version === undefined ? 'etcd 3.5 or later' : `etcd ${minorOf(base.version)}`}, and need root`,
    ...bump.notes,
  ];
  return { steps, notes };
}

function copying({ base, members }: Decision, file: string): string[] {
  const { file: stored, memberId } = base;
  const toEach = (from: string) => members.map((member) => `scp ${from} ${shellWord(`${hostOf(member)}:${file}`)}`);
  if (stored === undefined) return [`raftctl snapshot save ${file} --stale --from ${memberId}`, ...toEach(file)];
  // Without `./`, scp would take a path with a colon for a host, and one with a dash for a flag.
  const path = shellWord(isAbsolute(stored.path) || stored.path.startsWith('./') ? stored.path : `./${stored.path}`);
  return stored.isCompressed ? [`(umask 077 && gzip -dc ${path} >${file})`, ...toEach(file)] : toEach(path);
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
    // Members that restore different files would diverge.
    ...(base.file ? [`echo '${base.file.sha256}  ${file}' | sha256sum -c`] : []),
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

/** Kubernetes keeps caches by revision. They stay wrong unless the revision rises, and the old ones are compacted. */
function bumpOf({ base, sources }: Decision): { flags: string[]; notes: string[] } {
  if (base.hasKubernetesKeys === false) {
    return { flags: [], notes: ['lost revisions are used again, so restart the clients that watch or cache keys'] };
  }
  const found = base.hasKubernetesKeys
    ? "it has Kubernetes' keys"
    : 'its keys cannot be read, and may be those of Kubernetes';
  const kubeadm = 'stop the API servers first; under kubeadm, move the manifests of them and etcd instead of systemctl';
  if (isBefore(base.version, base.file ? '3.5' : '3.5.10')) {
    const restart = 'afterwards restart all API servers, controllers and kubelets';
    return { flags: [], notes: [`${found}, but this etcd may lack --bump-revision: ${restart}`, kubeadm] };
  }
  const bump = Math.max(...sources.map(({ revision }) => revision)) - base.revision + revisionMargin;
  return {
    flags: [`--bump-revision=${bump}`, '--mark-compacted'],
    notes: [`${found}, so the revision is raised and watchers list again; that needs etcdutl 3.5.10 or later`, kubeadm],
  };
}

function isBefore(version: string | undefined, other: string): boolean {
  return version !== undefined && version.localeCompare(other, 'en', { numeric: true }) < 0;
}

function minorOf(version: string): string {
  return version.split('.', 2).join('.');
}
