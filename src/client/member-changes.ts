/** Members and their changes. An empty id of a change means the running one, or else the last one. */

import { setTimeout as pause, setTimeout as sleep } from 'node:timers/promises';
import { normalizeMemberAddress } from '../base/address.js';
import { Subcode } from '../base/error-codes.js';
import { orError, RaftctlError, rethrowAfterChanges } from '../base/errors.js';
import { untilAborted } from '../base/until-aborted.js';
import type * as member from '../gen/raftctl/v1/member.js';
import {
  ChangePhase,
  type ChangeRecord,
  ChangeResult,
  MemberServiceService as Members,
} from '../gen/raftctl/v1/member.js';
import { isTokenWithheld, isTransient, timeoutError } from '../rpc/status-error.js';
import { statusIfUp } from './joiners.js';
import { callAny, callLeader, checkBeforeRead, readLeader, unary, type Write } from './routing/calls.js';
import type { Connection } from './routing/connection.js';
import type { ClientContext } from './routing/context.js';
import type { KnownLeader } from './routing/directory.js';
import { streamOfLeader } from './routing/lookout.js';
import { answersOf, survey } from './routing/survey.js';

/** A joining node announces itself every 2 s, and a new leader has heard of none. */
const announcementWaitMs = 3000;
const announcementPollMs = 250;

/** The result of a request to abort a change. */
export interface AbortOutcome {
  readonly change: ChangeRecord | undefined;
  /** The nodes that keep the request for the next leader. Empty if a leader accepted it. */
  readonly notedBy: readonly number[];
}

/** Gets the error each time a stream of events breaks or cannot be reopened. The next event ends the outage. */
export type OnOutage = (error: RaftctlError) => void;

type ChangeEvents = AsyncGenerator<member.ChangeMembersResponse>;
type OpenEvents = (node: Connection, signal: AbortSignal) => ChangeEvents;

/** The caller that follows a change. The signal ends its events, not the change. */
interface Caller {
  readonly signal: AbortSignal | undefined;
  readonly onOutage: OnOutage | undefined;
}

const statusHint = 'raftctl member change status';
const leaderlessCodes = new Set(['E_NO_LEADER', 'E_NO_QUORUM', 'E_NOT_LEADER', 'E_OUTCOME_UNKNOWN']);
/** Nothing follows these events, so the stream may break after them. FAILED is followed by its error. */
const finalPhases = new Set<ChangePhase>([ChangePhase.DONE, ChangePhase.ABORTED]);
/** How often a stream is opened if the caller has no signal to stop it. */
const opensMax = 10;

/** The member list of the leader, or of any node if there is no leader. */
export function listMembers(context: ClientContext): Promise<member.ListMembersResponse> {
  return callAny(context, unary(Members.listMembers, {}));
}

/** Sets the name, address, zone or priority of a member. */
export function updateMember(
  context: ClientContext,
  request: member.UpdateMemberRequest,
): Promise<member.UpdateMemberResponse> {
  return callLeader(context, unary(Members.updateMember, request), { idempotent: false, hint: 'raftctl member list' });
}

/** The recorded changes, newest first. Needs no leader. @param limit 0: all */
export async function listChanges(context: ClientContext, limit = 0): Promise<readonly ChangeRecord[]> {
  return (await callAny(context, unary(Members.listChanges, { limit }))).changes;
}

/** One change. Needs no leader, but only a leader reports acknowledgements. @throws RaftctlError E_NOT_FOUND */
export function getChange(context: ClientContext, id = ''): Promise<member.GetChangeResponse> {
  return callAny(context, unary(Members.getChange, { id }));
}

/** Like `get`, but needs a leader unless the settings name a node. */
export function getChangeFromLeader(context: ClientContext, id: string): Promise<member.GetChangeResponse> {
  return callLeader(context, unary(Members.getChange, { id }));
}

/** Yields the state of a change and then its events, until it ends or the signal is aborted. */
export function watchChange(
  context: ClientContext,
  id = '',
  signal?: AbortSignal,
  onOutage?: OnOutage,
): AsyncGenerator<member.ChangeMembersResponse> {
  async function* open(node: Connection, stop: AbortSignal): ChangeEvents {
    for await (const { event } of node.serverStream(Members.watchChange, { id }, Infinity, stop)) {
      if (event !== undefined) yield event;
    }
  }
  return followLeader(context, open, { signal, onOutage });
}

/**
 * Aborts a change. Without a leader, every reachable node notes the request, so that the next leader has it.
 * @throws RaftctlError E_NOT_FOUND; E_CONFLICT if the change has already ended
 */
