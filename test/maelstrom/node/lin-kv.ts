import { RaftctlError } from '../../../src/base/errors.js';
import { checkKey } from '../../../src/base/kv-limits.js';
import { KvAnswer, KvCommand, KvQuery, KvResult } from '../../../src/gen/raftctl/v1/kv.js';
import { CommandKind, Consistency } from '../../../src/gen/raftctl/v1/proposal.js';
import type { NodeApi } from '../../../src/node/index.js';
import { type Body, Code, RequestError } from './protocol.js';

type KvOp = NonNullable<KvCommand['op']>;
type Condition = NonNullable<Extract<KvOp, { $case: 'compareAndSet' }>['value']['expect']>['condition'];

/** The result of a command, with its log index. */
type Outcome = KvResult & { readonly index: number };

/** A client request of the lin-kv workload. */
export interface KvRequest {
  readonly client: string;
  readonly body: Body;
}

/**
 * Implements `read`, `write` and `cas` on the replicated hash table. The client name and `msg_id` form a session, so a
 * duplicated request is applied once.
 *
 * With `explain: true`, a response also has `prev`, `version` and `index`, for our stricter checker.
 */
export class LinKv {
  constructor(private readonly node: Pick<NodeApi, 'propose' | 'query'>) {}

  /**
   * Reads the local state linearizably (ReadIndex).
   * @throws RequestError keyDoesNotExist, malformedRequest
   * @throws RaftctlError as `NodeApi.query`
   */
  async read({ body }: KvRequest, signal: AbortSignal): Promise<Body> {
    const key = keyOf(body);
    const query = KvQuery.encode({ op: { $case: 'get', value: { key } } }).finish();
    const { result, index } = await this.node.query(query, Consistency.LINEARIZABLE, { signal });
    const [pair] = KvAnswer.decode(result).pairs;
    const explained = explain(body, { version: pair?.version ?? 0, index });
    if (pair === undefined) throw new RequestError(Code.keyDoesNotExist, `there is no key ${key}`, explained);
    return { type: 'read_ok', value: JSON.parse(pair.value), ...explained };
  }

  /**
   * Makes a change, on the leader only.
   * @throws RequestError keyDoesNotExist, preconditionFailed, malformedRequest
   * @throws RaftctlError as `NodeApi.propose`
   */
  async change(request: KvRequest, signal: AbortSignal): Promise<Body> {
    return request.body.type === 'write' ? this.#write(request, signal) : this.#compareAndSet(request, signal);
  }

  async #write(request: KvRequest, signal: AbortSignal): Promise<Body> {
    const { body } = request;
    const value = { key: keyOf(body), value: jsonOf(body, 'value') };
    const outcome = await this.#propose(request, 0, { $case: 'put', value }, signal);
    return { type: 'write_ok', ...changed(body, outcome) };
  }

  /**
   * Creating a missing key takes a second command, because one condition cannot express both cases. A command whose
   * condition fails changes nothing, so only the last one counts.
   */
  async #compareAndSet(request: KvRequest, signal: AbortSignal): Promise<Body> {
    const { body } = request;
    const [key, from, to] = [keyOf(body), jsonOf(body, 'from'), jsonOf(body, 'to')];
    const mayCreate = body['create_if_not_exists'] === true;
    const swap = (step: number, condition: Condition) =>
      this.#propose(
        request,
        step,
        { $case: 'compareAndSet', value: { key, expect: { condition }, value: to } },
        signal,
      );
    for (let step = 0; ; step += 2) {
      const swapped = await swap(step, { $case: 'value', value: from });
      if (swapped.applied) return { type: 'cas_ok', ...changed(body, swapped) };
      if (swapped.prev !== undefined) {
        const found = swapped.prev.valueOmitted ? 'another value' : swapped.prev.value.slice(0, 100);
        const text = `the key ${key} has ${found}, not ${from.slice(0, 100)}`;
        throw new RequestError(Code.preconditionFailed, text, changed(body, swapped));
      }
      if (!mayCreate) throw new RequestError(Code.keyDoesNotExist, `there is no key ${key}`, changed(body, swapped));
      const created = await swap(step + 1, { $case: 'absent', value: true });
      if (created.applied) return { type: 'cas_ok', ...changed(body, created) };
    }
  }

  /** @param step numbers the proposals of one request */
  async #propose({ client, body }: KvRequest, step: number, op: KvOp, signal: AbortSignal): Promise<Outcome> {
    const { result, index } = await this.node.propose(
      {
        kind: CommandKind.MACHINE,
        payload: KvCommand.encode({ op }).finish(),
        session: { clientId: step === 0 ? client : `${client}/${step}`, sequence: sequenceOf(body), lowestPending: 1 },
      },
      { signal },
    );
    return { ...KvResult.decode(result), index };
  }
}

function changed(body: Body, { prev, version, index }: Outcome): Readonly<Record<string, unknown>> {
  if (prev?.valueOmitted) return explain(body, { version, index });
  return explain(body, { prev: prev === undefined ? null : JSON.parse(prev.value), version, index });
}

function explain(body: Body, facts: Readonly<Record<string, unknown>>): Readonly<Record<string, unknown>> {
  return body['explain'] === true ? facts : {};
}

/** Session sequences start at 1, but message ids may start at 0. */
function sequenceOf({ msg_id: id = -1 }: Body): number {
  if (id < 0) throw new RequestError(Code.malformedRequest, 'a change needs a msg_id of 0 or more');
  return id + 1;
}

/** Maelstrom keys are any JSON, but our keys are strings. */
function keyOf(body: Body): string {
  return usable(jsonOf(body, 'key'));
}

function jsonOf(body: Body, field: string): string {
  return JSON.stringify(sorted(fieldOf(body, field)));
}

function fieldOf(body: Body, field: string): unknown {
  const value = body[field];
  if (value === undefined) throw new RequestError(Code.malformedRequest, `a ${body.type} needs a ${field}`);
  return value;
}

/** Sorts the fields of objects, so that equal values give equal strings. */
function sorted(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map(sorted);
  return Object.fromEntries(
    Object.entries(value)
      .toSorted(([left], [right]) => (left < right ? -1 : 1))
      .map(([name, inner]) => [name, sorted(inner)]),
  );
}

function usable(text: string): string {
  try {
    checkKey(text);
  } catch (thrown) {
    if (thrown instanceof RaftctlError) throw new RequestError(Code.malformedRequest, thrown.message);
    throw thrown;
  }
  return text;
}
