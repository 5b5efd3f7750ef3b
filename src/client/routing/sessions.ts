import { createHmac, randomBytes } from 'node:crypto';
import type { Session } from '../../gen/raftctl/v1/proposal.js';

/** The maximum length of a session name. It ends with a 128-bit digest in base64url. */
const nameBytesMax = 64;
const digestBytes = 22;

/**
 * Numbers the proposals of one client, so that the cluster detects retries (Thesis §6.3). A retry keeps its number. The
 * cluster may discard the results below the lowest pending number.
 */
export class Sessions {
  #last = 0;
  /** Whether the cluster has applied a proposal of this session. */
  #known = false;
  readonly #pending = new Set<number>();
  #lowestPending = 1;
  /** The session's name in the cluster. The first proposal determines it. */
  #name: string | undefined;

  /** Sessions of streams that have ended, for later ones. */
  readonly #idle: Sessions[] = [];
  #streams = 0;

  /** @param salt tells the sessions of one client apart */
  constructor(
    readonly clientId: string,
    private salt = '',
  ) {}

  /**
   * Numbers a new proposal. Call `done` when it completes or is abandoned. `lowestPending` stays 1 until a proposal is
   * applied, because the cluster treats an unknown session with a higher value as expired.
   * @param content the encoded proposal; called only for the first one
   */
  open(content: () => Uint8Array): Session {
    this.#name ??= nameOf(this.clientId, this.salt, content());
    this.#last += 1;
    this.#pending.add(this.#last);
    while (!this.#pending.has(this.#lowestPending)) this.#lowestPending += 1;
    return { clientId: this.#name, sequence: this.#last, lowestPending: this.#known ? this.#lowestPending : 1 };
  }

  done({ clientId, sequence }: Session, applied: boolean): void {
    if (clientId !== this.#name) return;
    this.#pending.delete(sequence);
    this.#known ||= applied;
  }

  /**
   * Starts a new session if the cluster has lost this one, by an eviction or a restore. Returns false if the session never
   * worked: an earlier process with the same client id may then have applied the proposal.
   */
  onExpired({ clientId, lowestPending }: Session): boolean {
    if (lowestPending <= 1) return false;
    if (clientId !== this.#name) return true;
    this.salt = randomBytes(16).toString('hex');
    this.#name = undefined;
    this.#known = false;
    this.#pending.clear();
    this.#last = 0;
    this.#lowestPending = 1;
    return true;
  }

  /** A session for one stream, because a stream may need all the results that the cluster keeps for a session. */
  lend(): Sessions {
    return this.#idle.pop() ?? new Sessions(this.clientId, `stream ${++this.#streams}`);
  }

  giveBack(lent: Sessions): void {
    this.#idle.push(lent);
  }
}

/**
 * The client id plus a digest of the first proposal. If a user reuses an id for another command, the command gets a new
 * session instead of the old command's result.
 */
function nameOf(clientId: string, salt: string, first: Uint8Array): string {
  const digest = createHmac('sha256', clientId).update(salt).update(first).digest('base64url').slice(0, digestBytes);
  const prefix = Buffer.from(clientId).subarray(0, nameBytesMax - digestBytes - 1);
  // Streaming mode drops a truncated last character.
  return `${new TextDecoder().decode(prefix, { stream: true })}~${digest}`;
}
