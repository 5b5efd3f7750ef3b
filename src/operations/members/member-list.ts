import { RaftctlError } from '../../base/errors.js';
import { mayBeOutdated } from '../../base/lost-quorum.js';
import { findMember } from '../../base/member-id.js';
import { isoTime } from '../../base/units.js';
import { nameOrDefault } from '../../base/words.js';
import type { ListMembersResponse, Member, Tombstone } from '../../client/index.js';
import type { Cluster } from '../../clusters/model.js';
import { membersOf, ofOneCluster } from '../../diagnosis/members.js';
import { type MemberRow, type SetName, setOf, toStatusData } from '../../diagnosis/status-data.js';
import { resolveMember } from '../../input/member-names.js';
import { toConfigData } from '../../model/configuration.js';
import type { MemberId, Observation } from '../../model/observation.js';
import { factsText } from '../../output/style.js';
import { type Columns, renderColumns, renderTable, type TableOptions } from '../../output/table.js';
import { identityColumns, livenessText } from './member-columns.js';

/** `data` of `member list`. */
export interface MemberListData {
  readonly configIndex: number;
  readonly phase: string;
  readonly members: readonly MemberData[];
  readonly announced: readonly ReturnType<typeof toNamedData>[];
  readonly removed: Readonly<ReturnType<typeof toRemovedData>>;
}

/** One member. Unknown values are null. */
export interface MemberData {
  readonly id: MemberId;
  readonly name: string;
  /** If there are client URLs, it has the peer addresses. */
  readonly address: string;
  readonly set: SetName;
  readonly role: string;
  readonly status: 'up' | 'unreachable';
  readonly zone: string | null;
  readonly priority: number | null;
  readonly addedIndex: number;
  readonly instance: string | null;
  readonly clientUrls?: readonly string[];
  readonly liveness?: MemberRow['liveness'];
}

const partialText = 'the member list could not be read: these are only the members that this client found';

/** Reads the members of any kind of cluster. The warning says why the list may be outdated. */
export async function readMembers(cluster: Cluster) {
  const seen = await cluster.observe();
  const records = await cluster.listMembers?.();
  // A cluster with records has refused a second cluster in that call.
  const { nodes, config } = toStatusData(records ? seen : ofOneCluster(seen), new Date());
  const list = records ? toMemberListData(records, nodes) : toObservedListData(seen, nodes);
  const isOld = list.configIndex < config.index;
  const warning =
    seen.leader === undefined
      ? { code: 'W_NO_LEADER' as const, message: seen.isPartial ? partialText : mayBeOutdated }
      : isOld
        ? { code: 'W_OLD_MEMBERS' as const, message: 'the node that answered has an outdated member list' }
        : undefined;
  return { seen, list, nodes, warning };
}

/** Members, announced nodes and removed voters. Role and status come from the nodes themselves. */
export function toMemberListData(response: ListMembersResponse, nodes: readonly MemberRow[]): MemberListData {
  const { confState, configIndex, members, announced, removed } = response;
  const config = toConfigData(configIndex, confState);
  const toMemberData = ({ zone, priority, addedIndex, instance, ...member }: Member) => ({
    ...toNamedData(member),
    set: setOf(member.id, config),
    ...stateOf(nodes.find(({ id }) => id === member.id)),
    zone: zone || null,
    priority: priority ?? null,
    addedIndex,
    instance: instance ?? null,
  });
  return {
    configIndex,
    phase: config.phase,
    members: members.map(toMemberData).sort((a, b) => a.id - b.id),
    announced: announced.map(toNamedData),
    removed: removed.flatMap(toRemovedData).sort((a, b) => a.id - b.id),
  };
}

