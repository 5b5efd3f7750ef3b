import { RaftctlError, usageError } from '../../../base/errors.js';
import { nameOrDefault } from '../../../base/words.js';
import type { Client, UpdateMemberRequest } from '../../../client/index.js';
import { checkJoiners } from '../../../client/joiners.js';
import { findLeader } from '../../../client/leadership.js';
import { updateMember } from '../../../client/member-changes.js';
import type { Warning } from '../../../output/result.js';
import { escapeControl } from '../../../output/style.js';
import { fatalZone, idsIn } from '../../../planning/members/placement/distances.js';
import { braces, nounWithIds } from '../../../planning/members/words.js';

/**
 * Updates a member. A new address is checked first, and refused if another node answers there.
 * @param accept called if the new address is unreachable; throws to cancel
 * @throws RaftctlError E_USAGE, E_NOT_FOUND, E_WRONG_NODE
 */
export async function applyUpdate(
  client: Client,
  request: UpdateMemberRequest,
  accept: (warning: Warning) => Promise<void>,
) {
  const { id, address, name, zone, priority } = request;
  if ([address, name, zone, priority].every((value) => value === undefined)) {
    throw usageError('nothing to change: give --address, --name, --zone or --priority', 'raftctl member update --help');
  }
  if (address !== undefined) {
    const silent = await checkJoiners(client.context, [{ id, address }]);
    if (silent.length > 0) {
      const message = `no node answers at ${address} yet: while node ${id} leads, writes through other nodes would fail`;
      await accept({ code: 'W_NOT_UP_YET', message, nodes: [id] });
    }
  }
  const { member, changed } = await updateMember(client.context, request);
  if (member === undefined) throw new RaftctlError('E_NOT_FOUND', `node ${id} is not a member`);
  const named = { id, name: nameOrDefault(id, member.name), address: member.address };
  const data = { ...named, zone: member.zone ?? null, priority: member.priority ?? null, changed };
  const parts = [`node ${id}`, data.name, data.address];
  if (data.zone) parts.push(`zone ${data.zone}`);
  if (data.priority !== null) parts.push(`priority ${data.priority}`);
  if (!changed) parts.push('(unchanged)');
  return { data, changed, text: escapeControl(parts.join('  ')), names: [`member/${id}`] };
}

/**
 * Warns if a new zone for node `id` makes one zone a single point of failure, or takes the last voter from the
 * preferred zone. This needs no confirmation, because a zone only records where the node already is.
 */
export async function zoneWarnings(client: Client, id: number, zone: string): Promise<Warning[]> {
  const { status: before } = await findLeader(client.context);
  const after = { members: before.members.map((member) => (member.id === id ? { ...member, zone } : member)) };
  const voters = before.confState?.voters ?? [];
  const warnings: Warning[] = [];

  const fatal = fatalZone(after, voters);
  if (fatal !== undefined && fatal.ids.length > 1 && fatalZone(before, voters)?.zone !== fatal.zone) {
    const holds = `zone ${fatal.zone} has ${nounWithIds('node', fatal.ids)} of the voters ${braces(voters)}`;
    warnings.push({ code: 'W_ZONE_SPOF', message: `${holds}: its loss stops writes`, nodes: fatal.ids });
  }

  const { preferredZone = '' } = before;
  const hasPreferred = (side: typeof after) => idsIn(side, preferredZone).some((other) => voters.includes(other));
  if (hasPreferred(before) && !hasPreferred(after)) {
    const message = `no voter remains in the preferred zone ${preferredZone}; choose another: raftctl leader prefer --help`;
    warnings.push({ code: 'W_LEADER_ZONE', message, nodes: [id] });
  }
  return warnings;
}
