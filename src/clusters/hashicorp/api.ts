/** The HTTP API of one cluster of Vault, Nomad or Consul. This file alone decides which server gets the token. */

import { setTimeout as sleep } from 'node:timers/promises';
import { isSecureUrl, normalizeAddress, socketPathOf } from '../../base/address.js';
import { optional, orError, RaftctlError, twoClusters, usageError } from '../../base/errors.js';
import { flagAt, listAt, serversMax, textAt } from '../../base/json-fields.js';
import { majority } from '../../base/majority.js';
import { retry } from '../../base/poll.js';
import type { Certificate } from '../../model/observation.js';
import type { Target } from '../model.js';
import { isLoopbackUrl, isOnThisMachine, skippedLoopback } from '../probing/advertised.js';
import { FailedCalls } from '../probing/failed-calls.js';
import { type Answer, type Download, open, portHint, type Request, readAnswer, send } from '../probing/http.js';

/** The differences between the APIs of the products. */
export interface Product {
  /** `Vault`. */
  readonly name: string;
  /** Its own program. */
  readonly tool: string;
  /** For every request, as its own client sends them. */
  readonly headers?: Readonly<Record<string, string>>;
  /** The settings that make it answer 429. */
  readonly rateLimits: string;
  readonly tokenHeader: string;
  readonly tokenVariable: string;
  /** The page at which a server tells its own metrics. */
  readonly metricsPath: string;
  /** Asks a server which cluster it belongs to. `get` sends no token. @returns undefined for another program */
  identify(get: (path: string) => Promise<Answer>, target: Target): Promise<Identity | undefined>;
  /** The URLs that the servers advertise, for a product whose answers name any. */
  advertised?(get: (call: Call) => Promise<Answer>): Promise<string[]>;
}

/** The facts that a server tells without a token. */
export interface Identity {
  /** Servers whose marks agree are in one cluster. A server without marks, such as a sealed one, gets no token. */
  readonly marks: readonly string[];
  /** The URLs of other members. */
  readonly urls?: readonly string[];
  /** Set if it leads, and the marks cannot tell two clusters apart. Two leaders have different values. */
  readonly leads?: string | undefined;
  /** The answers that all this was read from. */
  readonly answers: readonly (Answer | undefined)[];
  /** The paths whose answers it has done without. */
  readonly failed?: readonly string[];
}

/**
 * Whether two servers are in one cluster: most marks of each are marks of the other too. That holds across a member
 * change, except for one between one voter and two.
 */
export function marksAgree(one: readonly string[], other: readonly string[]): boolean {
  const [a, b] = [new Set(one), new Set(other)];
  const shared = a.intersection(b).size;
  return shared >= majority(Math.max(a.size, b.size)) || (shared === 1 && a.size + b.size === 3);
}

/** The result of asking one address who it is. */
export interface Contact {
  readonly url: string;
  readonly identity?: Identity | undefined;
  /** Set if there is no identity. */
  readonly error?: RaftctlError | undefined;
  /** Whether it has shown that it belongs to the cluster. */
  readonly isOwn: boolean;
  readonly certificates: readonly Certificate[];
}

export interface Call extends Omit<Request, 'headers'> {
  /** The rule that the token's policy needs, in the product's syntax. It is shown if the call is denied. */
  readonly needs: string;
  /** Statuses from 300 that are answers and not errors. */
  readonly accepts?: readonly number[];
  /** Whether an answer has what the caller needs. By default, a read needs JSON. */
  readonly expects?: (json: unknown) => boolean;
}

const redirectsMax = 3;
/** A leader that has lost its majority steps down after 2.5 s, with the default settings. */
const stepDownMs = 3000;
/** A download may pause this long, because a server writes its whole snapshot before it sends the first byte. */
export const DOWNLOAD_PAUSE_MS = 10 * 60_000;

const splitHint =
  'leave the wrong ones out; if they should be one cluster, it has split, so give each alone to: raftctl doctor';

export class Api {
  /** The last marks of each endpoint of the cluster. The first one that answers decides which cluster that is. */
  readonly #marks = new Map<string, readonly string[]>();
  /** The URLs that the cluster has given for its members. */
  readonly #listed = new Set<string>();
  /** Those of them that are loopback addresses of what may be another machine. */
  readonly #skipped = new Set<string>();
  /** The URLs that may get the token. */
  readonly #own = new Set<string>();
  /** The endpoints as `SCHEME://HOST:PORT` or `unix:PATH`, each once. */
  readonly endpoints: readonly string[];
  readonly failed = new FailedCalls();
  /** Whether an endpoint is known to be on this machine, so that loopback addresses may be dialled. */
  isLocal = false;

