import { seededRandom } from '../../../src/base/random.js';
import { configuredIds } from '../../../src/raft/conf-change.js';
import { hold } from '../ledger.js';
import { SimulatedClient } from './client.js';
import type { ClusterSimulation } from './cluster-simulation.js';
import { GOOD_NETWORK } from './network.js';
import type { SimulatedNode } from './node.js';

/** Election timeouts within which a healed cluster must converge. That is 60 on the slowest clock. */
const CONVERGENCE_ELECTIONS_MAX = 120;
/** Election timeouts in which members must find each other, before the operator helps with `--join`. */
const JOIN_AFTER_ELECTIONS = 60;
/** Timeouts of the final calls, in election timeouts: for one call, and for all together. */
const CALL_ELECTIONS_MAX = 5;
const WAIT_ELECTIONS_MAX = 15;
/** Events within which the cluster must converge. An endless message loop takes many events but little time. */
const CONVERGENCE_EVENTS_MAX = 100_000;
/** Interval between convergence checks. */
const POLL_MS = 250;

/**
 * Heals all faults and checks liveness (I12). The cluster must elect a leader, leave a joint configuration, acknowledge
 * a write and read it back. Every member must reach the same index. If too few undamaged voters remain for a quorum,
 * the run is only counted.
 */
export async function awaitConvergence(simulation: ClusterSimulation): Promise<void> {
  const { network, nodes, time, counters } = simulation;
  network.heal();
  // Messages now keep their order, as with TCP. Each reordered append makes the leader send a whole window again, so a
  // lagging peer could use up the events.
  network.quality = { ...GOOD_NETWORK, jitterMs: 0 };
  for (const { machine } of nodes) {
    machine.faults.isFull = false;
    machine.faults.stalledUntilMs = 0;
    machine.faults.failsNextFlush = false;
    machine.pausedUntilMs = time.nowMs;
  }
  const untilMs = time.nowMs + CONVERGENCE_ELECTIONS_MAX * simulation.electionMs;
  const joinAtMs = time.nowMs + JOIN_AFTER_ELECTIONS * simulation.electionMs;
  const world = { ...simulation.world, settings: { ...simulation.world.settings, lose: 0 } };
  const client = new SimulatedClient(world, seededRandom(simulation.nodes.length));
  const eventsMax = time.count + CONVERGENCE_EVENTS_MAX;
  let isProven = false;
  while (time.nowMs < untilMs && time.count < eventsMax) {
    for (const node of nodes) if (!node.machine.isOn && node.damage !== 'damaged') node.start();
    await simulation.advance(POLL_MS);
    if (isQuorumLost(simulation)) {
      counters.add('quorum lost for good');
      return;
    }
    for (const node of nodes) lift(node);
    if (time.nowMs >= joinAtMs) rejoinStranded(simulation);
    if (simulation.leader() === undefined) continue;
    if (simulation.configuration()?.votersOutgoing.length !== 0) continue;
    isProven ||= await proves(simulation, client);
    if (isProven && membersAgree(simulation)) {
      counters.add('converged after healing');
      return;
    }
  }
  hold(false, 'I12 the cluster converges after healing', () => describe(simulation, isProven));
}

/** Does the operator's part: undrains the node, resumes its elections, and leaves a joint configuration. */
function lift({ running, machine }: SimulatedNode): void {
  if (running === undefined) return;
  const { node, store } = running;
  const { drained, electionsPaused } = store.settings;
  machine.in(0, () => {
    if (drained) void node.undrain().catch(() => {});
    if (electionsPaused) void node.setElections(false).catch(() => {});
    if (store.applied.confState.votersOutgoing.length > 0) void node.leaveJoint('').catch(() => {});
  });
}

/** Does what `--join` does, for each member that knows no member with the newest configuration (docs/credentials.md). */
function rejoinStranded(simulation: ClusterSimulation): void {
  const newest = simulation.newestApplied();
  if (newest === undefined) return;
  const { configIndex, confState } = newest;
  const members = [...configuredIds(confState)].map((id) => ({ id }));
  const nodeOf = (id: number) => simulation.nodes[id - 1]?.running?.node;
  const current = members.filter(({ id }) => nodeOf(id)?.['context'].applied.configIndex === configIndex);
  for (const member of members) {
    const peers = nodeOf(member.id)?.['parts'].peers;
    if (!current.some(({ id }) => peers?.isKnown(id))) peers?.hearAtSeed({ configIndex, members });
  }
}

/** Whether too few undamaged voters remain for a quorum. */
function isQuorumLost(simulation: ClusterSimulation): boolean {
  const configuration = simulation.configuration();
  if (configuration === undefined) return false;
  const isWhole = (id: number) => simulation.nodes[id - 1]?.damage === undefined;
  return [configuration.voters, configuration.votersOutgoing].some(
    (ids) => ids.length > 0 && ids.filter(isWhole).length * 2 <= ids.length,
  );
}

/** Whether a write is acknowledged, and read back. */
async function proves(simulation: ClusterSimulation, client: SimulatedClient): Promise<boolean> {
  let written: boolean | undefined;
  const key = 'last';
  const timeoutMs = CALL_ELECTIONS_MAX * simulation.electionMs;
  const asked = client
    .call(key, { f: 'write', value: `last ${simulation.time.nowMs}` }, timeoutMs)
    .then(async (answer) => {
      written = answer !== undefined && (await client.call(key, { f: 'read' }, timeoutMs)) !== undefined;
    });
  asked.catch((thrown: unknown) => simulation.fail(thrown instanceof Error ? thrown : new Error(String(thrown))));
  await simulation.advance(WAIT_ELECTIONS_MAX * simulation.electionMs, () => written !== undefined);
  return written === true;
}

/**
 * Whether every undamaged member has applied all committed entries. A node with an older disk may be excluded instead.
 */
function membersAgree(simulation: ClusterSimulation): boolean {
  const configuration = simulation.configuration();
  if (configuration === undefined) return false;
  return [...configuration.voters, ...configuration.learners].every((id) => {
    const node = simulation.nodes[id - 1];
    if (node?.damage !== undefined && node.damage !== 'put back') return true;
    if (node?.running?.node['context'].lost !== undefined) return true;
    return node?.running?.store.flushedApplied === simulation.ledger.committedIndex;
  });
}

function describe(simulation: ClusterSimulation, isProven: boolean): string {
  const states = simulation.nodes.map(({ id, running, damage, machine }) => {
    if (running === undefined) return `n${id} ${damage ?? 'down'} ${machine.isOn ? 'on' : 'off'}`;
    const { role, term, raftLog } = running.node['context'].core.raft;
    return `n${id} ${damage ?? ''} ${role} ${term}: ${raftLog.applied}/${raftLog.committed}/${raftLog.lastIndex()}`;
  });
  const { committedIndex } = simulation.ledger;
  return `${isProven ? 'a write was acknowledged' : 'no write was acknowledged'}, ${committedIndex} committed, ${JSON.stringify(simulation.configuration())}; ${states.join('; ')}`;
}
