import { hostOf } from '../../base/address.js';
import { shellWord } from '../../base/shell-word.js';
import { formatIds } from '../../base/units.js';
import { counted, nameOrDefault } from '../../base/words.js';
import type { AgeIdentity } from '../../input/age.js';
import { neededKeysText } from '../../kubernetes/encryption.js';
import { escapeControl, factsText, type Style } from '../../output/style.js';
import { fitSentence, renderTable, type TableOptions } from '../../output/table.js';
import { fatalZone } from '../../planning/members/placement/distances.js';
import {
  type ImportedKeys,
  type KeySample,
  laterRevision,
  type PlacedNode,
  type RestoredMember,
  type RestoredNode,
  type RestorePlan,
  replacesCluster,
  type SnapshotFacts,
  sampleLines,
} from '../../planning/recovery/index.js';

/** `data` of `snapshot restore apply`. */
export interface RestoredData extends RestoredNode {
  /** The other nodes of the plan. */
  readonly others: readonly number[];
}

/** Progress lines of `snapshot restore apply`. */
export const restoreStepText = {
  check: 'checking that plan, file and directory belong together',
  build: 'building the new database',
  copy: 'copying the data directory',
  begin: 'recording the start of the restore',
  install: 'replacing the old database',
  end: 'recording the end of the restore',
} as const;

/** `data` of `snapshot restore plan`. */
interface RestorePlanData extends RestorePlan {
  /** Null for a dry run. */
  readonly file: string | null;
  /** The snapshot's preferred zone, which the restored cluster keeps. */
  readonly preferredZone: string | null;
  readonly encryptionKeys?: readonly string[] | undefined;
  /** See `certificatesCommand`. */
  readonly certificates: string | null;
}

/** The text to type as confirmation: the name of the cluster, or else the id of the saved cluster. */
export function restoreConfirmedBy({ clusterName, snapshot }: RestorePlan): string {
  return clusterName || snapshot.clusterId;
}

/**
 * The command that creates certificates for a restored cluster. Certificates contain the cluster id and the host.
 * @param before the members in the snapshot
 * @returns null if the old certificates stay valid
 */
export function certificatesCommand(plan: RestorePlan, before: SnapshotFacts['members']): string | null {
  const { clusterId, members } = plan;
  const isReplaced = replacesCluster(plan);
  const hosts = new Map(before.map(({ id, address }) => [id, hostOf(address)]));
  const nodes = members.filter(({ id, address }) => !isReplaced || hosts.get(id) !== hostOf(address));
  if (nodes.length === 0) return null;
  const named = nodes.map(({ id, address }) => `--node ${id}=${hostOf(address)}`);
  const clients = isReplaced ? [] : ['--client admin:ops'];
  const folder = `--dir ${certificatesFolder(plan)} --cluster-id ${clusterId}`;
  return ['raftctl certs create', folder, ...named, ...clients].join(' ');
}

function certificatesFolder({ clusterId }: RestorePlan): string {
  return `certs-${clusterId.slice(0, 8)}`;
}

/**
 * Warns of members that move to another host and keep their old zone, which may be wrong there.
 * @param named the members that the flags give
 * @param before the members in the snapshot
 */
export function keptZoneWarning(named: readonly PlacedNode[], before: SnapshotFacts['members']) {
  const kept = before.filter((old) => {
    const node = named.find(({ id }) => id === old.id);
    return node && node.zone === undefined && old.zone && hostOf(node.address) !== hostOf(old.address);
  });
  if (kept.length === 0) return undefined;
  const zones = kept.map(({ id, zone }) => `${id}@${zone}`).join(', ');
  const message = `members on new hosts keep their old zones (${zones}); to change one, write ID=HOST:PORT@ZONE`;
  return { code: 'W_KEPT_ZONE' as const, message, nodes: kept.map(({ id }) => id) };
}

/** A restore plan as text, for the operator to confirm. */
export async function restorePlanText(data: RestorePlanData, style: Style, options: TableOptions): Promise<string> {
  const { file, clusterName, clusterId, incarnation, snapshot, lastConfiguration, members, dropped, start } = data;
  const isReplaced = replacesCluster(data);
  const becomes = isReplaced
    ? `cluster ${clusterName} ${clusterId}  incarnation ${incarnation.before} -> ${incarnation.after}`
    : `new cluster ${clusterName} ${clusterId}`;
  const title = `${style.bold('RESTORE PLAN')} ${escapeControl(`${file ?? ''}  ${becomes}`)}`;
  const { voters, learners } = lastConfiguration.confState;
  const { index, term, createdAt, sha256, imported } = snapshot;
  const oldCluster = isReplaced
    ? `is replaced: nodes of incarnation ${incarnation.before} and before are refused by every node of incarnation ${incarnation.after}`
    : `is not touched: ${imported ? 'its clients can still write to it' : 'nodes of the two clusters refuse each other'}`;
  const configThen = `voters ${formatIds(voters)}   learners ${formatIds(learners)} at index ${lastConfiguration.index}`;
  const facts = factsText([
    ['  snapshot', imported ? importText(imported) : `index ${index}, term ${term}, taken ${createdAt}`],
    ['  sha256', sha256],
    ...(imported ? importFacts(imported, data) : [['  config then', configThen] as const]),
    ['  config now', `voters ${formatIds(start.confState.voters)}   learners ${formatIds(start.confState.learners)}`],
    ...(dropped.length === 0
      ? []
      : [['  dropped', dropped.map(({ id, name }) => nameOrDefault(id, name)).join(', ')] as const]),
    ...(data.preferredZone ? [['  leader', preferenceText(data.preferredZone, members)] as const] : []),
    ...(isReplaced ? [['  incarnation', incarnationText] as const] : []),
    ...(imported ? [] : [['  log resumes', resumesText(start)] as const]),
    ['  lost', 'all that was written after the snapshot was taken'],
    ['  old cluster', oldCluster],
    ['  certs', certificatesText(data)],
    ...(data.encryptionKeys ? [['  Kubernetes', neededKeysText(data.encryptionKeys)] as const] : []),
  ]);
  const rows = members.map(({ id, name, role, address, zone = '-' }) => [String(id), name, role, address, zone]);
  const heads = ['ID', 'NAME', 'ROLE', 'ADDRESS', ...(members.some(({ zone }) => zone) ? ['ZONE'] : [])];
  const table = await renderTable(heads, rows, { ...options, indent: '  ' });
  const fatal = fatalZone(data, start.confState.voters);
  const warnings = [
    ...(start.confState.voters.length === 1 ? ['a single voter tolerates no failure'] : []),
    ...(fatal && fatal.ids.length > 1 ? [`the loss of zone ${escapeControl(fatal.zone)} stops writes`] : []),
  ].map((warning) => style.red(`  ! ${warning}`));
  const wrap = (line: string) => fitSentence(line, options.width, ' '.repeat('  old cluster  '.length));
  return [wrap(title), ...facts.split('\n').map(wrap), '', table, ...warnings].join('\n');
}

