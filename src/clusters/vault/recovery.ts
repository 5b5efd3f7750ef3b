/** The recovery of a Vault from `peers.json`. */
import { recoveryCommands } from '../hashicorp/advice.js';
import type { Peer } from '../hashicorp/survey.js';

/** The steps that make one survivor the whole cluster. Its id is known only together with its address. */
export function recoverySteps({ id, name, address }: Omit<Peer, 'role'>): string[] {
  const commands = recoveryCommands('PATH', [address ? [id, address] : ['NODE_ID', 'HOST:PORT']]);
  const blanks = address ? 'PATH is path' : 'PATH, NODE_ID and HOST:PORT are path, node_id and cluster_addr';
  return [
    'only if no other server exists, and these are gone for good (the last writes may be lost): stop every server',
    `${blanks} in the configuration of ${name}`,
    ...commands.map((line) => `on ${name}: ${line}`),
    `start and unseal ${name}, and then the other servers with empty data directories`,
  ];
}
