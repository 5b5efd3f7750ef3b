import { RaftctlError } from '../../base/errors.js';
import { shellWord } from '../../base/shell-word.js';
import { nodeList } from '../../base/words.js';
import type { Membership, StepMembership } from '../../clusters/membership.js';
import { escapeControl, type Style } from '../../output/style.js';
import { fitSentence, usualWidth } from '../../output/table.js';
import { isJoinerName } from '../../planning/members/single-steps/goal.js';
import { peerFlag } from './joint/change-data.js';
import {
  type DescribedMember,
  isSameText,
  type ListedMember,
  type MemberFile,
  matchMembers,
  type SpecId,
} from './member-file.js';

/** `data` of `member diff`. */
export interface MemberDiffData {
  readonly same: boolean;
  readonly differences: readonly MemberDifference[];
  /** The one command that makes the cluster match the file. Null if it matches, or if that command would refuse. */
  readonly apply: string | null;
  /** Single commands that make the cluster match the file, in order. */
  readonly commands: readonly string[];
  /** Work that no command does. */
  readonly manualSteps: readonly string[];
  /** Signs that the file is outdated, truncated or meant for another cluster. */
  readonly doubts: readonly string[];
}

interface MemberDifference {
  readonly id: SpecId;
  readonly kind: 'add' | 'remove' | 'change';
  readonly now: DescribedMember | null;
  readonly wanted: DescribedMember | null;
}

/** The side of the cluster in a comparison. */
export interface ListedCluster {
  readonly clusterId: string;
  readonly members: readonly ListedMember[];
  /** The former members that the cluster remembers. */
  readonly removed: readonly { readonly id: SpecId; readonly address: string }[];
}

export type Comparison = ReturnType<typeof compareMembers>;

/**
 * Compares the members with a file, for `member diff`, `plan` and `apply`. A joint configuration counts as its target.
 * @throws RaftctlError E_WRONG_CLUSTER; E_USAGE as `matchMembers`
 */
export function compareMembers(cluster: ListedCluster, spec: MemberFile, membership: Membership) {
  if (spec.clusterId !== undefined && !isSameText(spec.clusterId, cluster.clusterId)) {
    throw new RaftctlError('E_WRONG_CLUSTER', 'the file describes another cluster', {
      facts: [`described ${spec.clusterId}`, `this one  ${cluster.clusterId}`],
      hint: 'choose that cluster with --context or -e',
    });
  }
  const { now, wanted, joiners, entries } = matchMembers(cluster.members, spec, membership.engine);
  const ids = [...new Set([...now.keys(), ...wanted.keys()])].sort(byId);
  const differences = ids.flatMap((id) => difference(id, now.get(id) ?? null, wanted.get(id) ?? null));
  const change = changeCommands(differences, wanted, joiners);
  const isJoint = membership.engine === 'joint';
  const steps = isJoint ? jointSteps(differences, change) : singleSteps(differences, now, change, membership);
  const doubts = [
    ...differences.flatMap((one) => (isJoint ? returnDoubt(one, cluster) : idDoubt(one, entries.get(one.id)?.hasId))),
    ...omissionDoubts(differences, spec, cluster),
  ];
  return { differences, wanted, joiners, entries, doubts, ...steps };
}

/** A file that lists a removed voter is probably older than the removal. */
function returnDoubt({ id, kind }: MemberDifference, { removed }: ListedCluster): string[] {
  const gone = kind === 'add' ? removed.find((member) => member.id === id) : undefined;
  if (gone === undefined) return [];
  const remedy = `raftctl member add ${shellWord(`${id}=${gone.address}`)}`;
  return [
    `node ${id} was removed, so the file may be outdated. A new node needs an unused id. To take it back: ${remedy}`,
  ];
}

/** The cluster chooses the ids, so an id that it does not know was removed, or belongs to another cluster. */
function idDoubt({ id, now, wanted }: MemberDifference, hasId = false): string[] {
  if (!hasId || wanted === null) return [];
  const remedy = `If ${wanted.name ?? id} is a new member, delete its id from the file`;
  if (now === null)
    return [`no member has the id of ${id}, so the file may be outdated or of another cluster. ${remedy}`];
  const isOther = now.name !== wanted.name && now.address !== wanted.address;
  return isOther ? [`${wanted.name} has the id of ${now.name}, with another name and address. ${remedy}`] : [];
}

/** A file may take a member away only if it names its cluster, and if its lists are complete. */
function omissionDoubts(differences: readonly MemberDifference[], spec: MemberFile, { clusterId }: ListedCluster) {
  const doubts: string[] = [];
  const unsure = differences.filter(({ now, wanted }) => now && !wanted && !spec.isComplete[now.set]);
  if (unsure.length > 0) {
    const remedy = `If it is complete, write "learners: []" to remove ${namesOf(unsure)}`;
    doubts.push(`the file has no list of learners, so it may be truncated. ${remedy}`);
  }
  const lost = differences.filter(({ now, wanted }) => now && now.address !== wanted?.address);
  if (lost.length > 0 && spec.clusterId === undefined) {
    doubts.push(`the file names no cluster. To remove or move ${namesOf(lost)}, add "clusterId: ${clusterId}"`);
  }
  return doubts;
}

