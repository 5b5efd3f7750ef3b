import { RaftctlError } from '../../base/errors.js';
import { shellWord } from '../../base/shell-word.js';
import { formatIds } from '../../base/units.js';
import { counted, nodeList } from '../../base/words.js';
import type { ClusterView } from '../../client/index.js';
import { isMember } from '../../clusters/raftctl/diagnosis/configuration.js';
import { unseenOldNodes } from '../../clusters/raftctl/diagnosis/identity-rules.js';
import type { RecoveredNode } from '../../offline/recover.js';
import { escapeControl, factsText, type Style } from '../../output/style.js';
import { fitParts, fitSentence, type TableOptions, usualWidth } from '../../output/table.js';
import type { CollectedNode, EntryRange, PlannedSurvivor, RecoveryPlan } from '../../planning/recovery/index.js';
import { type Probed, unknownAddresses } from './old-members.js';
import { incarnationText, preferenceText, resumesText } from './restore.js';

/** The summary of `recover collect`, and the next step. */
export function collectedText({ nodeId, log, hardState, incarnation, configurations }: CollectedNode, file: string) {
  const { term, commit } = hardState;
  const newest = configurations.at(-1);
  const voters = formatIds(newest?.confState.voters ?? []);
  const summary = escapeControl(
    `${file}: node ${nodeId}, last ${log.last} of term ${log.lastTerm}, term ${term}, commit ${commit}, incarnation ${incarnation}, voters ${voters} at index ${newest?.index ?? 0}`,
  );
  return `${fitSentence(summary, usualWidth, '  ')}
next: collect every other survivor, copy the files to one machine, and there:
  raftctl recover plan FILES --lost IDS --out rec.json`;
}

/** The column at which the values of a plan start. */
const factsIndent = 20;

/** A recovery plan as text, for the operator to confirm. */
export function recoveryPlanText(plan: RecoveryPlan, file: string | null, style: Style, { width }: TableOptions) {
  const { clusterName, clusterId, incarnation } = plan;
  const parts = [
    `${style.bold('RECOVERY PLAN')} ${escapeControl(file ?? '')}`,
    escapeControl(['cluster', clusterName, clusterId].filter(Boolean).join(' ')),
    `incarnation ${incarnation.before} -> ${incarnation.after}`,
  ];
  const facts = factsText(planFacts(plan)).split('\n');
  const fitted = facts.map((line) => fitSentence(`  ${line}`, width, ' '.repeat(factsIndent)));
  const warnings = planWarnings(plan).map((warning) => style.red(fitSentence(`  ! ${warning}`, width, '    ')));
  return [fitParts(parts, width, '  ', '  '), ...fitted, ...warnings].join('\n');
}

function planFacts(plan: RecoveryPlan): [string, string][] {
  const { lastConfiguration, survivors, lost, start, base } = plan;
  const { voters, votersOutgoing, learners } = lastConfiguration.confState;
  const outgoing = votersOutgoing.length === 0 ? '' : ` and ${votersOutgoing.join(',')} (joint)`;
  const learning = learners.length === 0 ? '' : `, learners ${learners.join(',')}`;
  const agreed = plan.agreed ? 'all collected files agree' : 'the collected files differ: this is the newest';
  const facts: [string, string][] = [
    [
      'last config seen',
      `voters ${voters.join(',')}${outgoing}${learning} at index ${lastConfiguration.index}   (${agreed})`,
    ],
    ...survivors.map((node, place): [string, string] => [place === 0 ? 'survivors' : '', survivorText(node)]),
    ['lost', `${lost.map(nodeText).join(', ') || 'none'}   ${quorumText(plan)}`],
    ['base', `node ${base}: ${baseText(plan)}`],
    ['new voters', formatIds(start.confState.voters)],
  ];
  if (start.confState.learners.length > 0) facts.push(['learners', formatIds(start.confState.learners)]);
  facts.push(...preferenceFacts(plan));
  for (const { id, isBase } of survivors) {
    if (!isBase) facts.push(['rebuilt', `node ${id} from the snapshot of node ${base}`]);
  }
  facts.push(['at risk', 'writes that only the lost nodes had are gone; it is not known whether there were any']);
  if (plan.willCommit)
    facts.push(['', `${entriesText(plan.willCommit)} never proven committed, and WILL become committed`]);
  for (const { id, dropped } of survivors) {
    if (dropped) facts.push(['', `${entriesText(dropped)} on node ${id} but not on the base, and will be dropped`]);
  }
  const { before, after } = plan.incarnation;
  facts.push(['log resumes', resumesText(start)], ['incarnation', incarnationText]);
  facts.push(['fence', `nodes of incarnation ${before} are refused by every node of incarnation ${after}`]);
  return facts;
}

