import { randomInt } from '../../src/base/random.js';
import { NO_LIMIT } from '../../src/raft/counts.js';
import { isConfChangeEntry } from '../../src/raft/messages.js';
import { deliver } from './actions.js';
import { hold } from './ledger.js';
import type { SimNode } from './sim-node.js';
import type { Simulation } from './simulation.js';

/** Rounds within which a healed group must converge. This allows many election timeouts. */
const ROUNDS_MAX = 1500;

/** Rounds after which removed nodes are stopped. By then every node knows the newest term. */
const GRACE_ROUNDS = 200;

/**
 * Heals all faults and checks liveness (I12). The group must elect a leader, commit a proposal, and reach the same log
 * and state on every member.
 */
export function awaitConvergence(simulation: Simulation): void {
  const { network, nodes, trace } = simulation;
  network.heal();
  network.faults = { lose: 0, duplicate: 0, reorder: 0 };
  for (const node of nodes) {
    node.input((raw) => raw.knobs.setMaxCommittedSizePerReady(NO_LIMIT));
    node.input((raw) => raw.knobs.setDelayedPeers([]));
    if (node.alive === undefined) node.start();
  }
  electWithBareQuorum(simulation);
  const committedBefore = simulation.ledger.committedIndex;
  let proposed: { readonly term: number; readonly index: number } | undefined;
  for (let round = 0; round < ROUNDS_MAX; round++) {
    playRound(simulation);
    const raft = leaderOf(simulation)?.alive?.raft;
    if (raft === undefined) continue;
    if (round > GRACE_ROUNDS) runOnlyMembers(simulation, raft.tracker.conf.members());
    // A node that was removed and added again needs a snapshot that includes it. Applications take them periodically.
    if (round > GRACE_ROUNDS) simulation.nodes[raft.id - 1]?.compact();
    if (proposed?.term !== raft.term || raft.tracker.conf.isJoint()) {
      proposed = proposeLast(simulation, raft.id);
    } else if (simulation.ledger.committedIndex >= proposed.index && membersAgree(simulation)) {
      trace.record(`converged after ${round} rounds`);
      return;
    }
  }
  hold(false, 'I12 the group converges after healing', () => `${ROUNDS_MAX} rounds, ${committedBefore} were committed`);
}

/** Stops all voters but a bare quorum, which must then elect a leader. With all voters up, one vote is never missed. */
function electWithBareQuorum(simulation: Simulation): void {
  const voters = settledVoters(simulation);
  if (voters.length < 3) return;
  const first = randomInt(simulation.random, 0, voters.length);
  const quorum = [...voters.slice(first), ...voters].slice(0, Math.floor(voters.length / 2) + 1);
  const stopped = simulation.nodes.filter((node) => !quorum.includes(node));
  for (const node of stopped) node.crash(node.disk.pendingCount);
  for (let round = 0; leaderOf(simulation) === undefined; round++) {
    hold(round < ROUNDS_MAX, 'I12 a bare quorum elects a leader', () => `voters ${quorum.map(({ id }) => id)}`);
    playRound(simulation);
  }
  for (const node of stopped) node.start();
}

/** The voters, if all of them agree on a simple configuration and have no later change in their logs. */
function settledVoters({ nodes }: Simulation): SimNode[] {
  const rafts = nodes.flatMap(({ alive }) => alive?.raft ?? []);
  const { conf } = rafts.reduce((a, b) => (b.raftLog.applied > a.raftLog.applied ? b : a)).tracker;
  const isSettled = ({ id, tracker, raftLog }: (typeof rafts)[number]) => {
    if (!conf.voters.contains(id)) return true;
    const unapplied = raftLog.entries(Math.max(raftLog.applied + 1, raftLog.firstIndex()), NO_LIMIT, {
      kind: 'gen-ready',
    });
    return String(tracker.conf) === String(conf) && !unapplied.some(isConfChangeEntry);
  };
  return !conf.isJoint() && rafts.every(isSettled) ? nodes.filter(({ id }) => conf.voters.contains(id)) : [];
}

/** Ticks every node once, then delivers messages, applies entries and flushes writes. */
function playRound(simulation: Simulation): void {
  const { nodes } = simulation;
  for (const node of nodes) {
    simulation.act(() => {
      node.input((raw) => raw.tick());
      return `tick ${node.id}`;
    });
  }
  for (let deliveries = 0; deliveries < 500 && simulation.network.inFlightCount > 0; deliveries++) {
    simulation.act(deliver);
    flushAll(simulation);
  }
  flushAll(simulation);
}

function flushAll({ nodes }: Simulation): void {
  for (const node of nodes) {
    while (node.disk.pendingCount + node.queuedCount > 0) {
      if (node.queuedCount > 0) node.applyQueued(node.queuedCount);
      node.flush(node.disk.pendingCount);
    }
  }
}

/** Stops removed nodes, as an operator would. They may keep campaigning or leading, which the group cannot prevent. */
function runOnlyMembers({ nodes }: Simulation, members: ReadonlySet<number>): void {
  for (const node of nodes) {
    if (node.alive !== undefined && !members.has(node.id)) node.crash(node.disk.pendingCount);
    // A late change may add a node that was stopped here.
    if (node.alive === undefined && members.has(node.id)) node.start();
  }
}

/** The node that leads in the newest term that has a leader. */
function leaderOf({ nodes }: Simulation): SimNode | undefined {
  const leaders = nodes.filter(({ alive }) => alive?.raft.role === 'leader');
  return leaders.sort((left, right) => (right.alive?.raft.term ?? 0) - (left.alive?.raft.term ?? 0))[0];
}

/** Proposes a final command and returns its position. In a joint configuration, proposes to leave it instead. */
function proposeLast(simulation: Simulation, leaderId: number): { term: number; index: number } | undefined {
  const leader = simulation.nodes[leaderId - 1];
  if (leader?.alive === undefined) return undefined;
  const { raft } = leader.alive;
  if (raft.tracker.conf.isJoint()) {
    const leave = { transition: 0, changes: [], context: new Uint8Array() };
    if (leader.alive.confChangeRefusal(leave) === undefined) {
      leader.input((raw) => raw.proposeConfChange(new Uint8Array(), leave));
    }
    return undefined;
  }
  const before = raft.raftLog.lastIndex();
  leader.input((raw) => raw.propose(new Uint8Array(), simulation.freshData()));
  const index = raft.raftLog.lastIndex();
  return index > before ? { term: raft.term, index } : undefined;
}

/** Whether every member of the leader's configuration has applied all that is committed. */
function membersAgree(simulation: Simulation): boolean {
  const leader = leaderOf(simulation);
  if (leader?.alive === undefined) return false;
  const { committedIndex } = simulation.ledger;
  return [...leader.alive.raft.tracker.conf.members()].every(
    (id) => simulation.nodes[id - 1]?.disk.visible.applied.index === committedIndex,
  );
}
