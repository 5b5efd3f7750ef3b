import { ConfChangeTransition, type ConfChangeV2, type ConfState } from '../../gen/raft/v1/raft.js';
import { ChangePhase, type ChangeRecord, ChangeResult } from '../../gen/raftctl/v1/member.js';
import { isReleased, promotionText, sparesOf, watchedVoters } from './promotion.js';
import { confChange, difference, sameSets, settledSets, simple, type Transition, transition } from './target.js';
import { braces, listIds, nodeName } from './words.js';

/** The next action of a running change. After a hand-over or a wait, the executor calls `nextStep` again. */
export type NextStep = Readonly<
  | { kind: 'propose'; phase: ChangePhase; text: string; change: ConfChangeV2 }
  | { kind: 'wait'; phase: ChangePhase; text: string; for: WaitReason }
  | { kind: 'end'; result: ChangeResult; errorCode: '' | 'E_CONFLICT'; text: string }
  | HandOver
>;

/** `majority`: there are no new voters, but too few of the remaining ones are reachable. */
type WaitReason = 'catching-up' | 'majority' | 'acknowledgements' | 'leave' | 'promotion' | ElectionObstacle['kind'];

/** Why voters that answer could not elect a leader. */
export interface ElectionObstacle {
  /** `links`: they do not reach each other. `paused`: the leader would leave, and their elections are paused. */
  readonly kind: 'links' | 'paused';
  readonly text: string;
  /** Advice for the operator, with a command. */
  readonly remedy: string;
}

/** A leadership transfer to one of the candidates. The new leader continues the change. */
type HandOver = { kind: 'hand-over'; phase: ChangePhase; text: string; candidates: readonly number[] };

/** The state of a running change, after the leader has applied all its own proposals. */
export interface ChangeSituation {
  readonly record: ChangeRecord;
  /** The applied configuration, and the index of the entry that made it. */
  readonly confState: ConfState;
  readonly configIndex: number;
  readonly leader: number;
  /** Failed leadership transfers of this node for this change, in any term. */
  readonly failedHandOvers: number;
  /** Whether a majority of each half of the configuration has acknowledged the entry that made it. */
  isAcknowledged(): boolean;
  /** Whether the new voters have caught up or, once the target is reached, the spares. */
  isCaughtUp(): boolean;
  electionObstacle(voters: readonly number[]): ElectionObstacle | undefined;
}

/** Attempts to transfer to the requested successor, then again to any voter. After that the leader skips it. */
const HAND_OVER_TRIES = 2;

/**
 * The next action of a running change. It depends only on the record and the applied configuration, so a new leader can
 * continue at any point, and every step is idempotent.
 *
 * ```
 *   forward   learners ► caught up ► promoted ► simple change ─────────────────────────► verify ► spares ready ► done
 *                                             └ enter joint ► acknowledged ► hand over ► leave ──┘
 *   back      joint: roll back ► learners out ► aborted      otherwise: learners out ► aborted
 * ```
 */
export function nextStep(situation: ChangeSituation): NextStep {
  const { record, confState, configIndex } = situation;
  const expected = record.configIndex === 0 ? record.fromIndex : record.configIndex;
  if (configIndex !== expected) {
    const text = `the configuration of index ${configIndex} is not of this change: it was changed from outside`;
    return { kind: 'end', result: ChangeResult.FAILED, errorCode: 'E_CONFLICT', text };
  }
  const isJoint = confState.votersOutgoing.length > 0;
  if (record.abortRequested) return isJoint ? rollBack(situation) : undoLearners(situation);
  return isJoint ? leave(situation) : goForward(situation);
}

/** Whether the change has reached its target configuration by one of its own entries. */
export function isTarget(record: Pick<ChangeRecord, 'to' | 'configIndex'>, confState: ConfState): boolean {
  if (record.configIndex === 0 || confState.votersOutgoing.length > 0) return false;
  return record.to !== undefined && sameSets(settledSets(confState), settledSets(record.to));
}

/** Whether it is too late to abort: the target is reached, and the change did more than add spares. */
export function isBeyondAbort(record: ChangeRecord, confState: ConfState): boolean {
  if (!isTarget(record, confState)) return false;
  const votersStay = settledSets(confState).voters.join() === settledSets(record.from ?? confState).voters.join();
  return sparesOf(record).length === 0 || !votersStay;
}

