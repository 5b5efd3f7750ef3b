import { setTimeout as sleep } from 'node:timers/promises';
import { orError, RaftctlError } from '../../base/errors.js';
import {
  AuthService,
  ClusterService,
  KVService,
  MaintenanceService,
  RangeRequest,
  type ResponseHeader,
} from '../../gen/wide/etcdserverpb/etcd.js';
import type { Certificate } from '../../model/observation.js';
import type { Method } from '../../rpc/channels.js';
import { seemsDown } from '../../rpc/status-error.js';
import { FailedCalls } from '../probing/failed-calls.js';
import { Channel, type EtcdOptions } from './channel.js';
import { explainSilence, isEndedByElection, isFromEtcd, isUnknownToken, otherMemberError } from './errors.js';
import { hexId, type Status, toStatus } from './status.js';
import { type Survey, type SurveyedMember, survey } from './survey.js';

/** The receiver of a call: a member by its id, the leader, or a voter, which is the leader if possible. */
export type Receiver = 'leader' | 'voter' | (string & {});

const electionPollMs = 200;
const loginPollMs = 50;
/** A login is lost if it is forwarded to a leader that has just failed. */
const loginTries = 2;
const certificateHint =
  "a password needs a quorum, and a voter among the endpoints; to act with the certificate's rights, unset ETCDCTL_USER, or use a context without a user";

/**
 * Calls to the members of one etcd cluster. All methods throw `RaftctlError`. A call is never sent again if it may
 * have had an effect: then its error has `changed: 'unknown'`.
 */
export class EtcdConnection {
  readonly failed = new FailedCalls();
  readonly #channels = new Map<string, Channel>();
  #last: Survey | undefined;
  #token: string | undefined;
  #login: Promise<void> | undefined;
  #firstLogin: Promise<void> | undefined;

  constructor(readonly options: EtcdOptions) {}

  /** Asks all members for their status. Needs no quorum. */
  async survey(): Promise<Survey> {
    const { dialTimeoutMs, clusterId = this.#last?.clusterId } = this.options;
    this.#last = await survey(
      (url, method, request) => this.callAt(url, method, request, dialTimeoutMs),
      { ...this.options, clusterId },
      this.#last,
    ).catch((thrown) => explainSilence(thrown, this.options.endpoints));
    return this.#last;
  }

  /** The last survey, or a first one. */
  async lastSurvey(): Promise<Survey> {
    return this.#last ?? this.survey();
  }

  /** A new status of a member. Undefined if it does not answer. */
  async statusOf({ id, url }: SurveyedMember): Promise<Status | undefined> {
    if (url === undefined) return undefined;
    const answer = await orError(this.callAt(url, MaintenanceService.status, {}, this.options.dialTimeoutMs));
    const status = answer instanceof RaftctlError ? undefined : toStatus(answer);
    return status?.id === id ? status : undefined;
  }

  /** The certificates that were verified on the connection to a URL. */
  chainAt(url: string): readonly Certificate[] {
    return this.#channel(url).chain;
  }

