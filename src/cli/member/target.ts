import { Flags } from '@oclif/core';
import { RaftctlError } from '../../base/errors.js';
import type { ChangeRecord, Client, ListMembersResponse, Member } from '../../client/index.js';
import { sameSets, settledSets, wantedSets } from '../../membership/index.js';
import type { JoinerAddress, MemberAddress } from '../command/flag-values.js';
import { idFlag, idSetFlag, joinerFlag, memberAddressFlag } from '../command/flags.js';
import { phaseNames, resultNames } from '../command/wire-names.js';
import { type SetsData, toSets } from './change-data.js';
import type { ChangeTarget } from './change-flags.js';
import { resolveJoiner } from './joiner.js';

/** Sets as they are given on the command line; undefined keeps what is there. */
export interface GivenSets {
  readonly voters: readonly number[] | undefined;
  readonly learners: readonly number[] | undefined;
  readonly peers: readonly MemberAddress[];
}

/** The target that given sets mean. @throws RaftctlError E_USAGE where they cannot be meant */
export function targetOf({ voters, learners, peers }: GivenSets): ChangeTarget {
  if (voters === undefined && learners === undefined) {
    throw new RaftctlError('E_USAGE', 'no target: give --voters, --learners or both', {
      hint: 'raftctl member change --help',
    });
  }
  if (voters?.length === 0) throw new RaftctlError('E_USAGE', '--voters none: a cluster needs at least one voter');
  const both = voters?.filter((id) => learners?.includes(id)) ?? [];
  if (both.length > 0) {
    throw new RaftctlError('E_USAGE', `node ${both.join(',')} stands in both --voters and --learners`);
  }
  const twice = peers.find(({ id }, place) => peers.findIndex((peer) => peer.id === id) !== place);
  if (twice !== undefined) throw new RaftctlError('E_USAGE', `--peer names node ${twice.id} twice`);
  return {
    voters: voters && { ids: [...voters] },
    learners: learners && { ids: [...learners] },
    peers: peers.map(({ id, address }) => ({ id, name: '', address, addedIndex: 0 })),
  };
}

/**
 * The target of a command that names members one by one. If the newest change has this very target, the command was given before, here or elsewhere, and
 * means the members that the change began with: it follows the change while that runs, ends as it did, or takes up what it has left undone.
 * @param make the target from the members that are there
 * @throws RaftctlError as `make`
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
    if (sameSets(wantedSets(sets, target), settledSets(to))) {
      const hasFailed = !isRunning && resultNames[newest.result] !== 'done';
      return hasFailed ? { ...target, ifConfigIndex: current.configIndex } : target;
    }
  } catch (thrown) {
    if (!(thrown instanceof RaftctlError)) throw thrown;
  }
  return make(current);
}

/** The target that makes voters of learners. @throws RaftctlError E_NOT_FOUND for an id that is no member */
export function promotion(current: ListMembersResponse, ids: readonly number[]): ChangeTarget {
  requireMembers(current, ids);
  const voters = [...new Set([...votersOf(current), ...ids])];
  return { voters: { ids: voters }, learners: undefined, ifConfigIndex: current.configIndex };
}

/**
 * The target without some members.
 * @throws RaftctlError E_NOT_FOUND for an id that is no member, unless those are to be passed over; E_USAGE where no voter would be left
 */
export function removal(current: ListMembersResponse, ids: readonly number[], ignoreMissing = false): ChangeTarget {
  if (!ignoreMissing) requireMembers(current, ids);
  const without = (set: readonly number[]) => ({ ids: set.filter((id) => !ids.includes(id)) });
  return {
    voters: remaining(current, ids),
    learners: without(learnersOf(current)),
    ifConfigIndex: current.configIndex,
  };
}

/** The target that makes learners of voters. @throws RaftctlError E_NOT_FOUND for an id that is no member; E_USAGE where no voter would be left */
export function demotion(current: ListMembersResponse, ids: readonly number[]): ChangeTarget {
  requireMembers(current, ids);
  return {
    voters: remaining(current, ids),
    learners: { ids: [...new Set([...learnersOf(current), ...ids])] },
    ifConfigIndex: current.configIndex,
  };
}

/**
 * The target with one more member.
 * @throws RaftctlError E_CONFLICT where the id is a member under another address, or a voter that would be a learner from then on: whoever
 * adds a node does not mean to take a vote away
 */