export async function abortChange(
  context: ClientContext,
  { id = '', reason = '', by = '' }: Partial<member.AbortChangeRequest> = {},
): Promise<AbortOutcome> {
  const request = { id: id || (await runningId(context)), reason, by };
  const { settings, directory } = context;
  try {
    const write = { idempotent: true, hint: statusHint };
    const { change, notedOnly } = await callLeader(context, unary(Members.abortChange, request), write);
    if (!notedOnly) return { change, notedBy: [] };
    if (settings.node !== undefined) return { change, notedBy: [settings.node] };
    // This node has lost its quorum, and another one may be the next leader.
    directory.leader = undefined;
    return await noteEverywhere(
      context,
      request,
      new RaftctlError('E_NO_LEADER', 'no node accepted the abort request'),
    );
  } catch (thrown) {
    if (!(thrown instanceof RaftctlError)) throw thrown;
    if (leaderlessCodes.has(thrown.code)) return noteEverywhere(context, request, thrown);
    if (thrown.code === 'E_CONFLICT' && thrown.changed === 'unknown') {
      // An earlier attempt lost its response, and may have ended the change itself.
      const { change } = await getChange(context, request.id);
      if (change?.result === ChangeResult.ABORTED) return { change, notedBy: [] };
    }
    throw thrown;
  }
}

/** Promotes the new voters of a waiting change. @throws RaftctlError E_NOT_FOUND; E_CONFLICT if it is not waiting */
export async function promoteChange(
  context: ClientContext,
  request: Partial<member.PromoteChangeRequest> = {},
): Promise<ChangeRecord | undefined> {
  const { id = '', reason = '', by = '' } = request;
  // Without an id, a retry could promote a later change.
  const write = { idempotent: id !== '', hint: statusHint };
  return (await callLeader(context, unary(Members.promoteChange, { id, reason, by }), write)).change;
}

/** Leaves a joint configuration manually. @throws RaftctlError E_NOT_JOINT; E_CONFLICT if another change owns it */
export async function leaveJoint(context: ClientContext, id = ''): Promise<member.LeaveJointResponse> {
  const changeId = id || (await runningId(context));
  // A leader that is being removed hands over during this call. The id lets its successor recognize the retry.
  const write = { idempotent: changeId !== '', hint: 'raftctl status' };
  return callLeader(context, unary(Members.leaveJoint, { requestId: '', changeId }), write);
}

/** Empty if no change is running. */
async function runningId(context: ClientContext): Promise<string> {
  const [newest] = await listChanges(context, 1);
  return newest?.result === ChangeResult.RUNNING ? newest.id : '';
}

/** Sends the request to every reachable node. Throws `failure` if none accepts it. */
async function noteEverywhere(
  context: ClientContext,
  request: member.AbortChangeRequest,
  failure: RaftctlError,
): Promise<AbortOutcome> {
  const calls = answersOf(await survey(context, Infinity)).map(async ({ address, status: { id } }) => {
    try {
      return { id, ...(await context.connect(address).unary(Members.abortChange, request, context.dialDeadline())) };
    } catch (thrown) {
      context.settings.onRetry?.(thrown instanceof RaftctlError ? thrown : failure);
      return [];
    }
  });
  const responses = (await Promise.all(calls)).flat().sort((a, b) => a.id - b.id);
  if (responses.length === 0) throw failure;
  const accepted = responses.find(({ notedOnly }) => !notedOnly);
  if (accepted !== undefined) return { change: accepted.change, notedBy: [] };
  return { change: responses.find(({ change }) => change)?.change, notedBy: responses.map(({ id }) => id) };
}

/** Starts a change and yields its events. Waits for new nodes that have not told the leader their addresses yet. */
export async function* changeMembers(
  context: ClientContext,
  request: member.ChangeMembersRequest,
  caller: Caller = { signal: undefined, onOutage: undefined },
): ChangeEvents {
  let strangers = !request.dryRun && context.settings.tls !== undefined ? await introduce(context, request.peers) : [];
  async function* send() {
    for await (const event of sendChange(context, request, caller)) {
      // A new node gets the token only once the change has made it a learner.
      for (let tries = 0; strangers.length > 0 && tries < introductionsMax; tries++) {
        await pause(introductionPauseMs);
        strangers = await introduce(context, strangers);
      }
      yield event;
    }
  }
  try {
    yield* send();
  } catch (thrown) {
    if (!isMissingAddress(thrown) || !(await awaitAddresses(context, request, caller.signal))) throw thrown;
    yield* send();
  }
}

const [introductionsMax, introductionPauseMs] = [5, 100];

/**
 * Sends the members to new nodes, because a certificate alone does not prove membership. A node that misses this still
 * learns it from its `--join`, or from two members.
 * @returns the nodes that must not get the token yet
 */
async function introduce(context: ClientContext, peers: readonly member.Member[]): Promise<member.Member[]> {
  if (peers.length === 0) return [];
  const members = (await listMembers(context)).members.map(({ id }) => id);
  const tell = async ({ id, address }: member.Member) => {
    const status = await statusIfUp(context, address, id);
    if (status?.id !== id || status.members.length > 0) return;
    await context
      .connect(normalizeMemberAddress(address))
      .unary(Members.introduce, { members }, context.dialDeadline());
  };
  const results = await Promise.all(peers.map((peer) => orError(tell(peer))));
  return peers.filter((_, at) => isTokenWithheld(results[at]));
}

