/** Turns the words of a command into a goal. The same words give the same end at every point of the change. */
import { normalizeMemberAddress } from '../../../base/address.js';
import { RaftctlError, usageError } from '../../../base/errors.js';
import { findMember } from '../../../base/member-id.js';
import { shellWord } from '../../../base/shell-word.js';
import type { Joiner, MemberRequest, ReplaceRequest, SetsRequest } from '../request.js';
import type { Role, Roster, RosterMember } from './roster.js';

/** A member before and after a change. A null role means that it is not a member. */
export interface GoalMember {
  /** Null until it is added. */
  readonly id: string | null;
  readonly name: string;
  readonly peerUrl: string;
  readonly now: Role | null;
  readonly after: Role | null;
  /** Whether the command names it as a new member. */
  readonly isNew: boolean;
}

/** All present and future members. */
export type Goal = readonly GoalMember[];

/**
 * The goal of a request.
 * @param assume called with a sentence if a part of the request is taken as done by an earlier run
 * @throws RaftctlError E_USAGE, E_NOT_FOUND, E_CONFLICT
 */
export function goalOf(request: MemberRequest, roster: Roster, assume: (message: string) => void): Goal {
  const changed = changedMembers(request, roster, assume);
  const goal = [
    ...roster.members.map((member) => changed.find(({ id }) => id === member.id) ?? becomes(member, member.role)),
    ...changed.filter(({ id }) => id === null),
  ];
  const staying = goal.filter(({ after }) => after !== null);
  if (!staying.some(({ after }) => after === 'voter')) {
    throw usageError('no voter would be left: a cluster needs at least one');
  }
  for (const member of staying) {
    if (member.now === 'voter' && member.after === 'learner' && !roster.rules.setsRoles) {
      const hint = 'remove it, and add it again with an empty data directory';
      throw usageError(`${member.name} is a voter, and this cluster cannot turn a voter into a learner`, hint);
    }
    const staysLearner = roster.members.some((other) => other.id === member.id && other.staysLearner);
    if (member.now === 'learner' && member.after === 'voter' && staysLearner && !roster.rules.setsRoles) {
      const hint = 'see the settings for non-voters and redundancy zones in its configuration';
      throw usageError(`the cluster keeps ${member.name} without a vote on purpose`, hint);
    }
    const twin = staying.find((other) => other !== member && member.isNew && collide(member, other));
    if (twin !== undefined) throw taken(twin.name, twin.peerUrl, roster);
    if (member.isNew && member.after === 'learner' && roster.rules.joinsItself) {
      throw usageError(`${member.name} would not stay a learner: this cluster promotes every new member`);
    }
  }
  return goal;
}

/** Whether two members cannot be in the cluster at the same time. */
export function collide(left: GoalMember, right: GoalMember): boolean {
  return left.name === right.name || hasAddress([left.peerUrl], right.peerUrl);
}

function changedMembers(request: MemberRequest, roster: Roster, assume: (message: string) => void): GoalMember[] {
  switch (request.verb) {
    case 'add':
      return [joinerOf(request.joiner, request.role ?? (roster.rules.joinsItself ? 'voter' : 'learner'), roster)];
    case 'promote':
      return request.members.map((word) => becomes(requireMember(word, roster), 'voter'));
    case 'demote':
      return request.members.map((word) => becomes(requireMember(word, roster), 'learner'));
    case 'remove':
      return removal(request.members, request.ignoreMissing, roster);
    case 'replace':
      return replacement(request, roster, assume);
    case 'change':
      return completeSets(request, roster);
  }
}

/** The cluster does not list removed members, so it cannot tell one from a mistyped name. */
function removal(words: readonly string[], ignoreMissing: boolean, roster: Roster) {
  const missing = words.find((word) => findMember(word, roster.members) === undefined);
  if (missing === undefined || ignoreMissing) {
    return words.flatMap((word) => findMember(word, roster.members) ?? []).map((member) => becomes(member, null));
  }
  throw notFound(missing, roster).with({
    hint: 'give one of these ids or names; if it is removed already, add --ignore-missing',
  });
}

