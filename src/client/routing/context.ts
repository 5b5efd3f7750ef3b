import { RaftctlError } from '../../base/errors.js';
import { Sessions } from '../../proposals/sessions.js';
import type { TlsOptions } from '../../rpc/tls.js';
import { Connection } from './connection.js';
import { Directory } from './directory.js';
import type { Settings } from './options.js';
import { TokenGuard, type Witness } from './token-guard.js';

/** A write that was sent and has no response yet. */
export interface UnansweredChange {
  /** How to find out its outcome, or to retry it. */
  readonly hint: string | undefined;
  /** The address of the node that has the write, if it must not be sent again. */
  readonly boundTo?: string | undefined;
}

/** The state that all calls of one client share, with the timeout and the signal of some of them. */
export class ClientContext {
  /** The context of the whole client. */
  readonly root: ClientContext;
  readonly directory: Directory;
  readonly sessions: Sessions;
  readonly unanswered: Set<UnansweredChange>;
  /** Whether a check has found only one cluster at the endpoints. That is enough for reads. Set only on the root. */
  hasCheckedEndpoints = false;
  /** Whether that check was made for a write. The first write may come long after the first read. */
  isOneCluster = false;
  /** The endpoints that did not answer the check, nor any probe since. */
  readonly silentEndpoints = new Set<string>();
  /** The check, while it runs. */
  endpointCheck: Promise<void> | undefined;
  #isClosed = false;
  /** Replaces `settings.tls`. Set only on the root. */
  #renewed: { readonly tls: TlsOptions } | undefined;
  readonly #connections: Map<string, Connection>;
  readonly #guard: TokenGuard;

  constructor(
    readonly settings: Settings,
    readonly signal?: AbortSignal,
    root?: ClientContext,
  ) {
    this.root = root ?? this;
    this.directory = root?.directory ?? new Directory(settings);
    this.sessions = root?.sessions ?? new Sessions(settings.clientId);
    this.unanswered = root?.unanswered ?? new Set();
    this.#connections = root ? root.#connections : new Map();
    this.#guard = root ? root.#guard : new TokenGuard(settings, this.directory, (...ask) => this.#askMemberIds(...ask));
  }

  async #askMemberIds(address: string, deadlineMs: number): Promise<Witness | undefined> {
    try {
      return await this.connect(address).askMemberIds(deadlineMs);
    } catch (thrown) {
      // The client is closed, or may not dial this address.
      if (thrown instanceof RaftctlError) return undefined;
      throw thrown;
    }
  }

  /** A context with the same connections and session, whose calls send nothing after the signal is aborted. */
  limitedBy(signal: AbortSignal, timeoutMs = this.settings.timeoutMs): ClientContext {
    return new ClientContext({ ...this.settings, timeoutMs }, signal, this.root);
  }

  /** The connection to an address, created on first use. @throws RaftctlError E_STOPPED after `close` */
  connect(address: string): Connection {
    if (this.root.#isClosed) throw closedError();
    const connection =
      this.#connections.get(address) ??
      new Connection(address, { ...this.settings, tls: this.tls }, this.directory, this.#guard);
    this.#connections.set(address, connection);
    return connection;
  }

  /** The credentials for new connections. */
  get tls(): TlsOptions | undefined {
    return this.root.#renewed?.tls ?? this.settings.tls;
  }

  /** Uses these credentials for all later connections. */
  useTls(tls: TlsOptions): void {
    this.root.#renewed = { tls };
    for (const connection of this.#connections.values()) connection.useTls(tls);
  }

  /** Fails the calls to an address, so that they are retried. Does nothing while one of them cannot be retried. */
  interrupt(address: string): void {
    if (![...this.unanswered].some(({ boundTo }) => boundTo === address)) this.#connections.get(address)?.interrupt();
  }

  /** The deadline of a call that starts now. All deadlines are on the clock of `performance.now()`. */
  deadline(): number {
    return performance.now() + this.settings.timeoutMs;
  }

  /** The deadline for reaching one address. */
  dialDeadline(callDeadlineMs = Infinity): number {
    return Math.min(callDeadlineMs, performance.now() + this.settings.dialTimeoutMs);
  }

  /** The end of a wait for an answer that a call can do without. Calls must stay quick while a machine hangs. */
  briefDeadline(waitMs: number): number {
    return this.dialDeadline(performance.now() + Math.min(waitMs, this.settings.timeoutMs / 4));
  }

  close(): void {
    this.root.#isClosed = true;
    for (const connection of this.#connections.values()) connection.close();
    this.#connections.clear();
  }
}

export function closedError(): RaftctlError {
  return new RaftctlError('E_STOPPED', 'the client is closed');
}
