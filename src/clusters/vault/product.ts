import { optional } from '../../base/errors.js';
import { flagAt, listAt, textAt } from '../../base/json-fields.js';
import type { Product } from '../hashicorp/api.js';

const [sealPath, leaderPath, healthPath] = ['/v1/sys/seal-status', '/v1/sys/leader', '/v1/sys/health'];

/** Vault's API. The calls on Raft exist only in the root namespace, so no call names one. */
export const vault: Product = {
  name: 'Vault',
  tool: 'vault',
  // A proxy of Vault may be set to refuse requests without it.
  headers: { 'X-Vault-Request': 'true' },
  rateLimits: 'sys/quotas/rate-limit',
  tokenHeader: 'X-Vault-Token',
  tokenVariable: 'VAULT_TOKEN',
  metricsPath: '/v1/sys/metrics',
  async identify(get) {
    const answers = await Promise.all([get(sealPath), optional(get(leaderPath)), optional(get(healthPath))]);
    const [seal, leader, health] = answers.map((answer) => answer?.json);
    if (flagAt(seal, 'sealed') === undefined) return undefined;
    const [id, url] = [textAt(seal, 'cluster_id') ?? textAt(health, 'cluster_id'), textAt(leader, 'leader_address')];
    // A restore copies the id of a cluster, so only its active server tells it from the copy.
    const own = textAt(leader, 'leader_cluster_address') ?? textAt(leader, 'active_time');
    return {
      marks: id === undefined ? [] : [id],
      urls: url === undefined ? [] : [url],
      leads: flagAt(leader, 'is_self') ? own : undefined,
      answers,
      failed: [
        // A sealed server knows no leader.
        ...(flagAt(seal, 'sealed') || flagAt(leader, 'ha_enabled') !== undefined ? [] : [leaderPath]),
        ...(flagAt(health, 'sealed') === undefined ? [healthPath] : []),
      ],
    };
  },
  async advertised(get) {
    const { json } = await get({
      path: '/v1/sys/ha-status',
      needs: 'path "sys/ha-status" { capabilities = ["read"] }',
    });
    return listAt(json, 'data', 'nodes').flatMap((node) => textAt(node, 'api_address') ?? []);
  },
};

/** OpenBao has the same API. Its standbys answer some calls from their own data, and it has members without a vote. */
export const openbao: Product = { ...vault, name: 'OpenBao', tool: 'bao', tokenVariable: 'BAO_TOKEN' };