function replacement(request: ReplaceRequest, roster: Roster, assume: (message: string) => void): GoalMember[] {
  const { old: word, joiner: given } = request;
  const { name, peerUrl } = parseJoiner(given, roster);
  const old = findMember(word, roster.members);
  if (old === undefined) {
    const joiner = joinerOf(given, 'voter', roster);
    // The cluster does not list removed members. A typing error must not add a voter to a complete cluster.
    const isComplete = roster.members.filter(({ role }) => role === 'voter').length % 2 === 1;
    // Without an operator who reads the plan, only the new member itself shows that an earlier run has begun.
    const isDoubtful = request.isUnattended ? joiner.id === null || isComplete : joiner.id === null && isComplete;
    if (joiner.now !== 'voter' && isDoubtful) {
      const hint = `if it is removed already: raftctl member add ${joiner.name}=${peerUrl} --voter`;
      throw notFound(word, roster).with({ hint });
    }
    assume(goneText(word, roster));
    return [joiner];
  }
  // If the name is the id, no later run could tell the two members apart.
  if (old.id === name) {
    const hint = `give it another name, or: raftctl member remove ${name}, then raftctl member add ${name}=${peerUrl}`;
    throw usageError(`the new member would have the id of the old one, ${name}`, hint);
  }
  // The successor may have the name of the old member. Then only a dead voter can still be the old one.
  const isInPlace = word === old.name && (name ?? word) === word && old.peerUrls.includes(peerUrl);
  const hint = `if it is the old one: raftctl member replace ${old.id} --with ${word}=${peerUrl}`;
  if (isInPlace && (old.follows || old.role === 'learner')) {
    if (old.role === 'voter' && (old.isStalled || roster.hasDiverged)) {
      throw usageError(`${word} runs and may be faulty, so it is not taken to be the new member`, hint);
    }
    assume(`${word} at ${peerUrl} is taken to be the new member. To replace it, give its id, ${old.id}`);
    return [joinerOf(given, 'voter', roster)];
  }
  if (isInPlace && request.isUnattended) {
    throw usageError(`${word} is down, and may be the new member of an earlier run: with --yes, give its id`, hint);
  }
  if (old.role === 'learner') {
    const advice = `raftctl member remove ${shellWord(old.id)}, and then add the new member`;
    throw usageError(`${word} is a learner, and only voters are replaced in this cluster`, advice);
  }
  return [becomes(old, null), joinerOf(given, 'voter', roster, [old])];
}

function completeSets({ voters, learners, joiners }: SetsRequest, roster: Roster): GoalMember[] {
  const words = [...(voters ?? []), ...(learners ?? [])];
  const byName = new Map(joiners.map((joiner) => [parseJoiner(joiner, roster).name ?? '', joiner]));
  if (byName.size < joiners.length) throw usageError('--peer names a member twice');
  const unused = [...byName.keys()].find((name) => !words.includes(name));
  if (unused !== undefined) throw usageError(`--peer names ${unused}, which is not in --voters or --learners`);
  const isLeftOut = (member: RosterMember) =>
    (member.role === 'voter' ? voters : learners) !== undefined && !words.some((word) => findMember(word, [member]));
  const leaving = roster.members.filter(isLeftOut);
  const started = leaving.filter(({ name }) => name !== '');
  const named = (role: Role) => (word: string) => {
    const joiner = byName.get(word);
    if (joiner !== undefined) return joinerOf(joiner, role, roster, started);
    return becomes(requireMember(word, roster, `for a new member, add --peer ${word}=ADDRESS`), role);
  };
  const listed = [...(voters ?? []).map(named('voter')), ...(learners ?? []).map(named('learner'))];
  const twice = listed.find(({ peerUrl }, at) => listed.findIndex((other) => other.peerUrl === peerUrl) !== at);
  if (twice !== undefined) throw usageError(`${twice.name} at ${twice.peerUrl} is listed twice`);
  return [...listed, ...leaving.map((member) => becomes(member, null))];
}

/** A new member. If an earlier run has added it, it is recognized by its peer URL. */
function joinerOf(given: Joiner, after: Role, roster: Roster, leaving: readonly RosterMember[] = []): GoalMember {
  const { name: typed, peerUrl } = parseJoiner(given, roster);
  const added = roster.members.find((member) => !leaving.includes(member) && hasAddress(member.peerUrls, peerUrl));
  const name = typed ?? added?.name;
  if (!name) throw usageError('the new member needs a name', `write it as NAME=${peerUrl}`);
  if (added === undefined) return { id: null, name, peerUrl, now: null, after, isNew: true };
  if (![name, ''].includes(added.name) || !added.peerUrls.includes(peerUrl)) {
    throw taken(added.name || added.id, added.peerUrls.join(), roster);
  }
  return { ...becomes(added, after), name, isNew: true };
}

