import type { Kind } from '../model.js';

export const vault: Kind = {
  name: 'vault',
  title: 'a Vault cluster',
  otherTool: () => 'vault operator raft --help',
  open: async (target) => (await import('./cluster.js')).openCluster(target),
};
