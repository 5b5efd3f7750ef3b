/**
 * Finds members whose data cannot be trusted.
 *
 * The revision is a function of the applied index, and each entry raises it by at most 1. So two statuses can
 * contradict each other even if they are taken at different indexes, as they are under writes.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { orError, RaftctlError } from '../../base/errors.js';
import { majority } from '../../base/majority.js';
import { memberName } from '../../base/member-id.js';
import { MaintenanceService } from '../../gen/wide/etcdserverpb/etcd.js';
import type { EtcdConnection } from './connection.js';
import type { Status } from './status.js';
import { alarmsOf, type SurveyedMember } from './survey.js';

type Sample = Pick<Status, 'revision' | 'commit' | 'applied'>;

/** The result of comparing the revisions. */
export interface Divergence {
  /** The members that differ from the others. `isAhead`: it has more revisions than a majority of the voters. */
  readonly odd: readonly { readonly id: string; readonly isAhead: boolean }[];
  /** The last usable status of each member. */
  readonly samples: ReadonlyMap<string, Sample>;
  /** The members that answer, but could not be compared. */
  readonly undecided: readonly string[];
}

const roundsMax = 16;
const pauseMs = 15;
/** etcd reads the revision before the indexes, so a single status can show too low a revision. */
const contradictionsMin = 3;

/** Compares the revisions of the members that answer. Without writes, a sound cluster needs no further request. */
export async function compareRevisions(
  members: readonly SurveyedMember[],
  statusOf: (member: SurveyedMember) => Promise<Sample | undefined>,
): Promise<Divergence> {
  const answering = members.filter(({ status }) => status !== undefined);
  const samples = new Map<string, Sample[]>();
  const record = (id: string, sample: Sample | undefined) => {
    // While an entry or a snapshot is being applied, the revision is ahead of the index.
    if (sample && sample.applied >= sample.commit) samples.getOrInsert(id, []).push(sample);
  };
  const pairs = answering.flatMap(({ id }) =>
    answering.flatMap((other) => (other.id === id ? [] : { id, other: other.id })),
  );
  const judged = () =>
    pairs.map((pair) => ({ ...pair, result: compare(samples.get(pair.id), samples.get(pair.other)) }));
  for (const { id, status } of answering) record(id, status);
  let asked = answering;
  for (let round = 1; round < roundsMax && judged().some(({ result }) => result === undefined); round++) {
    await sleep(pauseMs);
    const statuses = await Promise.all(asked.map(statusOf));
    for (const [at, { id }] of asked.entries()) record(id, statuses[at]);
    asked = asked.filter((_, at) => statuses[at] !== undefined);
  }

  const results = judged();
  const behind = new Set(results.flatMap(({ id, result }) => (result === 'behind' ? id : [])));
  const voters = members.filter(({ isLearner }) => !isLearner);
  const ahead = results.flatMap(({ other, result }) => (result === 'behind' && !behind.has(other) ? other : []));
  const isOutvoted = voters.filter(({ id }) => behind.has(id)).length >= majority(voters.length);
  const isCompared = (member: string) => results.some(({ id, result }) => id === member && result !== undefined);
  return {
    odd: [...new Set(isOutvoted ? ahead : behind)].map((id) => ({ id, isAhead: isOutvoted })),
    samples: new Map([...samples].map(([id, all]) => [id, all.at(-1)!])),
    undecided: answering.flatMap(({ id }) => (members.length > 1 && !isCompared(id) ? id : [])),
  };
}

/** Whether a member has fewer revisions than another one at the same index. Undefined if the samples do not tell. */
function compare(own: readonly Sample[] = [], others: readonly Sample[] = []): 'behind' | 'not behind' | undefined {
  const gap = (from: Sample, to: Sample) => BigInt(Math.max(0, to.applied - from.applied));
  const contradicted = own.filter((a) => others.some((b) => a.revision + gap(a, b) < b.revision));
  if (contradicted.length >= contradictionsMin) return 'behind';
  return own.some((a) => others.some((b) => a.revision >= b.revision + gap(b, a))) ? 'not behind' : undefined;
}

/** `compareRevisions` over a connection. */
export function findDivergence(connection: EtcdConnection, members: readonly SurveyedMember[]): Promise<Divergence> {
  return compareRevisions(members, (member) => connection.statusOf(member));
}

/** Why the data of a member cannot be trusted, by its id. Each reason is a clause that begins with the member's name. */
export function dataProblemsIn(members: readonly SurveyedMember[], { odd }: Divergence): Map<string, string> {
  const problems = new Map<string, string>();
  const name = (id: string) => memberName(id, members);
  for (const { id, isAhead } of odd) {
    problems.set(
      id,
      `${name(id)} ${isAhead ? 'has writes that most voters lack' : 'lacks writes that other members have'}`,
    );
  }
  // Either side may be the wrong one, if a voter has more than the majority.
  const richer = odd.find(({ id, isAhead }) => isAhead && members.some((one) => one.id === id && !one.isLearner));
  if (richer !== undefined) {
    for (const { id } of members) problems.getOrInsert(id, `${name(id)} lacks writes that ${name(richer.id)} has`);
  }
  for (const { type, member } of alarmsOf(members)) {
    if (type === 'CORRUPT' && member !== '0') problems.set(member, corrupt(name(member)));
  }
  return problems;
}

const corrupt = (name: string) => `the data of ${name} is corrupt`;

/**
 * The members that must not lead, feed a backup or fill a learner, by id. Each has the reason as a clause.
 * If an alarm CORRUPT names no member, each voter hashes its whole database for this.
 */
export async function findDataProblems(connection: EtcdConnection, members: readonly SurveyedMember[]) {
  const problems = dataProblemsIn(members, await findDivergence(connection, members));
  for (const id of await unnamedCorruptIds(connection, members)) problems.set(id, corrupt(memberName(id, members)));
  return problems;
}

/** The voters whose hash differs from that of a majority. The alarm stops all writes, so sound ones have one revision. */
async function unnamedCorruptIds(connection: EtcdConnection, members: readonly SurveyedMember[]) {
  if (!alarmsOf(members).some(({ type, member }) => type === 'CORRUPT' && member === '0')) return [];
  const voters = members.filter(({ isLearner }) => !isLearner);
  const hashOf = async ({ id, status }: SurveyedMember) => {
    const answer = status && (await orError(connection.call(id, MaintenanceService.hashKv, { revision: '0' })));
    return answer === undefined || answer instanceof RaftctlError ? [] : [{ id, hash: answer.hash }];
  };
  const hashes = (await Promise.all(voters.map(hashOf))).flat();
  const usual = hashes.find(
    ({ hash }) => hashes.filter((other) => other.hash === hash).length >= majority(voters.length),
  );
  return hashes.filter(({ hash }) => usual !== undefined && hash !== usual.hash).map(({ id }) => id);
}
