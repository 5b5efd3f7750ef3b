import { RaftctlError } from '../../base/errors.js';
import { listAt } from '../../base/json-fields.js';
import type { Product } from '../hashicorp/api.js';
import { identifyByPeers } from '../hashicorp/peers.js';

/** Nomad's API. Raft belongs to no namespace, so no call names one. */
export const nomad: Product = {
  name: 'Nomad',
  tool: 'nomad',
  rateLimits: 'limits.http_max_conns_per_client',
  tokenHeader: 'X-Nomad-Token',
  tokenVariable: 'NOMAD_TOKEN',
  metricsPath: '/v1/metrics',
  async identify(get, { settings }) {
    const identity = await identifyByPeers('/v1/regions', get);
    const region = settings?.['region'];
    if (!region || !identity?.marks.length) return identity;
    // A server forwards calls to another region, but not the questions about itself. So it must be in that region.
    const { url, json } = await get(`/v1/status/peers?stale&region=${encodeURIComponent(region)}`);
    if (identity.marks.some((mark) => listAt(json).includes(mark))) return identity;
    const hint = `name the servers of ${region} with -e, or unset NOMAD_REGION`;
    throw new RaftctlError('E_WRONG_CLUSTER', `${url} is not in the region ${region}`, { hint });
  },
};
