import { usageError } from '../../base/errors.js';
import type { Kind } from '../model.js';

export const nomad: Kind = {
  name: 'nomad',
  title: 'a Nomad cluster',
  otherTool: () => 'nomad operator raft --help',
  // To become: async (target) => (await import('./cluster.js')).openCluster(target)
  open: () => Promise.reject(usageError('Nomad is not supported yet')),
};
