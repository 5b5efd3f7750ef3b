import {
  type ChangeMembersRequest,
  type ChangeRecord,
  ChangeResult,
  type Member,
} from '../../gen/raftctl/v1/member.js';
import { sameSets, settledSets, wantedSets } from '../../membership/index.js';
import { isRunning } from '../state/change-records.js';
import type { AppliedConfState } from './applied-changes.js';
import { planOf } from './events.js';

/**
 * Whether the newest change is the answer to a request of another caller: it runs and has the same target, or it has ended with it since the request
 * was made. Of a request that names no configuration, or that of now, the plan itself finds that nothing is left to change.
 */
export function answersRequest(record: ChangeRecord, request: ChangeMembersRequest, now: AppliedConfState): boolean {
  if (record.abortRequested || !hasSameTarget(record, request)) return false;
  const { ifConfigIndex } = request;
  // Since it began no other change has made a configuration.
  const isOfItsTime = ifConfigIndex >= record.fromIndex && ifConfigIndex <= now.configIndex;
  if (isRunning(record)) return ifConfigIndex === 0 || isOfItsTime;
  const isInForce = record.result === ChangeResult.DONE && record.configIndex === now.configIndex;
  return isInForce && isOfItsTime && ifConfigIndex !== now.configIndex;
}

/** Whether a request comes to the members that a change leads to, in the same way. */
function hasSameTarget(record: ChangeRecord, request: ChangeMembersRequest): boolean {
  const { from, to, members } = record;
  if (from === undefined || to === undefined) return false;
  if (!sameSets(wantedSets(settledSets(from), request), settledSets(to))) return false;
  const isKnown = (peer: Member) => members.some((member) => agrees(peer, member));
  if (!request.peers.every(isKnown) || wayOf(request) !== wayOf(record.request)) return false;
  return !request.planHash || request.planHash === planOf(record).hash;
}

/** Whether a member is what a request says of it; what is left out is not wanted otherwise. */
function agrees(peer: Member, member: Member): boolean {
  const given = {
    address: peer.address || undefined,
    name: peer.name || undefined,
    zone: peer.zone,
    priority: peer.priority,
  };
  const fields = ['address', 'name', 'zone', 'priority'] as const;
  return peer.id === member.id && fields.every((field) => given[field] === undefined || given[field] === member[field]);
}

/** What decides where a change stops on its way, and who leads after it. */
function wayOf(request: ChangeMembersRequest | undefined): string {
  const { explicitLeave = false, promotion, keepSpare = false, leaderAfter } = request ?? {};
  return JSON.stringify([explicitLeave, promotion?.when, promotion?.voterDownMs, keepSpare, leaderAfter]);
}
