import { isDialable } from '../../base/address.js';
import { RaftctlError } from '../../base/errors.js';
import { nameProblem } from '../../base/limits.js';
import { FIRST_INCARNATION } from '../../base/peer-facts.js';
import { counted, nameIn } from '../../base/words.js';
import type { ConfState } from '../../gen/raft/v1/raft.js';
import type { PlacedNode } from './collected-node.js';
import { checkClock, laterStart } from './later-incarnation.js';
import type { ImportedKeys, KeySample, Plan, RestoredMember, RestorePlan, SnapshotFacts } from './plans.js';

/** The identity of a cluster that is restored as a copy. */
export interface NewCluster {
  /** 32 hex digits that no other cluster has. */
  readonly id: string;
  /** Default: the name of the snapshot's cluster. */
  readonly name?: string | undefined;
}

interface RestoreRequest extends Pick<Plan, 'by' | 'reason' | 'createdAt'> {
  /** Default: the members of the snapshot, at their old addresses. */
  readonly voters?: readonly PlacedNode[] | undefined;
  readonly learners?: readonly PlacedNode[] | undefined;
  /** If absent, the restored cluster replaces the snapshot's cluster and keeps its id. */
  readonly newCluster?: NewCluster | undefined;
  /** The newest incarnation that the cluster ever had, if it is later than the snapshot's. */
  readonly latestIncarnation?: number | undefined;
  readonly acceptedRisks?: readonly string[] | undefined;
}

/**
 * Plans a restore from a snapshot file. The result is a new, unrelated cluster, or a later incarnation of the old one.
 * Either way, old and restored nodes refuse each other. Writes after the snapshot are lost.
 * @throws RaftctlError E_JOINT if the snapshot has a joint configuration and no members are given, E_USAGE for invalid
 * members, E_REFUSED
 */
export function planRestore(facts: SnapshotFacts, request: RestoreRequest): RestorePlan {
  const { stateMachine, configuration, imported } = facts;
  if (imported !== undefined) checkImport(imported, request);
  const members = membersAfter(facts, request);
  checkMembers(members);
  const idsOf = (role: RestoredMember['role']) => members.filter((member) => member.role === role).map(({ id }) => id);
  const [voters, learners] = [idsOf('voter'), idsOf('learner')];
  const confState = { voters, votersOutgoing: [], learners, learnersNext: [], autoLeave: false };
  const { createdAt, by, reason, newCluster } = request;
  const { sha256, bytes, index, term, clusterId, incarnation } = facts;
  const known = incarnation ?? FIRST_INCARNATION;
  const before = Math.max(known, request.latestIncarnation ?? known);
  if (newCluster === undefined && facts.createdAt !== null)
    checkClock(createdAt, { name: 'the snapshot', at: facts.createdAt }, request.acceptedRisks);
  const later = laterStart(index, before, createdAt);
  // The term is new too, because the state differs from the snapshot's.
  const start = { index: later.index, term: term + 1, confState };
  return {
    clusterId: newCluster?.id ?? clusterId,
    clusterName: newCluster?.name ?? facts.clusterName,
    ...{ createdAt, by, reason, stateMachine },
    snapshot: {
      sha256,
      bytes,
      index,
      term,
      createdAt: facts.createdAt,
      clusterId,
      incarnation,
      ...(imported && { imported }),
    },
    incarnation:
      newCluster === undefined ? { before, after: later.incarnation } : { before: 0, after: FIRST_INCARNATION },
    lastConfiguration: configuration,
    members,
    dropped: facts.members.filter(({ id }) => !members.some((member) => member.id === id)),
    start,
  };
}

/** The risk of leaving out the keys that do not fit. */
export const OVERSIZED_KEYS = 'oversized-keys';
/** Revisions and the lease ids made from them are safe integers. This leaves half of them for the new cluster. */
const IMPORTED_REVISION_MAX = 2 ** 51;

