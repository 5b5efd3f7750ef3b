/** Questions about the members of an observation. */
import { RaftctlError } from '../base/errors.js';
import { type MemberId, memberName } from '../base/member-id.js';
import type { Member, Observation } from '../model/observation.js';

/** The answer to a question about members, if their list could not be read. */
export const unknownMembersText = 'cannot tell: the members are not known';

/** @throws RaftctlError E_UNHEALTHY if the list of members could not be read, so that no name can be looked up */
export function requireMembers({ isPartial }: Observation): void {
  if (isPartial) throw new RaftctlError('E_UNHEALTHY', unknownMembersText, { hint: 'raftctl doctor' });
}

/** Whether a member has answered this client. */
export function answers({ liveness, seenBy, error }: Member): boolean {
  return liveness === 'live' && seenBy === 'itself' && error === undefined;
}

/** Whether a member runs, and this client knows no address to ask it at. That is a limit of the product, not a fault. */
export function cannotBeAsked(member: Member): boolean {
  return member.liveness === 'live' && !answers(member) && member.address === undefined && member.error === undefined;
}

/** The members of the configuration. An observation also has removed ones that still answer. */
export function membersOf({ members }: Observation): Member[] {
  return members.filter(({ role }) => role !== 'none');
}

/** The voters of all sets. */
export function votersOf({ members }: Observation): Member[] {
  return members.filter(({ role }) => role === 'voter');
}

/** The member that leads. */
export function leaderOf({ members, leader }: Observation): Member | undefined {
  return members.find(({ id }) => id === leader?.id);
}

/** `n1, n2` */
export function namesOf(listed: readonly { readonly id: MemberId }[], { members }: Observation): string {
  return listed.map(({ id }) => memberName(id, members)).join(', ');
}

/** `, term 7`, or nothing if the product does not tell the term. */
export function termText(term: number | null | undefined, before = ', '): string {
  return typeof term === 'number' ? `${before}term ${term}` : '';
}

/** The highest commit index that a member has told. */
export function commitOf({ members, figures }: Observation): number | undefined {
  const told = members.flatMap(({ commit }) => commit ?? []);
  return figures?.log?.commit ?? (told.length === 0 ? undefined : Math.max(...told));
}

/** Returns the observation, for a command whose exit code is a verdict. @throws RaftctlError E_WRONG_CLUSTER */
export function ofOneCluster<Seen extends Pick<Observation, 'twoClustersError'>>(seen: Seen): Seen {
  if (seen.twoClustersError !== undefined) throw seen.twoClustersError;
  return seen;
}
