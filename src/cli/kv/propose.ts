import { RaftctlError, usageError } from '../../base/errors.js';
import { shellWord } from '../../base/shell-word.js';
import { counted } from '../../base/words.js';
import type { Client, ProposeOptions, ProposeOutcome, ProposeResult } from '../../client/index.js';
import { RefusalMark } from '../../client/refusal-mark.js';
import { isJson } from '../../input/read-file.js';
import { APPLIED_BEFORE } from './kv.js';
import { encodeBytes, type Proposals } from './payload.js';

/**
 * Proposes one item, or many over one stream. The error is E_PARTIAL if only some were applied.
 * @throws RaftctlError if none was applied
 */
export async function proposeAll(
  client: Client,
  items: Proposals,
  options: ProposeOptions,
): Promise<{ output: ReturnType<typeof proposalOutput>; error?: RaftctlError }> {
  const tally = new Tally();
  if (items instanceof Uint8Array) tally.add({ ok: true, position: 0, ...(await client.propose(items, options)) });
  else await proposeBatch(client, items, options, tally);
  if (tally.last === undefined) {
    const error = tally.stop ?? tally.firstError ?? usageError('the batch is empty');
    throw error.changed === 'no' ? (tally.inDoubt ?? error) : error;
  }
  const output = proposalOutput(tally.last, tally, client.clientId);
  const error = batchError(tally, client.clientId);
  return error === undefined ? { output } : { output, error };
}

async function proposeBatch(
  client: Client,
  items: Exclude<Proposals, Uint8Array>,
  options: ProposeOptions,
  tally: Tally,
): Promise<void> {
  let mark: RefusalMark | undefined;
  let marking: Promise<void> | undefined;
  async function* withMark() {
    for await (const item of items) {
      mark ??= new RefusalMark(client.context, item);
      yield item;
    }
  }
  try {
    for await (const outcome of client.proposeStream(withMark(), options)) {
      tally.add(outcome);
      // The batch ends with an error in any case, and that one says more.
      if (tally.refusal !== undefined && tally.count > 0) marking ??= mark?.set().catch(() => {});
    }
    if (tally.mayBeRepeat && !(await mark?.isSet())) tally.takeExpiredAsApplied();
  } catch (thrown) {
    if (!(thrown instanceof RaftctlError)) throw thrown;
    tally.stop = thrown;
  }
  await marking;
}

/** The outcomes of one run. */
class Tally {
  /** Applied proposals. */
  count = 0;
  /** Proposals that an earlier run has applied. */
  duplicates = 0;
  /** Duplicates whose results are no longer kept. */
  forgotten = 0;
  failed = 0;
  /** Failed proposals whose result is no longer kept. */
  expired = 0;
  firstIndex = Infinity;
  last: ProposeResult | undefined;
  firstError: RaftctlError | undefined;
  inDoubt: RaftctlError | undefined;
  /** The first failure that is not an expiry. */
  refusal: string | undefined;
  /** The error that ended the batch early. */
  stop: RaftctlError | undefined;
  #lastApplied = -1;
  #lastExpired = -1;

