import { RaftctlError } from '../../base/errors.js';
import { shellWord } from '../../base/shell-word.js';
import { nodeList } from '../../base/words.js';
import type { Membership, StepMembership } from '../../clusters/membership.js';
import { isJoinerName } from '../../planning/members/single-steps/goal.js';
import type { MemberListData } from '../status/member-list.js';
import { escapeControl, type Style } from '../terminal/style.js';
import { peerFlag } from './joint/change-data.js';
import { type DescribedMember, type MemberFile, matchMembers, type SpecId } from './member-file.js';

/** `data` of `member diff`. */
export interface MemberDiffData {
  readonly same: boolean;
  readonly differences: readonly MemberDifference[];
  /** Commands that make the cluster match the file, in order. */
  readonly commands: readonly string[];
  /** Work that no command does. */
  readonly manualSteps: readonly string[];
}

interface MemberDifference {
  readonly id: SpecId;
  readonly kind: 'add' | 'remove' | 'change';
  readonly now: DescribedMember | null;
  readonly wanted: DescribedMember | null;
}

/**
 * Compares the members with a file. A joint configuration counts as its target.
 * @throws RaftctlError E_WRONG_CLUSTER; E_USAGE as `matchMembers`
 */
export function diffMembers(
  list: MemberListData,
  spec: MemberFile,
  clusterId: string,
  membership: Membership,
): MemberDiffData {
  if (spec.clusterId !== undefined && spec.clusterId !== clusterId) {
    throw new RaftctlError('E_WRONG_CLUSTER', 'the file describes another cluster', {
      facts: [`described ${spec.clusterId}`, `this one  ${clusterId}`],
    });
  }
  const { now, wanted, joiners } = matchMembers(list.members, spec, membership.engine);
  const ids = [...new Set([...now.keys(), ...wanted.keys()])].sort(byId);
  const differences = ids.flatMap((id) => difference(id, now.get(id) ?? null, wanted.get(id) ?? null));
  const change = changeCommands(differences, wanted, joiners);
  const steps =
    membership.engine === 'joint' ? jointSteps(differences, change) : singleSteps(differences, now, change, membership);
  return { same: differences.length === 0, differences, ...steps };
}

function byId(a: SpecId, b: SpecId): number {
  return String(a).localeCompare(String(b), 'en', { numeric: true });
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
  return { commands, manualSteps: [] };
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
