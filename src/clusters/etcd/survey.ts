import { isSecureUrl } from '../../base/address.js';
import { orError, RaftctlError, twoClusters } from '../../base/errors.js';
import { ClusterService, MaintenanceService, type Member, StatusResponse } from '../../gen/wide/etcdserverpb/etcd.js';
import type { Method } from '../../rpc/channels.js';
import { isLoopbackUrl, isOnThisMachine } from '../probing/advertised.js';
import type { EtcdOptions } from './channel.js';
import { hexId, type Status, toStatus } from './status.js';

/** A member with its own status, or an error. */
export interface SurveyedMember {
  /** Hexadecimal. */
  readonly id: string;
  /** Empty until it has started. Need not be unique. */
  readonly name: string;
  readonly isLearner: boolean;
  readonly peerUrls: string[];
  readonly clientUrls: string[];
  /** The URL whose open connection leads to it. A new connection may lead to another member. */
  readonly url: string | undefined;
  readonly status: Status | undefined;
  /** When the status arrived, by `performance.now()`. */
  readonly answeredMs?: number | undefined;
  /** Undefined if it answers, or was not asked. */
  readonly error: RaftctlError | undefined;
}

/** The answers of the members, with or without a quorum. */
export interface Survey {
  /** Hexadecimal. */
  readonly clusterId: string;
  /** Sorted by name. Those that have never started come last. */
  readonly members: readonly SurveyedMember[];
  /** The leader in the highest term, as the voters name it. It may not answer this client, and may be dead. */
  readonly leader: SurveyedMember | undefined;
  /** The URLs that several members advertise or have answered at. They are no member's address. */
  readonly sharedUrls: readonly string[];
  /** The shared URLs at which each call may reach another member, even on one connection. */
  readonly balancedUrls: readonly string[];
  /** Endpoints that belong to another cluster, or to a copy with the same id. */
  readonly strangers: readonly { readonly address: string; readonly id: string; readonly clusterId: string }[];
  /** Set if there are strangers. */
  readonly twoClustersError?: RaftctlError | undefined;
  /** Whether the advertised URLs lead to another cluster with the same ids. Only the endpoints are used then. */
  readonly hasTwin: boolean;
  /** No member is known to be on this machine, so the loopback addresses that they advertise are not dialled. */
  readonly skipsLoopback: boolean;
}

/** The result for each URL that was asked. */
type Probes = ReadonlyMap<string, Answer | RaftctlError>;

interface Answer {
  readonly url: string;
  readonly status: Status;
  readonly answeredMs: number;
  /** A learner does not list the members. */
  readonly members: readonly Member[] | RaftctlError;
  /** The status and the list came from different members. */
  readonly isBalanced: boolean;
}

type Ask = <Request, Response>(url: string, method: Method<Request, Response>, request: Request) => Promise<Response>;

/**
 * Asks the endpoints and the advertised URLs in parallel. Members are recognized by the id in their answers, so an
 * endpoint may be a tunnel or a load balancer.
 * @param last an earlier survey. Its URLs are asked too.
 * @throws RaftctlError if no voter of the cluster answers
 */
