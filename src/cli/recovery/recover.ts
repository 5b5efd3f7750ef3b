import { RaftctlError } from '../../base/errors.js';
import type { ClusterView } from '../../client/index.js';
import type { CollectedNode, EntryRange, PlannedSurvivor, RecoveryPlan } from '../../recovery/index.js';
import { escapeControl, factsText, type Style } from '../terminal/style.js';
import { fitParts, fitSentence, renderTable, type TableOptions } from '../terminal/table.js';
import { counted, formatIds } from '../terminal/units.js';

/** What is typed to confirm: the name of the cluster, or its id where it has none. */
export function confirmedBy({ clusterName, clusterId }: Pick<RecoveryPlan, 'clusterName' | 'clusterId'>): string {
  return clusterName || clusterId;
}

/** `data` of `recover collect`. */
export interface CollectedData extends CollectedNode {
  /** Null where nothing was written. */
  readonly file: string;
}

/** What was found on a node, in a line. */
export function collectedText({ file, nodeId, log, hardState, incarnation, configurations }: CollectedData): string {
  const { term, commit } = hardState;
  const newest = configurations.at(-1);
  const voters = formatIds(newest?.confState.voters ?? []);
  return escapeControl(
    `${file}: node ${nodeId}, last ${log.last} of term ${log.lastTerm}, term ${term}, commit ${commit}, incarnation ${incarnation}, voters ${voters} @${newest?.index ?? 0}`,
  );
}

/** Column in which the facts of a plan begin. */
const factsIndent = 20;

/** A plan as it is read before it is confirmed. */
export async function recoveryPlanText(
  plan: RecoveryPlan,
  file: string | null,
  style: Style,
  options: TableOptions,
): Promise<string> {
  const { width } = options;
  const { clusterName, clusterId, incarnation } = plan;
  const parts = [
    `${style.bold('RECOVERY PLAN')} ${escapeControl(file ?? '')}`,
    escapeControl(`cluster ${clusterName} ${clusterId}`),
    `incarnation ${incarnation.before} -> ${incarnation.after}`,
  ];
  const facts = await renderTable([{ head: '' }, { head: '' }], planFacts(plan), {
    ...options,
    headers: false,
    width: undefined,
    indent: '  ',
  });
  const fitted = facts.split('\n').map((line) => fitSentence(line, width, ' '.repeat(factsIndent)));
  const warnings = planWarnings(plan).map((warning) => style.red(fitSentence(`  ! ${warning}`, width, '    ')));
  return [fitParts(parts, width, '  ', '  '), ...fitted, ...warnings].join('\n');
}

function planFacts(plan: RecoveryPlan): string[][] {
  const { lastConfiguration, survivors, lost, start, base } = plan;
  const { voters, votersOutgoing, learners } = lastConfiguration.confState;
  const outgoing = votersOutgoing.length === 0 ? '' : ` and ${votersOutgoing.join(',')} (joint)`;
  const learning = learners.length === 0 ? '' : `, learners ${learners.join(',')}`;
  const agreed = plan.agreed ? 'all collected files agree' : 'the collected files differ: this is the newest';
  const baseNode = survivors.find(({ id }) => id === base);
  return [
    ['last config seen', `voters ${voters.join(',')}${outgoing}${learning} @${lastConfiguration.index}   (${agreed})`],
    ['survivors', survivors.map(survivorText).join('   ')],
    ['lost', `${lost.map(({ name }) => name).join(', ') || 'nobody'}   ${quorumText(plan)}`],
    ['base', `${baseNode?.name ?? base}: ${baseText(plan)}`],
    ['new voters', formatIds(start.confState.voters)],
    ...(start.confState.learners.length > 0 ? [['learners', formatIds(start.confState.learners)]] : []),
    ...survivors
      .filter(({ isBase }) => !isBase)
      .map(({ name }) => ['rebuilt', `${name} from ${baseNode?.name}'s snapshot`]),
    ['at risk', `entries after ${baseNode?.name}'s last index that only lost nodes had: cannot be known`],
    ...(plan.willCommit === null
      ? []
      : [['', `${entriesText(plan.willCommit)} never proven committed, and WILL become committed`]]),
    ...survivors.flatMap(({ name, dropped }) =>
      dropped === null
        ? []
        : [['', `${entriesText(dropped)} of ${name} that the base does not have, and will be dropped`]],
    ),
    ['log goes on', `behind index ${start.index}, term ${start.term}`],
    [
      'fence',
      `nodes of incarnation ${plan.incarnation.before} are refused by every node of incarnation ${plan.incarnation.after}`,
    ],
  ];
}