function checkImport({ format, revision, oversized }: ImportedKeys, request: RestoreRequest): void {
  const { newCluster, voters, acceptedRisks = [] } = request;
  if (!newCluster?.name || voters === undefined) {
    const hint = `give --name NAME, and --peer ID=HOST:PORT for each voter; to restore ${format} itself: --kind ${format}`;
    throw new RaftctlError('E_USAGE', `a snapshot of ${format} makes a new cluster, which needs a name and members`, {
      hint: newCluster === undefined ? `omit --same-cluster; ${hint}` : hint,
    });
  }
  if (revision > IMPORTED_REVISION_MAX) {
    throw new RaftctlError('E_REFUSED', `the revision of the snapshot is higher than ${IMPORTED_REVISION_MAX}`, {
      hint: 'copy the keys without their revisions: etcdctl make-mirror --help',
    });
  }
  if (oversized.count === 0 || acceptedRisks.includes(OVERSIZED_KEYS)) return;
  throw new RaftctlError('E_REFUSED', `the store cannot hold ${counted(oversized.count, 'key')} of the snapshot`, {
    facts: sampleLines(oversized),
    hint: `delete or shorten them, and save again; to leave them out, add --accept-risk ${OVERSIZED_KEYS}`,
  });
}

/** One line for each named key, and one for the rest. */
export function sampleLines({ count, first }: KeySample): string[] {
  const rest = count > first.length ? [`and ${count - first.length} more`] : [];
  return [...first.map(({ key, reason }) => `${key}: ${reason}`), ...rest];
}

/** Whether the restored cluster replaces the snapshot's cluster. */
export function replacesCluster({ clusterId, snapshot }: Pick<RestorePlan, 'clusterId' | 'snapshot'>): boolean {
  return clusterId === snapshot.clusterId;
}

function membersAfter(facts: SnapshotFacts, { voters, learners }: RestoreRequest): readonly RestoredMember[] {
  if (voters === undefined) {
    if (learners !== undefined) throw new RaftctlError('E_USAGE', 'learners need voters: name the voters too');
    const { confState } = facts.configuration;
    if (confState.votersOutgoing.length > 0) throw joint(confState);
    voters = facts.members.filter(({ id }) => confState.voters.includes(id));
    learners = facts.members.filter(({ id }) => confState.learners.includes(id));
  }
  const oldZone = (id: number) => facts.members.find((member) => member.id === id)?.zone;
  const withRole = (role: RestoredMember['role'], nodes: readonly PlacedNode[] = []) =>
    nodes.map(({ id, address, zone = oldZone(id) }) => ({
      id,
      name: nameIn(facts.members, id),
      address,
      role,
      ...(zone && { zone }),
    }));
  return [...withRole('voter', voters), ...withRole('learner', learners)].sort((a, b) => a.id - b.id);
}

function joint({ voters, votersOutgoing }: ConfState): RaftctlError {
  return new RaftctlError('E_JOINT', 'the snapshot has a joint configuration, so the new members must be named', {
    facts: [`incoming {${voters.join(',')}}, outgoing {${votersOutgoing.join(',')}}`],
    hint: 'name them: --peer ID=HOST:PORT for each voter, --learner ID=HOST:PORT',
  });
}

function checkMembers(members: readonly RestoredMember[]): void {
  if (!members.some(({ role }) => role === 'voter'))
    throw new RaftctlError('E_USAGE', 'a cluster needs at least one voter');
  const twice = <Value>(values: readonly Value[]) => values.find((value, at) => values.indexOf(value) !== at);
  const id = twice(members.map((member) => member.id));
  if (id !== undefined) throw new RaftctlError('E_USAGE', `node ${id} is named twice`);
  const address = twice(members.map((member) => member.address));
  if (address !== undefined) throw new RaftctlError('E_USAGE', `two nodes have the address ${address}`);
  for (const { id, zone = '' } of members) {
    const problem = nameProblem(zone);
    if (problem !== undefined) throw new RaftctlError('E_USAGE', `the zone of node ${id} ${problem}`);
  }
  const unusable = members.find((member) => member.address !== '' && !isDialable(member.address));
  if (unusable !== undefined) {
    throw new RaftctlError('E_USAGE', `other nodes cannot dial node ${unusable.id} at ${unusable.address}`, {
      hint: 'give the HOST:PORT that the node will advertise',
    });
  }
  const lost = members.find((member) => member.address === '');
  if (lost === undefined) return;
  throw new RaftctlError('E_REFUSED', `the snapshot has no address for node ${lost.id}`, {
    hint: 'name all members: --peer ID=HOST:PORT',
  });
}
