import { RaftctlError } from '../../base/errors.js';
import type {
  Client,
  ClusterView,
  ListMembersResponse,
  Member,
  Tombstone,
  UpdateMemberRequest,
} from '../../client/index.js';
import { type ClusterStatusData, toStatusData } from '../cluster/cluster-data.js';
import { type ConfigData, type SetName, setOf, toConfigData } from '../cluster/configuration.js';
import type { Warning } from '../command/documents.js';
import { escapeControl, factsText } from '../terminal/style.js';
import { renderTable, type TableOptions } from '../terminal/table.js';
import { checkJoiners } from './joiner.js';

/** `data` of `member list`. */
export interface MemberListData {
  readonly configIndex: number;
  readonly phase: ConfigData['phase'];
  readonly members: readonly MemberData[];
  /** Nodes that announced themselves and are not members. */
  readonly announced: readonly { readonly id: number; readonly name: string; readonly address: string }[];
  /** Voters that left: their ids do not come back with another data directory. */
  readonly removed: readonly RemovedData[];
}

/** One member; null is what nobody has said. */
export interface MemberData {
  readonly id: number;
  readonly name: string;
  readonly address: string;
  readonly set: SetName;
  readonly role: string;
  readonly status: 'up' | 'unreachable';
  readonly zone: string | null;
  readonly priority: number | null;
  readonly addedIndex: number;
  /** Random id of its data directory. */
  readonly instance: string | null;
}

/** A voter that left. */
export interface RemovedData {
  readonly id: number;
  readonly name: string;
  readonly address: string;
  readonly zone: string | null;
  readonly removedIndex: number;
  readonly removedAt: string | null;
}

/** Members as data, by id, with what their nodes say of themselves. */
export function toMemberListData(response: ListMembersResponse, view: ClusterView): MemberListData {
  const { confState, configIndex, members, announced, removed } = response;
  const config = toConfigData(configIndex, confState);
  const { nodes } = toStatusData(view, new Date());
  return {
    configIndex,
    phase: config.phase,
    members: members.map((member) => toMemberData(member, config, nodes)).sort((a, b) => a.id - b.id),
    announced: announced.map((node) => ({ id: node.id, name: nameOf(node), address: node.address })),
    removed: removed.flatMap(toRemovedData).sort((a, b) => a.id - b.id),
  };
}

function toMemberData(member: Member, config: ConfigData, nodes: ClusterStatusData['nodes']): MemberData {
  const { id, address, zone, priority, addedIndex, instance } = member;
  const node = nodes.find((candidate) => candidate.id === id);
  return {
    id,
    name: nameOf(member),
    address,
    set: setOf(id, config),
    role: node?.role ?? 'unknown',
    status: node?.reachable ? 'up' : 'unreachable',
    zone: zone || null,
    priority: priority ?? null,
    addedIndex,
    instance: instance ?? null,
  };
}

function toRemovedData({ member, removedIndex, removedMs }: Tombstone): RemovedData[] {
  if (member === undefined) return [];
  const { id, address, zone } = member;
  const removedAt = removedMs === 0 ? null : new Date(removedMs).toISOString();
  return [{ id, name: nameOf(member), address, zone: zone || null, removedIndex, removedAt }];
}

function nameOf({ id, name }: Pick<Member, 'id' | 'name'>): string {
  return name || `n${id}`;
}

/** What of the members is shown beside what is always shown. */
export interface MemberTableOptions extends TableOptions {
  readonly wide: boolean;
  /** Whether voters that left are listed too. */
  readonly removed: boolean;
}

/** Members as a table. */
export async function memberListText(data: MemberListData, options: MemberTableOptions): Promise<string> {
  const { wide, removed } = options;
  const heads = ['ID', 'NAME', 'ROLE', 'SET', 'ADDRESS', 'ZONE', 'ADDED', 'STATUS'];
  const columns = [...heads, ...(wide ? ['PRIORITY', 'INSTANCE'] : [])].map((head) => ({ head }));
  const rows = data.members.map((member) => {
    const { id, name, role, set, address, zone, addedIndex, status, priority, instance } = member;
    const more = [priority === null ? '-' : String(priority), instance ?? '-'];
    return [String(id), name, role, set, address, zone ?? '-', `@${addedIndex}`, status, ...(wide ? more : [])];
  });
  for (const { id, name, address } of data.announced) {
    rows.push([String(id), name, '-', '-', address, '-', '-', 'announced']);
  }
  for (const gone of removed ? data.removed : []) {
    const { id, name, address, zone, removedIndex, removedAt } = gone;
    const when = removedAt === null ? '' : ` ${removedAt.slice(0, 16).replace('T', ' ')}`;
    rows.push([String(id), name, 'removed', '-', address, zone ?? '-', '-', `removed @${removedIndex}${when}`]);
  }
  return renderTable(columns, rows, options);
}

