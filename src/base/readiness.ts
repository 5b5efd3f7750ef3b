import { describeLoss, type LostEntries, lossHint } from './peer-facts.js';

/** The fields of a `NodeStatus` that decide whether the node is ready. */
interface Status {
  readonly id: number;
  readonly clusterId: string;
  readonly role: number;
  readonly leader: number;
  readonly drained?: boolean | undefined;
  readonly log?: { readonly commit: number; readonly applied: number } | undefined;
  readonly space?: { readonly level: number } | undefined;
  readonly diskStalledMs?: number | undefined;
  readonly applyStalled?: boolean | undefined;
  readonly catchingUp?: boolean | undefined;
  readonly inLongEntry?: boolean | undefined;
  readonly receivesSnapshot?: boolean | undefined;
  readonly undialable?: boolean | undefined;
  readonly clusterCommit?: number | undefined;
  readonly supersededBy?: number | undefined;
  readonly lost?: LostEntries | undefined;
}

/** `ROLE_NONE` and `SPACE_LEVEL_FULL` of the protocol. Importing the enums would load gRPC. */
const roleNone = 6;
const spaceFull = 3;
/** A ready node may have this many committed entries left to apply. */
export const applyLagMax = 1000;

/** The reasons why a node is not ready to serve; empty if it is ready. For `node ready` and `/readyz`. */
export function whyNotReady(status: Status): string[] {
  const { id, clusterId, leader, drained, log, lost } = status;
  if (status.supersededBy !== undefined) return ['it is fenced off by a later incarnation: raftctl doctor'];
  const applied = log?.applied ?? 0;
  const commit = Math.max(log?.commit ?? 0, status.clusterCommit ?? 0);
  // A long entry holds up all nodes at once. They still renew leases, so they must stay behind their load balancer.
  const reached = status.inLongEntry ? (log?.commit ?? 0) : applied;
  const isBehind = commit - reached > applyLagMax || status.applyStalled || status.catchingUp;
  // A full disk alone leaves a node ready: it still serves reads.
  const cause = status.space?.level === spaceFull ? ', because its disk is full' : '';
  return [
    ...(clusterId === '' ? ['it belongs to no cluster yet'] : []),
    ...(clusterId !== '' && status.role === roleNone ? ['it is not a member'] : []),
    ...(lost === undefined ? [] : [`${describeLoss('it', lost)}: ${lossHint(id, lost)}`]),
    ...(clusterId !== '' && leader === 0 && lost === undefined ? ['it knows no leader'] : []),
    ...(drained ? ['it is drained'] : []),
    ...(status.diskStalledMs ? ['its disk completes no flush'] : []),
    ...(status.receivesSnapshot ? ['it is receiving a snapshot'] : []),
    ...(status.undialable ? ['its peers cannot dial it: raftctl doctor'] : []),
    ...(isBehind ? [`it has applied ${applied} of ${commit}${cause}`] : []),
  ];
}
