import type { Product } from '../hashicorp/api.js';
import { flagAt, textAt } from '../hashicorp/fields.js';

/** Vault's API. The calls on Raft exist only in the root namespace, so no call names one. */
export const vault: Product = {
  name: 'Vault',
  tokenHeader: 'X-Vault-Token',
  tokenVariable: 'VAULT_TOKEN',
  metricsPath: '/v1/sys/metrics',
  async identify(get) {
    const answers = await Promise.all(['seal-status', 'leader', 'health'].map((name) => get(`/v1/sys/${name}`)));
    const [seal, leader] = answers.map(({ json }) => json);
    if (flagAt(seal, 'sealed') === undefined) return undefined;
    const [id, url] = [textAt(seal, 'cluster_id'), textAt(leader, 'leader_address')];
    return { marks: id === undefined ? [] : [id], urls: url === undefined ? [] : [url], answers };
  },
};
