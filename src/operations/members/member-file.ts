import { isDialable, normalizeAddress, splitAddresses, withoutScheme } from '../../base/address.js';
import { nameProblem } from '../../base/limits.js';
import { findMember } from '../../base/member-id.js';
import type { Membership } from '../../clusters/membership.js';
import { documents } from '../../input/formats.js';
import { priorityRange, zoneProblem } from '../../input/values.js';
import { endpointAt, fieldsOf, needsQuotes, type Place, type Refuse, readYaml, textOf } from '../../input/yaml-file.js';
import { safeJson } from '../../output/json.js';
import type { MemberData, MemberListData } from './member-list.js';

/** The content of a member file, and a function to reject a part of it. */
export type MemberFile = Awaited<ReturnType<typeof readSpec>>;
/** The members that a file describes. Undefined fields are not compared. */
type MemberSpec = Pick<MemberFile, 'clusterId'> & Record<'voters' | 'learners', Omit<SpecMember, 'hasId'>[]>;
/** The fields of a present member that the comparison reads. */
export type ListedMember = Pick<MemberData, 'id' | 'name' | 'address' | 'set' | 'role' | 'zone' | 'priority'>;
/** Throws an error that names the line of a member's field. */
type RefuseField = (field: keyof SpecMember, why: string) => never;
type SpecMember = ReturnType<typeof memberOf>;

/** The id of a member. If the cluster chooses the ids, a new member goes by its name. */
export type SpecId = number | string;

/** Describes the current members. */
export function specOf({ members }: MemberListData, clusterId: string): MemberSpec {
  const inSets = (...sets: string[]) =>
    members
      .filter(({ set }) => sets.includes(set))
      .map(({ id, name, role, address, zone, priority }) => ({
        id,
        name: role === 'not started' ? undefined : name,
        address,
        zone: zone ?? undefined,
        priority: priority ?? undefined,
      }));
  return { clusterId, voters: inSets('voter', 'voter(in)'), learners: inSets('learner', 'learner(next)') };
}

/** The text of a member file. */
export async function specText({ clusterId, voters, learners }: MemberSpec): Promise<string> {
  const { Document, visit } = await import('yaml');
  const document = new Document({ apiVersion: 'raftctl/v1', kind: 'MemberSpec', clusterId, voters, learners });
  visit(document, {
    Scalar(_, scalar) {
      const text = String(scalar.value);
      if (needsQuotes(text) || safeJson(text) !== text) scalar.type = 'QUOTE_DOUBLE';
    },
  });
  // The library leaves some characters as they are that a terminal obeys. YAML has the escapes of JSON.
  return safeJson(document.toString());
}

const hint = 'for a valid file: raftctl member export';

const topFields = ['apiVersion', 'kind', 'clusterId', 'voters', 'learners'];
const memberFields = ['id', 'name', 'address', 'zone', 'priority'];
/** Far more than a cluster can have. Members are compared in pairs. */
const listedMax = 256;

/** Reads a member file. @throws RaftctlError E_USAGE with file and line */
export async function readSpec(path: string) {
  const { value, refuse } = await readYaml(path, { wanted: documents.MemberSpec, hint });
  if (value === null) refuse([], 'it is empty');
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
  // An export ends with the learners. Without their key, a file may be cut off among the voters.
  const isComplete = { voter: 'learners' in top, learner: Array.isArray(top['learners']) };
  return { clusterId: textOf(top['clusterId'], ['clusterId'], refuse), voters, learners, isComplete, refuse };
}

function membersOf(value: unknown, set: string, refuse: Refuse): SpecMember[] {
  if (value === undefined || value === null) return [];
  if (!Array.isArray(value)) return refuse([set], `${set} must be a list of members`);
  if (value.length > listedMax) refuse([set], `${set} has more than ${listedMax} members`);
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
  const idText = textOf(fields['id'], [...place, 'id'], refuse);
  const id = idText === undefined ? name : idOf(idText);
  if (id === undefined)
    return refuse([...place, 'id'], 'a member needs an id, or a name if the cluster chooses the ids');
  const { min, max } = priorityRange;
  const priorityText = textOf(fields['priority'], [...place, 'priority'], refuse);
  const priority = priorityText === undefined ? undefined : wholeNumberOf(priorityText);
  if (priority !== undefined && !(priority >= min && priority <= max))
    return refuse([...place, 'priority'], `a priority is a whole number from ${min} to ${max}`);
  return {
    id,
    hasId: idText !== undefined,
    name,
    address: address
      ?.split(/,(?=https?:)/)
      .map((url) => endpointAt(url, [...place, 'address'], refuse))
      .join(','),
    zone: textOf(fields['zone'], [...place, 'zone'], refuse),
    priority,
  };
}

/** Only the cluster can tell whether a text is an id, and whether a long run of digits is hexadecimal. */
function idOf(text: string): SpecId {
  return /^[1-9]\d{0,8}$/.test(text) ? Number(text) : text;
}

/** NaN unless the text is a safe integer in decimal. */
function wholeNumberOf(text: string): number {
  return /^[+-]?\d+$/.test(text) && Number.isSafeInteger(Number(text)) ? Number(text) : Number.NaN;
}