function planWarnings({ fromJoint, acceptedRisks, start }: RecoveryPlan): string[] {
  const { voters } = start.confState;
  return [
    ...(fromJoint === null
      ? []
      : [
          `unsafe: the configuration was joint, and its ${fromJoint === 'survivors' ? 'surviving' : fromJoint} voters go on; what the others have committed alone may be undone`,
        ]),
    ...acceptedRisks.map((risk) => `accepted risk: ${risk}`),
    ...(voters.length === 1 ? [`one voter alone: add others as soon as writes go on`] : []),
    ...(voters.length === 2
      ? ['two voters: the loss of either one stops writes; add a third as soon as writes go on']
      : []),
  ];
}

function survivorText({ name, last, lastTerm, commit }: PlannedSurvivor): string {
  return `${name} (last ${last}, term ${lastTerm}, commit ${commit})`;
}

function quorumText({ quorums }: RecoveryPlan): string {
  const sets = quorums.map(
    ({ voters, needed, surviving }) => `${surviving} of ${voters.length} voters left, ${needed} needed`,
  );
  const isGone = quorums.some(({ needed, surviving }) => surviving < needed);
  return `${sets.join('; ')}: ${isGone ? 'the quorum is really gone' : 'the terms are too far apart to elect a leader'}`;
}

function baseText({ survivors, base }: RecoveryPlan): string {
  const node = survivors.find(({ id }) => id === base);
  const isFurthest = survivors.every(
    ({ lastTerm, last }) =>
      node !== undefined && (lastTerm < node.lastTerm || (lastTerm === node.lastTerm && last <= node.last)),
  );
  return isFurthest
    ? 'highest (term, index)'
    : 'has all that is known to be committed, though not the highest (term, index)';
}

function entriesText({ first, last }: EntryRange): string {
  const count = last - first + 1;
  return `${counted(count, 'entry', 'entries')} (${first}..${last}) ${count === 1 ? 'was' : 'were'}`;
}

/** `data` of `recover apply`. */
export interface RecoveredData {
  readonly id: number;
  readonly role: 'voter' | 'learner';
  readonly isBase: boolean;
  /** Nothing was done: the plan was carried out here before. */
  readonly already: boolean;
  readonly incarnation: number;
  readonly index: number;
  readonly term: number;
  readonly backup: string;
  readonly snapshot: string;
  /** Settings that kept the node from leading, and no longer do. */
  readonly lifted: readonly ('drained' | 'electionsPaused')[];
  /** Nodes, beside this one and the base, that are rebuilt from the snapshot. */
  readonly others: readonly number[];
}

/** What is done, while it is done. */
export const stepText = {
  check: 'checking that everything is as it was collected',
  copy: 'copying the data directory',
  begin: 'noting that a recovery has begun',
  apply: 'applying the whole log',
  snapshot: 'writing the snapshot that the log begins anew with',
  install: 'putting it in the place of log and state',
  identity: 'writing the new incarnation',
  end: 'noting that it is done',
} as const;

const liftedText = {
  drained: 'the node was drained: it may lead again',
  electionsPaused: 'its elections were paused: it may campaign again',
} as const;

/** What became of a node, and what comes next. */
export function recoveredText(data: RecoveredData, planFile: string): string {
  const { id, role, isBase, already, incarnation, index, term, backup, snapshot, lifted, others } = data;
  const what = already ? 'already applied' : isBase ? 'recovered, as the base' : 'recovered';
  const facts: [string, string][] = [
    ['copy', `${backup}   keep it until the cluster is well`],
    ...lifted.map((setting): [string, string] => ['lifted', liftedText[setting]]),
    ...(isBase ? ([['snapshot', snapshot]] as [string, string][]) : []),
  ];
  const next = [
    ...(isBase && others.length > 0
      ? [
          `copy the snapshot to node ${others.join(', ')}, and there: raftctl recover apply ${planFile} --snapshot FILE --data-dir DIR`,
        ]
      : []),
    `when all are done: start them as before, and raftctl recover verify ${planFile}`,
  ];
  return [
    `node ${id}: ${what}; a ${role} of incarnation ${incarnation}, from index ${index}, term ${term}`,
    factsText(facts),
    ...next.map((line) => `next: ${line}`),
  ].join('\n');
}

/** One thing that a plan has promised, and whether it is so. */
interface RecoveryCheck {
  readonly id: 'nodes-up' | 'incarnation' | 'configuration' | 'leader' | 'lost-absent';
  readonly ok: boolean;
  readonly message: string;
}

