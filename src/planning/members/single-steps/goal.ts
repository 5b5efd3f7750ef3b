/** Turns the words of a command into a goal. The same words give the same end at every point of the change. */
import { normalizeMemberAddress } from '../../../base/address.js';
import { RaftctlError, usageError } from '../../../base/errors.js';

/** A member of a cluster that changes in single steps. */
export interface RosterMember {
  /** Chosen by the cluster, and never reused. */
  readonly id: string;
  /** Empty until the member has started. */
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  readonly role: Role;
  readonly isLive: boolean;
  /** Whether it answers this client. Otherwise only its peers show that it is live. */
  readonly answers: boolean;
  /** In entries; 0 if it is not known, and infinite if the member does not catch up. */
  readonly lag: number;
  /** Whether an alarm says that its data differs from that of the others. */
  readonly isCorrupt: boolean;
}

/** The members as the leader lists them. */
export interface Roster {
  readonly clusterId: string;
  readonly leader: string;
  readonly members: readonly RosterMember[];
  /** The voters that must be live for an addition: all, or a majority of the enlarged cluster. */
  readonly additionNeeds: 'all' | 'majority';
  /** Whether an alarm says that the data of the members differs. It need not name a member. */
  readonly hasDiverged: boolean;
}

type Role = 'voter' | 'learner';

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

/** A change as it was typed. Members are names or ids. New members are `NAME=URL`. */
export type StepRequest =
  | { readonly verb: 'add'; readonly joiner: string; readonly role: Role }
  | ReplaceRequest
  | { readonly verb: 'promote'; readonly members: readonly string[] }
  | { readonly verb: 'remove'; readonly members: readonly string[]; readonly ignoreMissing: boolean }
  | SetsRequest;

interface ReplaceRequest {
  readonly verb: 'replace';
  readonly old: string;
  readonly joiner: string;
  /** The change runs without a person who confirms its plan. */
  readonly isUnattended?: boolean;
}

interface SetsRequest {
  readonly verb: 'change';
  readonly voters: readonly string[] | undefined;
  readonly learners: readonly string[] | undefined;
  readonly joiners: readonly string[];
}

/**
 * The goal of a request.
 * @param assume called with a sentence if a part of the request is taken as done by an earlier run
 * @throws RaftctlError E_USAGE, E_NOT_FOUND, E_CONFLICT
 */
export function goalOf(request: StepRequest, roster: Roster, assume: (message: string) => void): Goal {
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
    if (member.now === 'voter' && member.after === 'learner') {
      const hint = 'remove it, and add it again with an empty data directory';
      throw usageError(`${member.name} is a voter, and this cluster cannot turn a voter into a learner`, hint);
    }
    const twin = staying.find((other) => other !== member && member.isNew && collide(member, other));
    if (twin !== undefined) throw taken(twin.name, twin.peerUrl);
  }
  return goal;
}

/** Whether two members cannot be in the cluster at the same time. */
export function collide(left: GoalMember, right: GoalMember): boolean {
  return left.name === right.name || hasAddress([left.peerUrl], right.peerUrl);
}

function changedMembers(request: StepRequest, roster: Roster, assume: (message: string) => void): GoalMember[] {
  switch (request.verb) {
    case 'add':
      return [joinerOf(request.joiner, request.role, roster)];
    case 'promote':
      return request.members.map((word) => becomes(requireMember(word, roster), 'voter'));
    case 'remove':
      return removal(request.members, request.ignoreMissing, roster, assume);
    case 'replace':
      return replacement(request, roster, assume);
    case 'change':
      return completeSets(request, roster);
  }
}

/** An interrupted run may have removed some of the members. If none is left, a typing error is more likely. */
function removal(words: readonly string[], ignoreMissing: boolean, roster: Roster, assume: (message: string) => void) {
  const found = words.flatMap((word) => findMember(word, roster.members) ?? []);
  for (const word of words) {
    if (ignoreMissing || findMember(word, roster.members)) continue;
    if (found.length === 0)
      throw notFound(word, roster).with({ hint: 'give one of these ids or names, unless it is removed already' });
    assume(goneText(word, roster));
  }
  return found.map((member) => becomes(member, null));
}

