import { randomUUID } from 'node:crypto';
import { Connection } from './connection.js';
import { Directory } from './directory.js';
import type { Settings } from './options.js';
import { Sessions } from './sessions.js';

/** A write that was sent and has no response yet. */
export interface UnansweredChange {
  /** How to find out its outcome, or to retry it. */
  readonly hint: string | undefined;
}

/** The state that all calls of one client share. */
export class ClientContext {
  readonly directory: Directory;
  readonly sessions: Sessions;
  readonly unanswered = new Set<UnansweredChange>();
  /** Whether all endpoints are known to belong to one cluster. */
  isOneCluster = false;
  readonly #connections = new Map<string, Connection>();

  constructor(readonly settings: Settings) {
    this.directory = new Directory(settings);
    this.sessions = new Sessions(settings.clientId ?? randomUUID());
  }

  /** The connection to an address, created on first use. */
  connect(address: string): Connection {
    const connection = this.#connections.get(address) ?? new Connection(address, this.settings, this.directory);
    this.#connections.set(address, connection);
    return connection;
  }

  /** The deadline of a call that starts now. All deadlines are on the clock of `performance.now()`. */
  deadline(): number {
    return performance.now() + this.settings.timeoutMs;
  }

  /** The deadline for reaching one address. */
  dialDeadline(callDeadlineMs = Infinity): number {
    return Math.min(callDeadlineMs, performance.now() + this.settings.dialTimeoutMs);
  }

  close(): void {
    for (const connection of this.#connections.values()) connection.close();
    this.#connections.clear();
  }
}
