import type { Kind } from '../model.js';

export const nomad: Kind = {
  name: 'nomad',
  title: 'a Nomad cluster',
  otherTool: () => 'nomad operator raft --help',
  open: async (target) => (await import('./cluster.js')).openCluster(target),
};