/** `data` of `recover verify`. */
export interface RecoveryVerifyData {
  readonly ok: boolean;
  readonly checks: readonly RecoveryCheck[];
}

/** Holds what the nodes say of themselves against a plan. Writes nothing. */
export function checkRecovery(plan: RecoveryPlan, view: ClusterView): RecoveryVerifyData {
  const checks = [
    nodesUp(plan, view),
    incarnations(plan, view),
    configuration(plan, view),
    leader(plan, view),
    lost(plan, view),
  ];
  return { ok: checks.every(({ ok }) => ok), checks };
}

function nodesUp({ survivors }: RecoveryPlan, { nodes }: ClusterView): RecoveryCheck {
  const down = survivors.filter(({ id }) => nodes.find((node) => node.id === id)?.status === undefined);
  const message =
    down.length === 0
      ? `nodes ${survivors.map(({ id }) => id).join(',')} answer`
      : `no answer from ${formatIds(down.map(({ id }) => id))}`;
  return { id: 'nodes-up', ok: down.length === 0, message };
}

function incarnations(
  { incarnation, survivors }: RecoveryPlan,
  { incarnation: seen, strangers }: ClusterView,
): RecoveryCheck {
  const ids = survivors.map(({ id }) => id);
  const others = strangers
    .filter(({ id }) => ids.includes(id))
    .map((node) => `node ${node.id} is of ${node.incarnation}`);
  if (seen !== incarnation.after) others.push(`the cluster is of ${seen}`);
  const ok = others.length === 0;
  const message = ok ? `all that answer are of ${seen}` : `${others.join(', ')}; planned was ${incarnation.after}`;
  return { id: 'incarnation', ok, message };
}

function configuration({ start }: RecoveryPlan, { confState, configIndex }: ClusterView): RecoveryCheck {
  const { voters, learners } = start.confState;
  const same = (a: readonly number[], b: readonly number[]) => a.length === b.length && a.every((id) => b.includes(id));
  const ok =
    same(voters, confState.voters) && same(learners, confState.learners) && confState.votersOutgoing.length === 0;
  const is = `voters ${formatIds(confState.voters)}, learners ${formatIds(confState.learners)} @${configIndex}`;
  const planned = `voters ${formatIds(voters)}, learners ${formatIds(learners)} @${start.index}`;
  return { id: 'configuration', ok, message: ok ? is : `${is}; planned were ${planned}` };
}

function leader({ incarnation }: RecoveryPlan, view: ClusterView): RecoveryCheck {
  const { leader: found, absence } = view;
  if (found === undefined) return { id: 'leader', ok: false, message: absence?.message ?? 'nobody leads' };
  const ok = found.incarnation === incarnation.after;
  return { id: 'leader', ok, message: `node ${found.id} leads in term ${found.hardState?.term ?? 0}` };
}

function lost(plan: RecoveryPlan, { confState, strangers }: ClusterView): RecoveryCheck {
  const { voters, votersOutgoing, learners, learnersNext } = confState;
  const members = [voters, votersOutgoing, learners, learnersNext].flat();
  const back = plan.lost.filter(({ id }) => members.includes(id)).map(({ id }) => id);
  const up = plan.lost.filter(({ id }) => strangers.some((node) => node.id === id)).map(({ id }) => id);
  const gone = formatIds(plan.lost.map(({ id }) => id));
  if (back.length > 0) return { id: 'lost-absent', ok: false, message: `node ${back.join(',')} is a member again` };
  const running =
    up.length === 0 ? '' : `; ${up.join(',')} ${up.length === 1 ? 'runs, and is' : 'run, and are'} fenced off`;
  return { id: 'lost-absent', ok: true, message: `${gone} not among the members${running}` };
}

/** What a command ends with where something is not as planned. */
export function recoveryError({ ok, checks }: RecoveryVerifyData): RaftctlError | undefined {
  if (ok) return undefined;
  const facts = checks.flatMap((check) => (check.ok ? [] : [`${check.id}: ${check.message}`]));
  return new RaftctlError('E_UNHEALTHY', 'the cluster is not as it was planned', { facts, hint: 'raftctl status' });
}

/** The checks below each other. */
export async function recoveryCheckText(
  data: RecoveryVerifyData,
  style: Style,
  options: TableOptions,
): Promise<string> {
  const rows = data.checks.map(({ id, ok, message }) => [id, ok ? 'ok' : 'FAIL', message]);
  const table = await renderTable([{ head: 'CHECK' }, { head: 'STATUS' }, { head: 'MESSAGE' }], rows, options);
  const verdict = data.ok ? 'recovered as planned' : style.red('not as planned');
  return `${table}\n${verdict}`;
}
