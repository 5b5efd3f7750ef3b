import type { Product } from '../hashicorp/api.js';
import { identifyByPeers } from '../hashicorp/peers.js';

/** Consul's API. Raft belongs to no namespace, so no call names one. */
export const consul: Product = {
  name: 'Consul',
  tool: 'consul',
  rateLimits: 'limits.request_limits and limits.http_max_conns_per_client',
  tokenHeader: 'X-Consul-Token',
  tokenVariable: 'CONSUL_HTTP_TOKEN',
  metricsPath: '/v1/agent/metrics',
  identify: (get) => identifyByPeers('/v1/catalog/datacenters', get),
};
