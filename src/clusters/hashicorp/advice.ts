/** The remedies for servers of Vault, Nomad and Consul. */

import { startOrReconnect } from '../../base/lost-quorum.js';
import { memberWord } from '../../base/member-id.js';
import { quotedWord, shellWord } from '../../base/shell-word.js';
import type { Advice, Member, Observation } from '../../model/observation.js';
import { survives } from './observe.js';

/** The advice of Nomad and Consul. Vault changes parts of it. */
export const agentAdvice: Advice = {
  start: ({ name, address, peerAddresses, error }) => [
    startOrReconnect({ name, address: address ?? peerAddresses[0] ?? '', error }),
  ],
  replace({ id }, { members }) {
    const word = memberWord(id, members);
    return [`gone for good? raftctl member remove ${word}`, `or: raftctl member replace ${word} --with NAME=HOST:PORT`];
  },
  grow: () => ['start one more server whose retry_join names the others: autopilot makes it a voter'],
  renew: ({ use }, owner) => [
    use === 'authority' || owner === undefined
      ? `renew the ${use === 'authority' ? 'CA' : 'certificate of this client'}`
      : `renew the certificate of ${owner.name}, and send its process SIGHUP`,
  ],
  handOver: () => 'raftctl leader transfer',
  recover(seen) {
    const survivors = survivorsOf(seen);
    const names = survivors.map(({ name }) => name).join(' and ');
    const dataDirOf = ({ details }: Member) => details.dataDir ?? 'DATA_DIR';
    const peers = survivors.map(({ id, peerAddresses }) => [String(id), peerAddresses[0] ?? ''] as const);
    return [
      `only if the others are gone for good (the last writes may be lost): stop ${names}`,
      ...survivors.flatMap((one) => recoveryCommands(dataDirOf(one), peers).map((line) => `on ${one.name}: ${line}`)),
      `start ${names}, and then new servers with empty data directories`,
    ];
  },
};

/** The voters that still run. */
export function survivorsOf({ members }: Observation): Member[] {
  return members.filter((member) => member.role === 'voter' && survives(member));
}

/** The commands that save a stopped server's data, and make these peers its whole cluster at the next start. */
export function recoveryCommands(
  dataDir: string,
  peers: readonly (readonly [id: string, address: string])[],
): string[] {
  const contents = JSON.stringify(peers.map(([id, address]) => ({ id, address, non_voter: false })));
  const directory = dataDir.replace(/^-/, './-').replace(/(?<=.)\/+$/, '');
  return [
    `cp -a ${shellWord(directory)} ${shellWord(`${directory}.saved`)}`,
    `echo ${quotedWord(contents)} > ${shellWord(`${directory}/raft/peers.json`)}`,
  ];
}