function replacement(request: ReplaceRequest, roster: Roster, assume: (message: string) => void): GoalMember[] {
  const { old: word, joiner: text } = request;
  const { name, peerUrl } = parseJoiner(text, roster);
  const old = findMember(word, roster.members);
  if (old === undefined) {
    const joiner = joinerOf(text, 'voter', roster);
    // The cluster does not list removed members. A typing error must not add a voter to a complete cluster.
    if (joiner.id === null && roster.members.filter(({ role }) => role === 'voter').length % 2 === 1) {
      const hint = `if it is removed already: raftctl member add ${joiner.name}=${peerUrl} --voter`;
      throw notFound(word, roster).with({ hint });
    }
    assume(goneText(word, roster));
    return [joiner];
  }
  // The successor may have the name of the old member. Then only a dead voter can still be the old one.
  const isInPlace = word === old.name && (name ?? word) === word && old.peerUrls.includes(peerUrl);
  const hint = `if it is the old one: raftctl member replace ${old.id} --with ${word}=${peerUrl}`;
  if (isInPlace && (old.isLive || old.role === 'learner')) {
    if (old.role === 'voter' && (old.lag === Infinity || roster.hasDiverged)) {
      throw usageError(`${word} runs and may be faulty, so it is not taken to be the new member`, hint);
    }
    assume(`${word} at ${peerUrl} is taken to be the new member. To replace it, give its id, ${old.id}`);
    return [joinerOf(text, 'voter', roster)];
  }
  if (isInPlace && request.isUnattended) {
    throw usageError(`${word} is down, and may be the new member of an earlier run: with --yes, give its id`, hint);
  }
  if (old.role === 'learner') {
    const advice = `raftctl member remove ${old.id}, and then add the new member`;
    throw usageError(`${word} is a learner, and only voters are replaced in this cluster`, advice);
  }
  return [becomes(old, null), joinerOf(text, 'voter', roster, [old])];
}

function completeSets({ voters, learners, joiners }: SetsRequest, roster: Roster): GoalMember[] {
  const words = [...(voters ?? []), ...(learners ?? [])];
  const byName = new Map(joiners.map((text) => [parseJoiner(text, roster).name ?? '', text]));
  if (byName.size < joiners.length) throw usageError('--peer names a member twice');
  const unused = [...byName.keys()].find((name) => !words.includes(name));
  if (unused !== undefined) throw usageError(`--peer names ${unused}, which is not in --voters or --learners`);
  const isLeftOut = ({ id, name, role }: RosterMember) =>
    (role === 'voter' ? voters : learners) !== undefined && !words.includes(id) && !words.includes(name);
  const leaving = roster.members.filter(isLeftOut);
  const named = (role: Role) => (word: string) => {
    const text = byName.get(word);
    if (text !== undefined)
      return joinerOf(
        text,
        role,
        roster,
        leaving.filter(({ name }) => name !== ''),
      );
    return becomes(requireMember(word, roster, `for a new member, add --peer ${word}=URL`), role);
  };
  const listed = [...(voters ?? []).map(named('voter')), ...(learners ?? []).map(named('learner'))];
  const twice = listed.find(({ peerUrl }, at) => listed.findIndex((other) => other.peerUrl === peerUrl) !== at);
  if (twice !== undefined) throw usageError(`${twice.name} at ${twice.peerUrl} is listed twice`);
  return [...listed, ...leaving.map((member) => becomes(member, null))];
}

/** A new member. If an earlier run has added it, it is recognized by its peer URL. */
function joinerOf(text: string, after: Role, roster: Roster, leaving: readonly RosterMember[] = []): GoalMember {
  const { name: typed, peerUrl } = parseJoiner(text, roster);
  const added = roster.members.find((member) => !leaving.includes(member) && hasAddress(member.peerUrls, peerUrl));
  const name = typed ?? added?.name;
  if (!name) throw usageError('the new member needs a name', `write it as NAME=${peerUrl}`);
  if (added === undefined) return { id: null, name, peerUrl, now: null, after, isNew: true };
  if (![name, ''].includes(added.name) || !added.peerUrls.includes(peerUrl)) {
    throw taken(added.name || added.id, added.peerUrls.join());
  }
  return { ...becomes(added, after), name, isNew: true };
}

