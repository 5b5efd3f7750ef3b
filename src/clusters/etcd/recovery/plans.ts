/** Decides a restore or a recovery from what was found. It makes no call. */

import { isDialable, withoutScheme } from '../../../base/address.js';
import { RaftctlError, usageError } from '../../../base/errors.js';
import { majority } from '../../../base/majority.js';
import { findMember } from '../../../base/member-id.js';
import { shellWord } from '../../../base/shell-word.js';
import { counted } from '../../../base/words.js';
import { neededKeysText } from '../../../kubernetes/encryption.js';
import {
  type ManualPlan,
  type NewMember,
  type OldMember,
  type PlanOptions,
  type RecoveryRequest,
  Risk,
} from '../../recovery.js';
import { isMemberName } from './old-members.js';
import type { Decision } from './procedure.js';
import type { Source } from './sources.js';
import { committedIn, covers, keptIn, latestLogFirst, needsReplay } from './sources.js';
import { stepsOf } from './steps.js';

type Presence = Pick<OldMember, 'name' | 'state' | 'evidence'>;

export interface Found {
  /** Newest first. */
  readonly sources: readonly Source[];
  readonly old: readonly OldMember[];
  /** Only if no member answers. The cluster may have moved since the files were made. */
  readonly endpoints: readonly Presence[];
}

/** A reason to refuse, unless its risk is accepted. It does not apply if it has no facts. */
interface Objection {
  readonly id: string;
  readonly message: string;
  readonly facts: readonly string[];
  readonly hint: string;
}

export function restorePlan(
  found: Found,
  base: Source,
  members: readonly NewMember[],
  options: PlanOptions,
): ManualPlan {
  if (members.length === 0) throw usageError(`${base.name} names no voters`, 'give each with --peer NAME=PEER-URL');
  const running = {
    id: Risk.running,
    message: 'members of the old cluster are running',
    facts: inState('running', [...found.old, ...found.endpoints]),
    hint: 'stop them; to keep their newer data, see raftctl recover plan --help; to test the file, see raftctl snapshot drill --help; to plan while they run',
  };
  // A file without members is an export of raftctl's own nodes, and that move loses nothing.
  const keepsRevisions = base.members.length === 0;
  const decision = {
    base,
    sources: found.sources,
    members,
    others: [],
    missing: [],
    hasOldData: false,
    keepsRevisions,
  };
  const mayBeLost = [`all that was written after ${endOf(base)}`, ...knownLosses(base, found.sources)];
  return finish(found, decision, [running, unreachable(found)], mayBeLost, options);
}

export function recoveryPlan(found: Found, request: RecoveryRequest, options: PlanOptions): ManualPlan {
  const { sources, old } = found;
  requireOneCluster(sources);
  const lost = request.lost.map((word) => memberCalled(word, old));
  const survivors = old.filter((member) => !lost.includes(member));
  const members = chooseVoters(old, survivors, request.voters);
  const usable = sources.filter(({ problem }) => problem === null);
  const base =
    request.base === undefined
      ? (latestLogFirst(usable).find((one) => needsReplay(one) && usable.every((other) => covers(one, other))) ??
        usable[0])
      : usable.find(({ name, memberId }) => [name, memberId].includes(request.base));
  if (base === undefined) {
    const facts = sources.map(({ name, problem }) => `${name}: ${problem ?? 'can be used'}`);
    if (request.base !== undefined) throw usageError(`--base: ${request.base} is not a usable source`).with({ facts });
    throw new RaftctlError('E_REFUSED', 'no member has data that can be used', { facts, hint: copyHint });
  }
  const running = {
    id: Risk.running,
    message: 'a member in --lost is running',
    facts: inState('running', lost),
    hint: 'stop it, and name a copy of its data directory too; to plan while it runs',
  };
  const notLatest = {
    id: Risk.notLatest,
    message: `newer data than that of ${base.name} may survive`,
    facts: [...newerSources(base, sources), ...unseenSurvivors(survivors, sources)],
    hint: `${copyHint}; to do without that data`,
  };
  const others = survivors.filter((member) => !members.includes(member)).map(({ name }) => name);
  const mayBeLost = [
    `writes after ${endOf(base)}: the lost members may have acknowledged some that the chosen data lacks`,
    ...knownLosses(base, sources),
    ...unreadLogs(sources),
  ];
  const voters = old.filter(({ role }) => role !== 'learner');
  const missing = voters.filter((one) => !members.includes(one)).slice(0, Math.max(0, voters.length - members.length));
  const decision = { base, sources, members, others, missing, hasOldData: true, keepsRevisions: false };
  return finish(found, decision, [running, unreachable(found), notLatest], mayBeLost, options);
}

