import { isDialable, normalizeAddress } from '../../base/address.js';
import { RaftctlError } from '../../base/errors.js';
import { nameProblem } from '../../base/limits.js';
import { isWideId, shownId } from '../../base/wide-ids.js';
import { nodeList } from '../../base/words.js';
import { priorityRange, zoneProblem } from '../command/flag-values.js';
import { endpointAt, fieldsOf, type Place, type Refuse, readYaml, textOf } from '../files/yaml-file.js';
import { shellWord } from '../terminal/shell.js';
import { escapeControl, type Style } from '../terminal/style.js';
import type { MemberData, MemberListData } from './members.js';

type MemberFile = Awaited<ReturnType<typeof readSpec>>;
/** The content of a member file. Undefined fields are not compared. */
type MemberSpec = Omit<MemberFile, 'refuse'>;
/** Throws an error that names the line of a member's field. */
type RefuseField = (field: keyof SpecMember, why: string) => never;
type SpecMember = ReturnType<typeof memberOf>;

/** A number, or for etcd a hexadecimal id. etcd chooses the ids itself, so a new member goes by its name. */
type SpecId = number | string;

/** Describes the current members. */
export function specOf({ members }: MemberListData, clusterId: string): MemberSpec {
  const inSets = (...sets: string[]) =>
    members
      .filter(({ set }) => sets.includes(set))
      .map(({ id, name, role, address, zone, priority }) => ({
        id: shownId(id),
        name: role === 'not started' ? undefined : name,
        address,
        zone: zone ?? undefined,
        priority: priority ?? undefined,
      }));
  return { clusterId, voters: inSets('voter', 'voter(in)'), learners: inSets('learner', 'learner(next)') };
}

/** The text of a member file. */
export async function specText({ clusterId, voters, learners }: MemberSpec): Promise<string> {
  const { stringify } = await import('yaml');
  return stringify({ apiVersion: 'raftctl/v1', kind: 'MemberSpec', clusterId, voters, learners });
}

const hint = 'for a valid file: raftctl member export';

const topFields = ['apiVersion', 'kind', 'clusterId', 'voters', 'learners'];
const memberFields = ['id', 'name', 'address', 'zone', 'priority'];

/** Reads a member file. @throws RaftctlError E_USAGE with file and line */
export async function readSpec(path: string) {
  const { value, refuse } = await readYaml(path, { hint });
  const top = fieldsOf(value, topFields, [], refuse);
  if (top['kind'] !== 'MemberSpec') refuse(['kind'], 'it must say "kind: MemberSpec"');
  if (top['apiVersion'] !== 'raftctl/v1') refuse(['apiVersion'], 'it must say "apiVersion: raftctl/v1"');
  const voters = membersOf(top['voters'], 'voters', refuse);
  const learners = membersOf(top['learners'], 'learners', refuse);
  if (voters.length === 0) refuse(['voters'], 'a cluster needs at least one voter');
  const ids = new Set(voters.map(({ id }) => id));
  for (const [place, { id }] of learners.entries()) {
    if (ids.has(id)) refuse(['learners', place], `node ${id} is a voter already`);
  }
  return { clusterId: textOf(top['clusterId'], ['clusterId'], refuse), voters, learners, refuse };
}

function membersOf(value: unknown, set: string, refuse: Refuse): SpecMember[] {
  if (value === undefined || value === null) return [];
  if (!Array.isArray(value)) return refuse([set], `${set} must be a list of members`);
  const members = value.map((item, place) => memberOf(item, [set, place], refuse));
  for (const [place, { id }] of members.entries()) {
    const first = members.findIndex((member) => member.id === id);
    if (first !== place) refuse([set, place], `node ${id} is listed twice`);
  }
  return members;
}

function memberOf(value: unknown, place: Place, refuse: Refuse) {
  const fields = fieldsOf(value, memberFields, place, refuse);
  const name = textOf(fields['name'], [...place, 'name'], refuse);
  const address = textOf(fields['address'], [...place, 'address'], refuse);
  const { id = address?.includes('://') ? name : undefined, priority } = fields;
  if (!(isWhole(id) && id >= 1) && !(typeof id === 'string' && (isWideId(id) || fields['id'] === undefined)))
    return refuse([...place, 'id'], 'a member needs an id: a number from 1 to 2^53-1');
  const { min, max } = priorityRange;
  if (priority !== undefined && !(isWhole(priority) && priority >= min && priority <= max))
    return refuse([...place, 'priority'], `a priority is a whole number from ${min} to ${max}`);
  return {
    id,
    name,
    address: address
      ?.split(/,(?=https?:)/)
      .map((url) => endpointAt(url, [...place, 'address'], refuse))
      .join(','),
    zone: textOf(fields['zone'], [...place, 'zone'], refuse),
    priority,
  };
}

