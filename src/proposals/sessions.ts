import { createHmac, randomBytes, randomUUID } from 'node:crypto';
import type { RaftctlError } from '../base/errors.js';
import { SESSION_RESULTS_MAX } from '../base/limits.js';
import type { Session } from '../gen/raftctl/v1/proposal.js';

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
  /** By the sequence for which they wait. */
  readonly #roomListeners = new Map<number, Set<() => void>>();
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

  /** Until then, the cluster takes a retry for a new session if it has evicted this one meanwhile. */
  get isKnown(): boolean {
    return this.#known;
  }

  /** The number of proposals that are not done. */
  get pending(): number {
    return this.#pending.size;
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
    return { clientId: this.#name, sequence: this.#last, lowestPending: this.#known ? this.#lowestPending : 1 };
  }

  /** A proposal that has waited for room reports the lowest number that is pending now. Any other stays as it is. */
  updated(session: Session): Session {
    const hasWaited = session.sequence - session.lowestPending >= SESSION_RESULTS_MAX;
    if (!hasWaited || !this.#known || !this.isCurrent(session)) return session;
    return { ...session, lowestPending: this.#lowestPending };
  }

  isCurrent({ clientId }: Session): boolean {
    return clientId === this.#name;
  }

  /** Whether this proposal can displace no pending result. If it can, `onRoom` is called once when that has changed. */
  hasRoom(session: Session, onRoom: () => void): boolean {
    if (!this.isCurrent(session) || session.sequence - this.#lowestPending < SESSION_RESULTS_MAX) return true;
    this.#roomListeners.getOrInsert(session.sequence, new Set()).add(onRoom);
    return false;
  }

  done(session: Session, applied: boolean): void {
    if (!this.isCurrent(session)) return;
    this.#pending.delete(session.sequence);
    this.#known ||= applied;
    while (this.#lowestPending <= this.#last && !this.#pending.has(this.#lowestPending)) {
      this.#announceRoom(this.#lowestPending++ + SESSION_RESULTS_MAX);
    }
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
    for (const sequence of this.#roomListeners.keys()) this.#announceRoom(sequence);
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

  #announceRoom(sequence: number): void {
    for (const onRoom of this.#roomListeners.get(sequence) ?? []) onRoom();
    this.#roomListeners.delete(sequence);
  }
}

let ticketCount = 0;

/** The place of one proposal in its session, and what its attempts may have done. */
export class Ticket {
  session: Session;
  /** Sorts tickets as their sequences do, and a later session after an earlier one. */
  order = ++ticketCount;
  /** Attempts that are in flight, or whose outcome is unknown. */
  #openAttempts = 0;
  #isApplied = false;

  /**
   * @param content as for `Sessions.open`
   * @param keepsSession whether the proposal fails if its session has expired
   */
  constructor(
    private readonly sessions: Sessions,
    private readonly content: () => Uint8Array,
    private readonly keepsSession = false,
  ) {
    this.session = sessions.open(content);
  }

  /** Whether an attempt without a definite answer may have applied the proposal. */
  get isDoubtful(): boolean {
    return this.#openAttempts > 0;
  }

  /** Moves to the session that has replaced its own, unless the proposal may be applied. Returns whether it has moved. */
  renew(): boolean {
    if (this.isDoubtful || this.sessions.isCurrent(this.session)) return false;
    this.session = this.sessions.open(this.content);
    this.order = ++ticketCount;
    return true;
  }

  hasRoom(onRoom: () => void): boolean {
    return this.sessions.hasRoom(this.session, onRoom);
  }

  /** Returns the session to send. The retry of a doubtful attempt repeats it exactly. */
  beginAttempt(): Session {
    if (this.#openAttempts++ === 0) this.session = this.sessions.updated(this.session);
    return this.session;
  }

  /** Returns the response for the caller. It is a `duplicate` only if no attempt of this ticket can have applied it. */
  onApplied<Response extends { readonly duplicate: boolean }>(response: Response): Response {
    this.#isApplied = true;
    return response.duplicate && this.#openAttempts > 1 ? { ...response, duplicate: false } : response;
  }

  /** Returns true if the cluster has lost the session, and the proposal is safe to send in a new one. */
  onFailed({ code, changed }: RaftctlError): boolean {
    const isReplaced = code === 'E_SESSION_EXPIRED' && !this.keepsSession && this.sessions.onExpired(this.session);
    const mayMove = isReplaced && this.#openAttempts === 1;
    if (mayMove || changed === 'no') this.#openAttempts--;
    return mayMove;
  }

  /** Call it when the proposal completes or is abandoned. The cluster may then discard its result. */
  done(): void {
    this.sessions.done(this.session, this.#isApplied);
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
