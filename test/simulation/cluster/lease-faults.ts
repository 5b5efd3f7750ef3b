import { ConfChangeTransition, ConfChangeType } from '../../../src/gen/raft/v1/raft.js';
import { newConfChangeSingle } from '../../../src/raft/conf-change.js';
import type { ClusterSimulation } from './cluster-simulation.js';
import type { SimulatedNode } from './node.js';
import { proposeToCore } from './operator.js';

/** Faults in which a leader with a lease seems to have crashed. Each returns a description, or undefined. */
export const LEASE_FAULTS = {
  'leader refuses': (simulation: ClusterSimulation) => {
    const leader = simulation.leader();
    if (leader === undefined) return undefined;
    refuseAll(simulation, leader.id);
    return `leader n${leader.id} refuses connections`;
  },
  /** Some voters give the lease and restart. The others have promised nothing for a while. */
  'followers restart under a lease': (simulation: ClusterSimulation) => {
    const { nodes, network, time, random, electionMs } = simulation;
    const leader = simulation.leader();
    if (leader === undefined) return undefined;
    const followers = nodes.filter((node) => node !== leader);
    const late = followers.filter(() => random() < 0.5);
    for (const node of followers) if (!late.includes(node)) network.refuse(node.id, leader.id);
    time.in((1 + random()) * electionMs, () => {
      if (!simulation.mayInject) return;
      refuseAll(simulation, leader.id);
      for (const node of late.filter(({ isUp }) => isUp)) {
        node.crash();
        time.in(1, () => node.start());
      }
      time.in((random() * electionMs) / 5, () => followers.forEach(repeatPreVote));
    });
    return `leader n${leader.id} refuses connections, at last those of ${late.map(({ id }) => id)}, which restart`;
  },
  /** Two members miss the round of a lease, and then become the majority of the voters. */
  'voters change under a lease': (simulation: ClusterSimulation) => {
    const { network, time, random, electionMs } = simulation;
    const leader = simulation.leader();
    const { voters = [], learners = [] } = simulation.configuration() ?? {};
    const others = [...voters, ...learners].filter((id) => id !== leader?.id);
    if (leader === undefined || others.length < 4) return undefined;
    const heirs = others.splice(Math.floor(random() * (others.length - 1)), 2);
    const changes = [
      ...heirs.map((id) => newConfChangeSingle(id, ConfChangeType.ADD_NODE)),
      ...others.map((id) => newConfChangeSingle(id, ConfChangeType.ADD_LEARNER_NODE)),
    ];
    network.heal();
    for (const id of heirs) network.isolate(id, leader.id);
    const cutMs = (1 + random() / 2) * electionMs;
    time.in(cutMs, () => {
      if (!simulation.mayInject) return;
      network.heal();
      const node = leader.running?.node;
      if (node === undefined) return;
      leader.machine.in(
        0,
        () => void proposeToCore(simulation, node, ConfChangeTransition.AUTO, changes).catch(() => {}),
      );
    });
    time.in(cutMs + (0.1 + random() / 4) * electionMs, () => simulation.mayInject && refuseAll(simulation, leader.id));
    return `make ${heirs} the other voters of leader n${leader.id}, which then refuses connections`;
  },
};

function refuseAll({ nodes, network }: ClusterSimulation, leader: number): void {
  for (const { id } of nodes) if (id !== leader) network.refuse(id, leader);
}

/** The next election timeout of a pre-candidate would rarely fall into the lease by chance. */
function repeatPreVote({ machine, running }: SimulatedNode): void {
  machine.in(0, () => {
    const context = running?.node['context'];
    if (context?.core.raft.role !== 'pre-candidate') return;
    context.core.campaign();
    context.wake();
  });
}