function isWhole(value: unknown): value is number {
  return Number.isSafeInteger(value);
}

/** `data` of `member diff`. */
export interface MemberDiffData {
  readonly same: boolean;
  readonly differences: readonly MemberDifference[];
  /** Commands that make the cluster match the file, in order. */
  readonly commands: readonly string[];
  /** Work that no command does. Only etcd has any. */
  readonly manualSteps: readonly string[];
}

interface MemberDifference {
  readonly id: SpecId;
  readonly kind: 'add' | 'remove' | 'change';
  readonly now: DescribedMember | null;
  readonly wanted: DescribedMember | null;
}

interface DescribedMember {
  readonly set: 'voter' | 'learner';
  readonly name: string | null;
  readonly address: string | null;
  readonly zone: string | null;
  readonly priority: number | null;
}

/**
 * Compares the members with a file. A joint configuration counts as its target.
 * @throws RaftctlError E_WRONG_CLUSTER; E_USAGE with file and line if the cluster would refuse a new value
 */
export function diffMembers(list: MemberListData, spec: MemberFile, clusterId: string): MemberDiffData {
  if (spec.clusterId !== undefined && spec.clusterId !== clusterId) {
    throw new RaftctlError('E_WRONG_CLUSTER', 'the file describes another cluster', {
      facts: [`described ${spec.clusterId}`, `this one  ${clusterId}`],
    });
  }
  const staying = list.members.filter(({ set }) => set !== 'voter(out)');
  const now = new Map(staying.map((member) => [shownId(member.id), describedNow(member)]));
  const entries = (['voter', 'learner'] as const).flatMap((set) =>
    spec[`${set}s`].map((listed, place) => {
      const refuse: RefuseField = (field, why) => spec.refuse([`${set}s`, place, field], why);
      return { set, listed, member: fitted(listed, list.members, refuse), refuse };
    }),
  );
  const wanted = new Map(entries.map(({ set, member }) => [member.id, describedIn(set, member, now.get(member.id))]));
  const joiners = new Map<SpecId, string>();
  for (const { listed, member, refuse } of entries) {
    checkNewValues(member.id, now, wanted, refuse);
    if (listed.name !== undefined && member.name === undefined) joiners.set(member.id, listed.name);
  }
  const ids = [...new Set([...now.keys(), ...wanted.keys()])].sort(byId);
  const differences = ids.flatMap((id) => difference(id, now.get(id) ?? null, wanted.get(id) ?? null));
  const change = changeCommands(differences, wanted, joiners);
  const steps = isEtcd(list.members) ? etcdSteps(differences, now, change) : ownSteps(differences, change);
  return { same: differences.length === 0, differences, ...steps };
}

function isEtcd(members: readonly MemberData[]): boolean {
  return members.some(({ clientUrls }) => clientUrls);
}

function byId(a: SpecId, b: SpecId): number {
  return String(a).localeCompare(String(b), 'en', { numeric: true });
}

/** A member of the file in the terms of the cluster. */
function fitted(member: SpecMember, members: readonly MemberData[], refuse: RefuseField): SpecMember {
  const { id, name, address, zone, priority } = member;
  if (!isEtcd(members)) {
    if (typeof id === 'string') refuse('id', `member ${id} needs an id: a number from 1 to 2^53-1`);
    return { ...member, address: address && normalizeAddress(address) };
  }
  // A member that was replaced has a new id. One that has not started has no name.
  const known =
    members.find((other) => shownId(other.id) === id) ??
    members.find((other) => (other.role === 'not started' ? other.address === address : other.name === name));
  if (zone !== undefined || priority !== undefined)
    refuse(zone === undefined ? 'priority' : 'zone', 'etcd has no zones or priorities');
  if (known === undefined) return { ...member, id: name ?? id };
  return { ...member, id: shownId(known.id), name: known.role === 'not started' ? undefined : name };
}

