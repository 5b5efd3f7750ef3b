import { usageError } from '../../base/errors.js';
import type { Kind } from '../model.js';

export const consul: Kind = {
  name: 'consul',
  title: 'a Consul cluster',
  otherTool: () => 'consul operator raft --help',
  // To become: async (target) => (await import('./cluster.js')).openCluster(target)
  open: () => Promise.reject(usageError('Consul is not supported yet')),
};
