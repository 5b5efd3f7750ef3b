/** The order and the checks of `cluster restart`. The plan and each step of the run use the same ones. */
import { RaftctlError } from '../../base/errors.js';
import { memberName, memberWord } from '../../base/member-id.js';
import { counted } from '../../base/words.js';
import type { Cluster } from '../../clusters/model.js';
import { type Assessment, assess } from '../../diagnosis/assess.js';
import { answers, leaderOf, membersOf, namesOf, votersOf } from '../../diagnosis/members.js';
import { toOkToStopData } from '../../diagnosis/ok-to-stop.js';
import type { Member, MemberId, Observation } from '../../model/observation.js';
import { escapeControl } from '../../output/style.js';
import { fitMessage } from '../../output/table.js';
import { hasStopped, isRefusal, isSealed, memberIn, tellsStart } from './evidence.js';
import type { Step } from './exec.js';
import { afterUpgradeOf, judgeTurn, rollbackWarning, type VersionRules } from './versions.js';

/** The value of `--accept-risk` for a cluster that needs each of its voters. */
export const OUTAGE = 'outage';

/** The cluster, and the operator's demands. */
export interface Rules extends VersionRules {
  readonly cluster: Cluster;
  readonly requireTolerance: number;
  readonly acceptsOutage: boolean;
  /** `--only` names the members, so one of them may be down: its restart may be the repair. */
  readonly mayRepair: boolean;
}

/** Whether a member runs, stores the leader's entries, and serves clients. */
export function serves(member: Member | undefined): boolean {
  if (member?.liveness !== 'live' || member.replicates !== true) return false;
  return !member.isStalled && member.servingProblem === undefined && !isRefusal(member.error);
}

/** A member that does not serve comes first, and the leader last. The others keep their order. */
export function inOrder(steps: readonly Step[], seen: Observation): Step[] {
  const rank = ({ id }: Step) => {
    if (hasStopped(seen, id)) return 0;
    return id === seen.leader?.id ? 3 : serves(memberIn(seen, id)) ? 2 : 1;
  };
  return steps.toSorted((a, b) => rank(a) - rank(b));
}

/** With fewer than three voters, writes stop while one of them restarts. */
function causesOutage(seen: Observation, id: MemberId): boolean {
  return votersOf(seen).length < 3 && memberIn(seen, id)?.role === 'voter';
}

/** Whether the leadership must move before this member stops. */
export function handsOver(seen: Observation, id: MemberId, { leadership }: Cluster): boolean {
  const leader = leaderOf(seen);
  return (
    leader?.id === id && !causesOutage(seen, id) && leadership !== undefined && !leadership.isFixed?.(leader, seen)
  );
}

/** The reason why a member does not serve. */
export function troubleOf(id: MemberId, { seen, causes }: Assessment): string {
  const member = memberIn(seen, id);
  if (member === undefined) return 'it is not in the list of members';
  const finding = causes.find(({ nodes, checks }) => nodes?.includes(id) && checks !== undefined);
  if (isSealed(member)) return `it is sealed, and waits for: ${finding?.next?.[0] ?? 'its unseal'}`;
  if (!answers(member)) return member.error?.message ?? 'it does not answer';
  return finding?.what ?? 'it is not known to replicate';
}

/** Why this member must not stop now. Unlike `node ok-to-stop`, it lets no second member be down. */
export function obstacleTo(id: MemberId, seen: Observation, rules: Rules): string | undefined {
  const assessment = assess(seen, rules.cluster.advice);
  const member = memberIn(seen, id);
  if (member === undefined) return `${id} is not in the list of members`;
  const isOutageAccepted = rules.acceptsOutage && causesOutage(seen, id);
  // Without this member there may be no leader, and then no other member replicates.
  const isSound = isOutageAccepted && !serves(member) ? answers : serves;
  const ailing = membersOf(seen).find((one) => !(one === member && rules.mayRepair) && !isSound(one));
  if (ailing !== undefined)
    return `${memberName(ailing.id, seen.members)} is not in service: ${troubleOf(ailing.id, assessment)}`;
  const { change, config } = assessment.data;
  if (change !== null || config.joint) return 'a membership change is running';
  if (isOutageAccepted) return member.restartProblem && `it might not come back: ${member.restartProblem}`;
  const { ok, reasons } = toOkToStopData(seen, rules.cluster.advice, [id], rules.requireTolerance);
  return ok ? undefined : `not ok to stop ${memberName(id, seen.members)}: ${reasons.join('; ')}`;
}