/** One line for each member that differs, then the commands. */
export function memberDiffText({ same, differences, commands, manualSteps }: MemberDiffData, style: Style): string {
  if (same) return 'the cluster is as the file describes it';
  const lines = differences.map(({ id, kind, now, wanted }) => {
    const sign = { add: '+', remove: '-', change: '~' }[kind];
    const details = now && wanted ? changed(now, wanted) : wordsOf(wanted ?? now);
    return style.bold(`${sign} ${id}  ${escapeControl(details)}`);
  });
  const section = (title: string, items: readonly string[]) =>
    items.length === 0 ? [] : ['', title, ...items.map((item) => `  ${escapeControl(item)}`)];
  return [...lines, ...section('to apply the differences:', commands), ...section('by hand:', manualSteps)].join('\n');
}

/** The error for `--detailed-exitcode`. */
export function differenceError({ differences }: MemberDiffData, file: string): RaftctlError {
  const nodes = nodeList(differences.map(({ id }) => id));
  return new RaftctlError('E_DIFFERS', `the cluster differs from ${file} in ${nodes}`);
}

function describedNow({ set, name, address, zone, priority }: MemberData): DescribedMember {
  const votes = set === 'voter' || set === 'voter(in)';
  return { set: votes ? 'voter' : 'learner', name, address, zone, priority };
}

/** Fields that the file omits keep their current value. An empty zone means no zone. */
function describedIn(set: DescribedMember['set'], member: SpecMember, known?: DescribedMember): DescribedMember {
  return {
    set,
    name: member.name ?? known?.name ?? null,
    address: member.address ?? known?.address ?? null,
    zone: (member.zone ?? known?.zone) || null,
    priority: member.priority ?? known?.priority ?? null,
  };
}

/** Refuses values that a suggested command would fail on. A value that the member already has is always valid. */
function checkNewValues(
  id: SpecId,
  now: ReadonlyMap<SpecId, DescribedMember>,
  wanted: ReadonlyMap<SpecId, DescribedMember>,
  refuse: RefuseField,
): void {
  for (const field of ['name', 'address', 'zone'] as const) {
    const value = wanted.get(id)?.[field] ?? null;
    if (value === null || value === now.get(id)?.[field]) continue;
    const problem = valueProblems[field](value);
    if (problem !== undefined) refuse(field, `the ${field} ${problem}`);
    const [holder] = [...wanted].find(([other, member]) => other !== id && member[field] === value) ?? [];
    if (holder !== undefined && field !== 'zone') refuse(field, `node ${holder} has the same ${field}`);
  }
}

const valueProblems = {
  name: (name: string) => (name === '' ? 'must not be empty' : nameProblem(name)),
  address: (address: string) =>
    address.includes('://') || isDialable(address) ? undefined : 'must be HOST:PORT that other members can dial',
  zone: zoneProblem,
};

function difference(id: SpecId, now: DescribedMember | null, wanted: DescribedMember | null): MemberDifference[] {
  if (now === null) return [{ id, kind: 'add', now, wanted }];
  if (wanted === null) return [{ id, kind: 'remove', now, wanted }];
  return changedFields(now, wanted).length === 0 ? [] : [{ id, kind: 'change', now, wanted }];
}

const fields = ['set', 'name', 'address', 'zone', 'priority'] as const;

function changedFields(now: DescribedMember, wanted: DescribedMember): (typeof fields)[number][] {
  return fields.filter((field) => now[field] !== wanted[field]);
}

function changed(now: DescribedMember, wanted: DescribedMember): string {
  return changedFields(now, wanted)
    .map((field) => `${field === 'set' ? '' : `${field} `}${now[field] ?? '-'} -> ${wanted[field] ?? '-'}`)
    .join(', ');
}

function wordsOf(member: DescribedMember | null): string {
  if (member === null) return '';
  const { set, name, address, zone } = member;
  return [set, name, address, zone === null ? null : `zone ${zone}`].filter((word) => word !== null).join('  ');
}