export function addition(current: ListMembersResponse, member: Member, asVoter: boolean): ChangeTarget {
  const known = current.members.find(({ id }) => id === member.id);
  if (known !== undefined && known.address !== member.address) {
    throw new RaftctlError('E_CONFLICT', `member ${member.id} has the address ${known.address}`, {
      facts: [`wanted ${member.address}`],
      hint: `to move it there: raftctl member update ${member.id} --address ${member.address}`,
    });
  }
  if (!asVoter && votersOf(current).includes(member.id)) {
    throw new RaftctlError('E_CONFLICT', `node ${member.id} at ${member.address} is a voter already`, {
      hint: `to make a learner of it: raftctl member demote ${member.id}`,
    });
  }
  const more = (set: readonly number[]) => ({ ids: [...new Set([...set, member.id])] });
  const sets = asVoter
    ? { voters: more(votersOf(current)), learners: undefined }
    : { voters: undefined, learners: more(learnersOf(current)) };
  return { ...sets, peers: [member], ifConfigIndex: current.configIndex };
}

/**
 * The target in which a node that is no member has the place of one that is.
 * @param keepOld the old one stays, as a learner
 * @throws RaftctlError E_NOT_FOUND where the old one is no member, E_CONFLICT where the new one is one
 */
export function replacement(current: ListMembersResponse, old: number, member: Member, keepOld: boolean): ChangeTarget {
  requireMembers(current, [old]);
  if (member.id === old) {
    throw new RaftctlError(
      'E_CONFLICT',
      `node ${old} is itself at ${member.address}: another one must take its place`,
      {
        hint: 'start a node under a new id, and name its address: raftctl node start --help',
      },
    );
  }
  if (current.members.some(({ id }) => id === member.id)) {
    const promote = votersOf(current).includes(member.id) ? '' : `raftctl member promote ${member.id} && `;
    throw new RaftctlError('E_CONFLICT', `node ${member.id} is a member already: it cannot take the place of ${old}`, {
      hint: `${promote}raftctl member remove ${old}`,
    });
  }
  const isVoter = votersOf(current).includes(old);
  const swapped = (set: readonly number[]) => set.map((id) => (id === old ? member.id : id));
  const learners = isVoter ? [...learnersOf(current)] : swapped(learnersOf(current));
  return {
    voters: { ids: isVoter ? swapped(votersOf(current)) : [...votersOf(current)] },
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
  throw new RaftctlError('E_NOT_FOUND', `there is no member ${stranger}`, {
    facts: [
      ...(gone === undefined ? [] : [`it left with the change @${gone.removedIndex}`]),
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

const helpGroup = 'CHANGE';

/** What is to be planned: the flags of `member change`, or one of the other changes by its name. */
export const targetFlags = {
  voters: idSetFlag({ description: 'all voters there are to be', helpGroup }),
  learners: idSetFlag({ description: 'all learners there are to be', helpGroup }),
  peer: memberAddressFlag({ description: 'address of a node that the cluster does not know', helpGroup }),
  'explicit-leave': Flags.boolean({
    description: 'stay in the joint configuration until raftctl member change leave',
    helpGroup,
  }),
  add: joinerFlag({ description: 'a node that is to join, as member add does', helpGroup }),
  voter: Flags.boolean({ description: 'add it as a voter', helpGroup, dependsOn: ['add'] }),
  promote: idSetFlag({ description: 'learners that are to be voters, as member promote does', helpGroup }),
  demote: idSetFlag({ description: 'voters that are to be learners, as member demote does', helpGroup }),
  remove: idSetFlag({ description: 'members that are to go, as member remove does', helpGroup }),
  replace: idFlag({ description: 'a member that is to go, as member replace does', helpGroup, dependsOn: ['with'] }),
  with: joinerFlag({ description: 'the node that comes in its place', helpGroup, dependsOn: ['replace'] }),
  'keep-old-as-learner': Flags.boolean({
    description: 'keep the one that is replaced as a learner',
    helpGroup,
    dependsOn: ['replace'],
  }),
};

/** Values of these flags. */
export interface TargetFlagValues {
  readonly voters?: readonly number[] | undefined;
  readonly learners?: readonly number[] | undefined;
  readonly peer?: readonly MemberAddress[] | undefined;
  readonly 'explicit-leave': boolean;
  readonly add?: JoinerAddress | undefined;
  readonly voter: boolean;
  readonly 'keep-spare'?: boolean | undefined;
  readonly promote?: readonly number[] | undefined;
  readonly demote?: readonly number[] | undefined;
  readonly remove?: readonly number[] | undefined;
  readonly replace?: number | undefined;
  readonly with?: JoinerAddress | undefined;
  readonly 'keep-old-as-learner': boolean;
}

/** The target that the flags mean. @throws RaftctlError E_USAGE unless exactly one change is named */
export async function plannedTarget(
  client: Client,
  flags: TargetFlagValues,
  say: (line: string) => void,
): Promise<ChangeTarget> {
  const { voters, learners, peer, add, promote, demote, remove, replace, with: joiner } = flags;
  const sets = voters !== undefined || learners !== undefined ? 'sets' : undefined;
  const named = [sets, add, promote, demote, remove, replace].filter((part) => part !== undefined);
  if (named.length !== 1) {
    throw new RaftctlError(
      'E_USAGE',
      'name one change: --voters and --learners, --add, --promote, --demote, --remove, or --replace with --with',
      { hint: 'raftctl member plan --help' },
    );
  }
  const explicitLeave = flags['explicit-leave'];
  if (sets !== undefined) return { ...targetOf({ voters, learners, peers: peer ?? [] }), explicitLeave };
  const current = await client.listMembers();
  const resolve = (wish: JoinerAddress) => resolveJoiner(client, wish, current, say);
  if (add !== undefined) {
    const asVoter = flags.voter && flags['keep-spare'] !== true;
    return { ...addition(current, await resolve(add), asVoter), explicitLeave };
  }
  if (promote !== undefined) return { ...promotion(current, promote), explicitLeave };
  if (demote !== undefined) return { ...demotion(current, demote), explicitLeave };
  if (remove !== undefined) return { ...removal(current, remove), explicitLeave };
  if (replace === undefined || joiner === undefined) throw new Error('one of the changes was named');
  const member = await resolve(joiner);
  return { ...replacement(current, replace, member, flags['keep-old-as-learner']), explicitLeave };
}

/**
 * The target that undoes a change that has ended: the sets from before it, with the addresses that were known then.
 * @throws RaftctlError E_CHANGE_RUNNING where it runs, E_CONFLICT where others have changed the members since
 */
export function reversal(record: ChangeRecord, current: ListMembersResponse): ChangeTarget {
  const { id, members } = record;
  if (resultNames[record.result] === 'running') {
    throw new RaftctlError('E_CHANGE_RUNNING', `change ${id} is running`, {
      hint: `raftctl member change abort ${id}`,
    });
  }
  const before = toSets(record.from);
  const now = toSets(current.confState);
  const made = toSets(record.to);
  if (!same(now, made) && !same(now, before) && resultNames[record.result] === 'done') {
    throw new RaftctlError('E_CONFLICT', `the members have been changed again since change ${id}`, {
      facts: [`it made     ${setsWords(made)}`, `they are now ${setsWords(now)}`],
      hint: `if that is what you want: raftctl member change ${asFlags(before)}`,
    });
  }
  const ids = [...before.voters, ...before.learners];
  const strangers = members.filter((member) => {
    return ids.includes(member.id) && !current.members.some((known) => known.id === member.id);
  });
  return {
    voters: { ids: [...before.voters] },
    learners: { ids: [...before.learners] },
    peers: strangers,
    ifConfigIndex: current.configIndex,
  };
}

/** `--voters 1,2 --learners none`. */
export function asFlags({ voters, learners }: SetsData): string {
  return `--voters ${voters.join(',')} --learners ${learners.length === 0 ? 'none' : learners.join(',')}`;
}

function setsWords({ voters, learners }: SetsData): string {
  return `voters ${voters.join(',')}${learners.length === 0 ? '' : `, learners ${learners.join(',')}`}`;
}

function same(left: SetsData, right: SetsData): boolean {
  return left.voters.join() === right.voters.join() && left.learners.join() === right.learners.join();
}

/**
 * The change that runs and waits for these nodes to be promoted; undefined where none does.
 * @throws RaftctlError E_CONFLICT where it promotes others with them
 */
export async function waitingChange(client: Client, ids: readonly number[]): Promise<ChangeRecord | undefined> {
  const [newest] = await client.changes.list(1);
  if (newest === undefined || resultNames[newest.result] !== 'running') return undefined;
  if (phaseNames[newest.phase] !== 'ready' && newest.promotionRequested !== true) return undefined;
  const { voters } = toSets(newest.from);
  const newVoters = toSets(newest.to).voters.filter((id) => !voters.includes(id));
  if (!newVoters.some((id) => ids.includes(id))) return undefined;
  if (newVoters.length === ids.length && newVoters.every((id) => ids.includes(id))) return newest;
  throw new RaftctlError('E_CONFLICT', `change ${newest.id} promotes ${newVoters.join(', ')}, all at once`, {
    hint: `raftctl member promote ${newVoters.join(' ')}`,
  });
}