/** Whether the leader has refused a change because it knows no address of a new node. */
export function isMissingAddress(thrown: unknown): thrown is RaftctlError {
  return thrown instanceof RaftctlError && thrown.subcode === Subcode.noKnownAddress;
}

/** Polls with dry runs, which leave no audit records. Returns whether the addresses have arrived. */
async function awaitAddresses(context: ClientContext, request: member.ChangeMembersRequest, signal?: AbortSignal) {
  for (const untilMs = performance.now() + announcementWaitMs; performance.now() < untilMs;) {
    await sleep(announcementPollMs);
    const isMissing = await planChange(context, { ...request, dryRun: true })
      .next()
      .then(() => false, isMissingAddress);
    if (signal?.aborted) break;
    if (!isMissing) return true;
  }
  return false;
}

/**
 * A new leader recognizes a resent request by its id, unless the request joined another caller's change.
 * For that case a retry sets `joinedChangeId` and `answerLost`, so that it cannot restart an aborted change.
 */
function sendChange(context: ClientContext, request: member.ChangeMembersRequest, caller: Caller) {
  if (request.dryRun) return planChange(context, request);
  let joinedChangeId: string | undefined;
  /** Counts the attempts that no node has refused. */
  let sent = 0;
  async function* open(node: Connection, stop: AbortSignal): ChangeEvents {
    const attempt = { ...request, joinedChangeId, answerLost: sent++ > 0 || undefined };
    try {
      for await (const event of node.serverStream(Members.changeMembers, attempt, Infinity, stop)) {
        if (event.changeId !== request.requestId) joinedChangeId = event.changeId;
        yield event;
      }
    } catch (thrown) {
      if (thrown instanceof RaftctlError && thrown.changed === 'no') sent--;
      throw thrown;
    }
  }
  return followLeader(context, open, caller, { idempotent: true, requestId: request.requestId });
}

/** A dry run has its own method, which viewers may call. */
async function* planChange(context: ClientContext, change: member.ChangeMembersRequest): ChangeEvents {
  await checkBeforeRead(context);
  const { event } = await callLeader(context, unary(Members.planChange, { change }));
  if (event !== undefined) yield event;
}

/**
 * Yields the events of a change, and reopens the stream at each new leader. Yields the plan only once.
 * @throws RaftctlError if the stream never starts, or if the change ends with an error
 */
async function* followLeader(
  context: ClientContext,
  open: OpenEvents,
  { signal, onOutage }: Caller,
  write?: Write,
): ChangeEvents {
  let phase: ChangePhase | undefined;
  for (let opens = 1; ; opens++) {
    let leader: KnownLeader | undefined;
    try {
      const call = () => callLeader(context, firstEvent(open, signal), write);
      // The first call runs to its end, because only its error says whether the change may have started.
      const { first, rest } = await (phase === undefined || !signal ? call() : untilAborted(signal, call));
      leader = context.directory.leader;
      // `unchanged` is the last event if another caller's change has reached the same target meanwhile.
      if (phase === undefined || first.unchanged) yield first;
      // The first event of a watch has both the plan and the state. The change may have ended meanwhile.
      else if (first.phase !== ChangePhase.PLANNED) yield { ...first, plan: undefined };
      phase = first.phase;
      for await (const event of leader === undefined ? rest : streamOfLeader(context, leader, rest)) {
        yield event;
        phase = event.phase;
      }
      return;
    } catch (thrown) {
      if (phase === undefined) throw thrown;
      if (signal?.aborted || finalPhases.has(phase)) return;
      if (phase === ChangePhase.FAILED || !(thrown instanceof RaftctlError)) throw thrown;
      if (!isTransient(thrown) || (signal === undefined && opens === opensMax)) {
        if (write !== undefined && phase !== ChangePhase.PLANNED) rethrowAfterChanges(thrown);
        throw thrown;
      }
      if (context.directory.leader === leader) context.directory.leader = undefined;
      context.settings.onRetry?.(thrown);
      onOutage?.(thrown);
    }
  }
}

/** Opens the stream. Only the first event has a deadline, because a node may need any time to catch up. */
function firstEvent(open: OpenEvents, signal?: AbortSignal) {
  return async (node: Connection, deadlineMs: number) => {
    if (signal?.aborted) throw new RaftctlError('E_PENDING', 'the caller has stopped waiting for the change');
    const timeout = new AbortController();
    const timer = setTimeout(() => timeout.abort(), deadlineMs - performance.now());
    const rest = open(node, signal === undefined ? timeout.signal : AbortSignal.any([timeout.signal, signal]));
    const { value, done } = await rest.next().finally(() => clearTimeout(timer));
    if (done) throw timeoutError(node.address, 'unknown');
    return { first: value, rest };
  };
}

/** The member list to base a change on. Without a leader it fails, because another node may have missed a change. */
export function listMembersOfLeader(context: ClientContext): Promise<member.ListMembersResponse> {
  return readLeader(context, unary(Members.listMembers, {}));
}
