import { optional } from '../../base/errors.js';
import { textAt } from '../../base/json-fields.js';
import type { Advice } from '../../model/observation.js';
import { agentAdvice, survivorsOf } from '../hashicorp/advice.js';
import { Api, type Product } from '../hashicorp/api.js';
import { moveLeadership } from '../hashicorp/leadership.js';
import { hashicorpMeter } from '../hashicorp/meter.js';
import { observationOf } from '../hashicorp/observe.js';
import type { Cluster, LookOptions, Target } from '../model.js';
import { unsealFirst } from './findings.js';
import { vaultMembership } from './membership.js';
import { vault } from './product.js';
import { recoverySteps } from './recovery.js';
import { vaultSnapshots } from './snapshots.js';
import { listPeers, type Memory, surveyVault } from './survey.js';
import { isUpgrading, vaultUpgrades } from './upgrades.js';

const adviceFor = ({ tool }: Product): Advice => ({
  ...agentAdvice,
  start(member, seen) {
    const steps = agentAdvice.start(member, seen).map((step) => `${step}, and unseal it`);
    // A sealed server closes its Raft port.
    return member.address ? steps : [...steps, 'it may be running sealed: name its HTTP address with -e'];
  },
  grow: () => ['start one more server whose retry_join names the others, and unseal it'],
  handOver: (_, seen) =>
    isUpgrading(seen)
      ? 'during an upgrade, only stop it with SIGTERM, and do not step down'
      : 'raftctl leader step-down',
  recover(seen) {
    const sealed = seen.members.flatMap(({ state, address }) => (state === 'sealed' && address) || []);
    if (sealed.length > 0) return unsealFirst(tool, sealed);
    const [best] = survivorsOf(seen).sort((a, b) => (b.commit ?? -1) - (a.commit ?? -1));
    return best ? recoverySteps({ id: String(best.id), name: best.name, address: best.peerAddresses[0] }) : [];
  },
  startNeeds: ({ details }) =>
    details.seal === 'shamir' ? 'it will start sealed: have the unseal keys ready' : undefined,
});

export function openCluster(target: Target, product = vault): Cluster {
  const api = new Api(product, target);
  const memory: Memory = { idsByUrl: new Map() };
  const observe = (options: LookOptions = {}) =>
    api.failed.during(async () => observationOf(await surveyVault(api, memory, options), target));
  const needs = 'path "sys/step-down" { capabilities = ["update", "sudo"] }';
  const request = () => api.call({ method: 'PUT', path: '/v1/sys/step-down', needs });
  const handover = { observe, request, timeoutMs: target.timeoutMs };
  return {
    observe,
    listNames: () => listPeers(api),
    advice: adviceFor(product),
    meter: hashicorpMeter(api, {
      needs: 'path "sys/metrics" { capabilities = ["read"] }',
      pingPath: '/v1/sys/seal-status',
      requests: 'core.handle_request',
      async leadsForMs(url) {
        const answer = await optional(api.ask(url, { path: '/v1/sys/leader', needs: 'no right' }));
        const sinceMs = Date.parse(textAt(answer?.json, 'active_time') ?? '');
        return sinceMs > 0 ? Math.max(0, Date.now() - sinceMs) : undefined;
      },
    }),
    leadership: { stepDown: () => moveLeadership(handover), isFixed: (_, seen) => isUpgrading(seen) },
    membership: vaultMembership(api, handover),
    snapshots: vaultSnapshots(api),
    upgrades: vaultUpgrades(product.name),
    space: 'automatic',
    [Symbol.dispose]() {},
  };
}