export async function survey(ask: Ask, options: EtcdOptions, last?: Survey): Promise<Survey> {
  const { probes, isLocal } = await probeAll(ask, options, last?.members.flatMap(({ url }) => url ?? []) ?? []);
  const hasTwin = last?.hasTwin || (await findsTwin(ask, answersIn(probes), options.endpoints));
  if (hasTwin) {
    for (const url of probes.keys()) if (!options.endpoints.includes(url)) probes.set(url, twinError(url));
  }

  const all = answersIn(probes);
  const clusterId = options.clusterId ?? all[0]?.status.clusterId ?? '';
  const sameId = all.filter(({ status }) => status.clusterId === clusterId);
  const [newest] = sameId
    .filter(({ members }) => !(members instanceof RaftctlError))
    .sort((a, b) => b.status.applied - a.status.applied);
  if (newest === undefined || newest.members instanceof RaftctlError) throw noAnswer(probes, clusterId);
  const isEndpoint = ({ url }: Answer) => options.endpoints.includes(url);
  const twins = await twinsOf(ask, sameId.filter(isEndpoint), newest);
  const answers = sameId.filter((answer) => !isSplit(newest, answer) && !twins.includes(answer));
  const balancedUrls = [
    ...new Set([...(last?.balancedUrls ?? []), ...answers.flatMap(({ url, isBalanced }) => (isBalanced ? url : []))]),
  ];
  const urls = { balancedUrls, sharedUrls: [...new Set([...balancedUrls, ...advertisedTwice(newest.members)])] };
  const members = newest.members
    .map((member) => toSurveyed(member, answers, probes, urls))
    .sort((a, b) => Number(!a.name) - Number(!b.name) || a.name.localeCompare(b.name, 'en', { numeric: true }));
  const endpoints = all
    .filter(({ url }) => options.endpoints.includes(url))
    .map((one) => {
      const { id, clusterId } = one.status;
      return { address: one.url, id, clusterId, isOther: !answers.includes(one) };
    });
  return {
    clusterId,
    members,
    leader: leaderAmong(members),
    ...urls,
    strangers: endpoints.filter(({ isOther }) => isOther),
    twoClustersError: twoClusters(endpoints),
    hasTwin,
    skipsLoopback: options.discover && !isLocal,
  };
}

/** The alarms as the most up-to-date member knows them. */
export function alarmsOf(members: readonly SurveyedMember[]): Status['alarms'] {
  const [newest] = members.flatMap(({ status }) => status ?? []).sort((a, b) => b.applied - a.applied);
  return newest?.alarms ?? [];
}

/** The voter that has applied most, of those that answer. */
export function newestVoter(members: readonly SurveyedMember[]): SurveyedMember | undefined {
  const applied = ({ status }: SurveyedMember) => status?.applied ?? 0;
  return members.filter(({ status, isLearner }) => status && !isLearner).sort((a, b) => applied(b) - applied(a))[0];
}

async function probeAll(ask: Ask, options: EtcdOptions, known: readonly string[]) {
  // If all endpoints use TLS, no member can lead this client and its token to plain text.
  const allowed = options.endpoints.every(isSecureUrl) ? /^https:/ : /^https?:/;
  const asked = new Map<string, Promise<Answer | RaftctlError | undefined>>();
  const visit = (url: string) => asked.has(url) || asked.set(url, orError(probe(ask, url, options).then(discover)));
  const unlessLoopback = async (url: string) =>
    (await isLoopbackUrl(url)) && !isLocal ? undefined : orError(probe(ask, url, options).then(discover));
  let isLocal = false;
  const discover = async (answer: Answer) => {
    const { url: dialled, members } = answer;
    if (!options.discover || members instanceof RaftctlError) return answer;
    const isHere = /^unixs?:/.test(dialled) || (await isOnThisMachine(dialled, listedBy(answer, answer.status.id)));
    isLocal ||= isHere;
    const urls = members.flatMap(({ clientURLs }) => clientURLs).filter((url) => allowed.test(url));
    if (isHere) urls.forEach(visit);
    // A name that does not resolve must not delay the survey.
    else for (const url of urls) if (!asked.has(url)) asked.set(url, unlessLoopback(url));
    return answer;
  };
  for (const url of [...options.endpoints, ...known]) visit(url);
  const probes = new Map<string, Answer | RaftctlError>();
  // The loop also sees the URLs that are added while it waits.
  for (const [url, result] of asked) {
    // Advertised URLs may be out of reach. Do not wait for them if every member has answered.
    if (!options.endpoints.includes(url) && isComplete(answersIn(probes))) break;
    // An endpoint that has answered later may have shown that a skipped URL is on this machine.
    const answer = (await result) ?? (isLocal ? await unlessLoopback(url) : undefined);
    if (answer !== undefined) probes.set(url, answer);
  }
  return { probes, isLocal };
}

/** The client URLs of a member, as an answer lists them. */
function listedBy({ members }: Answer, id: string): readonly string[] {
  return (members instanceof RaftctlError ? undefined : members.find(({ ID }) => hexId(ID) === id)?.clientURLs) ?? [];
}

