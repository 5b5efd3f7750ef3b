import { replaceCommand } from '../base/peer-facts.js';
import type { ClusterView, GetChangeResponse, HistoryEvent, NodeStatus } from '../client/index.js';
import type { ClusterStatusData, NodeData } from './cluster-data.js';

/** Something that is wrong with a cluster, or worth knowing. */
export interface Finding {
  /** The stable name in `doctor --json`. */
  readonly id: string;
  /** The stable code in `status --json` and `cluster health --json`. */
  readonly code: `W_${string}`;
  /** `acts-now` does harm now, and a `warning` may do so later. A `note` is not a cause, so `doctor` omits it. */
  readonly severity: 'acts-now' | 'warning' | 'note';
  /** One sentence, without a period. */
  readonly what: string;
  readonly evidence?: readonly string[];
  /** Commands or actions that help, in order. */
  readonly next?: readonly string[];
  readonly nodes?: readonly number[];
  /** The codes of its effects. Findings with such a code about one of its `nodes` are not shown separately. */
  readonly explains?: readonly Finding['code'][];
  /** The checks of `cluster health` that do not pass because of this finding. */
  readonly checks?: Readonly<Partial<Record<CheckId, 'warn' | 'fail'>>>;
  /** How long this has been the case. */
  readonly forMs?: number | null;
}

/** The effects of a node that is shut out of its cluster. */
export const shutOut = ['W_UNREACHABLE', 'W_SILENT', 'W_LINK', 'W_LAG', 'W_NEEDS_SNAPSHOT'] as const;

/** A check of `cluster health`. */
export type CheckId =
  'leader' | 'quorum' | 'members' | 'replication' | 'network' | 'configuration' | 'storage' | 'versions' | 'tolerance';

/** The input of the rules. */
export interface Facts {
  readonly view: ClusterView;
  readonly data: ClusterStatusData;
  /** The nodes of `data` that belong to the configuration. */
  readonly members: readonly NodeData[];
  /** By the clocks of the cluster. */
  readonly now: Date;
  /** By the clock of this machine. */
  readonly localNow: Date;
  /** The number of entries that a member may lag. */
  readonly maxLag: number;
  /** The number of voter failures that the cluster must tolerate. */
  readonly requireTolerance?: number | undefined;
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

/** Rules by name, in the order in which they run. Each rule yields any number of findings. */
export type Rules = Readonly<Record<string, (facts: Facts) => Iterable<Finding>>>;

/** A node as a line of evidence: `n2  10.0.0.2:7400  refused the connection`. */
export function nodeLine({ name, address, reachable, role, term, error }: NodeData): string {
  const state = reachable ? `up, term ${term ?? '?'}, ${role}` : (error?.message ?? 'does not answer as a member');
  return `${name}  ${address}  ${state.startsWith(`${address} `) ? state.slice(address.length + 1) : state}`;
}

/** The next step to replace a member. Only one change can run at a time. */
export function replaceAdvice(id: number, { change }: ClusterStatusData): string {
  return change === null ? replaceCommand(id) : `first finish or abort change ${change}`;
}

/** Whether a node is a voter, in either half of a joint configuration. */
export function votes(id: number, { confState }: ClusterView): boolean {
  return confState.voters.includes(id) || confState.votersOutgoing.includes(id);
}