/** Whether a new member can have this name. */
export function isJoinerName(name: string): boolean {
  return /^\w[\w.-]*$/.test(name);
}

function parseJoiner(text: string, roster: Roster) {
  const [, name, url = text] = /^([^=]*)=(.*)$/.exec(text) ?? [];
  if (name !== undefined && !isJoinerName(name)) {
    throw usageError(`"${name}" is not a name for a member`, 'use letters, digits, dots, hyphens and underscores');
  }
  return { name, peerUrl: parsePeerUrl(url, roster) };
}

/** Parses a URL, or HOST:PORT, which gets the scheme of the leader's peer URL. @throws RaftctlError E_USAGE */
export function parsePeerUrl(text: string, { members, leader }: Roster): string {
  const address = normalizeMemberAddress(text);
  if (members.some(({ clientUrls }) => hasAddress(clientUrls, address))) {
    throw usageError(`${text} is a client URL`, 'give the peer URL, which usually has the port 2380');
  }
  const model = text.includes('://') ? text : members.find(({ id }) => id === leader)?.peerUrls[0];
  return `${model?.startsWith('https:') ? 'https' : 'http'}://${address}`;
}

function hasAddress(urls: readonly string[], url: string): boolean {
  return urls.some((other) => other.split('://').at(-1) === url.split('://').at(-1));
}

function becomes({ id, name, peerUrls, role }: RosterMember, after: Role | null): GoalMember {
  return { id, name: name || id, peerUrl: peerUrls[0] ?? '', now: role, after, isNew: false };
}

function findMember(word: string, members: readonly RosterMember[]): RosterMember | undefined {
  const found = members.filter(({ id, name }) => name === word || id === word.toLowerCase().replace(/^0+/, ''));
  if (found.length <= 1) return found[0];
  throw usageError(`members ${found.map(({ id }) => id).join(', ')} have the same name, "${word}"`, 'give the id');
}

/** The member with this name or id. @throws RaftctlError E_NOT_FOUND, or E_USAGE for an ambiguous name */
export function requireMember(word: string, roster: Roster, hint = 'give one of these ids or names'): RosterMember {
  const member = findMember(word, roster.members);
  if (member === undefined) throw notFound(word, roster).with({ hint });
  return member;
}

function notFound(word: string, { members }: Roster): RaftctlError {
  const facts = members.map(({ id, name, peerUrls }) => `${id.padEnd(16)}  ${name || '(not started)'}  ${peerUrls}`);
  return new RaftctlError('E_NOT_FOUND', `there is no member ${word}`, { facts });
}

function goneText(word: string, { members }: Roster): string {
  const names = members.map(({ id, name }) => name || id).join(', ');
  return `there is no member ${word}, so it is taken to be removed already. The members are ${names}`;
}

function taken(name: string, peerUrl: string): RaftctlError {
  return new RaftctlError('E_CONFLICT', `the name or the peer URL is taken by ${name} at ${peerUrl}`, {
    hint: 'choose another one, or replace that member: raftctl member replace --help',
  });
}

/**
 * The goal with the present ids and roles.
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
    const isExpected = now === member.now || now === member.after || now === 'learner';
    if (!isExpected) facts.push(`${member.name} was ${now === null ? 'removed' : 'promoted'}`);
    return { ...member, id: found?.id ?? member.id, now };
  });
  for (const { id, name } of added) {
    if (!present.some((member) => member.id === id)) facts.push(`${name || id} was added`);
  }
  if (facts.length === 0) return present;
  throw new RaftctlError('E_CONFLICT', 'the members have changed since the plan was made', {
    facts,
    hint: 'raftctl member list',
  });
}