async function listAt(ask: Ask, url: string) {
  const list = await ask(url, ClusterService.memberList, { linearizable: false });
  if (list.members.length > 0) return list;
  throw new RaftctlError('E_VERSION_SKEW', `${url} lists no members`);
}

async function probe(
  ask: Ask,
  url: string,
  { needsStatus = true }: Pick<EtcdOptions, 'needsStatus'> = {},
): Promise<Answer> {
  const isDenial = (error: unknown) => !needsStatus && error instanceof RaftctlError && error.code === 'E_PERMISSION';
  const [response, list] = await Promise.all([
    ask(url, MaintenanceService.status, {}).catch((error) =>
      isDenial(error) ? (error as RaftctlError) : Promise.reject(error),
    ),
    orError(listAt(ask, url)),
  ]);
  const answeredMs = performance.now();
  if (response instanceof RaftctlError && list instanceof RaftctlError) throw response;
  const header = list instanceof RaftctlError ? undefined : list.header;
  const status =
    response instanceof RaftctlError ? toStatus(StatusResponse.create({ header }), true) : toStatus(response);
  if (list instanceof RaftctlError) return { url, status, answeredMs, members: list, isBalanced: false };
  // A proxy lists itself, without an id.
  if (list.members.some(({ ID }) => ID === '0')) {
    throw new RaftctlError('E_NOT_RAFTNODE', `${url} is a gRPC proxy of etcd, which hides the members`, {
      hint: 'give the client URL of a member; the proxy has it in its --endpoints',
    });
  }
  const isBalanced = list.header !== undefined && hexId(list.header.memberId) !== status.id;
  return { url, status, answeredMs, members: list.members, isBalanced };
}

/**
 * Whether the advertised URLs lead to another cluster than the endpoints. etcd derives its ids from the peer URLs, so
 * a local cluster can have the same ids as one behind a tunnel.
 */
async function findsTwin(ask: Ask, answers: readonly Answer[], endpoints: readonly string[]): Promise<boolean> {
  const named = answers.filter(({ url }) => endpoints.includes(url));
  const found = answers.filter((answer) => !named.includes(answer));
  const checks = found.flatMap((one) => named.map((endpoint) => areTwins(ask, endpoint, one)));
  return (await Promise.all(checks)).includes(true);
}

/** The endpoints that have the cluster id of `own`, and belong to another cluster. */
async function twinsOf(ask: Ask, endpoints: readonly Answer[], own: Answer): Promise<Answer[]> {
  const isTwin = await Promise.all(endpoints.map((one) => one !== own && areTwins(ask, own, one)));
  return endpoints.filter((_, at) => isTwin[at]);
}

/**
 * Whether two answers with one cluster id come from two clusters. A member that lags can have an old URL of another,
 * but two members cannot each be ahead of the other.
 *
 * If one member seems to answer at two URLs, the one that lags is asked again. If it still lags, they are two processes.
 */
async function areTwins(ask: Ask, one: Answer, other: Answer): Promise<boolean> {
  if (one.status.clusterId !== other.status.clusterId) return false;
  const differ = ({ status: { id } }: Answer) => {
    const [first, second] = [listedBy(one, id).join(), listedBy(other, id).join()];
    return first !== '' && second !== '' && first !== second;
  };
  if (differ(one) && differ(other)) return true;
  const order = ({ status: a }: Answer, { status: b }: Answer) =>
    a.term - b.term || a.applied - b.applied || Number(a.revision - b.revision);
  if (one.status.id !== other.status.id || order(one, other) === 0) return false;
  const [earlier, later] = order(one, other) < 0 ? [one, other] : [other, one];
  const again = await orError(probe(ask, earlier.url));
  return !(again instanceof RaftctlError) && again.status.id === later.status.id && order(again, later) < 0;
}

function twinError(url: string): RaftctlError {
  return new RaftctlError(
    'E_WRONG_CLUSTER',
    `${url} is not used: the advertised URLs lead to a cluster with the same ids`,
  );
}

/** Whether two voters follow different leaders, and one does not list the other's. `--force-new-cluster` causes this. */
function isSplit(one: Answer, other: Answer): boolean {
  const lacks = ({ members }: Answer, id: string) =>
    Array.isArray(members) && members.every(({ ID }) => hexId(ID) !== id);
  const [first, second] = [one.status.leader, other.status.leader];
  if (first === second || first === undefined || second === undefined || other.status.isLearner) return false;
  return lacks(one, second) || lacks(other, first);
}

