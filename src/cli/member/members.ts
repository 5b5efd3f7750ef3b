import { RaftctlError, usageError } from '../../base/errors.js';
import { isoTime } from '../../base/units.js';
import { nameOrDefault } from '../../base/words.js';
import type { ClusterView, ListMembersResponse, Member, Tombstone, UpdateMemberRequest } from '../../client/index.js';
import type { RaftctlAdapter } from '../../clusters/raftctl/adapter.js';
import { type ClusterStatusData, toStatusData } from '../../diagnosis/cluster-data.js';
import { type ConfigData, setOf, toConfigData } from '../../diagnosis/configuration.js';
import { fatalZone, idsIn } from '../../planning/members/placement/distances.js';
import { braces, nounWithIds } from '../../planning/members/words.js';
import type { Output } from '../command/base-command.js';
import type { Warning } from '../command/documents.js';
import { escapeControl, factsText } from '../terminal/style.js';
import { type Columns, renderColumns, renderTable, type TableOptions } from '../terminal/table.js';

/** `data` of `member list`. */
export type MemberListData = ReturnType<typeof toMemberListData>;
/** One member. Unknown values are null. */
export type MemberData = ReturnType<typeof toMemberData>;

/** Members, announced nodes and removed voters. Role and status come from the nodes themselves. */
export function toMemberListData(response: ListMembersResponse, view: ClusterView) {
  const { confState, configIndex, members, announced, removed } = response;
  const config = toConfigData(configIndex, confState);
  const { nodes } = toStatusData(view, new Date());
  return {
    configIndex,
    phase: config.phase,
    members: members.map((member) => toMemberData(member, config, nodes, view)).sort((a, b) => a.id - b.id),
    announced: announced.map(toNamedData),
    removed: removed.flatMap(toRemovedData).sort((a, b) => a.id - b.id),
  };
}

function toMemberData(member: Member, config: ConfigData, nodes: ClusterStatusData['nodes'], view: ClusterView) {
  const clientUrls = view.nodes.find((candidate) => candidate.id === member.id)?.clientUrls;
  const { id, zone, priority, addedIndex, instance } = member;
  const node = nodes.find((candidate) => candidate.id === id);
  return {
    ...toNamedData(member),
    set: setOf(id, config),
    role: node?.role ?? 'unknown',
    status: node?.reachable ? 'up' : 'unreachable',
    zone: zone || null,
    priority: priority ?? null,
    addedIndex,
    instance: instance ?? null,
    /** If there are client URLs, `address` has the peer URLs. */
    ...(clientUrls && { clientUrls }),
  };
}

function toRemovedData({ member, removedIndex, removedMs }: Tombstone) {
  if (member === undefined) return [];
  return [{ ...toNamedData(member), zone: member.zone || null, removedIndex, removedAt: isoTime(removedMs) }];
}

function toNamedData({ id, name, address }: Pick<Member, 'id' | 'name' | 'address'>) {
  return { id, name: nameOrDefault(id, name), address };
}

/** Members as a table. */
export function memberListText(data: MemberListData, wide: boolean, options: TableOptions): Promise<string> {
  if (data.members.some(({ clientUrls }) => clientUrls)) return urlTable(data.members, wide, options);
  const heads = ['ID', 'NAME', 'ROLE', 'SET', 'ADDRESS', 'ZONE', 'ADDED', 'STATUS'];
  const rows = data.members.map((member) => {
    const { id, name, role, set, address, zone, addedIndex, status, priority, instance } = member;
    const more = [priority === null ? '-' : String(priority), instance ?? '-'];
    return [String(id), name, role, set, address, zone ?? '-', `@${addedIndex}`, status, ...more];
  });
  for (const { id, name, address } of data.announced) {
    rows.push([String(id), name, '-', '-', address, '-', '-', 'announced']);
  }
  for (const { id, name, address, zone, removedIndex, removedAt } of data.removed) {
    const when = removedAt === null ? '' : ` ${removedAt.slice(0, 16).replace('T', ' ')}`;
    rows.push([String(id), name, 'removed', '-', address, zone ?? '-', '-', `removed @${removedIndex}${when}`]);
  }
  return renderTable(wide ? [...heads, 'PRIORITY', 'INSTANCE'] : heads, rows, options);
}