/** The steps in their likely order, and why they must not run. */
export function planRestart(unordered: readonly Step[], seen: Observation, rules: Rules) {
  const steps = inOrder(unordered, seen).map((step) => ({
    ...step,
    handsOver: handsOver(seen, step.id, rules.cluster),
    version: memberIn(seen, step.id)?.version || null,
  }));
  const chosen = steps.flatMap(({ id }) => memberIn(seen, id) ?? []);
  const ids = chosen.map(({ id }) => id);
  const forbidden = ids.map((id, at) => judgeTurn(id, afterUpgradeOf(ids.slice(0, at), seen), rules)).find(Boolean);
  return {
    steps,
    warnings: [...warningsOf(chosen, seen, rules)],
    noRollback: forbidden ? undefined : rollbackWarning(ids, seen, rules),
    refusal: refusalOf(chosen, seen, rules) ?? forbidden,
  };
}

function* warningsOf(chosen: readonly Member[], seen: Observation, { cluster }: Rules): Iterable<string> {
  const leader = chosen.find(({ id }) => id === seen.leader?.id);
  if (chosen.some(({ id }) => causesOutage(seen, id))) yield 'writes stop while a voter restarts';
  else if (leader && !handsOver(seen, leader.id, cluster))
    yield `${namesOf([leader], seen)} leads and cannot hand over: writes pause for an election`;
  const untold = namesOf(
    chosen.filter((member) => answers(member) && !tellsStart(member)),
    seen,
  );
  if (untold !== '')
    yield `no start time is known of ${untold}: a restart is not proven, and must be seen as an outage`;
}

function refusalOf(chosen: readonly Member[], seen: Observation, rules: Rules): RaftctlError | undefined {
  const refuse = (message: string, hint: string) => new RaftctlError('E_REFUSED', message, { hint });
  const [first] = chosen;
  const hidden = namesOf(
    chosen.filter((member) => serves(member) && !answers(member)),
    seen,
  );
  if (hidden !== '')
    return refuse(`this client cannot ask ${hidden}, so it would not see a restart`, 'name every member with -e');
  if (chosen.some(({ id }) => causesOutage(seen, id)) && (!rules.acceptsOutage || rules.requireTolerance > 0)) {
    const voters = counted(votersOf(seen).length, 'voter');
    const accept = rules.requireTolerance > 0 ? '' : `, or accept the risk: --accept-risk ${OUTAGE}`;
    return refuse(`the cluster has only ${voters}, so a restart stops its writes`, `grow it to three voters${accept}`);
  }
  // The later members can be judged only if the first one is in service.
  const judged = serves(first) ? chosen : chosen.slice(0, 1);
  const [obstacle] = judged.flatMap(({ id }) => obstacleTo(id, seen, rules) ?? []);
  if (obstacle === undefined) return undefined;
  if (judged.every(({ id }) => obstacleTo(id, seen, { ...rules, requireTolerance: 0 }) === undefined))
    return refuse(obstacle, 'add voters, or lower --require-tolerance');
  const [down, ...more] = membersOf(seen).filter(({ id }) => hasStopped(seen, id));
  if (down === undefined || more.length > 0 || (rules.mayRepair && down === first))
    return refuse(obstacle, 'raftctl doctor');
  return refuse(obstacle, `start it, or run the command on it alone with --only ${memberWord(down.id, seen.members)}`);
}

/** The steps and the warnings. */
export function restartText({ steps, warnings, noRollback }: ReturnType<typeof planRestart>): string {
  const width = Math.max(...steps.map(({ name }) => name.length));
  const versions = steps.map(({ version }) => version ?? '?');
  const versionWidth = Math.max(...versions.map(({ length }) => length));
  const lines = steps.flatMap(({ name, command, handsOver }, at) => [
    ...(handsOver ? [`     ${name} hands over the leadership`] : []),
    `${String(at + 1).padStart(3)}  ${name.padEnd(width)}  ${versions[at]!.padEnd(versionWidth)}  ${command}`,
  ]);
  const notes = [...warnings, ...(noRollback ? [noRollback] : [])].map((warning) =>
    fitMessage(`warning: ${escapeControl(warning)}`, 9),
  );
  return [...lines.map(escapeControl), ...notes].join('\n');
}