/** The same for a cluster that keeps no records. An index of 0 means that it tells none. */
function toObservedListData(seen: Observation, nodes: readonly MemberRow[]): MemberListData {
  const members = membersOf(seen).map(({ id, name, peerAddresses, zone = null, address, clientUrls }) => {
    const row = nodes.find((node) => node.id === id);
    const unrecorded = { priority: null, addedIndex: 0, instance: null };
    const urls = clientUrls ?? (address === undefined ? [] : [address]);
    return {
      id,
      name,
      address: peerAddresses.join(','),
      set: row?.set ?? '-',
      ...stateOf(row),
      zone,
      ...unrecorded,
      clientUrls: urls,
      liveness: row?.liveness ?? 'unknown',
    };
  });
  return { configIndex: 0, phase: seen.voterSets.length > 1 ? 'joint' : 'stable', members, announced: [], removed: [] };
}

function stateOf(row: MemberRow | undefined) {
  return { role: row?.role ?? 'unknown', status: row?.reachable ? 'up' : 'unreachable' } as const;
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
    return [String(id), name, role, set, address, zone ?? '-', `index ${addedIndex}`, status, ...more];
  });
  for (const { id, name, address } of data.announced) {
    rows.push([String(id), name, '-', '-', address, '-', '-', 'announced']);
  }
  for (const { id, name, address, zone, removedIndex, removedAt } of data.removed) {
    const when = removedAt === null ? '' : ` ${removedAt.slice(0, 16).replace('T', ' ')}`;
    rows.push([String(id), name, 'removed', '-', address, zone ?? '-', '-', `removed at index ${removedIndex}${when}`]);
  }
  return renderTable(wide ? [...heads, 'PRIORITY', 'INSTANCE'] : heads, rows, options);
}

/** Any other role is a state, such as `sealed`. */
const usualRoles = ['leader', 'follower', 'learner', 'unknown'];

/** A member that does not answer may still be known to run. */
function statusText({ status, liveness = 'down' }: MemberData): string {
  return liveness === 'down' ? status : livenessText({ reachable: status === 'up', liveness });
}

function urlTable(members: readonly MemberData[], wide: boolean, options: TableOptions): Promise<string> {
  const columns: Columns<MemberData> = {
    ...identityColumns(members, wide),
    ROLE: ({ role, set }) => (role === 'leader' ? role : set),
    STATUS: (member) => (usualRoles.includes(member.role) ? statusText(member) : member.role),
    [members.every(({ address }) => address.includes('://')) ? 'PEER-URLS' : 'PEER-ADDRESS']: ({ address }) => address,
    ...(wide && { 'CLIENT-URLS': ({ clientUrls }) => clientUrls?.join(',') || '-' }),
  };
  return renderColumns(columns, members, options);
}

/** Output of `member show`, for a member or a removed voter. @throws RaftctlError E_NOT_FOUND */
export function memberOutput({ members, removed, announced }: MemberListData, word: string) {
  const id = idOf(word, members, [...announced, ...removed]);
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

/** A member takes precedence over a node with its name that has left, or is about to join. */
function idOf(word: string, members: readonly MemberData[], others: MemberListData['announced']): MemberId {
  return (findMember(word, members) ?? findMember(word, others))?.id ?? resolveMember(word, members);
}

function memberText(data: MemberData | MemberListData['removed'][number]): string {
  const head = [
    ['MEMBER', `${data.id}  ${data.name}`],
    ['ADDRESS', data.address],
    ['ZONE', data.zone ?? '-'],
  ] as const;
  if ('removedIndex' in data) {
    const when = data.removedAt === null ? '' : `  ${data.removedAt}`;
    return factsText([...head, ['REMOVED', `at index ${data.removedIndex}${when}`]]);
  }
  const state = [
    ['SET', data.set],
    ['ROLE', data.role],
    ['STATUS', statusText(data)],
  ] as const;
  if (data.clientUrls)
    return factsText([head[0], ['PEERS', data.address], ['CLIENTS', data.clientUrls.join(',') || '-'], ...state]);
  return factsText([
    ...head,
    ...state,
    ['PRIORITY', String(data.priority ?? '-')],
    ['ADDED', `at index ${data.addedIndex}`],
    ['INSTANCE', data.instance ?? '?'],
  ]);
}
