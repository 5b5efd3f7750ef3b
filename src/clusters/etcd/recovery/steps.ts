/** The commands that turn one source into a new cluster. */

import { isAbsolute, posix } from 'node:path';
import { parseAddress, withoutScheme } from '../../../base/address.js';
import { shellWord } from '../../../base/shell-word.js';
import { laterNumber, NUMBERS_PER_SECOND } from '../../../planning/recovery/index.js';
import type { ManualStep, NewMember, PlanOptions } from '../../recovery.js';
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

const defaultDataDir = '/var/lib/etcd';

export function stepsOf(decision: Decision, { dataDir = defaultDataDir, now }: PlanOptions) {
  const { base, members, others } = decision;
  const stamp = now.toISOString().replaceAll(/[-:]|\.\d+/g, '');
  const names = members.map(({ name }) => name);
  const onEach = (machines: readonly string[], command: string) =>
    machines.map((member) => ({ member, commands: [command] }));
  const bump = bumpOf(decision, `restore-${stamp}.bump`, now);
  const paths = {
    file: `restore-${stamp}.db`,
    dataDir,
    staging: posix.join(dataDir, `restored-${stamp}`),
    kept: posix.join(dataDir, `member-before-${stamp}`),
  };
  const here = (title: string, commands: string[]) => ({ title, machines: [{ member: null, commands }] });
  const stop = { title: 'Stop etcd', machines: onEach([...names, ...others], 'systemctl stop etcd') };
  const replay = here(
    `Apply the committed entries in the log of ${base.name} to a copy of its database`,
    replaying(base, `replay-${stamp}`, paths.file),
  );
  const copy = here('Copy the data to each member', [
    ...copying(decision, paths.file),
    ...(bump.command ? [bump.command, ...toEach(members, bump.file, bump.file)] : []),
  ]);
  const steps: ManualStep[] = [
    // During a replay, etcd dials the old members.
    ...(needsReplay(base) ? [stop, replay, copy] : [copy, stop]),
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
    here('Check the cluster, with a new member among the endpoints', ['raftctl wait healthy']),
  ];
  const notes = [
    `etcd's data directory must be ${dataDir} on each machine; otherwise plan again with --data-dir`,
    `the commands are for ${base.version === undefined ? 'etcd 3.5 or later' : `etcd ${minorOf(base.version)}`}, and need root`,
    ...bump.notes,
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

function copying({ base, members }: Decision, file: string): string[] {
  const { file: stored, memberId } = base;
  const made = toEach(members, file, file);
  if (needsReplay(base)) return made;
  if (stored === undefined) return [`raftctl snapshot save ${file} --stale --from ${memberId}`, ...made];
  const path = localPath(stored.path);
  if (stored.packing === undefined) return toEach(members, path, file);
  return [`(umask 077 && ${stored.packing === 'zip' ? 'unzip -p' : 'gzip -dc'} ${path} >${file})`, ...made];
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
    // Members that restore different files would diverge.
    ...(base.file && !needsReplay(base) ? [`echo '${base.file.sha256}  ${file}' | sha256sum -c`] : []),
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
  const found = base.hasKubernetesKeys ? "it has Kubernetes' keys" : 'its keys may be those of Kubernetes';
  const kubeadm = `${found}: stop the API servers first; under kubeadm, move the manifests of them and etcd instead of systemctl`;
  const advice = isKubernetes ? [kubeadm] : [];
  if (isBefore(base.version, base.file ? '3.5' : '3.5.10')) {
    const clients = isKubernetes
      ? 'API servers, controllers and kubelets'
      : 'clients that watch, cache or compare keys';
    const note = `this etcd may lack --bump-revision, so lost revisions are used again: afterwards restart all ${clients}`;
    return { ...none, notes: [note, ...advice] };
  }
  const seconds = Math.floor(now.getTime() / 1000);
  const highest = Math.max(...sources.map(({ revision }) => revision));
  const amount = laterNumber(highest, new Date(seconds * 1000).toISOString()) - base.revision;
  return {
    file,
    command: `echo $((($(date +%s) - ${seconds}) * ${NUMBERS_PER_SECOND} + ${amount})) >${file}`,
    flags: [`--bump-revision="$(cat ${file})"`, '--mark-compacted'],
    notes: ['the revision jumps ahead, so watchers list again; that needs etcdutl 3.5.10 or later', ...advice],
  };
}

function isBefore(version: string | undefined, other: string): boolean {
  return version !== undefined && version.localeCompare(other, 'en', { numeric: true }) < 0;
}

function minorOf(version: string): string {
  return version.split('.', 2).join('.');
}
