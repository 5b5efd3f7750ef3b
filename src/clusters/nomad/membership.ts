import { parseAddress } from '../../base/address.js';
import type { Api } from '../hashicorp/api.js';
import { type Handover, moveLeadership } from '../hashicorp/leadership.js';
import { isBefore, joinAdvice, removeAgent, serverMembership } from '../hashicorp/membership.js';
import type { StepMembership } from '../membership.js';

export function nomadMembership(api: Api, handover: Handover): StepMembership {
  return serverMembership({
    observe: handover.observe,
    rules: (version) => ({
      rejoins: true,
      successorBy: isBefore(version, '1.7') ? 'nobody' : 'command',
      addressName: 'RPC address',
      usualPeerPort: 4647,
    }),
    remove({ id, name }, { clusterId: region }) {
      const node = `${name}.${region}`;
      const path = `/v1/agent/force-leave?node=${encodeURIComponent(node)}`;
      const forceLeave = { method: 'PUT', path, needs: 'agent { policy = "write" }' } as const;
      return removeAgent(api, id, node, 'a management token', forceLeave);
    },
    handOver: ({ id }) => moveLeadership(handover, id),
    start: ({ name, peerUrl }) => ({
      configuration: [
        `name = "${name}"`,
        `ports { rpc = ${parseAddress(peerUrl)?.port} }`,
        `advertise { rpc = "${peerUrl}" }`,
      ],
      afterwards: joinAdvice,
    }),
  });
}
