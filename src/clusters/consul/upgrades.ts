import { agentUpgrades } from '../hashicorp/upgrades.js';
import { releaseOf } from '../upgrades.js';

/** Each release of Consul Enterprise with long-term support, and the next such release. */
const longTermSteps = ['1.15 1.18', '1.18 1.21'];

export const consulUpgrades = agentUpgrades({
  name: 'Consul',
  lastMinorOf1: 22,
  allowsEarlierPatch: true,
  allowsJump: (from, to) => to.text.includes('+ent') && longTermSteps.includes(`${releaseOf(from)} ${releaseOf(to)}`),
});
