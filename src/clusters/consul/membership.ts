import { hostOf, parseAddress } from '../../base/address.js';
import type { Api } from '../hashicorp/api.js';
import { type Handover, moveLeadership } from '../hashicorp/leadership.js';
import { isBefore, joinAdvice, removeAgent, serverMembership } from '../hashicorp/membership.js';
import type { StepMembership } from '../membership.js';

const needs = 'operator = "write"';

export function consulMembership(api: Api, handover: Handover): StepMembership {
  return serverMembership({
    observe: handover.observe,
    rules: (version) => ({
      rejoins: true,
      successorBy: isBefore(version, '1.15') ? 'nobody' : 'command',
      addressName: 'server RPC address',
      usualPeerPort: 8300,
    }),
    remove({ id, name }) {
      const path = `/v1/agent/force-leave/${encodeURIComponent(name)}`;
      return removeAgent(api, id, name, needs, { method: 'PUT', path, needs });
    },
    handOver: ({ id }) => moveLeadership(handover, id),
    start: ({ name, peerUrl }) => ({
      configuration: [
        `node_name = "${name}"`,
        `advertise_addr = "${hostOf(peerUrl)}"`,
        `ports { server = ${parseAddress(peerUrl)?.port} }`,
      ],
      afterwards: joinAdvice,
    }),
  });
}