/** The transition of a change, from its initial configuration. */
export function wayOf({ from, to, request }: Pick<ChangeRecord, 'from' | 'to' | 'request'>): Transition {
  if (from === undefined || to === undefined) return { learnersFirst: [], catchUp: [], final: undefined, joint: false };
  return transition(settledSets(from), settledSets(to), request?.peers, request?.explicitLeave);
}

function goForward(situation: ChangeSituation): NextStep {
  const { record, confState } = situation;
  if (isTarget(record, confState)) return verify(situation);
  const changes = wayOf(record);
  const members = [...confState.voters, ...confState.learners];
  const next = changes.learnersFirst.find((add) => add.changes.some(({ nodeId }) => !members.includes(nodeId)));
  if (next !== undefined)
    return propose(ChangePhase.ADDING_LEARNERS, next, `adding learner ${next.changes[0]?.nodeId}`);
  if (changes.final === undefined) return done(situation);
  const isHeld = !isReleased(record);
  // Ready learners are checked again only at their promotion, so a spare may be down in between.
  if (isHeld && record.phase === ChangePhase.READY) return waitForPromotion(record, changes.catchUp);
  if (!situation.isCaughtUp()) {
    const names = changes.catchUp.map((id) => nodeName(record, id)).join(', ');
    const text = `waiting for ${names || 'a majority of the new voters'} to catch up`;
    const waitsFor = changes.catchUp.length > 0 ? 'catching-up' : 'majority';
    return { kind: 'wait', for: waitsFor, phase: ChangePhase.CATCHING_UP, text };
  }
  if (isHeld) return waitForPromotion(record, changes.catchUp);
  const voters = record.to?.voters ?? [];
  const wait = waitForElectable(situation, voters, ChangePhase.CATCHING_UP);
  // With `--explicit-leave`, the new voters may stay paused. `leave` checks them again.
  const mayStayPaused = wait?.for === 'paused' && record.request?.explicitLeave;
  if (wait !== undefined && !mayStayPaused) return wait;
  if (changes.joint) return propose(ChangePhase.ENTERING_JOINT, changes.final, 'entering the joint configuration');
  return handOver(situation, voters) ?? propose(ChangePhase.CHANGING, changes.final, 'one simple change');
}

/** A wait, if these voters could not elect a leader. Without a leader, no later change could repair that. */
function waitForElectable(situation: ChangeSituation, voters: readonly number[], phase: ChangePhase) {
  const obstacle = situation.electionObstacle(voters);
  if (obstacle === undefined) return undefined;
  return { kind: 'wait', for: obstacle.kind, phase, text: `waiting, because ${obstacle.text}` } satisfies NextStep;
}

function propose(phase: ChangePhase, change: ConfChangeV2, text: string): NextStep {
  return { kind: 'propose', phase, text, change };
}

function waitForPromotion({ request, from, to }: ChangeRecord, newVoters: readonly number[]): NextStep {
  const until = request === undefined ? undefined : promotionText(request, newVoters, watchedVoters(from, to));
  const text = `${listIds(newVoters)} ready: waiting ${until ?? 'to be promoted'}`;
  return { kind: 'wait', for: 'promotion', phase: ChangePhase.READY, text };
}

/** Leaves the joint configuration towards the target. */
function leave(situation: ChangeSituation): NextStep {
  const { record, confState } = situation;
  const isAskedFor = record.phase === ChangePhase.LEAVING_JOINT;
  if (record.request?.explicitLeave === true && !isAskedFor) {
    return { kind: 'wait', for: 'leave', phase: record.phase, text: 'joint until it is left' };
  }
  if (!situation.isAcknowledged()) return waitForBoth(situation);
  const wait = waitForElectable(situation, confState.voters, record.phase);
  if (wait !== undefined) return wait;
  const transfer = handOver(situation, confState.voters);
  // The phase tells the next leader that the operator has asked to leave.
  if (transfer !== undefined) return isAskedFor ? { ...transfer, phase: ChangePhase.LEAVING_JOINT } : transfer;
  return propose(ChangePhase.LEAVING_JOINT, confChange(ConfChangeTransition.AUTO), 'leaving the joint configuration');
}

