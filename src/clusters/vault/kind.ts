import { usageError } from '../../base/errors.js';
import type { Kind } from '../model.js';

export const vault: Kind = {
  name: 'vault',
  title: 'a Vault cluster',
  otherTool: () => 'vault operator raft --help',
  // To become: async (target) => (await import('./cluster.js')).openCluster(target)
  open: () => Promise.reject(usageError('Vault is not supported yet')),
};