function urlTable(members: readonly MemberData[], wide: boolean, options: TableOptions): Promise<string> {
  const columns: Columns<MemberData> = {
    ID: ({ id }) => id,
    NAME: ({ name, role }) => (role === 'not started' ? '-' : name),
    ROLE: ({ role, set }) => (role === 'leader' ? role : set),
    STATUS: ({ role, status }) => (role === 'not started' ? role : status),
    'PEER-URLS': ({ address }) => address,
    ...(wide && { 'CLIENT-URLS': ({ clientUrls }) => clientUrls?.join(',') || '-' }),
  };
  return renderColumns(columns, members, options);
}

/** Output of `member show`, for a member or a removed voter. @throws RaftctlError E_NOT_FOUND */
export function memberOutput({ members, removed, announced }: MemberListData, id: number): Output {
  const found = [...members, ...removed].find((candidate) => candidate.id === id);
  if (found !== undefined) {
    return { data: { ...found, removed: 'removedIndex' in found }, text: memberText(found), names: [`member/${id}`] };
  }
  const waiting = announced.find((candidate) => candidate.id === id);
  throw new RaftctlError('E_NOT_FOUND', `node ${id} is not a member`, {
    facts:
      waiting === undefined
        ? [`members: ${members.map((candidate) => candidate.id).join(', ')}`]
        : [`a node ${id} has announced itself from ${waiting.address}`],
    hint: waiting === undefined ? 'raftctl member list' : `raftctl member add ${waiting.address}`,
  });
}

function memberText(data: MemberData | MemberListData['removed'][number]): string {
  const head = [
    ['MEMBER', `${data.id}  ${data.name}`],
    ['ADDRESS', data.address],
    ['ZONE', data.zone ?? '-'],
  ] as const;
  if ('removedIndex' in data) {
    const when = data.removedAt === null ? '' : `  ${data.removedAt}`;
    return factsText([...head, ['REMOVED', `@${data.removedIndex}${when}`]]);
  }
  const state = [
    ['SET', data.set],
    ['ROLE', data.role],
    ['STATUS', data.status],
  ] as const;
  if (data.clientUrls)
    return factsText([head[0], ['PEERS', data.address], ['CLIENTS', data.clientUrls.join(',') || '-'], ...state]);
  return factsText([
    ...head,
    ...state,
    ['PRIORITY', String(data.priority ?? '-')],
    ['ADDED', `@${data.addedIndex}`],
    ['INSTANCE', data.instance ?? '?'],
  ]);
}

/**
 * Updates a member. A new address is checked first, and refused if another node answers there.
 * @param accept called if the new address is unreachable; throws to cancel
 * @throws RaftctlError E_USAGE, E_NOT_FOUND, E_WRONG_NODE
 */
export async function updateMember(
  client: RaftctlAdapter,
  request: UpdateMemberRequest,
  accept: (warning: Warning) => Promise<void>,
): Promise<Output> {
  const { id, address, name, zone, priority } = request;
  if ([address, name, zone, priority].every((value) => value === undefined)) {
    throw usageError('nothing to change: give --address, --name, --zone or --priority', 'raftctl member update --help');
  }
  if (address !== undefined) {
    const silent = await client.checkJoiners([{ id, address }]);
    if (silent.length > 0) {
      const message = `no node answers at ${address} yet: while node ${id} leads, writes through other nodes would fail`;
      await accept({ code: 'W_NOT_UP_YET', message, nodes: [id] });
    }
  }
  const { member, changed } = await client.updateMember(request);
  if (member === undefined) throw new RaftctlError('E_NOT_FOUND', `node ${id} is not a member`);
  const data = { ...toNamedData(member), zone: member.zone ?? null, priority: member.priority ?? null, changed };
  const parts = [`node ${id}`, data.name, data.address];
  if (data.zone) parts.push(`zone ${data.zone}`);
  if (data.priority !== null) parts.push(`priority ${data.priority}`);
  if (!changed) parts.push('(unchanged)');
  return { data, text: escapeControl(parts.join('  ')), names: [`member/${id}`] };
}

/**
 * Warns if a new zone for node `id` makes one zone a single point of failure, or takes the last voter from the
 * preferred zone. This needs no confirmation, because a zone only records where the node already is.
 */
export async function zoneWarnings(client: RaftctlAdapter, id: number, zone: string): Promise<Warning[]> {
  const { status: before } = await client.leader();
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