function rollBack(situation: ChangeSituation): NextStep {
  const { record, confState } = situation;
  if (!situation.isAcknowledged()) return waitForBoth(situation);
  const wait = waitForElectable(situation, confState.votersOutgoing, record.phase);
  if (wait !== undefined) return wait;
  const staying = confState.votersOutgoing.filter((id) => confState.voters.includes(id));
  const isLed = confState.votersOutgoing.includes(situation.leader);
  const transfer = isLed ? undefined : handOver(situation, staying, false);
  if (transfer !== undefined) return { ...transfer, phase: ChangePhase.ABORTING };
  const text = `rolling back to the voters ${braces(confState.votersOutgoing)}`;
  return propose(ChangePhase.ABORTING, confChange(ConfChangeTransition.ROLLBACK), text);
}

/** Aborts outside a joint configuration by restoring the learners. If the voters have changed, it is too late. */
function undoLearners(situation: ChangeSituation): NextStep {
  const { record, confState } = situation;
  const now = settledSets(confState);
  const before = settledSets(record.from ?? confState);
  const isUpdate = record.to !== undefined && sameSets(before, settledSets(record.to));
  if (now.voters.join() !== before.voters.join() || (isUpdate && record.configIndex !== 0)) return verify(situation);
  const [back] = difference(now, before);
  if (back === undefined) {
    const text = `taken back: the voters are ${braces(now.voters)}, the learners ${braces(now.learners)}`;
    return { kind: 'end', result: ChangeResult.ABORTED, errorCode: '', text };
  }
  const { changeType, nodeId } = back;
  const text = now.learners.includes(nodeId) ? `removing learner ${nodeId}` : `adding learner ${nodeId} again`;
  return propose(ChangePhase.ABORTING, simple(changeType, nodeId), text);
}

/** Ends the change once a majority has the target, the right node leads, and the spares have caught up. */
function verify(situation: ChangeSituation): NextStep {
  const { record, confState } = situation;
  if (!situation.isAcknowledged()) {
    const text = `waiting until a majority of ${braces(confState.voters)} has the last configuration`;
    return { kind: 'wait', for: 'acknowledgements', phase: record.phase, text };
  }
  const transfer = handOver(situation, confState.voters);
  if (transfer !== undefined) return transfer;
  const spares = record.abortRequested ? [] : sparesOf(record);
  if (spares.length > 0 && !situation.isCaughtUp()) {
    const text = `waiting until ${listIds(spares)}, which ${spares.length === 1 ? 'stays a learner, has' : 'stay learners, have'} caught up`;
    return { kind: 'wait', for: 'catching-up', phase: ChangePhase.CATCHING_UP, text };
  }
  return done(situation);
}

function done({ record, leader }: ChangeSituation): NextStep {
  const wanted = record.request?.leaderAfter ?? leader;
  const remarks = [
    ...(record.abortRequested ? ['the abort came too late'] : []),
    ...(wanted === leader ? [] : [`node ${leader} leads instead of node ${wanted}`]),
  ];
  const text = remarks.length === 0 ? 'done' : `done: ${remarks.join('; ')}`;
  return { kind: 'end', result: ChangeResult.DONE, errorCode: '', text };
}

function waitForBoth({ record, confState }: ChangeSituation): NextStep {
  const text = `waiting for a majority of ${braces(confState.votersOutgoing)} and of ${braces(confState.voters)}`;
  return { kind: 'wait', for: 'acknowledgements', phase: record.phase, text };
}

/**
 * A transfer, if the leader is not among `voters` or another leader was requested.
 * @param mayChoose whether to honour the requested successor
 */
function handOver(situation: ChangeSituation, voters: readonly number[], mayChoose = true): HandOver | undefined {
  const { record, confState, leader, failedHandOvers } = situation;
  const present = [...confState.voters, ...confState.votersOutgoing];
  const transferee = mayChoose ? record.request?.leaderAfter : undefined;
  const step = (candidates: readonly number[]): HandOver => {
    const text = `handing leadership over from ${leader} to ${candidates.length === 1 ? '' : 'one of '}${listIds(candidates)}`;
    return { kind: 'hand-over', phase: ChangePhase.HANDING_OVER, text, candidates };
  };
  if (
    transferee !== undefined &&
    transferee !== leader &&
    present.includes(transferee) &&
    failedHandOvers < HAND_OVER_TRIES
  ) {
    return step([transferee]);
  }
  const candidates = voters.filter((id) => id !== leader && present.includes(id));
  if (voters.includes(leader) || candidates.length === 0 || failedHandOvers >= 2 * HAND_OVER_TRIES) return undefined;
  return step(candidates);
}