/** The present names of members that differ. */
export function namesOf(differences: readonly MemberDifference[]): string {
  return differences.map(({ id, now }) => now?.name || id).join(', ');
}

function byId(a: SpecId, b: SpecId): number {
  return String(a).localeCompare(String(b), 'en', { numeric: true });
}

/** One line for each member that differs, then the commands. */
export function memberDiffText(data: MemberDiffData, style: Style): string {
  const { same, differences, apply, commands, manualSteps, doubts } = data;
  if (same) return 'the cluster is as the file describes it';
  const lines = differences.map(({ id, kind, now, wanted }) => {
    const sign = { add: '+', remove: '-', change: '~' }[kind];
    const details = now && wanted ? changed(now, wanted) : wordsOf(wanted ?? now);
    return style.bold(`${sign} ${id}  ${escapeControl(details)}`);
  });
  const section = (title: string, items: readonly string[]) =>
    items.length === 0 ? [] : ['', title, ...items.map((item) => `  ${escapeControl(item)}`)];
  if (doubts.length > 0) {
    const sentences = doubts.map((doubt) => fitSentence(`  ${escapeControl(doubt)}`, usualWidth, '    '));
    return [...lines, '', 'the file cannot be applied as it is:', ...sentences].join('\n');
  }
  const remedy = section('to apply the differences:', apply === null ? commands : [apply]);
  return [...lines, ...remedy, ...section('by hand:', manualSteps)].join('\n');
}

/** The error for `--detailed-exitcode`. */
export function differenceError({ differences }: MemberDiffData, file: string): RaftctlError {
  const nodes = nodeList(differences.map(({ id }) => id));
  return new RaftctlError('E_DIFFERS', `the cluster differs from ${file} in ${nodes}`);
}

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
function jointSteps(differences: readonly MemberDifference[], change: readonly string[]) {
  const commands = [
    ...differences.flatMap((holder) => freeName(holder, differences)),
    ...differences.flatMap(({ id, now, wanted }) => (now && wanted ? updateCommand(id, now, wanted) : [])),
    ...change,
  ];
  return { commands, manualSteps: [] as string[] };
}

/** A member names itself. At most, `member update` gives a voter one peer URL, which no other member may have. */
function singleSteps(
  differences: readonly MemberDifference[],
  members: ReadonlyMap<SpecId, DescribedMember>,
  change: readonly string[],
  { learners, addresses, rename }: StepMembership,
) {
  const commands: string[] = [];
  const manualSteps: string[] = [];
  let canChange = true;
  for (const { id, now, wanted } of differences) {
    if (now === null && wanted !== null && !canJoin(wanted)) {
      manualSteps.push(
        `to add ${id}, give it one peer ${addresses ? 'URL' : 'address'} and a name of letters, digits, dots, hyphens or underscores`,
      );
      canChange = false;
    }
    if (now === null && wanted?.set === 'learner' && learners === undefined) {
      manualSteps.push(`${id} would not stay a learner: this cluster promotes every new member`);
      canChange = false;
    }
    if (now === null || wanted === null) continue;
    if (now.set === 'voter' && wanted.set === 'learner') {
      manualSteps.push(
        `this cluster cannot demote ${now.name}: remove it, empty its data directory, and compare again`,
      );
      canChange = false;
      continue;
    }
    const { name, address } = wanted;
    const moves = address !== null && address !== now.address;
    if ((name !== now.name && rename === undefined) || (moves && addresses === undefined)) {
      manualSteps.push(`remove ${now.name}, and add it again as ${name} at ${address}, with an empty data directory`);
      continue;
    }
    if (name !== now.name && rename) manualSteps.push(rename(String(now.name), String(name)));
    if (!moves || addresses === undefined) continue;
    const holder = [...members.values()].find((other) => other.address === address);
    if (now.set === 'learner') manualSteps.push(`remove the learner ${now.name}, and add it again at ${address}`);
    else if (address.includes(',')) manualSteps.push(addresses.commandForSeveral(String(id), address));
    else if (holder) manualSteps.push(`free ${address}, the peer URL of ${holder.name}, and compare again`);
    else {
      commands.push(...updateCommand(id, now, { ...now, address }));
      manualSteps.push(`restart ${now.name} at ${address}, before you update the next member`);
    }
  }
  return { commands: canChange ? [...commands, ...change] : commands, manualSteps };
}

function canJoin({ name, address }: DescribedMember): boolean {
  return name !== null && isJoinerName(name) && address !== null && !address.includes(',');
}

/**
 * Changes the sets, then updates the new members.
 * @param joiners from `matchMembers`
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
    return peerFlag({ id: word(id), address: next.address, zone: next.zone });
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
    .map((field) => {
      const value = String(wanted[field] ?? '');
      // A name such as `-h` would be read as a flag.
      return `--${field}${value.startsWith('-') ? '=' : ' '}${shellWord(value)}`;
    });
  return flags.length === 0 ? [] : [`raftctl member update ${id} ${flags.join(' ')}`];
}
