import { isSecureUrl } from '../../base/address.js';
import { RaftctlError, twoClusters } from '../../base/errors.js';
import { standInFor } from '../../base/wide-ids.js';
import type { Stranger } from '../../client/index.js';
import type { Method } from '../../client/routing/connection.js';
import { ClusterService, MaintenanceService, type Member, type StatusResponse } from '../../gen/etcdserverpb/etcd.js';
import type { EtcdOptions } from './channel.js';
import { orError } from './errors.js';

/** A member with its own status, or an error. */
export interface SurveyedMember extends Pick<Member, 'name' | 'isLearner'> {
  /** The stand-in of its id. */
  readonly id: number;
  readonly peerUrls: string[];
  readonly clientUrls: string[];
  /** The URL at which it answers this client. */
  readonly url: string | undefined;
  readonly status: StatusResponse | undefined;
  /** Undefined if it answers, or was not asked. */
  readonly error: RaftctlError | undefined;
}

/** The answers of the members, with or without a quorum. */
export interface Survey {
  /** Hexadecimal. */
  readonly clusterId: string;
  /** Sorted by name. Those that have never started come last. */
  readonly members: readonly SurveyedMember[];
  /** The leader in the highest term, as the members name it. It may not answer this client. */
  readonly leader: SurveyedMember | undefined;
  /** Endpoints that belong to another cluster, or to a copy with the same id. */
  readonly strangers: readonly Stranger[];
  /** Set if there are strangers. */
  readonly twoClustersError?: RaftctlError | undefined;
  /** Whether the advertised URLs lead to another cluster with the same ids. Only the endpoints are used then. */
  readonly hasTwin: boolean;
}

/** The result for each URL that was asked. */
type Probes = ReadonlyMap<string, Answer | RaftctlError>;

interface Answer {
  readonly url: string;
  readonly id: number;
  readonly clusterId: string;
  readonly status: StatusResponse;
  /** A learner does not list the members. */
  readonly members: readonly Member[] | RaftctlError;
}

type Ask = <Request, Response>(url: string, method: Method<Request, Response>, request: Request) => Promise<Response>;

/**
 * Asks the endpoints and the advertised URLs in parallel. Members are recognized by the id in their answers, so an
 * endpoint may be a tunnel.
 * @param last an earlier survey. Its URLs are asked too.
 * @throws RaftctlError if no voter of the cluster answers
 */
export async function survey(ask: Ask, options: EtcdOptions, last?: Survey): Promise<Survey> {
  // If all endpoints use TLS, no member can lead this client and its token to plain text.
  const allowed = options.endpoints.every(isSecureUrl) ? /^https:/ : /^https?:/;
  const asked = new Map<string, Promise<Answer | RaftctlError>>();
  const visit = (url: string) => asked.has(url) || asked.set(url, orError(probe(ask, url).then(discover)));
  const discover = (answer: Answer) => {
    if (!options.discover || answer.members instanceof RaftctlError) return answer;
    for (const url of answer.members.flatMap(({ clientURLs }) => clientURLs)) if (allowed.test(url)) visit(url);
    return answer;
  };
  const known = last?.members.flatMap(({ url }) => url ?? []) ?? [];
  for (const url of [...options.endpoints, ...known]) visit(url);
  const probes = new Map<string, Answer | RaftctlError>();
  // The loop also sees the URLs that are added while it waits.
  for (const [url, result] of asked) {
    // Advertised URLs may be out of reach. Do not wait for them if every member has answered.
    if (!options.endpoints.includes(url) && isComplete(answersIn(probes))) break;
    probes.set(url, await result);
  }

  const hasTwin = last?.hasTwin || (await findsTwin(ask, answersIn(probes), options.endpoints));
  if (hasTwin) {
    for (const url of probes.keys()) if (!options.endpoints.includes(url)) probes.set(url, twinError(url));
  }

  const all = answersIn(probes);
  const clusterId = options.clusterId ?? all[0]?.clusterId ?? '';
  const sameId = all.filter((answer) => answer.clusterId === clusterId);
  const [newest] = sameId
    .filter(({ members }) => !(members instanceof RaftctlError))
    .sort((a, b) => b.status.raftAppliedIndex - a.status.raftAppliedIndex);
  if (newest === undefined || newest.members instanceof RaftctlError) throw noAnswer(probes, clusterId);
  const answers = sameId.filter((answer) => !isSplit(newest, answer));
  const members = newest.members
    .map((member) => toSurveyed(member, answers, probes))
    .sort((a, b) => Number(!a.name) - Number(!b.name) || a.name.localeCompare(b.name, 'en', { numeric: true }));
  const endpoints = all
    .filter(({ url }) => options.endpoints.includes(url))
    .map((one) => ({ address: one.url, id: one.id, clusterId: one.clusterId, isOther: !answers.includes(one) }));
  const strangers = endpoints.filter(({ isOther }) => isOther).map((one) => ({ ...one, incarnation: 0 }));
  return {
    clusterId,
    members,
    leader: leaderAmong(members),
    strangers,
    twoClustersError: twoClusters(endpoints),
    hasTwin,
  };
}