/** Whether a new member can have this name. */
export function isJoinerName(name: string): boolean {
  return /^\w[\w.-]*$/.test(name);
}

function parseJoiner({ word, address, name = word, zone }: Joiner, roster: Roster) {
  if (word !== undefined && word !== name) throw usageError('give the name once: NAME=ADDRESS, or --name');
  if (zone !== undefined) throw usageError('this cluster has no zones', `leave out @${zone}`);
  if (name !== undefined && !isJoinerName(name)) {
    throw usageError(`"${name}" is not a name for a member`, 'use letters, digits, dots, hyphens and underscores');
  }
  return { name, peerUrl: parsePeerUrl(address, roster) };
}

/**
 * Parses a URL or HOST:PORT, and writes it as the leader's own is written: with a scheme, or without.
 * @throws RaftctlError E_USAGE
 */
export function parsePeerUrl(text: string, { members, leader, rules }: Roster): string {
  const address = normalizeMemberAddress(text);
  if (members.some(({ clientUrls }) => hasAddress(clientUrls, address))) {
    const hint = `give the ${rules.addressName}, which usually has the port ${rules.usualPeerPort}`;
    throw usageError(`${text} is a client URL`, hint);
  }
  const usual = members.find(({ id }) => id === leader)?.peerUrls[0] ?? '';
  if (!usual.includes('://')) return address;
  return `${(text.includes('://') ? text : usual).startsWith('https:') ? 'https' : 'http'}://${address}`;
}

function hasAddress(urls: readonly string[], url: string): boolean {
  return urls.some((other) => other.split('://').at(-1) === url.split('://').at(-1));
}

function becomes({ id, name, peerUrls, role }: RosterMember, after: Role | null): GoalMember {
  return { id, name: name || id, peerUrl: peerUrls[0] ?? '', now: role, after, isNew: false };
}

/** The member with this name or id. @throws RaftctlError E_NOT_FOUND, or E_USAGE for an ambiguous name */
export function requireMember(word: string, roster: Roster, hint = 'give one of these ids or names'): RosterMember {
  const member = findMember(word, roster.members);
  if (member === undefined) throw notFound(word, roster).with({ hint });
  return member;
}

function notFound(word: string, { members }: Roster): RaftctlError {
  const width = Math.max(...members.map(({ id }) => id.length));
  const facts = members.map(({ id, name, peerUrls }) => `${id.padEnd(width)}  ${name || '(not started)'}  ${peerUrls}`);
  return new RaftctlError('E_NOT_FOUND', `there is no member ${word}`, { facts });
}

function goneText(word: string, { members }: Roster): string {
  const names = members.map(({ id, name }) => name || id).join(', ');
  return `there is no member ${word}, so it is taken to be removed already. The members are ${names}`;
}

function taken(name: string, peerUrl: string, { rules }: Roster): RaftctlError {
  return new RaftctlError('E_CONFLICT', `the name or the ${rules.addressName} is taken by ${name} at ${peerUrl}`, {
    hint: 'choose another one, or replace that member: raftctl member replace --help',
  });
}

/**
 * The goal with the present ids and roles. It takes in what the cluster does by itself to other members.
 * @throws RaftctlError E_CONFLICT if the members have changed in a way that is not part of the goal
 */
export function progressOf(goal: Goal, roster: Roster): Goal {
  const added = roster.members.filter((member) => !goal.some(({ id }) => id === member.id));
  const facts: string[] = [];
  const present = goal.map((member) => {
    const found =
      member.id === null
        ? added.find(({ peerUrls }) => peerUrls.includes(member.peerUrl))
        : roster.members.find(({ id }) => id === member.id);
    const now = found?.role ?? null;
    const id = found?.id ?? member.id;
    if (now === member.now || now === member.after || now === 'learner') return { ...member, id, now };
    const isAutomatic = now === null ? roster.rules.removesDead && !member.isNew : roster.rules.joinsItself;
    if (!isAutomatic) facts.push(`${member.name} was ${now === null ? 'removed' : 'promoted'}`);
    return { ...member, id, now, after: member.after && now };
  });
  for (const { id, name, peerUrls } of added) {
    if (!present.some((member) => member.id === id)) facts.push(`${name || id} was added at ${peerUrls}`);
  }
  if (facts.length === 0) return present;
  throw new RaftctlError('E_CONFLICT', 'the members have changed since the plan was made', {
    facts,
    hint: 'raftctl member list',
  });
}