/** `data` of `member show`: a member, or a voter that left. */
export type MemberDetailData = (MemberData & { readonly removed: false }) | (RemovedData & { readonly removed: true });

/** One member of a list. @throws RaftctlError E_NOT_FOUND */
export function memberDetail({ members, removed, announced }: MemberListData, id: number): MemberDetailData {
  const member = members.find((candidate) => candidate.id === id);
  if (member !== undefined) return { ...member, removed: false };
  const gone = removed.find((candidate) => candidate.id === id);
  if (gone !== undefined) return { ...gone, removed: true };
  const waiting = announced.find((candidate) => candidate.id === id);
  throw new RaftctlError('E_NOT_FOUND', `there is no member ${id}`, {
    facts:
      waiting === undefined
        ? [`members: ${members.map((candidate) => candidate.id).join(', ')}`]
        : [`a node ${id} has announced itself from ${waiting.address}`],
    hint: waiting === undefined ? 'raftctl member list' : `raftctl member add ${waiting.address}`,
  });
}

/** A member for people. */
export function memberDetailText(data: MemberDetailData): string {
  const head = [
    ['MEMBER', `${data.id}  ${data.name}`],
    ['ADDRESS', data.address],
    ['ZONE', data.zone ?? '-'],
  ] as const;
  if (data.removed) {
    const when = data.removedAt === null ? '' : `  ${data.removedAt}`;
    return factsText([...head, ['REMOVED', `@${data.removedIndex}${when}`]]);
  }
  return factsText([
    ...head,
    ['SET', data.set],
    ['ROLE', data.role],
    ['STATUS', data.status],
    ['PRIORITY', String(data.priority ?? '-')],
    ['ADDED', `@${data.addedIndex}`],
    ['INSTANCE', data.instance ?? '?'],
  ]);
}

/** `data` of `member update`. */
export interface MemberUpdateData {
  readonly id: number;
  readonly name: string;
  readonly address: string;
  readonly zone: string | null;
  readonly priority: number | null;
  /** False where it was so already. */
  readonly changed: boolean;
}

/**
 * Gives a member what the request names. A new address is looked at first: another node that answers there is refused.
 * @param accept told if nobody answers at the new address; throws if that is not accepted
 * @throws RaftctlError E_USAGE where nothing is given, E_NOT_FOUND, E_WRONG_NODE
 */
export async function updateMember(
  client: Client,
  request: UpdateMemberRequest,
  accept: (warning: Warning) => Promise<void>,
): Promise<MemberUpdateData> {
  const { id, address, name, zone, priority } = request;
  if ([address, name, zone, priority].every((value) => value === undefined)) {
    throw new RaftctlError('E_USAGE', 'nothing to change: give --address, --name, --zone or --priority', {
      hint: 'raftctl member update --help',
    });
  }
  if (address !== undefined) {
    const silent = await checkJoiners(client, [{ id, address, name: '', addedIndex: 0 }]);
    if (silent.length > 0) {
      await accept({ code: 'W_NOT_UP_YET', message: `nobody answers at ${address} yet`, nodes: [id] });
    }
  }
  const { member, changed } = await client.updateMember(request);
  if (member === undefined) throw new RaftctlError('E_NOT_FOUND', `there is no member ${id}`);
  return {
    id,
    name: member.name || `n${id}`,
    address: member.address,
    zone: member.zone ?? null,
    priority: member.priority ?? null,
    changed,
  };
}

/** `member 3  n3  10.0.0.33:7400  zone eu-west-1c  priority 10`. */
export function memberUpdateText({ id, name, address, zone, priority, changed }: MemberUpdateData): string {
  const parts = [`member ${id}`, escapeControl(name), address];
  if (zone) parts.push(`zone ${escapeControl(zone)}`);
  if (priority !== null) parts.push(`priority ${priority}`);
  if (!changed) parts.push('(it was so already)');
  return parts.join('  ');
}
