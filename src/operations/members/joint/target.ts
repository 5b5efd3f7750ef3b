import { RaftctlError } from '../../../base/errors.js';
import type { ChangeRecord, Client, ListMembersResponse, Member } from '../../../client/index.js';
import { listChanges, listMembers } from '../../../client/member-changes.js';
import { phaseNames, resultNames } from '../../../client/wire-names.js';
import {
  addressConflict,
  differingOptions,
  sameSets,
  settledSets,
  type TargetSets,
  wantedSets,
} from '../../../planning/members/index.js';
import { peerFlag } from './change-data.js';
import { type ChangeTarget, type JointOptions, toRequest } from './request.js';

/**
 * Derives a target from the current members, in a way that is safe to repeat. If `make` gives the target of the newest
 * change when applied to that change's old members, the command is a repeat. It then follows that change, or
 * finishes what it left undone.
 */
export function targetFrom(
  current: ListMembersResponse,
  newest: ChangeRecord | undefined,
  make: (members: ListMembersResponse) => ChangeTarget,
): ChangeTarget {
  const [from, to] = [newest?.from, newest?.to];
  if (newest === undefined || from === undefined || to === undefined) return make(current);
  const isNewest = current.configIndex >= newest.fromIndex && current.configIndex <= newest.configIndex;
  const isRunning = resultNames[newest.result] === 'running';
  if (!isRunning && !isNewest) return make(current);
  const sets = settledSets(from);
  const members = newest.members.filter(({ id }) => sets.voters.includes(id) || sets.learners.includes(id));
  try {
    const target = make({ ...current, confState: from, configIndex: newest.fromIndex, members });
    const isElsewhere = ({ id, address }: Member) =>
      current.members.some((it) => it.id === id && it.address !== address);
    // Only the repeat of a failed change may correct the address of its new node.
    const movesMember = resultNames[newest.result] === 'done' && target.peers?.some(isElsewhere);
    if (!movesMember && sameSets(wantedSets(sets, target), settledSets(to))) {
      return isRunning ? target : { ...target, ifConfigIndex: current.configIndex };
    }
  } catch (thrown) {
    if (!(thrown instanceof RaftctlError)) throw thrown;
  }
  return make(current);
}

/** Turns learners into voters. @throws RaftctlError E_NOT_FOUND */
export function promotion(current: ListMembersResponse, ids: readonly number[]): ChangeTarget {
  requireMembers(current, ids);
  const voters = [...new Set([...votersOf(current), ...ids])];
  return { voters: { ids: voters }, learners: undefined, ifConfigIndex: current.configIndex };
}

/** Removes members. @throws RaftctlError E_NOT_FOUND, or E_USAGE if no voter would be left */
export function removal(current: ListMembersResponse, ids: readonly number[], ignoreMissing = false): ChangeTarget {
  if (!ignoreMissing) requireMembers(current, ids);
  const learners = { ids: learnersOf(current).filter((id) => !ids.includes(id)) };
  return { voters: remaining(current, ids), learners, ifConfigIndex: current.configIndex };
}

/** Turns voters into learners. @throws RaftctlError E_NOT_FOUND, or E_USAGE if no voter would be left */
export function demotion(current: ListMembersResponse, ids: readonly number[]): ChangeTarget {
  requireMembers(current, ids);
  const learners = { ids: [...new Set([...learnersOf(current), ...ids])] };
  return { voters: remaining(current, ids), learners, ifConfigIndex: current.configIndex };
}

/** Adds a member. @throws RaftctlError E_CONFLICT if the id has another address, or if this would demote a voter */
export function addition(current: ListMembersResponse, member: Member, asVoter: boolean): ChangeTarget {
  const known = current.members.find(({ id }) => id === member.id);
  if (known !== undefined && known.address !== member.address) throw addressConflict(known, member.address);
  if (!asVoter && votersOf(current).includes(member.id)) {
    throw new RaftctlError('E_CONFLICT', `node ${member.id} at ${member.address} is a voter already`, {
      hint: `to make it a learner: raftctl member demote ${member.id}`,
    });
  }
  const more = (set: readonly number[]) => ({ ids: [...new Set([...set, member.id])] });
  const sets = asVoter
    ? { voters: more(votersOf(current)), learners: undefined }
    : { voters: undefined, learners: more(learnersOf(current)) };
  return { ...sets, peers: [member], ifConfigIndex: current.configIndex };
}

/**
 * Replaces a member with a new node or a learner. With `keepOld`, the old member stays as a learner.
 * @throws RaftctlError E_NOT_FOUND if the old node is not a member, E_CONFLICT if the new node is a voter,
 * E_CHANGE_RUNNING if the old node is already leaving the voters
 */
