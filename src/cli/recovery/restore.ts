import { parseAddress } from '../../base/address.js';
import { type RestoredNode, type RestorePlan, replacesCluster, type SnapshotFacts } from '../../recovery/index.js';
import { shellWord } from '../terminal/shell.js';
import { escapeControl, factsText, type Style } from '../terminal/style.js';
import { renderTable, type TableOptions } from '../terminal/table.js';
import { formatIds } from '../terminal/units.js';

/** `data` of `snapshot restore apply`. */
export interface RestoredData extends RestoredNode {
  /** The other nodes of the plan. */
  readonly others: readonly number[];
}

/** What is done, while it is done. */
export const restoreStepText = {
  check: 'checking that plan, file and directory belong together',
  build: 'making the new database',
  copy: 'copying the data directory',
  begin: 'noting that a restore has begun',
  install: 'putting the new database in the place of the old one',
  end: 'noting that it is done',
} as const;

/** `data` of `snapshot restore plan`. */
export interface RestorePlanData extends RestorePlan {
  /** Null for a dry run. */
  readonly file: string | null;
  /** The command that makes the certificates that the cluster needs with TLS; null if it goes on with those that it had. */
  readonly certificates: string | null;
}

/** The text that confirms a restore: the name of the cluster or, without a name, the id of the cluster that was saved. */
export function restoreConfirmedBy({ clusterName, snapshot }: RestorePlan): string {
  return clusterName || snapshot.clusterId;
}

/**
 * The command that makes the certificates that a restored cluster needs, since they contain the id of their cluster and the host of their node.
 * @param before the members of the snapshot
 * @returns null if those of before stay good
 */
export function certificatesCommand(plan: RestorePlan, before: SnapshotFacts['members']): string | null {
  const { clusterId, members } = plan;
  const isReplaced = replacesCluster(plan);
  const hostOf = (address: string) => parseAddress(address)?.host ?? address;
  const hosts = new Map(before.map(({ id, address }) => [id, hostOf(address)]));
  const nodes = members.filter(({ id, address }) => !isReplaced || hosts.get(id) !== hostOf(address));
  if (nodes.length === 0) return null;
  const named = nodes.map(({ id, address }) => `--node ${id}=${hostOf(address)}`);
  const clients = isReplaced ? [] : ['--client admin:ops'];
  const folder = `--dir certs-${clusterId.slice(0, 8)} --cluster-id ${clusterId}`;
  return ['raftctl certs create', folder, ...named, ...clients].join(' ');
}

/** A plan as it is read before it is confirmed. */
export async function restorePlanText(data: RestorePlanData, style: Style, options: TableOptions): Promise<string> {
  const { file, clusterName, clusterId, incarnation, snapshot, lastConfiguration, members, dropped, start } = data;
  const isReplaced = replacesCluster(data);
  const becomes = isReplaced
    ? `cluster ${clusterName} ${clusterId}  incarnation ${incarnation.before} -> ${incarnation.after}`
    : `new cluster ${clusterName} ${clusterId}`;
  const title = `${style.bold('RESTORE PLAN')} ${file ?? ''}  ${becomes}`;
  const { voters, learners } = lastConfiguration.confState;
  const facts = factsText([
    [
      '  snapshot',
      `index ${snapshot.index}, term ${snapshot.term}, taken ${snapshot.createdAt}, sha256 ${snapshot.sha256}`,
    ],
    ['  config then', `voters ${formatIds(voters)}   learners ${formatIds(learners)} @${lastConfiguration.index}`],
    ['  config now', `voters ${formatIds(start.confState.voters)}   learners ${formatIds(start.confState.learners)}`],
    ...(dropped.length === 0
      ? []
      : [['  dropped', dropped.map(({ id, name }) => name || `n${id}`).join(', ')] as [string, string]]),
    ['  log goes on', `behind index ${start.index}, term ${start.term}`],
    ['  lost', 'all that was written after the snapshot was taken'],
    [
      '  old cluster',
      isReplaced ? replacedText(incarnation) : 'is not touched: nodes of the two clusters refuse each other',
    ],
    ['  certs', certificatesText(data)],
  ]);
  const heads = ['ID', 'NAME', 'ROLE', 'ADDRESS'].map((head) => ({ head }));
  const rows = members.map(({ id, name, role, address }) => [String(id), name, role, address]);
  const table = await renderTable(heads, rows, { ...options, indent: '  ' });
  const warnings = [
    ...(start.confState.voters.length === 1 ? ['one voter alone survives no failure'] : []),
    ...(isReplaced && snapshot.incarnation === null
      ? ['the file does not say of which incarnation it is: name the latest one with --latest-incarnation']
      : []),
  ].map((warning) => style.red(`  ! ${warning}`));
  return [escapeControl(title), facts, '', table, ...warnings].join('\n');
}

function replacedText({ before, after }: RestorePlan['incarnation']): string {
  return `is replaced: nodes of incarnation ${before} and before are refused by every node of incarnation ${after}`;
}

function certificatesText({ certificates, ...plan }: RestorePlanData): string {
  if (certificates === null) return 'those of before stay good';
  const why = replacesCluster(plan)
    ? 'with TLS, nodes on other hosts need new ones, made where ca.pem and ca-key.pem are'
    : 'with TLS, the new cluster needs its own';
  return `${why}: ${certificates}`;
}

/** What became of a node, and what comes next. @param files as they were named here */
export function restoredText(data: RestoredData, files: { readonly plan: string; readonly snapshot: string }): string {
  const { id, role, address, already, incarnation, index, term, backup, others } = data;
  const what = already ? 'already restored' : 'restored';
  const copy = backup === null ? 'there was nothing to copy' : `${backup}   keep it until the cluster is well`;
  const command = `raftctl snapshot restore apply ${shellWord(files.plan)} --snapshot ${shellWord(files.snapshot)}`;
  // With its id, an empty directory is taken, and that of another node is not. Where it is, only that node knows.
  const next = others.map((other) => `next: on node ${other}: ${command} --id ${other} --data-dir DIR`);
  return [
    `node ${id}: ${what}; a ${role} of incarnation ${incarnation}, from index ${index}, term ${term}`,
    factsText([['copy', copy]]),
    ...next,
    `next: when all are done, start them, this one at ${address}, and raftctl status`,
  ].join('\n');
}
