import { shellWord } from '../../base/shell-word.js';
import type { Role } from '../../planning/members/single-steps/roster.js';
import type { Api } from '../hashicorp/api.js';
import { type Handover, moveLeadership } from '../hashicorp/leadership.js';
import { serverMembership } from '../hashicorp/membership.js';
import type { StepMembership } from '../membership.js';
import { openbao } from './product.js';

export function vaultMembership(api: Api, handover: Handover): StepMembership {
  return serverMembership({
    observe: handover.observe,
    // A removed server cannot join again with its old data.
    rules: () => ({ rejoins: false, successorBy: 'cluster', addressName: 'cluster address', usualPeerPort: 8201 }),
    async remove({ id, liveness }) {
      const path = 'sys/storage/raft/remove-peer';
      const needs = `path "${path}" { capabilities = ["update"] }`;
      await api.call({ method: 'POST', path: `/v1/${path}`, body: { server_id: id }, needs });
      return liveness === 'down' ? undefined : `stop ${id} now; it can only return with an empty data directory`;
    },
    ...(api.product === openbao && { setRole: (id, role) => setRole(api, id, role) }),
    handOver: () => moveLeadership(handover),
    start({ name, peerUrl }, { members, leader }) {
      const [active] = members.find(({ id }) => id === leader)?.clientUrls ?? [];
      return {
        configuration: [`cluster_addr = "https://${peerUrl}"`, `storage "raft" { node_id = "${name}" }`],
        afterwards: 'Then let it join, and unseal it. If it has no retry_join, run this with its own VAULT_ADDR:',
        command: `${api.product.tool} operator raft join ${active === undefined ? 'ACTIVE_URL' : shellWord(active)}`,
      };
    },
  });
}

/** Tells autopilot, which changes the configuration at its next round. Until then, a second call is refused. */
async function setRole(api: Api, id: string, role: Role): Promise<void> {
  const path = `sys/storage/raft/${role === 'voter' ? 'promote' : 'demote'}`;
  const needs = `path "${path}" { capabilities = ["update"] }`;
  await api.call({ method: 'POST', path: `/v1/${path}`, body: { server_id: id }, needs });
}