/** The fields of a member that are compared. */
export interface DescribedMember {
  readonly set: 'voter' | 'learner';
  readonly name: string | null;
  readonly address: string | null;
  readonly zone: string | null;
  readonly priority: number | null;
}

/**
 * The members of the cluster (`now`) and of the file (`wanted`), by id. A joint configuration counts as its target.
 * A member may have no name until it starts. `joiners` has the names that the file gives to such members.
 * `entries` has only the fields that the file gives.
 * @throws RaftctlError E_USAGE with file and line, for a duplicate member or an invalid new value
 */
export function matchMembers(members: readonly ListedMember[], file: MemberFile, engine: Membership['engine']) {
  const staying = members.filter(({ set }) => set !== 'voter(out)');
  const now = new Map(staying.map((member) => [member.id, describedNow(member)]));
  const normalize = engine === 'joint' ? withOwnId : withListedId;
  const entries = (['voter', 'learner'] as const).flatMap((set) =>
    file[`${set}s`].map((listed, place) => {
      const refuse: RefuseField = (field, why) => file.refuse([`${set}s`, place, field], why);
      return { set, listed, member: normalize(listed, refuse, members), refuse };
    }),
  );
  const wanted = new Map<SpecId, DescribedMember>();
  const joiners = new Map<SpecId, string>();
  for (const { set, listed, member, refuse } of entries) {
    const known = now.get(member.id);
    if (wanted.has(member.id)) refuse('id', `member ${known?.name ?? member.id} is listed twice, by id or by name`);
    wanted.set(member.id, describedIn(set, member, known));
    if (listed.name !== undefined && member.name === undefined) joiners.set(member.id, listed.name);
  }
  for (const { member, refuse } of entries) checkNewValues(member.id, now, wanted, refuse);
  return { now, wanted, joiners, entries: new Map(entries.map(({ member }) => [member.id, member])) };
}

/** The operator chooses the ids. */
function withOwnId(member: SpecMember, refuse: RefuseField): SpecMember {
  const { name, address } = member;
  const id = typeof member.id === 'string' && member.id !== name ? wholeNumberOf(member.id) : member.id;
  if (typeof id === 'string' || !(id >= 1)) refuse('id', `member ${member.id} needs an id: a number from 1 to 2^53-1`);
  if (address?.includes(',')) refuse('address', 'a member has only one address');
  return { ...member, id, address: address && normalizeAddress(address) };
}

/** The cluster chooses the ids, and keeps only a name and peer addresses. */
function withListedId(listed: SpecMember, refuse: RefuseField, members: readonly ListedMember[]): SpecMember {
  const { name, zone, priority } = listed;
  if (zone !== undefined || priority !== undefined)
    refuse(zone === undefined ? 'priority' : 'zone', 'this cluster has no zones or priorities');
  const hasUrls = members.some((other) => other.address.includes('://'));
  if (hasUrls && listed.address?.includes('://') === false)
    refuse('address', 'in this cluster, an address is a peer URL that begins with http:// or https://');
  const [id, address] = [String(listed.id), hasUrls ? listed.address : listed.address && withoutScheme(listed.address)];
  const member = { ...listed, address };
  // A member that was replaced has a new id. One that has not started has no name.
  const alike = members.filter((other) =>
    other.role === 'not started' ? isSameText(other.address, address) : other.name === name,
  );
  const ids = members.map((other) => ({ ...other, name: '' }));
  const byId = listed.hasId ? findMember(id, ids) : undefined;
  if (byId === undefined && alike.length > 1) refuse('name', `${alike.length} members have this name: give the id`);
  const known = byId ?? alike[0];
  if (known === undefined) {
    const twin = members.find((other) => isSameText(other.name, name));
    if (twin !== undefined) refuse('name', `${name} differs from the member ${twin.name} only in letter case`);
    return { ...member, id: name ?? id };
  }
  return { ...member, id: known.id, name: known.role === 'not started' ? undefined : name };
}

/** Letter case has no meaning in host names and in hexadecimal ids. */
export function isSameText(text: string | null | undefined, other: string | undefined): boolean {
  return other !== undefined && text?.toLowerCase() === other.toLowerCase();
}

function describedNow({ set, name, address, zone, priority }: ListedMember): DescribedMember {
  const votes = set === 'voter' || set === 'voter(in)';
  return { set: votes ? 'voter' : 'learner', name, address, zone, priority };
}

/** Fields that the file omits keep their current value. An empty zone means no zone. */
function describedIn(set: DescribedMember['set'], member: SpecMember, known?: DescribedMember): DescribedMember {
  return {
    set,
    name: member.name ?? known?.name ?? null,
    address: (isSameText(known?.address, member.address) ? undefined : member.address) ?? known?.address ?? null,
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
    if (field === 'zone') continue;
    for (const [otherId, other] of wanted) {
      if (otherId === id || other[field] !== value) continue;
      const holder = field === 'name' ? otherId : other.name || otherId;
      refuse(field, `member ${holder} has the same ${field}`);
    }
  }
}

const valueProblems = {
  name: (name: string) => (name === '' ? 'must not be empty' : nameProblem(name)),
  address: (urls: string) =>
    splitAddresses(urls).map(normalizeAddress).every(isDialable)
      ? undefined
      : 'must be one that other members can dial',
  zone: zoneProblem,
};