  constructor(
    readonly product: Product,
    readonly target: Target,
  ) {
    this.endpoints = [...new Set(target.endpoints.map(canonicalUrl))];
    if (/[^\x20-\x7e]/.test(target.token ?? ''))
      throw usageError('the token has a line break or another odd character');
  }

  /**
   * Asks the endpoints and the listed members who they are, without the token.
   * @throws RaftctlError if none answers; E_WRONG_CLUSTER if the endpoints lead to two clusters
   */
  async contacts(signal?: AbortSignal): Promise<Contact[]> {
    const leadersIn = (contacts: readonly Contact[]) =>
      Map.groupBy(
        contacts.filter(({ identity }) => identity?.leads),
        ({ identity }) => identity?.leads,
      );
    const look = async () => {
      const first = await this.#contacts(signal);
      const named = first.flatMap(({ isOwn, identity }) => (isOwn && identity?.urls) || []);
      return [...first, ...(await this.meet(named, first, signal))];
    };
    const first = await look();
    if (leadersIn(first).size < 2) return first;
    await sleep(stepDownMs);
    const second = await look();
    const leaders = [...leadersIn(second).values()].map(([one], at) => {
      return { address: one!.url, clusterId: one!.identity!.marks.join(', '), isOther: at > 0 };
    });
    const conflict = twoClusters(leaders);
    if (conflict === undefined) return second;
    this.#own.clear();
    throw conflict.with({ hint: splitHint });
  }