  add(outcome: ProposeOutcome): void {
    const { position } = outcome;
    if (!outcome.ok) {
      const failed = outcome.error;
      this.failed += 1;
      this.firstError ??= failed;
      if (failed.changed === 'unknown') this.inDoubt ??= failed;
      if (failed.code !== 'E_SESSION_EXPIRED') this.refusal ??= `proposal ${position + 1}: ${failed.message}`;
      else [this.expired, this.#lastExpired] = [this.expired + 1, Math.max(this.#lastExpired, position)];
      return;
    }
    this.count += 1;
    if (outcome.duplicate) this.duplicates += 1;
    this.firstIndex = Math.min(this.firstIndex, outcome.index);
    if (this.last === undefined || outcome.index > this.last.index) this.last = outcome;
    this.#lastApplied = Math.max(this.#lastApplied, position);
  }

  /** Whether an earlier run has had the answers to the expired proposals. A lost session would answer no later one. */
  get mayBeRepeat(): boolean {
    return this.expired > 0 && this.refusal === undefined && this.#lastApplied > this.#lastExpired;
  }

  takeExpiredAsApplied(): void {
    this.forgotten = this.expired;
    this.count += this.expired;
    this.duplicates += this.expired;
    this.failed -= this.expired;
    this.expired = 0;
  }
}

/** The error for a batch of which a part was applied. A plain retry would apply that part again. */
function batchError({ count, failed, expired, refusal, stop }: Tally, requestId: string): RaftctlError | undefined {
  const lost = `the results of ${expired} of ${failed + count} proposals are no longer kept`;
  const facts = [...(stop?.facts ?? []), ...(refusal === undefined ? [] : [refusal]), ...(expired === 0 ? [] : [lost])];
  if (stop !== undefined) {
    const message = `the batch stopped after ${counted(count, 'applied proposal')}: ${stop.message}`;
    const again = `add or remove no line, and send the batch again with --request-id ${shellWord(requestId)}`;
    // A corrected first line would begin a new session. Another corrected line may be skipped as already sent.
    const refused = refusal === undefined ? '' : '; leave refused lines unchanged, and correct them in another batch';
    const hint = `fix the cause, ${again}${refused}`;
    const changed = stop.changed === 'unknown' ? 'unknown' : 'yes';
    return new RaftctlError(changed === 'unknown' ? stop.code : 'E_PARTIAL', message, { facts, changed, hint });
  }
  if (refusal !== undefined) {
    const message = `${failed - expired} of ${failed + count} proposals were refused`;
    return new RaftctlError('E_PARTIAL', message, { facts, changed: 'yes' });
  }
  const hint = 'in a repeated batch, a new request id would apply them twice; correct refused lines in another batch';
  return expired === 0 ? undefined : new RaftctlError('E_SESSION_EXPIRED', lost, { hint, changed: 'unknown' });
}

/** `firstIndex` is that of the earliest result that the cluster has kept. */
function proposalOutput({ index, term, result: bytes }: ProposeResult, tally: Tally, requestId: string) {
  const { count, duplicates, firstIndex, failed, forgotten } = tally;
  const encoded = bytes.length === 0 ? undefined : encodeBytes(bytes);
  const result = { result: encoded?.data ?? null, resultEncoding: encoded?.dataEncoding ?? null };
  const duplicate = duplicates === count;
  const range = forgotten > 0 ? `up to index ${index}` : `index ${firstIndex}..${index}`;
  const position = count > 1 ? `${count} proposals, ${range}` : `index ${index}`;
  const some = duplicates > 0 ? ` (${duplicates} of them applied before)` : '';
  const text = `${position} term ${term}${duplicate ? APPLIED_BEFORE : some}`;
  const data = { index, term, requestId, ...result, duplicate, count, duplicates, firstIndex, failed };
  return { data, changed: !duplicate, text, names: [`entry/${index}`] };
}

/** The warning for a cluster with the state machine `kv`, on which a proposal has no effect. */
export function noKeyChanged(items: Proposals) {
  const command = (items instanceof Uint8Array && kvCommandOf(items)) || 'raftctl kv put KEY VALUE';
  const message = `no key changed: the state machine kv ignores these entries; to change a key: ${command}`;
  return { code: 'W_NO_KEY_CHANGED', message } as const;
}

/** The command line for a command of `startNode`, such as `{"op":"put","key":"a","value":"b"}`. */
function kvCommandOf(payload: Uint8Array): string | undefined {
  const text = Buffer.from(payload).toString();
  const { op, key, value, version } = Object(text.length <= 200 && isJson(text) ? JSON.parse(text) : undefined);
  const words = {
    put: ['put', key, value],
    delete: ['delete', key],
    cas: Number.isSafeInteger(version) ? ['cas', key, value, `--expect-version=${version}`] : undefined,
  };
  const command = Object.entries(words).find(([name]) => name === op)?.[1];
  // Other arguments would be taken for flags or files, or would not survive the terminal.
  const isPlain = (word: unknown) => typeof word === 'string' && /^[^-@\p{C}]\P{C}*$/u.test(word);
  return command?.slice(0, 3).every(isPlain) ? `raftctl kv ${command.map(shellWord).join(' ')}` : undefined;
}