export function replacement(current: ListMembersResponse, old: number, member: Member, keepOld: boolean): ChangeTarget {
  requireMembers(current, [old]);
  if (member.id === old) {
    throw new RaftctlError('E_CONFLICT', `node ${old} is itself at ${member.address}, and cannot replace itself`, {
      hint: 'start a node under a new id, and name its address: raftctl node start --help',
    });
  }
  if (votersOf(current).includes(member.id)) {
    throw new RaftctlError('E_CONFLICT', `node ${member.id} is a voter already: it cannot take the place of ${old}`, {
      hint: `raftctl member remove ${old}`,
    });
  }
  if (![...votersOf(current), ...learnersOf(current)].includes(old)) {
    throw new RaftctlError('E_CHANGE_RUNNING', `node ${old} is an outgoing voter of a joint configuration`, {
      hint: 'raftctl member change status',
    });
  }
  const swapped = (set: readonly number[]) => set.map((id) => (id === old ? member.id : id));
  const learners = swapped(learnersOf(current).filter((id) => id !== member.id));
  return {
    voters: { ids: swapped(votersOf(current)) },
    learners: { ids: keepOld ? [...learners, old] : learners },
    peers: [member],
    ifConfigIndex: current.configIndex,
  };
}

function remaining(current: ListMembersResponse, gone: readonly number[]): { ids: number[] } {
  const ids = votersOf(current).filter((id) => !gone.includes(id));
  if (ids.length > 0) return { ids };
  throw new RaftctlError('E_USAGE', 'no voter would be left: a cluster needs at least one', {
    facts: [`voters: ${votersOf(current).join(', ')}`],
  });
}

function requireMembers({ members, removed }: ListMembersResponse, ids: readonly number[]): void {
  const stranger = ids.find((id) => !members.some((member) => member.id === id));
  if (stranger === undefined) return;
  const gone = removed.find(({ member }) => member?.id === stranger);
  throw new RaftctlError('E_NOT_FOUND', `node ${stranger} is not a member`, {
    facts: [
      ...(gone === undefined ? [] : [`it left with the change at index ${gone.removedIndex}`]),
      `members: ${members.map(({ id }) => id).join(', ')}`,
    ],
    hint: 'raftctl member list',
  });
}

function votersOf({ confState }: ListMembersResponse): readonly number[] {
  return confState?.voters ?? [];
}

function learnersOf({ confState }: ListMembersResponse): readonly number[] {
  return confState?.learners ?? [];
}

/** `--voters 1,2 --learners none --peer 2=10.0.0.2:7400`. */
export function asFlags({ voters, learners }: TargetSets, peers: readonly Member[] = []): string {
  return [`--voters ${voters.join()} --learners ${learners.join() || 'none'}`, ...peers.map(peerFlag)].join(' ');
}

/**
 * The waiting change that `member promote` releases, if there is one.
 * @throws RaftctlError E_CONFLICT if it promotes a different set, or if it contradicts the flags
 */
export async function waitingChange(client: Client, ids: readonly number[], flags: JointOptions) {
  // A command that asks to wait may be a repeat of the one that began the change.
  if ((flags['promote-when']?.when ?? 'ready') !== 'ready') return undefined;
  const [newest] = await listChanges(client.context, 1);
  if (newest === undefined || resultNames[newest.result] !== 'running') return undefined;
  if (phaseNames[newest.phase] !== 'ready' && newest.promotionRequested !== true) return undefined;
  const { voters } = settledSets(newest.from);
  const newVoters = settledSets(newest.to).voters.filter((id) => !voters.includes(id));
  if (!newVoters.some((id) => ids.includes(id))) return undefined;
  if (newVoters.length !== ids.length || !newVoters.every((id) => ids.includes(id))) {
    const hint = `raftctl member promote ${newVoters.join(' ')}`;
    throw new RaftctlError('E_CONFLICT', `change ${newest.id} promotes ${newVoters.join(', ')}, all at once`, { hint });
  }
  requireSameOptions(newest, flags);
  const wantedIndex = flags['if-config-index'];
  if (wantedIndex === undefined) return newest;
  const { configIndex } = await listMembers(client.context);
  if (wantedIndex !== configIndex) {
    const message = `the configuration is that of index ${configIndex}, not ${wantedIndex}`;
    throw new RaftctlError('E_CONFLICT', message, { hint: 'raftctl member list' });
  }
  return newest;
}

/** For a command that continues a change. @throws RaftctlError E_CONFLICT if the change would ignore a flag */
export function requireSameOptions(record: ChangeRecord, flags: JointOptions): void {
  const differing = differingOptions(record, toRequest({ voters: undefined, learners: undefined }, flags));
  if ((flags['request-id'] ?? record.id) !== record.id) differing.push('--request-id');
  if (differing.length === 0) return;
  throw new RaftctlError('E_CONFLICT', `change ${record.id} keeps the options that it began with`, {
    hint: `run the command without ${differing.join(' and ')}`,
  });
}