function preferenceFacts({ preference, survivors }: RecoveryPlan): [string, string][] {
  if (preference === undefined) return [];
  const { zone, index } = preference;
  const isFinal = survivors.some(({ isBase, last }) => isBase && last === index);
  const caveat = isFinal ? '' : ` (as of index ${index}; later entries may change that)`;
  return [['leader', preferenceText(zone, survivors) + caveat]];
}

function planWarnings({ fromJoint, acceptedRisks, start, lost }: RecoveryPlan): string[] {
  const { voters } = start.confState;
  const warnings = acceptedRisks.map((risk) => `accepted risk: ${risk}`);
  if (fromJoint !== null) {
    const kept = `its ${fromJoint === 'survivors' ? 'surviving' : fromJoint} voters are kept`;
    warnings.unshift(`unsafe: the configuration was joint, and ${kept}; commits of the other voters may be undone`);
  }
  if (lost.length > 0)
    warnings.push(
      'make sure that the lost nodes are stopped: if they are only cut off, they can go on as a second cluster',
    );
  if (voters.length === 1) warnings.push('only one voter: add more as soon as writes resume');
  if (voters.length === 2)
    warnings.push('two voters: losing either stops writes; add a third as soon as writes resume');
  return warnings;
}

/** Recovery takes ids, so a name is shown only if it says more than the id. */
function nodeText({ id, name }: Pick<PlannedSurvivor, 'id' | 'name'>): string {
  return name === `n${id}` ? `node ${id}` : `node ${id} "${name}"`;
}

function survivorText({ id, name, last, lastTerm, commit, hasLostEntries }: PlannedSurvivor): string {
  const note = hasLostEntries ? ': has lost entries, so it could not vote' : '';
  return `${nodeText({ id, name })} (last ${last}, term ${lastTerm}, commit ${commit})${note}`;
}

function quorumText({ quorums, lost }: RecoveryPlan): string {
  const sets = quorums.map(
    ({ voters, needed, surviving }) => `${surviving} of ${voters.length} voters left, ${needed} needed`,
  );
  const isGone = quorums.some(({ needed, surviving }) => surviving < needed);
  const gone = lost.length === 0 ? 'no quorum' : 'no quorum without them';
  return `${sets.join('; ')}: ${isGone ? gone : 'the terms are too far apart to elect a leader'}`;
}

function baseText({ survivors, base }: RecoveryPlan): string {
  const node = survivors.find(({ id }) => id === base);
  const isFurthest = survivors.every(
    ({ lastTerm, last }) =>
      node !== undefined && (lastTerm < node.lastTerm || (lastTerm === node.lastTerm && last <= node.last)),
  );
  return isFurthest
    ? 'highest (term, index)'
    : 'has every entry known to be committed, though not the highest (term, index)';
}

function entriesText({ first, last }: EntryRange): string {
  const count = last - first + 1;
  return `${counted(count, 'entry', 'entries')} (${first}..${last}) ${count === 1 ? 'was' : 'were'}`;
}

/** `data` of `recover apply`. */
export interface RecoveredData extends RecoveredNode {
  /** The nodes of the plan, except this one and the base. */
  readonly others: readonly number[];
}

/** Progress lines of `recover apply`. */
export const stepText = {
  check: 'checking that nothing has changed since recover collect',
  copy: 'copying the data directory',
  begin: 'recording the start of the recovery',
  apply: 'applying the whole log',
  snapshot: 'writing the snapshot that the new log starts from',
  install: 'replacing log and state with the snapshot',
  identity: 'writing the new incarnation',
  end: 'recording the end of the recovery',
} as const;

const liftedText = {
  drained: 'the node was drained: it may lead again',
  electionsPaused: 'its elections were paused: it may campaign again',
} as const;

/** The result of `recover apply`, and the next steps. */
export function recoveredText(data: RecoveredData, planFile: string): string {
  const { id, role, isBase, already, incarnation, index, term, backup, snapshot, lifted, others } = data;
  const what = already ? 'already applied' : isBase ? 'recovered, as the base' : 'recovered';
  const facts: [string, string][] = [
    ['copy', backup],
    ['', 'keep it until the cluster is healthy'],
  ];
  for (const setting of lifted) facts.push(['lifted', liftedText[setting]]);
  if (isBase) facts.push(['snapshot', snapshot]);
  const apply = `raftctl recover apply ${shellWord(planFile)} --snapshot FILE --data-dir DIR`;
  return [
    `node ${id}: ${what}; a ${role} of incarnation ${incarnation},\n  from index ${index}, term ${term}`,
    factsText(facts),
    ...(isBase && others.length > 0 ? [`next: copy the snapshot to ${nodeList(others)}, and there:\n  ${apply}`] : []),
    `next: when all are done, start them as before, and run:\n  raftctl recover verify ${shellWord(planFile)}`,
  ].join('\n');
}

