/** The recovery of a Vault from `peers.json`. */
import { recoveryCommands } from '../hashicorp/advice.js';
import type { Peer } from '../hashicorp/survey.js';

/** The steps that make one survivor the whole cluster. Its id is known only together with its address. */
export function recoverySteps({ id, name, address }: Omit<Peer, 'role'>): string[] {
  const commands = recoveryCommands('PATH', [address ? [id, address] : ['NODE_ID', 'HOST:PORT']]);
  const blanks = address ? 'PATH is path' : 'PATH and HOST:PORT are path and cluster_addr';
  const ownId = 'NODE_ID is its VAULT_RAFT_NODE_ID or node_id; if neither is set, it is in the file PATH/node-id';
  return [
    'only if no other server exists, and these are gone for good (the last writes may be lost): stop every server',
    `${blanks} in the configuration of ${name}`,
    ...(address ? [] : [ownId]),
    ...commands.map((line) => `on ${name}: ${line}`),
    `start and unseal ${name}, and then the other servers with empty data directories`,
  ];
}
