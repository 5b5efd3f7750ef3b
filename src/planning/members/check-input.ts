import {
  type ChangeMembersRequest,
  CheckStatus,
  type PlanCheck,
  type PlanSafety,
} from '../../gen/raftctl/v1/member.js';
import type { PlanningFacts } from './planning-facts.js';
import { except, memberIds, type Target, type TargetSets, type Transition } from './target.js';

/** The input of the checks, and of the description of the steps. */
export interface CheckInput {
  readonly facts: PlanningFacts;
  readonly request: ChangeMembersRequest;
  /** The current sets; if the configuration is joint, the sets after leaving it. */
  readonly now: TargetSets;
  readonly target: Target;
  readonly changes: Transition;
  /** New voters that need not be ready yet, because the change waits for them. */
  readonly awaited: readonly number[];
  readonly safety: readonly PlanSafety[];
}

/** The result of a check, with a message that gives the numbers. */
export type Verdict = Omit<PlanCheck, 'id'>;

export function ok(message: string): Verdict {
  return { status: CheckStatus.OK, message };
}

/** The change may proceed, but has a cost. */
export function warn(message: string): Verdict {
  return { status: CheckStatus.WARN, message };
}

/** The change must not proceed, unless the request accepts the risk. */
export function fail(message: string): Verdict {
  return { status: CheckStatus.FAIL, message };
}

/** The maximum lag of a caught-up node, in entries. */
export function maxLagOf({ facts, request }: CheckInput): number {
  return request.maxLag || facts.maxLag;
}

/** The ids of the target that are not members yet. */
export function addedIds({ now, target }: CheckInput): number[] {
  return except(memberIds(target), memberIds(now));
}
