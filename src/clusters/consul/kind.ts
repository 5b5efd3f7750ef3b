import type { Kind } from '../model.js';

export const consul: Kind = {
  name: 'consul',
  title: 'a Consul cluster',
  otherTool: () => 'consul operator raft --help',
  open: async (target) => (await import('./cluster.js')).openCluster(target),
};
