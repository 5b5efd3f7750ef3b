import type { ErrorCode } from '../../base/error-codes.js';
import { ConfState } from '../../gen/raft/v1/raft.js';
import {
  type ChangeMembersRequest,
  type ChangeMembersResponse,
  ChangePhase,
  ChangeResult,
  type UpdateMemberRequest,
} from '../../gen/raftctl/v1/member.js';
import type { NodeApi } from '../../node/api.js';
import { describeTransition, settledSets } from '../../planning/members/index.js';
import type { AuditedRequest } from './audit-trail.js';

const otherVerbs = ['add', 'apply', 'change revert', 'demote', 'promote', 'remove', 'replace'].map(
  (verb) => `member ${verb}`,
);

/** The audit record of a membership change. @param lastResponse the newest response of the call, if any */
export function auditedChange(
  node: NodeApi,
  request: ChangeMembersRequest,
  lastResponse: () => ChangeMembersResponse | undefined,
): AuditedRequest {
  const { by, reason, requestId, explicitLeave } = request;
  const outcome: AuditedRequest['outcome'] = (ended) => {
    const last = lastResponse();
    const result = ended === 'ok' ? (outcomeOf(last, explicitLeave) ?? ended) : ended;
    // A retry fails while there is no leader, but a change that has begun continues.
    const isLeaderless = result === 'E_NO_LEADER' || result === 'E_NO_QUORUM';
    const changeId = last?.changeId ?? (isLeaderless ? requestId : undefined);
    const change = node.listChanges(0).find(({ id }) => id === changeId);
    if (change === undefined) return { result, changeId: result === 'E_OUTCOME_UNKNOWN' ? requestId : '' };
    // The change goes on at the next leader if this node stops.
    return {
      result: result === 'E_STOPPED' || isLeaderless ? 'E_OUTCOME_UNKNOWN' : result,
      target: describeTransition(change.from, change.to),
      changeId: change.id,
    };
  };
  return {
    verb: 'member change',
    otherVerbs,
    target: requestedTransition(node, request),
    by,
    reason,
    requestId,
    outcome,
  };
}

/** Describes a request that may never get a plan. */
function requestedTransition(node: NodeApi, { voters, learners }: ChangeMembersRequest): string {
  const { confState = ConfState.create() } = node.listMembers();
  const now = settledSets(confState);
  const wanted = ConfState.create({
    voters: voters?.ids ?? now.voters.filter((id) => !learners?.ids.includes(id)),
    learners: learners?.ids ?? now.learners.filter((id) => !voters?.ids.includes(id)),
  });
  return describeTransition(confState, wanted);
}

/** The outcome of a change by its last event. The events also end if the caller leaves while the change goes on. */
function outcomeOf(last: ChangeMembersResponse | undefined, explicitLeave: boolean): ErrorCode | undefined {
  if (last === undefined || last.unchanged) return undefined;
  switch (last.phase) {
    case ChangePhase.FAILED:
      return 'E_CHANGE_FAILED';
    case ChangePhase.ABORTED:
      return 'E_ABORTED';
    case ChangePhase.DONE:
    case ChangePhase.READY:
      return undefined;
    case ChangePhase.JOINT:
      return explicitLeave ? undefined : 'E_PENDING';
    default:
      return 'E_PENDING';
  }
}

/** `change 7Q (voters 1,2 -> 1,3)`. An empty id means the running change. */
export function describeChange(node: NodeApi, id: string): string {
  const change = node.listChanges(0).find((one) => (id === '' ? one.result === ChangeResult.RUNNING : one.id === id));
  if (change !== undefined) return `change ${change.id} (${describeTransition(change.from, change.to)})`;
  return id === '' ? 'the running change' : `change ${id}`;
}

/** `node 2 zone a -> b`. */
export function describeUpdate(node: NodeApi, request: UpdateMemberRequest): string {
  const old = node.listMembers().members.find(({ id }) => id === request.id);
  const shown = (value: string | number = '') => String(value) || 'none';
  const fields = (['address', 'name', 'zone', 'priority'] as const)
    .filter((field) => request[field] !== undefined)
    .map((field) => `${field} ${shown(old?.[field])} -> ${shown(request[field])}`);
  return `node ${request.id} ${fields.join(', ')}`;
}
