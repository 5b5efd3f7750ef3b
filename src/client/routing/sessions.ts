import { createHmac, randomBytes, randomUUID } from 'node:crypto';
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
  #isRenewed = false;
  /** The sessions that no stream uses now. The first has the id of this client, so that another run can repeat it. */
  #idle: Sessions[] | undefined;

  /** @param chosenId the caller's own id. Other runs may use it too, so all its proposals stay in one session. */
  constructor(
    private readonly chosenId?: string,
    readonly clientId: string = chosenId ?? randomUUID(),
  ) {}

  /** The id under which another run can repeat the proposals; undefined after the session was replaced. */
  get requestId(): string | undefined {
    return this.#isRenewed ? undefined : this.clientId;
  }

  /**
   * Numbers a new proposal. Call `done` when it completes or is abandoned. `lowestPending` stays 1 until a proposal is
   * applied, because the cluster treats an unknown session with a higher value as expired.
   * @param content the encoded proposal; called only for the first one
   */
  open(content: () => Uint8Array): Session {
    this.#name ??= nameOf(this.clientId, this.#isRenewed ? randomBytes(16) : content());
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
   * Starts a new session if the cluster has lost this one, by an eviction or a restore.
   * @returns false if another run may have applied the proposal: the caller chose the id, or the session never worked
   */
  onExpired({ clientId, lowestPending }: Session): boolean {
    if (this.chosenId !== undefined || lowestPending <= 1) return false;
    if (clientId !== this.#name) return true;
    this.#isRenewed = true;
    this.#name = undefined;
    this.#known = false;
    this.#pending.clear();
    this.#last = 0;
    this.#lowestPending = 1;
    return true;
  }

  /** Gives a stream its own session. One stream can fill all the results that the cluster keeps for a session. */
  lend(): Sessions {
    if (this.chosenId !== undefined) return this;
    this.#idle ??= [new Sessions(undefined, this.clientId)];
    return this.#idle.pop() ?? new Sessions();
  }

  giveBack(lent: Sessions): void {
    this.#idle?.push(lent);
  }
}

/**
 * The client id plus a digest of the first proposal. If a user reuses an id for another command, the command gets a new
 * session instead of the old command's result.
 */
function nameOf(clientId: string, first: Uint8Array): string {
  const digest = createHmac('sha256', clientId).update(first).digest('base64url').slice(0, digestBytes);
  const prefix = Buffer.from(clientId).subarray(0, nameBytesMax - digestBytes - 1);
  // Streaming mode drops a truncated last character.
  return `${new TextDecoder().decode(prefix, { stream: true })}~${digest}`;
}