  async #contacts(signal: AbortSignal | undefined): Promise<Contact[]> {
    const urls = [...new Set([...this.endpoints, ...this.#listed])];
    const asked = await Promise.all(urls.map((url) => this.#identify(url, signal)));
    const given = asked.filter(({ url }) => this.endpoints.includes(url));
    const marked = given.flatMap(({ url, identity }) => (identity?.marks.length ? { url, marks: identity.marks } : []));
    const known = new Map(
      this.#marks.size > 0 ? this.#marks : marked.slice(0, 1).map(({ url, marks }) => [url, marks]),
    );
    const isOwn = ({ url, marks }: (typeof marked)[number]) =>
      known.values().some((own) => marksAgree(own, marks)) ||
      // Autopilot can promote several servers between two looks.
      known.get(url)?.every((mark) => marks.includes(mark));
    // A server that has missed changes may agree with only some of the others.
    for (const _ of marked) for (const { url, marks } of marked.filter(isOwn)) known.set(url, marks);
    const conflict = twoClusters(
      marked.map((one) => ({ address: one.url, clusterId: one.marks.join(', '), isOther: !isOwn(one) })),
    );
    this.#own.clear();
    if (conflict) throw conflict.with({ hint: splitHint });
    const { clusterId } = this.target;
    if (clusterId !== undefined && known.size > 0 && !known.values().some((marks) => marks.includes(clusterId))) {
      throw new RaftctlError('E_WRONG_CLUSTER', `the endpoints do not belong to cluster ${clusterId}`);
    }
    for (const [url, marks] of known) this.#marks.set(url, marks);
    const errors = asked.flatMap(({ error }) => error ?? []);
    if (errors.length === asked.length) throw noAnswer(errors);
    return asked.map((contact) => this.#admit(contact));
  }

  /** Notes all URLs that the servers advertise. An endpoint among them is not a tunnel. */
  async learnAdvertised(urls: readonly string[]): Promise<void> {
    for (const endpoint of this.endpoints) {
      this.isLocal ||= socketPathOf(endpoint) !== undefined || (await isOnThisMachine(endpoint, urls));
    }
  }

  /** Like `meet`, and asks a server for the advertised URLs if one of these is a loopback address. */
  async meetThrough(via: string, urls: readonly string[], known: readonly Contact[], signal?: AbortSignal) {
    const hasLoopback = (await Promise.all(urls.map(isLoopbackUrl))).includes(true);
    if (hasLoopback && !this.isLocal && this.target.discover) {
      const get = async (call: Call) => readAnswer(await this.#open(via, { ...call, accepts: [307], signal }, false));
      await this.learnAdvertised((await optional(this.product.advertised?.(get) ?? Promise.resolve([]))) ?? []);
    }
    return this.meet(urls, known, signal);
  }

  /** Notes URLs that the cluster gives for its members, and asks those that are not `known` who they are. */
  async meet(urls: readonly string[], known: readonly Contact[], signal?: AbortSignal): Promise<Contact[]> {
    const fresh = new Set((await Promise.all(urls.map((url) => this.#list(url)))).flatMap((url) => url ?? []));
    for (const { url } of known) fresh.delete(url);
    return Promise.all([...fresh].map(async (url) => this.#admit(await this.#identify(url, signal))));
  }

  /** Asks one server that `contacts` or `meet` has found to be in the cluster. @throws RaftctlError */
  async ask(url: string, call: Call): Promise<Answer> {
    const { method = 'GET', expects = (json) => method !== 'GET' || json !== undefined } = call;
    const answer = await orError(this.#open(url, call, false).then(readAnswer));
    const result = answer instanceof RaftctlError || expects(answer.json) ? answer : this.#refusal(answer, call);
    this.failed.note(url, callName(call), result instanceof RaftctlError ? result : undefined);
    if (result instanceof RaftctlError) throw result;
    return result;
  }

  /**
   * Asks any server, which forwards the call to the leader. It tries again until the target's timeout, but never
   * repeats a write that may have arrived.
   * @throws RaftctlError E_PERMISSION, E_NO_LEADER, E_OUTCOME_UNKNOWN, or E_REFUSED with the server's words
   */
  call(call: Call): Promise<Answer> {
    return this.#onAny(call, (url, timed) => this.ask(url, timed));
  }

  /** Like `call`, for a body of any size. @param url asks only this server */
  download(call: Call, url?: string): Promise<Download> {
    const pauseMs = Math.max(DOWNLOAD_PAUSE_MS, this.target.timeoutMs);
    return this.#onAny(call, (own, timed) => this.#open(url ?? own, { ...timed, timeoutMs: pauseMs }, true));
  }

  get #login(): Record<string, string> | undefined {
    const { login } = this.target;
    return login && { authorization: `Basic ${Buffer.from(`${login.name}:${login.password}`).toString('base64')}` };
  }

  #onAny<Result>(call: Call, attempt: (url: string, call: Call) => Promise<Result>): Promise<Result> {
    const { timeoutMs = this.target.timeoutMs, signal } = call;
    const isTransient = (thrown: unknown) => thrown instanceof RaftctlError && thrown.retryable && !signal?.aborted;
    const round = async () => {
      const own = (await this.contacts(signal)).filter(({ isOwn }) => isOwn);
      let failure = new RaftctlError('E_NO_LEADER', `no ${this.product.name} server that answers is in service`, {
        hint: 'raftctl doctor',
      });
      for (const { url } of own) {
        const result = await orError(attempt(url, { ...call, timeoutMs }));
        if (!(result instanceof RaftctlError)) return result;
        failure = result;
        if (!result.retryable || result.code === 'E_CONN_TIMEOUT') break;
      }
      throw failure;
    };
    return retry(round, { intervalMs: 250, timeoutMs }, isTransient);
  }

  async #open(first: string, call: Call, isDownload: boolean): Promise<Download> {
    const { isTokenFor } = this.target;
    const token =
      isTokenFor === undefined || (await isTokenFor([...new Set([...this.#marks.values()].flat())]))
        ? this.target.token
        : undefined;
    const headers = { ...this.product.headers, ...(token && { [this.product.tokenHeader]: token }), ...this.#login };
    for (let url = first, redirects = 0; ; redirects++) {
      if (!this.#own.has(url)) {
        throw new RaftctlError('E_WRONG_CLUSTER', `${url} has not shown that it is in this cluster, and gets no token`);
      }
      const head = await orError(open(this.target, url, { ...call, headers }, isDownload));
      if (head instanceof RaftctlError) throw head.changed === 'no' ? head : outcomeUnknown(head.message);
      if (head.status < 300 || call.accepts?.includes(head.status)) return head;
      const answer = await readAnswer(head);
      if (answer.status !== 307 || redirects === redirectsMax) throw this.#refusal(answer, call);
      url = await this.#follow(answer, call.signal);
    }
  }

  /** The server that a redirect names. Only the server is taken from it: the path stays. */
  async #follow({ url, headers: { location = '' } }: Answer, signal: AbortSignal | undefined): Promise<string> {
    const next = originOf(location);
    const refuse = (reason: string, hint: string) =>
      new RaftctlError('E_WRONG_CLUSTER', `${url} redirects to ${next ?? 'no address'}, ${reason}`, { hint });
    if (isSecureUrl(url) && !isSecureUrl(next ?? '')) {
      throw refuse('which has no TLS', 'correct api_addr in the configuration of the active server');
    }
    const isKnown = () => next !== undefined && (this.endpoints.includes(next) || this.#listed.has(next));
    if (next !== undefined && !isKnown() && this.#skipped.has(next)) await this.meetThrough(url, [next], [], signal);
    if (next === undefined || !isKnown()) {
      const reason = this.#skipped.has(next ?? '') ? `which ${skippedLoopback}` : 'which is not a known member';
      throw refuse(reason, 'if it is a member, add it to the endpoints with -e');
    }
    const { error } = this.#own.has(next) ? {} : this.#admit(await this.#identify(next, signal));
    if (error) throw error;
    return next;
  }

  async #identify(url: string, signal: AbortSignal | undefined): Promise<Contact> {
    const { headers } = this.product;
    const results = new Map<string, Answer | RaftctlError>();
    const ask = async (path: string) => {
      let answer = await send(this.target, url, { path, signal, headers });
      // A proxy that wants the login hides which cluster it leads to.
      if (answer.status === 401 && this.#login && this.endpoints.includes(url)) {
        answer = await send(this.target, url, { path, signal, headers: { ...headers, ...this.#login } });
      }
      if (answer.status === 401) throw new RaftctlError('E_PERMISSION', `${url} wants a name and a password`);
      if (answer.status !== 400 || !/HTTP request to an HTTPS server/.test(answer.text)) return answer;
      throw new RaftctlError('E_TLS_REQUIRED', `${url} wants TLS`, { hint: 'write the address with https://' });
    };
    const get = async (path: string) => {
      const result = await orError(ask(path));
      results.set(path, result);
      if (result instanceof RaftctlError) throw result;
      return result;
    };
    const identity = (await orError(this.product.identify(get, this.target))) ?? this.#notIdentified(url, results);
    if (identity instanceof RaftctlError) return { url, error: identity, isOwn: false, certificates: [] };
    for (const [path, result] of results) {
      const call = { path, needs: 'no right' };
      const error = result instanceof RaftctlError ? result : this.#refusal(result, call);
      this.failed.note(url, callName(call), identity.failed?.includes(path) ? error : undefined);
    }
    return { url, identity, isOwn: false, certificates: identity.answers[0]?.certificates ?? [] };
  }

  /** A proxy or a rate limit may have answered in the place of the product. */
  #notIdentified(url: string, results: ReadonlyMap<string, Answer | RaftctlError>): RaftctlError {
    const answers = [...results].flatMap(([path, one]) => (one instanceof RaftctlError ? [] : { path, answer: one }));
    const isOdd = ({ status, json }: Answer) => status !== 404 && (json === undefined || status >= 400);
    // The state of a Vault is the status of its health page, which has no errors.
    const odd = answers.find(({ answer }) => isOdd(answer) && flagAt(answer.json, 'sealed') === undefined);
    const refusal = odd && this.#refusal(odd.answer, { path: odd.path, needs: 'no right' });
    if (refusal?.code === 'E_OVERLOADED') return refusal;
    const words = refusal === undefined ? '' : `: it${refusal.message.slice(url.length)}`;
    return new RaftctlError('E_NOT_RAFTNODE', `${url} does not answer like ${this.product.name}${words}`, {
      hint: portHint,
    });
  }

  #admit(contact: Contact): Contact {
    const { url, identity } = contact;
    if (identity === undefined || identity.marks.length === 0) return contact;
    if (!this.#marks.values().some((marks) => marksAgree(marks, identity.marks))) {
      const error = new RaftctlError('E_WRONG_CLUSTER', `${url} belongs to another cluster`);
      return { url, error, isOwn: false, certificates: [] };
    }
    this.#own.add(url);
    return { ...contact, isOwn: true };
  }

  /** @returns the canonical URL, if it may be dialled. An endpoint with TLS rules out members without. */
  async #list(text: string): Promise<string | undefined> {
    const url = originOf(text);
    if (url === undefined || !this.target.discover) return undefined;
    if (!isSecureUrl(url) && this.endpoints.some(isSecureUrl)) return undefined;
    if (!this.isLocal && !this.endpoints.includes(url) && (await isLoopbackUrl(url))) {
      if (this.#skipped.size < serversMax) this.#skipped.add(url);
      return undefined;
    }
    this.#listed.delete(url);
    this.#listed.add(url);
    // Members get new addresses while a command watches, so the oldest one goes.
    if (this.#listed.size > serversMax) this.#listed.delete(this.#listed.values().next().value ?? url);
    return url;
  }

  #refusal(answer: Answer, call: Call): RaftctlError {
    const { method = 'GET', needs } = call;
    const { url, status, json, text } = answer;
    const words = (
      listAt(json, 'errors')
        .flatMap((error) => textAt(error) ?? [])
        .join('; ') || text
    )
      .replace(/\s+/g, ' ')
      .replace(/^1 error occurred: \* /, '')
      .trim()
      .slice(0, status < 300 ? 80 : 300);
    const message = `${url} answers ${status}${words && ` "${words}"`}`;
    if (status < 300) return new RaftctlError('E_VERSION_SKEW', `${message}, which is not the expected answer`);
    if (status === 401 || status === 403 || /ACL (token )?not found|Permission denied/.test(words)) {
      const facts = [`${callName(call)} needs: ${needs}`];
      const hint = `set ${this.product.tokenVariable} to a token ${this.target.token ? 'that is valid and has' : 'with'} this policy`;
      return new RaftctlError('E_PERMISSION', message, { facts, hint });
    }
    if (/No cluster leader|active cluster node not found|no active Vault|is sealed|not the leader/i.test(words)) {
      return new RaftctlError('E_NO_LEADER', message, { retryable: true, hint: 'raftctl doctor' });
    }
    if (status === 429) {
      const hint = `a rate limit refuses this client: check ${this.product.rateLimits}, and any proxy in between`;
      return new RaftctlError('E_OVERLOADED', message, { retryable: true, hint });
    }
    if (status === 404 || status === 405) return new RaftctlError('E_VERSION_SKEW', message);
    // A removal has been seen to take effect after "leadership lost while committing log".
    if (status >= 500 && method !== 'GET' && !/not found in the Raft configuration/.test(words)) {
      return outcomeUnknown(message);
    }
    if (status < 500 || method !== 'GET') return new RaftctlError('E_REFUSED', message);
    // The server could not forward the call.
    const isPassing = status > 500 || /rpc error|leader|forward|connection|EOF/i.test(words);
    return new RaftctlError(isPassing ? 'E_NO_LEADER' : 'E_REFUSED', message, { retryable: isPassing });
  }
}

function callName({ method = 'GET', path }: Pick<Call, 'method' | 'path'>): string {
  return `${method} ${path.replace(/\?.*/, '')}`;
}

function outcomeUnknown(reason: string): RaftctlError {
  const details = { facts: [reason], changed: 'unknown', hint: 'raftctl status' } as const;
  return new RaftctlError('E_OUTCOME_UNKNOWN', 'the call failed, and may still have taken effect', details);
}

/** The error that says most: a server that answers wrongly, before one that is down. */
function noAnswer(errors: readonly RaftctlError[]): RaftctlError {
  const chosen = errors.find(({ retryable }) => !retryable) ?? errors[0] ?? usageError('no endpoint is given');
  return chosen.with({ facts: errors.filter((error) => error !== chosen).map(({ message }) => message) });
}

function canonicalUrl(endpoint: string): string {
  const address = normalizeAddress(endpoint);
  if (address.startsWith('unix:')) return endpoint;
  return originOf(`${isSecureUrl(endpoint) ? 'https' : 'http'}://${address}`) ?? endpoint;
}

/** `SCHEME://HOST:PORT` of a URL that a server has given. A server cannot name a socket of this machine. */
export function originOf(text: string): string | undefined {
  const url = URL.parse(text);
  if (url === null || !/^https?:$/.test(url.protocol) || url.port === '0') return undefined;
  const origin = `${url.protocol}//${url.hostname}:${url.port || (url.protocol === 'https:' ? 443 : 80)}`;
  return /^https?:\/\/(?:\w(?:[\w.-]{0,251}\w)?\.?|\[[\da-f:.]+\]):\d+$/.test(origin) ? origin : undefined;
}