/**
 * Whether the advertised URLs lead to another cluster than the endpoints. etcd derives its ids from the peer URLs, so
 * a local cluster can have the same ids as one behind a tunnel.
 *
 * If one member seems to answer at two URLs, the one that lags is asked again. If it still lags, they are two processes.
 */
async function findsTwin(ask: Ask, answers: readonly Answer[], endpoints: readonly string[]): Promise<boolean> {
  const order = ({ status: a }: Answer, { status: b }: Answer) =>
    a.raftTerm - b.raftTerm ||
    a.raftAppliedIndex - b.raftAppliedIndex ||
    (a.header?.revision ?? 0) - (b.header?.revision ?? 0);
  const named = answers.filter(({ url }) => endpoints.includes(url));
  const checks = answers.map(async (found) => {
    const same = named.find(({ id, clusterId }) => id === found.id && clusterId === found.clusterId);
    if (same === undefined || named.includes(found) || order(same, found) === 0) return false;
    const [earlier, later] = order(same, found) < 0 ? [same, found] : [found, same];
    const again = await orError(probe(ask, earlier.url));
    return !(again instanceof RaftctlError) && again.id === later.id && order(again, later) < 0;
  });
  return (await Promise.all(checks)).includes(true);
}

function twinError(url: string): RaftctlError {
  return new RaftctlError(
    'E_WRONG_CLUSTER',
    `${url} is not used: the advertised URLs lead to a cluster with the same ids`,
  );
}

/** Whether two voters follow different leaders, and one does not list the other's. `--force-new-cluster` causes this. */
function isSplit(one: Answer, other: Answer): boolean {
  const lacks = ({ members }: Answer, id: string) => Array.isArray(members) && members.every(({ ID }) => ID !== id);
  const [first, second] = [one.status.leader, other.status.leader];
  if (first === second || first === '0' || second === '0' || other.status.isLearner) return false;
  return lacks(one, second) || lacks(other, first);
}

function answersIn(probes: Probes): Answer[] {
  return [...probes.values()].flatMap((result) => (result instanceof RaftctlError ? [] : result));
}

function isComplete(answers: readonly Answer[]): boolean {
  const listed = answers.flatMap(({ members }) => (members instanceof RaftctlError ? [] : members));
  return listed.length > 0 && listed.every((member) => answers.some(({ id }) => id === standInFor(member.ID)));
}

async function probe(ask: Ask, url: string): Promise<Answer> {
  const [status, list] = await Promise.all([
    ask(url, MaintenanceService.status, {}),
    orError(ask(url, ClusterService.memberList, { linearizable: false })),
  ]);
  const { memberId = '0', clusterId = '0' } = status.header ?? {};
  const members = list instanceof RaftctlError ? list : list.members;
  return { url, id: standInFor(memberId), clusterId: BigInt(clusterId).toString(16), status, members };
}

function toSurveyed(listed: Member, answers: readonly Answer[], probes: Probes): SurveyedMember {
  const { name, isLearner, peerURLs: peerUrls, clientURLs: clientUrls } = listed;
  const member = { name, isLearner, peerUrls, clientUrls };
  const id = standInFor(listed.ID);
  const own = answers.filter((answer) => answer.id === id);
  // An endpoint may be a load balancer, which sends the next call elsewhere.
  const { url, status } = own.find((answer) => member.clientUrls.includes(answer.url)) ?? own[0] ?? {};
  const [result] = status === undefined ? member.clientUrls.flatMap((other) => probes.get(other) ?? []) : [];
  if (result === undefined || result instanceof RaftctlError) return { ...member, id, url, status, error: result };
  const error = new RaftctlError('E_WRONG_NODE', `another member answers at ${result.url}`);
  return { ...member, id, url, status, error };
}

/** A leader that answers must agree, because followers name a deposed one for a while. */
function leaderAmong(members: readonly SurveyedMember[]): SurveyedMember | undefined {
  return members
    .flatMap(({ status }) => status ?? [])
    .sort((a, b) => b.raftTerm - a.raftTerm)
    .flatMap(({ leader }) => members.filter(({ id }) => id === standInFor(leader)))
    .find(({ id, status }) => status === undefined || standInFor(status.leader) === id);
}

function noAnswer(probes: Probes, clusterId: string): RaftctlError {
  const errors = [...probes].map(([url, result]) => {
    if (result instanceof RaftctlError) return result;
    if (result.clusterId === clusterId && result.members instanceof RaftctlError) {
      return result.status.isLearner ? result.members.with({ hint: 'give the client URL of a voter' }) : result.members;
    }
    return new RaftctlError('E_WRONG_CLUSTER', `${url} belongs to cluster ${result.clusterId}, not to ${clusterId}`);
  });
  // A refusal or a failed login explains more than a member that is down.
  const refusal = errors.find(({ retryable }) => !retryable);
  const worst = refusal ?? errors.find(({ code }) => code === 'E_NO_QUORUM') ?? errors[0]!;
  const others = errors.filter((error) => error !== worst).map(({ message }) => message);
  return worst.with({ changed: 'no', facts: [...new Set([...worst.facts, ...others])] });
}
