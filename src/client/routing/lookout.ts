import { setTimeout as sleep } from 'node:timers/promises';
import { RaftctlError } from '../../base/errors.js';
import type { ClientContext } from './context.js';
import type { KnownLeader } from './directory.js';
import { electionPollMs, isAnswer, namedLeader, type Probe, probe, refreshMembers } from './survey.js';

/** A node is silent if calls wait for it and it answers none for this long. No default election ends sooner. */
export const silenceMs = 1000;
/** The pause between questions to a node that still hears the leader. Half of the default election timeout. */
const calmPollMs = 500;
const pollMaxMs = 2000;

const lookouts = new WeakMap<ClientContext, Lookout>();

/**
 * Waits for work on the leader's connection. If the leader is silent, the client asks the other nodes who leads. If one
 * names a leader of a later term, the client records it and interrupts the old connection, so that the work fails.
 *
 * A busy leader gets no extra call, and is never left for being slow. All calls of a client share the questions.
 */
export function awaitLeader<T>({ root }: ClientContext, leader: KnownLeader, work: Promise<T>): Promise<T> {
  let lookout = lookouts.get(root);
  if (lookout?.leader.address !== leader.address || lookout.leader.term !== leader.term) {
    lookout = new Lookout(root, leader);
    lookouts.set(root, lookout);
  }
  lookout.add(work);
  return work;
}

/** As `awaitLeader`, for each item of a stream. */
export async function* streamOfLeader<T>(context: ClientContext, leader: KnownLeader, items: AsyncGenerator<T>) {
  try {
    for (;;) {
      const next = await awaitLeader(context, leader, items.next());
      if (next.done) return;
      yield next.value;
    }
  } finally {
    await items.return(undefined);
  }
}

/**
 * Guards an open watch. If the cluster was recovered without its node, this interrupts the connection, so that the
 * watch continues on the recovered cluster. The old nodes may keep a leader, and would never end the watch.
 */
export function followRecovery({ root }: ClientContext, address: string): Disposable {
  let { incarnation } = root.directory;
  return setInterval(() => {
    refreshMembers(root, address);
    if (incarnation > 0 && root.directory.incarnation > incarnation) root.interrupt(address);
    incarnation ||= root.directory.incarnation;
  }, silenceMs).unref();
}

/** The calls that wait for one leader in one term. */
class Lookout {
  #waiting = 0;
  #silentSinceMs = 0;
  #timer: NodeJS.Timeout | undefined;
  #search: AbortController | undefined;

  constructor(
    private readonly context: ClientContext,
    readonly leader: KnownLeader,
  ) {}

  add(work: Promise<unknown>): void {
    if (this.#waiting++ === 0) this.#silentSinceMs = performance.now();
    this.#timer ??= setTimeout(this.#check, silenceMs).unref();
    work.then(this.#onAnswer, this.#onFailure);
  }

  readonly #onAnswer = () => {
    this.#waiting--;
    this.#silentSinceMs = performance.now();
    this.#search?.abort();
    this.#search = undefined;
  };

  /** A refusal is an answer. A timeout or a cancellation is not, so the silence lasts for the remaining calls. */
  readonly #onFailure = (thrown: unknown) => {
    const isRefusal = thrown instanceof RaftctlError && !['E_CONN_TIMEOUT', 'E_CONN_REFUSED'].includes(thrown.code);
    if (isRefusal || this.#waiting === 1) this.#onAnswer();
    else this.#waiting--;
  };

  readonly #check = () => {
    this.#timer = undefined;
    if (this.#waiting === 0) return;
    const leftMs = this.#silentSinceMs + silenceMs - performance.now();
    this.#timer = setTimeout(this.#check, leftMs > 0 ? leftMs : silenceMs).unref();
    if (leftMs > 0 || this.#search !== undefined) return;
    this.#search = new AbortController();
    for (const address of this.context.directory.addresses()) {
      if (address !== this.leader.address) void this.#poll(address, this.#search.signal);
    }
  };

  /** Each node is polled on its own, because others may be as silent as the leader. */
  async #poll(address: string, signal: AbortSignal): Promise<void> {
    const { context, leader } = this;
    const { directory } = context;
    while (!signal.aborted) {
      const result = await probe(context, address, context.dialDeadline());
      if (signal.aborted) return;
      const named = namedLeader([result], directory);
      if (named !== undefined && named.term > leader.term && named.id !== leader.id) {
        if (named.term > (directory.leader?.term ?? 0)) directory.leader = named;
        context.interrupt(leader.address);
      }
      const shortestMs = expectsElection(result) ? electionPollMs : calmPollMs;
      const pauseMs = Math.max(shortestMs, (performance.now() - this.#silentSinceMs) / 16);
      await sleep(Math.min(pauseMs, pollMaxMs), undefined, { ref: false });
    }
  }
}

/** Whether the node has no leader, or has not heard from it for half of an election timeout. */
function expectsElection(result: Probe): boolean {
  if (!isAnswer(result)) return false;
  const { leader, links, electionTimeoutMs } = result.status;
  return leader === 0 || links.some(({ id, lastSeenMs = 0 }) => id === leader && lastSeenMs > electionTimeoutMs / 2);
}