function importText({ format, revision, keys, leases }: ImportedKeys): string {
  return `of ${format}, revision ${revision}: ${counted(keys, 'key')} and ${counted(leases, 'lease')} are restored`;
}

/** Tells which content of another product's snapshot is restored. */
function importFacts({ revision, oversized, detached }: ImportedKeys, plan: RestorePlan): [string, string][] {
  const listed = (name: string, sample: KeySample, fate: string): [string, string][] =>
    sample.count === 0
      ? []
      : [
          [name, `${counted(sample.count, 'key')}, ${fate}`],
          ...sampleLines(sample).map((line): [string, string] => ['', line]),
        ];
  return [
    ['  keys', 'keep their values, revisions, versions and leases; each lease starts with its full time'],
    ...listed('  left out', oversized, 'too large for the store'),
    ...listed('  no lease', detached, 'whose lease is not in the snapshot, will never expire'),
    ['  revision', `jumps to ${laterRevision(revision, plan)}; the history is compacted, so watchers must list again`],
    ['  users', 'users, roles and passwords do not travel: clients need certificates or tokens'],
  ];
}

/** A plan's line about its incarnation. */
export const incarnationText =
  'tells the nodes of this plan from older ones; it is the time of the plan, in seconds since 2025';

/** A plan's line about the start of the new log. */
export function resumesText({ index, term }: RestorePlan['start']): string {
  return `after index ${index}, term ${term}; indexes and versions jump, so that none is used twice`;
}

/** A plan's line about the preferred zone. It warns if the zone has no voter. */
export function preferenceText(preferredZone: string, members: readonly RestoredMember[]): string {
  const hasVoter = members.some(({ role, zone }) => role === 'voter' && zone === preferredZone);
  return `zone ${preferredZone} stays preferred${hasVoter ? '' : ', but has no voter'}`;
}

function certificatesText({ certificates, ...plan }: RestorePlanData): string {
  if (certificates === null) return 'the old ones stay valid';
  const why = replacesCluster(plan)
    ? `with TLS, nodes on other hosts need new ones. Copy ca.pem and ca-key.pem into a new folder ${certificatesFolder(plan)}, then run`
    : 'with TLS, the new cluster needs its own';
  return `${why}: ${certificates}`;
}

interface RestoreFiles {
  readonly plan: string;
  readonly snapshot: string;
  readonly identity?: AgeIdentity | undefined;
}

function snapshotFlags({ snapshot, identity }: RestoreFiles): string {
  return `--snapshot ${shellWord(snapshot)}${identity === undefined ? '' : ` --identity ${shellWord(identity.path)}`}`;
}

/** The command to run on each of these nodes. */
export function applySteps(ids: readonly number[], files: RestoreFiles, condition = ''): string[] {
  const command = `raftctl snapshot restore apply ${shellWord(files.plan)} ${snapshotFlags(files)}`;
  // With --id, the command accepts an empty directory and refuses that of another node.
  return ids.map((id) => `next: on node ${id}${condition}:\n  ${command} --id ${id} --data-dir DIR`);
}

/** The result of `snapshot restore apply`, and the next steps. @param hasKeys whether the result can be compared by its keys */
export function restoredText(data: RestoredData, files: RestoreFiles, hasKeys = false): string {
  const check = hasKeys ? `cluster verify ${snapshotFlags(files)}` : 'status';
  const { id, role, address, already, incarnation, index, term, backup, others } = data;
  const what = already ? 'already restored' : 'restored';
  const copy = backup === null ? [] : [`keep this copy until the cluster is healthy:\n  ${escapeControl(backup)}`];
  return [
    `node ${id}: ${what}; a ${role} of incarnation ${incarnation},\n  from index ${index}, term ${term}`,
    ...copy,
    ...applySteps(others, files, ', unless it is done there'),
    `next: when all are done, start them all, this one at ${address}, and run:\n  raftctl ${check} -e ${shellWord(address)}`,
  ].join('\n');
}