const endOf = (base: Source) => (needsReplay(base) ? `index ${keptIn(base)}` : `revision ${base.revision}`);

const copyHint = 'stop each survivor that sends no snapshot, copy its data directory here, and name that copy';

function finish(
  { sources, old }: Found,
  decision: Decision,
  objections: readonly Objection[],
  mayBeLost: readonly string[],
  options: PlanOptions,
): ManualPlan {
  const raised = objections.filter(({ facts }) => facts.length > 0);
  const refusal = raised.find(({ id }) => !options.acceptedRisks.includes(id));
  if (refusal !== undefined) {
    const { id, message, facts, hint } = refusal;
    throw new RaftctlError('E_REFUSED', message, { facts, hint: `${hint}: --accept-risk ${id}` });
  }
  const members = decision.members.map(({ name, peerAddresses }) => ({ name, peerAddresses }));
  const dropped = old.filter((member) => !members.some((one) => sharesAddress(one, member))).map(({ name }) => name);
  const { encryptionKeys = [] } = decision.base;
  const { notes, ...steps } = stepsOf(decision, options);
  return {
    sources: sources.map((source) => {
      const { name, type, revision, index, problem } = source;
      return { name, type, revision, index, problem, isChosen: source === decision.base };
    }),
    ...(encryptionKeys.length > 0 && { encryptionKeys }),
    oldMembers: old,
    members,
    mayBeLost,
    notes: [
      ...(encryptionKeys.length > 0 ? [neededKeysText(encryptionKeys)] : []),
      ...notes,
      ...(dropped.length === 0
        ? []
        : [
            `not in the new cluster: ${dropped.join(', ')}; with their old data they could be a second cluster, so keep them stopped`,
          ]),
    ],
    acceptedRisks: raised.map(({ id, facts }) => ({ id, facts })),
    ...steps,
  };
}

export function sharesAddress(one: Pick<NewMember, 'peerAddresses'>, other: Pick<NewMember, 'peerAddresses'>): boolean {
  return one.peerAddresses.some((url) => other.peerAddresses.includes(url));
}

function inState(wanted: OldMember['state'], members: readonly Presence[]): string[] {
  return members.filter(({ state }) => state === wanted).map(({ name, evidence }) => `${name}: ${evidence}`);
}

function unreachable({ old, endpoints }: Found): Objection {
  return {
    id: Risk.unreachable,
    message: 'members of the old cluster may be running, and only be cut off',
    facts: inState('unknown', [...old, ...endpoints]),
    hint: 'plan on a machine that reaches their peer URLs; if they are destroyed, or you have stopped them',
  };
}

/** Revisions can be compared only within one cluster. Each restore gives all members new ids. */
function requireOneCluster([newest, ...others]: readonly Source[]): void {
  const isForeign = ({ clusterId, members }: Source) =>
    clusterId !== undefined && newest?.clusterId !== undefined
      ? clusterId !== newest.clusterId
      : !members.some(({ id }) => newest?.members.some((member) => member.id === id));
  const foreign = others.find(isForeign);
  if (foreign === undefined) return;
  throw new RaftctlError('E_WRONG_CLUSTER', `${foreign.name} and ${newest?.name} seem to be of different clusters`, {
    hint: 'leave out the files of other clusters, and those from before an earlier restore',
  });
}

function memberCalled(word: string, old: readonly OldMember[]): OldMember {
  const member = findMember(word, old);
  if (member !== undefined) return member;
  const facts = old.map(({ id, name }) => `${id}  ${name}`);
  throw new RaftctlError('E_NOT_FOUND', `there is no member "${word}"`, {
    facts,
    hint: 'give one of these ids or names',
  });
}