export interface RecoveryCheck {
  readonly id: 'nodes-up' | 'incarnation' | 'configuration' | 'leader' | 'lost-absent';
  readonly ok: boolean;
  readonly message: string;
  /** Set if `doctor` may not see the problem. */
  readonly hint?: string;
}

/** Compares a running cluster with its recovery plan. @param probed what runs at the addresses of the lost nodes */
export function checkRecovery(plan: RecoveryPlan, view: ClusterView, probed: Probed): RecoveryCheck[] {
  return [nodesUp, incarnations, configuration, leader, lost].map((check) => check(plan, view, probed));
}

function nodesUp({ survivors }: RecoveryPlan, { nodes }: ClusterView): RecoveryCheck {
  const ids = survivors.map(({ id }) => id);
  const down = ids.filter((id) => nodes.find((node) => node.id === id)?.status === undefined);
  const message = down.length === 0 ? `nodes ${formatIds(ids)} answer` : `no answer from ${formatIds(down)}`;
  return { id: 'nodes-up', ok: down.length === 0, message };
}

function incarnations({ incarnation, survivors }: RecoveryPlan, view: ClusterView): RecoveryCheck {
  const { incarnation: seen, strangers } = view;
  const ids = survivors.map(({ id }) => id);
  const others = strangers
    .filter(({ id }) => ids.includes(id))
    .map((node) => `node ${node.id} has ${node.incarnation}`);
  if (seen !== incarnation.after) others.push(`the cluster has ${seen}`);
  const ok = others.length === 0;
  const message = ok ? `all reachable nodes have ${seen}` : `${others.join(', ')}; the plan has ${incarnation.after}`;
  return { id: 'incarnation', ok, message };
}

function configuration({ start }: RecoveryPlan, { confState, configIndex }: ClusterView): RecoveryCheck {
  const { voters, learners } = start.confState;
  const same = (a: readonly number[], b: readonly number[]) => a.length === b.length && a.every((id) => b.includes(id));
  const ok =
    same(voters, confState.voters) && same(learners, confState.learners) && confState.votersOutgoing.length === 0;
  const is = `voters ${formatIds(confState.voters)}, learners ${formatIds(confState.learners)} at index ${configIndex}`;
  const planned = `voters ${formatIds(voters)}, learners ${formatIds(learners)} at index ${start.index}`;
  return { id: 'configuration', ok, message: ok ? is : `${is}; the plan has ${planned}` };
}

function leader({ incarnation }: RecoveryPlan, view: ClusterView): RecoveryCheck {
  const { leader: found, absence } = view;
  if (found === undefined) return { id: 'leader', ok: false, message: absence?.message ?? 'there is no leader' };
  const ok = found.incarnation === incarnation.after;
  return { id: 'leader', ok, message: `node ${found.id} leads in term ${found.hardState?.term ?? 0}` };
}

function lost(plan: RecoveryPlan, view: ClusterView, probed: Probed): RecoveryCheck {
  const fail = (message: string): RecoveryCheck => ({ id: 'lost-absent', ok: false, message });
  const back = plan.lost.filter(({ id }) => isMember(id, view.confState)).map(({ id }) => id);
  if (back.length > 0) return fail(`${nodeList(back)} ${back.length === 1 ? 'is a member' : 'are members'} again`);
  const answering = probed.found
    .filter(({ incarnation }) => incarnation !== view.incarnation)
    .map((one) => ({ ...one, id: one.node, hasLeader: one.leader !== null }));
  const others = [...view.strangers, ...answering].filter(({ clusterId }) => clusterId === plan.clusterId);
  const rivals = new Set(others.filter(({ hasLeader }) => hasLeader).map(({ address }) => address));
  if (rivals.size > 0) {
    const hint = 'stop the second cluster; to save its data first, see docs/recovery.md';
    return { ...fail(`a second cluster with a leader runs at ${[...rivals].join(', ')}`), hint };
  }
  const hidden = unseenOldNodes(view).filter((address) => unknownAddresses(probed).includes(address));
  if (hidden.length > 0) return fail(`old nodes at ${hidden.join(', ')} dial a survivor: they may be a second cluster`);
  const up = plan.lost.filter(({ id }) => others.some((node) => node.id === id)).map(({ id }) => id);
  const gone = formatIds(plan.lost.map(({ id }) => id));
  const running = up.length === 0 ? '' : `; still running: ${up.join(',')}`;
  return { id: 'lost-absent', ok: true, message: `${gone} not among the members${running}` };
}

/** E_UNHEALTHY if a check failed. */
export function recoveryError(checks: readonly RecoveryCheck[]): RaftctlError | undefined {
  const facts = checks.filter(({ ok }) => !ok).map(({ id, message }) => `${id}: ${message}`);
  if (facts.length === 0) return undefined;
  const hint = checks.find((check) => check.hint)?.hint ?? 'raftctl doctor';
  return new RaftctlError('E_UNHEALTHY', 'the cluster is not as it was planned', { facts, hint });
}
