import type { Product } from '../hashicorp/api.js';
import { identifyByPeers } from '../hashicorp/peers.js';

/** Nomad's API. Raft belongs to no namespace, so no call names one. */
export const nomad: Product = {
  name: 'Nomad',
  tokenHeader: 'X-Nomad-Token',
  tokenVariable: 'NOMAD_TOKEN',
  identify: identifyByPeers,
};
