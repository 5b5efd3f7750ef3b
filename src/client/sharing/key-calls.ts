/** The calls on one key. Concurrent ones share requests. An invalid one goes alone, so that only it is refused. */
import { keyProblem } from '../../base/kv-limits.js';
import { type GetResponse, KvCommand, KvResult, KvServiceService as KvService } from '../../gen/raftctl/v1/kv.js';
import type { Consistency, Session } from '../../gen/raftctl/v1/proposal.js';
import type { Ticket } from '../../proposals/sessions.js';
import type { Method } from '../../rpc/channels.js';
import type { ReadConsistency } from '../../rpc/keys/types.js';
import { encode } from '../../wire/encode.js';
import type { KeyWrite } from '../../wire/key-writes.js';
import { proposeOnce, read, readWith, wireConsistency } from '../machine-calls.js';
import { type Connection, largeBytesMin } from '../routing/connection.js';
import type { ClientContext } from '../routing/context.js';
import { SharedGets } from './gets.js';
import { SharedWrites } from './writes.js';

const writesByNode = new WeakMap<Connection, SharedWrites>();
const getsByNode = new WeakMap<Connection, Map<Consistency, SharedGets>>();

export function getKey(context: ClientContext, key: string, level: ReadConsistency = 'quorum'): Promise<GetResponse> {
  if (keyProblem(key) !== undefined) return read(context, KvService.get, { key }, level);
  return readWith(context, level, (node, deadlineMs, signal) =>
    getsByNode
      .getOrInsertComputed(node, () => new Map())
      .getOrInsertComputed(wireConsistency[level], (consistency) => new SharedGets(node, consistency))
      .get(key, deadlineMs, signal),
  );
}

/** As `proposeOnce`. An attempt goes on the stream if the client has other writes, and if it is small. */
export function writeKey<
  Request extends { key: string; session?: Session | undefined },
  Response extends { duplicate: boolean },
>(
  context: ClientContext,
  method: Method<Request, Response>,
  { toCommand, toResponse }: KeyWrite<Request, Response>,
  request: NoInfer<Request>,
): Promise<Response> {
  let isAlone = keyProblem(request.key) !== undefined;
  const share = async (node: Connection, payload: Uint8Array, ...limits: [Ticket, number, AbortSignal | undefined]) => {
    const writes = writesByNode.getOrInsertComputed(node, () => new SharedWrites(node));
    try {
      const applied = await writes.propose(payload, ...limits);
      return toResponse(applied, KvResult.decode(applied.result));
    } catch (thrown) {
      // A node at its limit of streams still takes single calls.
      isAlone = writes.loss?.code === 'E_OVERLOADED';
      throw thrown;
    }
  };
  return proposeOnce(context, method, request, (node, ticket, deadlineMs, signal) => {
    // The stream takes commands for any state machine. Only `KvService` would refuse them for another one.
    if (isAlone || context.sessions.pending === 1 || context.directory.stateMachine !== 'kv') return undefined;
    const payload = encode(KvCommand, toCommand(request));
    return payload.length < largeBytesMin ? share(node, payload, ticket, deadlineMs, signal) : undefined;
  });
}
