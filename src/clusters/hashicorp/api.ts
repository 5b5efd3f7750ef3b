/** The HTTP API of one cluster of Vault, Nomad or Consul. This file alone decides which server gets the token. */
import { isSecureUrl, normalizeAddress } from '../../base/address.js';
import { orError, RaftctlError, twoClusters, usageError } from '../../base/errors.js';
import { majority } from '../../base/majority.js';
import { retry } from '../../base/poll.js';
import type { Target } from '../model.js';
import type { Certificate } from '../observation.js';
import { listAt, serversMax, textAt } from './fields.js';
import { type Answer, type Download, open, portHint, type Request, readAnswer, send } from './http.js';

/** The differences between the APIs of the products. */
export interface Product {
  /** `Vault`. */
  readonly name: string;
  readonly tokenHeader: string;
  readonly tokenVariable: string;
  /** The page at which a server tells its own metrics. */
  readonly metricsPath: string;
  /** Asks a server which cluster it belongs to. `get` sends no token. @returns undefined for another program */
  identify(get: (path: string) => Promise<Answer>, target: Target): Promise<Identity | undefined>;
}

/** The facts that a server tells without a token. */
export interface Identity {
  /** Servers whose marks agree are in one cluster. A server without marks, such as a sealed one, gets no token. */
  readonly marks: readonly string[];
  /** The URLs of other members. */
  readonly urls?: readonly string[];
  /** The answers that all this was read from. */
  readonly answers: readonly Answer[];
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
}

const redirectsMax = 3;
/** A download may pause this long, because a server writes its whole snapshot before it sends the first byte. */
export const DOWNLOAD_PAUSE_MS = 10 * 60_000;

export class Api {
  /** The last marks of each endpoint of the cluster. The first one that answers decides which cluster that is. */
  readonly #marks = new Map<string, readonly string[]>();
  /** The URLs that the cluster has given for its members. */
  readonly #listed = new Set<string>();
  /** The URLs that may get the token. */
  readonly #own = new Set<string>();
  /** The endpoints as `SCHEME://HOST:PORT` or `unix:PATH`, each once. */
  readonly endpoints: readonly string[];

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
    if (conflict) throw conflict;
    const { clusterId } = this.target;
    if (clusterId !== undefined && known.size > 0 && !known.values().some((marks) => marks.includes(clusterId))) {
      throw new RaftctlError('E_WRONG_CLUSTER', `the endpoints do not belong to cluster ${clusterId}`);
    }
    for (const [url, marks] of known) this.#marks.set(url, marks);
    const errors = asked.flatMap(({ error }) => error ?? []);
    if (errors.length === asked.length) throw noAnswer(errors);
    return asked.map((contact) => this.#admit(contact));
  }

  /** Notes URLs that the cluster gives for its members, and asks those that are not `known` who they are. */
  async meet(urls: readonly string[], known: readonly Contact[], signal?: AbortSignal): Promise<Contact[]> {
    const fresh = new Set(urls.flatMap((url) => this.#list(url) ?? []));
    for (const { url } of known) fresh.delete(url);
    return Promise.all([...fresh].map(async (url) => this.#admit(await this.#identify(url, signal))));
  }

  /** Asks one server that `contacts` or `meet` has found to be in the cluster. @throws RaftctlError */
  async ask(url: string, call: Call): Promise<Answer> {
    return readAnswer(await this.#open(url, call, false));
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
    const headers = { ...(token && { [this.product.tokenHeader]: token }), ...this.#login };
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
    if (next === undefined || !(this.endpoints.includes(next) || this.#listed.has(next))) {
      throw refuse('which is not a known member', 'if it is one, add it to the endpoints with -e');
    }
    const { error } = this.#own.has(next) ? {} : this.#admit(await this.#identify(next, signal));
    if (error) throw error;
    return next;
  }

  async #identify(url: string, signal: AbortSignal | undefined): Promise<Contact> {
    const get = async (path: string) => {
      let answer = await send(this.target, url, { path, signal });
      // A proxy that wants the login hides which cluster it leads to.
      if (answer.status === 401 && this.#login && this.endpoints.includes(url)) {
        answer = await send(this.target, url, { path, signal, headers: this.#login });
      }
      if (answer.status === 401) throw new RaftctlError('E_PERMISSION', `${url} wants a name and a password`);
      if (answer.status !== 400 || !/HTTP request to an HTTPS server/.test(answer.text)) return answer;
      throw new RaftctlError('E_TLS_REQUIRED', `${url} wants TLS`, { hint: 'write the address with https://' });
    };
    const identity =
      (await orError(this.product.identify(get, this.target))) ??
      new RaftctlError('E_NOT_RAFTNODE', `${url} does not answer like ${this.product.name}`, { hint: portHint });
    if (identity instanceof RaftctlError) return { url, error: identity, isOwn: false, certificates: [] };
    return { url, identity, isOwn: false, certificates: identity.answers[0]?.certificates ?? [] };
  }

  #admit(contact: Contact): Contact {
    const { url, identity } = contact;
    if (identity === undefined || identity.marks.length === 0) return contact;
    if (!this.#marks.values().some((marks) => marksAgree(marks, identity.marks))) {
      const error = new RaftctlError('E_WRONG_CLUSTER', `${url} belongs to another cluster`);
      return { url, error, isOwn: false, certificates: [] };
    }
    this.#own.add(url);
    for (const other of identity.urls ?? []) this.#list(other);
    return { ...contact, isOwn: true };
  }

  /** @returns the canonical URL, if it may be dialled. An endpoint with TLS rules out members without. */
  #list(text: string): string | undefined {
    const url = originOf(text);
    if (url === undefined || !this.target.discover) return undefined;
    if (!isSecureUrl(url) && this.endpoints.some(isSecureUrl)) return undefined;
    this.#listed.delete(url);
    this.#listed.add(url);
    // Members get new addresses while a command watches, so the oldest one goes.
    if (this.#listed.size > serversMax) this.#listed.delete(this.#listed.values().next().value ?? url);
    return url;
  }

  #refusal(answer: Answer, { method = 'GET', path, needs }: Call): RaftctlError {
    const { url, status, json, text } = answer;
    const words = (
      listAt(json, 'errors')
        .flatMap((error) => textAt(error) ?? [])
        .join('; ') || text
    )
      .replace(/\s+/g, ' ')
      .replace(/^1 error occurred: \* /, '')
      .trim()
      .slice(0, 300);
    const message = `${url} answers ${status}${words && ` "${words}"`}`;
    if (status === 401 || status === 403 || /ACL (token )?not found|Permission denied/.test(words)) {
      const facts = [`${method} ${path.replace(/\?.*/, '')} needs: ${needs}`];
      const hint = `set ${this.product.tokenVariable} to a token ${this.target.token ? 'that is valid and has' : 'with'} this policy`;
      return new RaftctlError('E_PERMISSION', message, { facts, hint });
    }
    if (/No cluster leader|active cluster node not found|no active Vault|is sealed|not the leader/i.test(words)) {
      return new RaftctlError('E_NO_LEADER', message, { retryable: true, hint: 'raftctl doctor' });
    }
    if (status === 429) return new RaftctlError('E_OVERLOADED', message, { retryable: true });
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