function chooseVoters(
  old: readonly OldMember[],
  survivors: readonly OldMember[],
  words: readonly string[] | undefined,
) {
  const isVoter = ({ role }: OldMember) => role === 'voter';
  const voters = survivors.filter(isVoter);
  const hasRoles = old.every(({ role }) => role !== 'unknown');
  if (!hasRoles && words === undefined) throw unknownRoles(old, '--voters NAME,…');
  if (hasRoles && voters.length >= majority(old.filter(isVoter).length)) {
    throw new RaftctlError('E_REFUSED', 'the members that are not in --lost are a majority', {
      hint: `start and connect ${voters.map(({ name }) => name).join(', ')}: that loses nothing`,
    });
  }
  const chosen = words === undefined ? voters : [...new Set(words.map((word) => memberCalled(word, old)))];
  const lost = chosen.find((member) => !survivors.includes(member));
  if (lost !== undefined) throw usageError(`${lost.name} is in both --lost and --voters`);
  if (chosen.length > 0) return chosen;
  throw usageError('no voter survives', 'name a learner with --voters, or see raftctl snapshot restore plan --help');
}

/** @param flag names the voters of the new cluster */
export function unknownRoles(old: readonly OldMember[], flag: string): RaftctlError {
  return new RaftctlError('E_REFUSED', 'the data does not tell which members are voters', {
    facts: [
      'etcd 3.5.1 to 3.5.19 keep a member as a learner in the database after its promotion',
      ...old.map(({ name, role, peerAddresses }) => `${name}  ${role}  ${peerAddresses}`),
    ],
    hint: `if a majority of the voters survives, start it; otherwise name the new voters: ${flag}`,
  });
}

function newerSources(base: Source, sources: readonly Source[]): string[] {
  return sources
    .filter((one) => one.revision > base.revision && !covers(base, one))
    .map((one) => `${one.name} has revision ${one.revision}`);
}

/** A database without its log does not name its member, so each such file counts for one survivor. */
function unseenSurvivors(survivors: readonly OldMember[], sources: readonly Source[]): string[] {
  const unseen = survivors.filter(({ id }) => sources.every(({ memberId }) => memberId !== id));
  const nameless = sources.filter(({ type, memberId }) => type !== 'snapshot' && memberId === undefined);
  return unseen.length > nameless.length ? unseen.map(({ name }) => `the data of ${name} was not compared`) : [];
}

/** The entries of a log that the plan does not keep. */
function knownLosses(base: Source, sources: readonly Source[]): string[] {
  const kept = Math.max(base.index ?? 0, keptIn(base));
  const inLogs = sources.flatMap((source) => {
    const { name, type, log } = source;
    if (type === 'snapshot' || (type === 'member' && log === undefined)) return [];
    if (log === undefined) return `the last writes of ${name}: its log was not read, and may be ahead of it`;
    if (log.lastIndex <= kept) return [];
    const committed = Math.max(0, committedIn(source) - kept);
    const remedy = keptIn(source) > kept ? `; to keep them, add --base ${shellWord(name)}` : '';
    const entries = counted(log.lastIndex - kept, 'later entry', 'later entries');
    return `${entries} in the log of ${name}${committed > 0 ? `, ${committed} of them committed` : ''}${remedy}`;
  });
  return [...newerSources(base, sources), ...inLogs];
}

/** A member's snapshot has only the entries that it has applied. */
function unreadLogs(sources: readonly Source[]): string[] {
  const isUnread = ({ type, memberId }: Source) =>
    type === 'member' && !sources.some((one) => one.memberId === memberId && one.log !== undefined);
  const remedy = 'to keep them, plan on its machine, or name a copy of its data directory from after its stop';
  return sources.filter(isUnread).map(({ name }) => `entries that ${name} has stored but not applied; ${remedy}`);
}

/** Parses `NAME=URL`. A name that is given twice has several URLs. @throws RaftctlError E_USAGE */
export function parsePeers(words: readonly string[]): NewMember[] {
  const peers = words.map((word) => {
    const [, name = '', url = ''] = /^([^=]*)=(https?:\/\/.*)$/.exec(word) ?? [];
    if (isMemberName(name) && isDialable(withoutScheme(url))) return { name, url };
    throw usageError(`--peer: "${word}" is not NAME=PEER-URL`, 'write it as infra1=https://10.0.0.1:2380');
  });
  const twice = peers.find(({ url }, at) => peers.findIndex((peer) => peer.url === url) !== at);
  if (twice !== undefined) throw usageError(`--peer: ${twice.url} is given twice`);
  const byName = Map.groupBy(peers, ({ name }) => name);
  return [...byName].map(([name, own]) => ({ name, peerAddresses: own.map(({ url }) => url) }));
}