  /** Sends a request. If the leader or the voter is gone and nothing was changed, it tries the next one. */
  async call<Request, Response>(
    to: Receiver,
    method: Method<Request, Response>,
    request: Request,
    timeoutMs = this.options.timeoutMs,
  ): Promise<Response> {
    const deadlineMs = performance.now() + this.options.timeoutMs;
    for (;;) {
      const result = await orError(this.#send(to, method, request, timeoutMs));
      if (!(result instanceof RaftctlError)) return result;
      const isGone = ['E_NOT_LEADER', 'E_NO_LEADER', 'E_CONN_REFUSED', 'E_CONN_TIMEOUT'].includes(result.code);
      if (!isGone || result.changed !== 'no' || isMember(to) || performance.now() > deadlineMs) throw result;
      await sleep(electionPollMs);
      await this.survey();
    }
  }

  /** Like `call`, for a change. It logs in first, or etcd would apply the rights of the client certificate. */
  async change<Request, Response>(
    to: Receiver,
    method: Method<Request, Response>,
    request: Request,
    timeoutMs?: number,
  ): Promise<Response> {
    const { login, tls } = this.options;
    if (login !== undefined && tls?.cert !== undefined && this.#token === undefined) {
      this.#firstLogin ??= this.#authenticate(login).catch((error: RaftctlError) => {
        this.#firstLogin = undefined;
        throw error.code === 'E_PERMISSION' ? error : error.with({ hint: certificateHint });
      });
      await this.#firstLogin;
    }
    // A load balancer may have opened a new connection, and some responses do not name their sender.
    if (isMember(to)) await this.call(to, MaintenanceService.status, {});
    return this.call(to, method, request, timeoutMs);
  }

  /** Streams the responses to a request. There is no timeout. */
  async *stream<Request, Response>(to: Receiver, method: Method<Request, Response>, request: Request) {
    const url = await this.urlOf(to);
    const { first, rest } = await this.#loggedIn(async (token) => {
      const responses = this.#channel(url).stream(method, request, token, isMember(to) ? to : undefined);
      return { first: await responses.next(), rest: responses };
    });
    try {
      if (!first.done) yield first.value;
      yield* rest;
    } finally {
      await rest.return();
    }
  }

  /** Follows a stream without an end. It uses the login of earlier calls. */
  follow<Request, Response>(url: string, method: Method<Request, Response>, request: Request, signal: AbortSignal) {
    return this.#channel(url).follow(method, request, signal, this.#token ?? this.options.token);
  }

  /** Sends a request to a URL. */
  async callAt<Request, Response>(url: string, method: Method<Request, Response>, request: Request, timeoutMs: number) {
    const result = await orError(
      this.#loggedIn(async (token) => this.#channel(url).unary(method, request, timeoutMs, token)),
    );
    const error = result instanceof RaftctlError ? result : undefined;
    // A URL that is out of reach is judged with its member. A learner never lists the members.
    const isExpected = error && (seemsDown(error) || error.message.includes('for learner') || !this.#isInUse(url));
    this.failed.note(url, method.path.replace(/^.*\./, ''), isExpected ? undefined : error);
    if (result instanceof RaftctlError) throw result;
    return result;
  }

  /**
   * Whether a voter completes a linearizable read in time. It then reaches a quorum, and has applied all that is
   * committed. This needs no login, because etcd waits for both before it checks the permission.
   * @returns undefined if the read has failed for another reason, such as a rate limit
   */
  async servesReads(url: string): Promise<boolean | undefined> {
    const request = RangeRequest.create({ key: Buffer.of(0), countOnly: true });
    const read = () => orError(this.#channel(url).unary(KVService.range, request, this.options.dialTimeoutMs));
    const first = await read();
    const result = isEndedByElection(first) ? await read() : first;
    if (!(result instanceof RaftctlError)) return true;
    if (isFromEtcd(result.cause) && ['E_PERMISSION', 'E_CORRUPT'].includes(result.code)) return true;
    if (result.code === 'E_CONN_TIMEOUT' || result.code === 'E_NO_LEADER') return false;
    this.failed.note(url, 'a linearizable read', result);
    return undefined;
  }

  /** Whether a member answers a call that needs neither its disk nor a peer. A refusal is an answer too. */
  async answers(url: string): Promise<boolean> {
    const call = this.#channel(url).unary(
      ClusterService.memberList,
      { linearizable: false },
      this.options.dialTimeoutMs,
    );
    const result = await orError(call);
    return !(result instanceof RaftctlError) || isFromEtcd(result.cause);
  }

  close(): void {
    for (const channel of this.#channels.values()) channel.close();
    this.#channels.clear();
  }

  async #send<Request, Response>(to: Receiver, method: Method<Request, Response>, request: Request, timeoutMs: number) {
    const url = await this.urlOf(to);
    const response = await this.callAt(url, method, request, timeoutMs);
    const sender = hexId((response as { header?: ResponseHeader }).header?.memberId);
    if (isMember(to) && sender !== '0' && sender !== to) throw otherMemberError(url, to);
    return response;
  }

  /** The URL that reaches a receiver now. */
  async urlOf(to: Receiver): Promise<string> {
    const last = this.#last && urlIn(this.#last, to) ? this.#last : await this.survey();
    if (last.twoClustersError) throw last.twoClustersError;
    const url = urlIn(last, to);
    if (url !== undefined) return url;
    const member = receiverIn(last, to);
    if (member !== undefined) throw unreachable(member);
    if (isMember(to)) throw new RaftctlError('E_NOT_FOUND', `there is no member ${to}`);
    throw new RaftctlError('E_NO_LEADER', 'there is no leader', { retryable: true, hint: 'raftctl doctor' });
  }

  #isInUse(url: string): boolean {
    return this.options.endpoints.includes(url) || (this.#last?.members.some((member) => member.url === url) ?? false);
  }

  #channel(url: string): Channel {
    const channel = this.#channels.get(url) ?? new Channel(url, this.options);
    this.#channels.set(url, channel);
    return channel;
  }

  /** Logs in only if etcd asks for it, because a login needs a quorum. This also replaces an expired token. */
  async #loggedIn<Result>(send: (token?: string) => Promise<Result>): Promise<Result> {
    const { login } = this.options;
    if (login === undefined) return send(this.options.token);
    const token = this.#token;
    const result = await orError(send(token));
    if (!(result instanceof RaftctlError)) return result;
    if (result.code !== 'E_PERMISSION') throw result;
    if (token === this.#token) {
      this.#login ??= this.#authenticate(login).finally(() => {
        this.#login = undefined;
      });
      await this.#login;
    }
    // etcd 3.5 refuses a new token on a member that has not applied the login yet. The refused call has no effect.
    const deadlineMs = performance.now() + this.options.dialTimeoutMs;
    for (; ; await sleep(loginPollMs)) {
      const next = await orError(send(this.#token));
      if (!(next instanceof RaftctlError)) return next;
      if (!isUnknownToken(next) || performance.now() > deadlineMs) throw next;
    }
  }

  /** The password goes only to the endpoints, never to an advertised URL. */
  async #authenticate(login: NonNullable<EtcdOptions['login']>, triesLeft = loginTries): Promise<void> {
    const { endpoints, timeoutMs } = this.options;
    const attempts = endpoints.map((url) =>
      this.#channel(url)
        .unary(AuthService.authenticate, login, timeoutMs / loginTries)
        .catch((error: RaftctlError) => {
          if (error.message.includes('authentication is not enabled')) return { token: undefined };
          throw error;
        }),
    );
    try {
      this.#token = (await Promise.any(attempts)).token;
    } catch (thrown) {
      const errors: RaftctlError[] = (thrown as AggregateError).errors;
      const facts = errors.map(({ message }) => message);
      if (facts.every((fact) => fact.includes('for learner'))) {
        throw new RaftctlError('E_REFUSED', 'an etcd learner cannot check passwords', {
          hint: 'give the client URL of a voter',
        });
      }
      const hint =
        'a password needs a quorum, and a voter among the endpoints; a client certificate of root needs neither';
      const refusal = errors.find(({ code }) => code === 'E_PERMISSION');
      if (refusal === undefined && triesLeft > 1) return this.#authenticate(login, triesLeft - 1);
      throw (
        refusal ?? new RaftctlError('E_NO_QUORUM', `cannot log in as ${login.name}`, { facts, hint, retryable: true })
      );
    }
  }
}

function isMember(to: Receiver): boolean {
  return to !== 'leader' && to !== 'voter';
}

function urlIn(survey: Survey, to: Receiver): string | undefined {
  return receiverIn(survey, to)?.url ?? (to === 'voter' && survey.leader ? survey.balancedUrls[0] : undefined);
}

function receiverIn({ members, leader }: Survey, to: Receiver): SurveyedMember | undefined {
  if (isMember(to)) return members.find(({ id }) => id === to);
  if (to === 'leader' || leader?.url !== undefined) return leader;
  return members.find(({ url, status, isLearner }) => url && (status?.leader || status?.isDenied) && !isLearner);
}

/** The error for a member that does not answer this client. */
function unreachable({ id, name, status, error }: SurveyedMember): RaftctlError {
  const problem = status ? 'answers only through a load balancer' : 'does not answer this client';
  return new RaftctlError(error?.code ?? 'E_CONN_REFUSED', `${name || id} ${problem}`, {
    facts: error === undefined ? [] : [error.message],
    retryable: true,
    hint: 'if it runs, add a URL that reaches it to the endpoints',
  });
}
