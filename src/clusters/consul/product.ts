import type { Product } from '../hashicorp/api.js';
import { identifyByPeers } from '../hashicorp/peers.js';

/** Consul's API. Raft belongs to no namespace, so no call names one. */
export const consul: Product = {
  name: 'Consul',
  tokenHeader: 'X-Consul-Token',
  tokenVariable: 'CONSUL_HTTP_TOKEN',
  metricsPath: '/v1/agent/metrics',
  identify: (get) => identifyByPeers('/v1/catalog/datacenters', get),
};
