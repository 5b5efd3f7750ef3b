/** Tells raftctl's own nodes from other programs. */
import { orError, type RaftctlError } from '../../base/errors.js';
import { isOpenSecret } from '../../base/file-access.js';
import { retryBriefly } from '../../client/routing/calls.js';
import type { ClientContext } from '../../client/routing/context.js';
import { explainAbsence } from '../../client/routing/no-leader.js';
import { getStatus } from '../../client/routing/survey.js';
import { HealthService } from '../../gen/grpc/health/v1/health.js';
import { hasHungUp, isDisconnect, seemsDown } from '../../rpc/status-error.js';

/** No node answers at the endpoints. */
export interface Absence {
  readonly error: RaftctlError;
  /** The endpoints at which another program may run. */
  readonly strangers: readonly string[];
}

/** Whether a call to another product would fail like this. The kinds choose TLS and check keys differently. */
export function mayBeStranger(error: RaftctlError): boolean {
  const isOdd = ['E_NOT_RAFTNODE', 'E_TLS', 'E_TLS_REQUIRED'].includes(error.code) || hasHungUp(error);
  return error.changed === 'no' && (isOdd || isOpenSecret(error));
}

/**
 * Asks all endpoints, and returns undefined as soon as one is a node. The client keeps the connections, but learns
 * nothing from the answers. Otherwise it could take the fastest node for the member with that id, even an empty one.
 * @param lacksToken asks for the health of raftctl's services, which needs no role, and which only a node knows
 */
export async function findNodes(
  context: ClientContext,
  { lacksToken, retries }: { readonly lacksToken: boolean; readonly retries: boolean },
): Promise<Absence | undefined> {
  const strangers = new Set<string>();
  const ask = async (address: string, deadlineMs: number) => {
    const node = context.connect(address);
    if (!lacksToken) await getStatus(node, deadlineMs);
    else await node.unary(HealthService.check, { service: 'raftctl.v1.ClusterService' }, deadlineMs);
  };
  const askAll = (callDeadlineMs: number) => {
    const deadlineMs = context.dialDeadline(callDeadlineMs);
    const failures: { address: string; error: RaftctlError }[] = [];
    const found = Promise.withResolvers<void>();
    const answers = context.directory.endpoints.map(async (address) => {
      let error = await orError(ask(address, deadlineMs));
      // A silent node seems to hang up when the client's own ping times out.
      if (isDisconnect(error)) error = await orError(ask(address, deadlineMs));
      // A refusal in a node's own words, such as E_PERMISSION, shows a node too.
      if (!error || !(lacksToken || seemsDown(error) || mayBeStranger(error))) return found.resolve();
      if (!seemsDown(error) || hasHungUp(error)) strangers.add(address);
      failures.push({ address, error });
    });
    Promise.all(answers).then(() => found.reject(explainAbsence(failures, true)), found.reject);
    return found.promise;
  };
  const error = await orError(retries ? retryBriefly(context, askAll) : askAll(context.deadline()));
  return error ? { error: error.with({ changed: 'no' }), strangers: [...strangers] } : undefined;
}
