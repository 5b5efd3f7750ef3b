import { replaceCommand } from '../../../base/peer-facts.js';
import type { ClusterView, GetChangeResponse, HistoryEvent, NodeStatus } from '../../../client/index.js';
import type { Rules as RulesOn } from '../../../diagnosis/facts.js';
import type { ClusterStatusData, NodeData } from './cluster-data.js';

/** The effects of a node that is shut out of its cluster. */
export const shutOut = ['W_UNREACHABLE', 'W_SILENT', 'W_LINK', 'W_LAG', 'W_NEEDS_SNAPSHOT'] as const;

/** The input of the rules of raftctl's own nodes. */
export interface Facts {
  readonly view: ClusterView;
  readonly data: ClusterStatusData;
  /** The nodes of `data` that belong to the configuration. */
  readonly members: readonly NodeData[];
  /** By the clocks of the cluster. */
  readonly now: Date;
  /** Facts that take more requests. Only `doctor` collects them. */
  readonly extra?: {
    /** An earlier view, to see what makes no progress. */
    readonly earlier?: ClusterView | undefined;
    readonly change?: GetChangeResponse | undefined;
    readonly events?: readonly HistoryEvent[] | undefined;
    /** Running members that do not answer at their address in the member list. */
    readonly misplaced?: readonly NodeStatus[];
  };
}

/** Rules that only raftctl's own nodes have. */
export type Rules = RulesOn<Facts>;

/** The next step to replace a member. Only one change can run at a time. */
export function replaceAdvice(id: number, { change }: ClusterStatusData): string {
  return change === null ? replaceCommand(id) : `first finish or abort change ${change}`;
}

/** Whether a node is a voter, in either half of a joint configuration. */
export function votes(id: number, { confState }: ClusterView): boolean {
  return confState.voters.includes(id) || confState.votersOutgoing.includes(id);
}