function answersIn(probes: Probes): Answer[] {
  return [...probes.values()].flatMap((result) => (result instanceof RaftctlError ? [] : result));
}

function isComplete(answers: readonly Answer[]): boolean {
  const listed = answers.flatMap(({ members }) => (members instanceof RaftctlError ? [] : members));
  const hasAnswered = ({ ID }: Member) =>
    answers.some(({ status, isBalanced }) => status.id === hexId(ID) && !isBalanced);
  return listed.length > 0 && listed.every(hasAnswered);
}

function advertisedTwice(members: readonly Member[]): string[] {
  const urls = members.flatMap(({ clientURLs }) => [...new Set(clientURLs)]);
  return urls.filter((url, at) => urls.indexOf(url) !== at);
}

function toSurveyed(
  listed: Member,
  answers: readonly Answer[],
  probes: Probes,
  { sharedUrls, balancedUrls }: Pick<Survey, 'sharedUrls' | 'balancedUrls'>,
): SurveyedMember {
  const { name, isLearner, peerURLs: peerUrls, clientURLs: clientUrls } = listed;
  const member = { id: hexId(listed.ID), name, isLearner, peerUrls, clientUrls, url: undefined };
  const ownUrls = clientUrls.filter((url) => !sharedUrls.includes(url));
  // An endpoint may be a load balancer too, so the member's own URL is best.
  const rank = ({ url }: Answer) =>
    [!ownUrls.includes(url), sharedUrls.includes(url), balancedUrls.includes(url)].filter(Boolean).length;
  const [best] = answers.filter(({ status }) => status.id === member.id).sort((a, b) => rank(a) - rank(b));
  if (best !== undefined) {
    return {
      ...member,
      url: balancedUrls.includes(best.url) ? undefined : best.url,
      status: best.status,
      answeredMs: best.answeredMs,
      error: undefined,
    };
  }
  const [result] = ownUrls.flatMap((url) => probes.get(url) ?? []);
  const wrongNode = (message: string) => new RaftctlError('E_WRONG_NODE', message);
  const silent = { ...member, status: undefined };
  if (result instanceof RaftctlError) return { ...silent, error: result };
  if (result !== undefined) return { ...silent, error: wrongNode(`another member answers at ${result.url}`) };
  const hasOnlyShared = ownUrls.length === 0 && clientUrls.length > 0;
  return { ...silent, error: hasOnlyShared ? wrongNode(`several members advertise ${clientUrls[0]}`) : undefined };
}

/**
 * A leader that answers must agree, because followers name a deposed one for a while. A learner never campaigns, so it
 * names its last leader forever.
 */
function leaderAmong(members: readonly SurveyedMember[]): SurveyedMember | undefined {
  return members
    .flatMap(({ status, isLearner }) => (status && !isLearner ? status : []))
    .sort((a, b) => b.term - a.term)
    .flatMap(({ leader }) => members.filter(({ id }) => id === leader))
    .find(({ id, status }) => status === undefined || status.leader === id);
}

function noAnswer(probes: Probes, clusterId: string): RaftctlError {
  const errors = [...probes].map(([url, result]) => {
    if (result instanceof RaftctlError) return result;
    const { status, members } = result;
    if (status.clusterId === clusterId && members instanceof RaftctlError) {
      return status.isLearner ? members.with({ hint: 'give the client URL of a voter' }) : members;
    }
    return new RaftctlError('E_WRONG_CLUSTER', `${url} belongs to cluster ${status.clusterId}, not to ${clusterId}`);
  });
  // A refusal or a failed login explains more than a member that is down.
  const refusal = errors.find(({ retryable }) => !retryable);
  const worst = refusal ?? errors.find(({ code }) => code === 'E_NO_QUORUM') ?? errors[0]!;
  const others = errors.filter((error) => error !== worst).map(({ message }) => message);
  return worst.with({ changed: 'no', facts: [...new Set([...worst.facts, ...others])] });
}
