/** Finds out which of the old members are stopped. One that runs beside the new cluster could serve old data. */

import type { SnapshotMember } from '../../../snapshots/key-file.js';
import type { OldMember } from '../../recovery.js';
import type { PeerPorts } from '../peer-ports.js';
import { isLocal } from '../peer-ports.js';
import type { Survey } from '../survey.js';

/** @param survey undefined if no member answers */
export function probeMembers(
  members: readonly SnapshotMember[],
  survey: Survey | undefined,
  ports: PeerPorts,
): Promise<OldMember[]> {
  return Promise.all(
    members.map(async (member) => {
      const { id, name, role, peerAddresses } = member;
      // `--initial-cluster` needs unique names without `,` and `=`. A member publishes its own name when it starts.
      const isUsable = name !== null && isMemberName(name) && members.filter((one) => one.name === name).length === 1;
      return { id, name: isUsable ? name : id, role, peerAddresses, ...(await stateOf(member, survey, ports)) };
    }),
  );
}

export function probeEndpoints(urls: readonly string[], ports: PeerPorts) {
  const probe = async (url: string) => ({
    name: 'an endpoint',
    ...(await stateOf({ id: url, peerAddresses: [url] }, undefined, ports)),
  });
  return Promise.all(urls.map(probe));
}

export function isMemberName(text: string): boolean {
  return /^[^,=\p{C}]+$/u.test(text);
}

async function stateOf(
  { id, peerAddresses }: Pick<SnapshotMember, 'id' | 'peerAddresses'>,
  survey: Survey | undefined,
  ports: PeerPorts,
): Promise<Pick<OldMember, 'state' | 'evidence'>> {
  const { status, error } = survey?.members.find((member) => member.id === id) ?? {};
  if (status !== undefined) return { state: 'running', evidence: `it answers, at revision ${status.revision}` };
  const probed = { peerUrls: [...peerAddresses], status, error };
  const probes = await ports.probe(probed, survey ?? { hasTwin: false }, true);
  const open = probes.find(({ state }) => state === 'open');
  if (open !== undefined) return { state: 'running', evidence: `${open.url} accepts connections` };
  const port = probes.find(({ state }) => state !== 'refused') ?? probes[0];
  const evidence = port === undefined ? 'it has no peer URL' : `${port.url} ${port.problem}`;
  if (port?.state !== 'refused') return { state: 'unknown', evidence };
  if (error !== undefined && error.code !== 'E_CONN_REFUSED') return { state: 'unknown', evidence: error.message };
  if (peerAddresses.every(isLocal)) return { state: 'stopped', evidence };
  return { state: 'unknown', evidence: `${evidence}, as a firewall may do too` };
}