/** The updates of the members that stay, and then the `change` of the sets. */
function ownSteps(differences: readonly MemberDifference[], change: readonly string[]) {
  const commands = [
    ...differences.flatMap((holder) => freeName(holder, differences)),
    ...differences.flatMap(({ id, now, wanted }) => (now && wanted ? updateCommand(id, now, wanted) : [])),
    ...change,
  ];
  return { commands, manualSteps: [] };
}

/** etcd takes its name from a flag. `member update` gives a voter one peer URL, which no other member may have. */
function etcdSteps(
  differences: readonly MemberDifference[],
  members: ReadonlyMap<SpecId, DescribedMember>,
  change: readonly string[],
) {
  const commands: string[] = [];
  const manualSteps: string[] = [];
  let canChange = true;
  for (const { id, now, wanted } of differences) {
    if (now === null || wanted === null) continue;
    if (now.set === 'voter' && wanted.set === 'learner') {
      manualSteps.push(`etcd cannot demote ${now.name}: remove it, empty its data directory, and compare again`);
      canChange = false;
      continue;
    }
    const { name, address } = wanted;
    if (name !== now.name) manualSteps.push(`restart ${now.name} with --name ${name}`);
    if (address === null || address === now.address) continue;
    const holder = [...members.values()].find((other) => other.address === address);
    if (now.set === 'learner') manualSteps.push(`remove the learner ${now.name}, and add it again at ${address}`);
    else if (address.includes(',')) manualSteps.push(`etcdctl member update ${id} --peer-urls ${shellWord(address)}`);
    else if (holder) manualSteps.push(`free ${address}, the peer URL of ${holder.name}, and compare again`);
    else {
      commands.push(...updateCommand(id, now, { ...now, address }));
      manualSteps.push(`restart ${now.name} at ${address}, before you update the next member`);
    }
  }
  return { commands: canChange ? [...commands, ...change] : commands, manualSteps };
}

/**
 * Changes the sets, then updates the new members.
 * @param joiners the names in the file of etcd members that were added, but have not started
 */
function changeCommands(
  differences: readonly MemberDifference[],
  wanted: ReadonlyMap<SpecId, DescribedMember>,
  joiners: ReadonlyMap<SpecId, string>,
): string[] {
  if (differences.every(({ now, wanted: next }) => now?.set === next?.set)) return [];
  // Only a member that differs gets a `--peer`, which its name needs.
  const word = (id: SpecId) => (differences.some((other) => other.id === id) && joiners.get(id)) || id;
  const ids = (set: string) => [...wanted].flatMap(([id, member]) => (member.set === set ? word(id) : [])).sort(byId);
  const peers = differences.flatMap(({ id, kind, wanted: next }) => {
    if ((kind !== 'add' && !joiners.has(id)) || !next?.address) return [];
    // The plan needs the zone to check the placement, and to choose the next leader.
    const place = next.zone ? `${next.address}@${next.zone}` : next.address;
    return `--peer ${shellWord(`${word(id)}=${place}`)}`;
  });
  const sets = `--voters ${shellWord(ids('voter').join(','))} --learners ${shellWord(ids('learner').join(',') || 'none')}`;
  return [['raftctl member change', sets, ...peers].join(' '), ...newcomers(differences)];
}

/** Names are unique, so a member gives up its name before another one takes it. */
function freeName({ id, now }: MemberDifference, differences: readonly MemberDifference[]): string[] {
  const isTaken = differences.some((other) => other.id !== id && other.now && other.wanted?.name === now?.name);
  return now && isTaken ? updateCommand(id, now, { ...now, name: `renaming-${id}` }) : [];
}

/** The suggested `member change` sets only the address and zone of a new member. */
function newcomers(differences: readonly MemberDifference[]): string[] {
  return differences.flatMap(({ id, kind, wanted }) => {
    if (kind !== 'add' || wanted === null || typeof id === 'string') return [];
    const added = { ...wanted, name: null, zone: wanted.address ? wanted.zone : null, priority: null };
    return updateCommand(id, added, wanted);
  });
}

function updateCommand(id: SpecId, now: DescribedMember, wanted: DescribedMember): string[] {
  const flags = changedFields(now, wanted)
    .filter((field) => field !== 'set')
    .map((field) => `--${field} ${shellWord(String(wanted[field] ?? ''))}`);
  return flags.length === 0 ? [] : [`raftctl member update ${id} ${flags.join(' ')}`];
}
