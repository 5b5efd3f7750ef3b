/** Tells raftctl's own nodes from other programs, with the client that the command then uses. */
import { orError, RaftctlError } from '../../base/errors.js';
import { isOpenSecret } from '../../base/file-access.js';
import type { ClientContext } from '../../client/routing/context.js';
import { explainAbsence } from '../../client/routing/no-leader.js';
import { isAnswer, type Probe, survey } from '../../client/routing/survey.js';
import { HealthService } from '../../gen/grpc/health/v1/health.js';
import { hasHungUp, seemsDown } from '../../rpc/status-error.js';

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

/** Asks the endpoints for their status. @returns undefined as soon as a node answers, or refuses in its own words */
export async function findNodes(context: ClientContext): Promise<Absence | undefined> {
  const probes = await survey(context, context.deadline(), (seen) => seen.some(isAnswer));
  return absenceIn(probes, (error) => !seemsDown(error) && !mayBeStranger(error));
}

/** Like `findNodes`, for a client without its token. Only a node knows the health of raftctl's services. */
export async function findNodesWithoutToken(context: ClientContext): Promise<Absence | undefined> {
  const request = { service: 'raftctl.v1.ClusterService' };
  const answers = context.directory.endpoints.map(async (address) => {
    const error = await orError(context.connect(address).unary(HealthService.check, request, context.dialDeadline()));
    if (error instanceof RaftctlError) return Promise.reject({ address, error });
  });
  return Promise.any(answers).catch(({ errors }: AggregateError) => absenceIn(errors, () => false));
}

function absenceIn(probes: readonly Probe[], isOfNode: (error: RaftctlError) => boolean): Absence | undefined {
  const failures = probes.flatMap((probe) => (isAnswer(probe) ? [] : probe));
  if (failures.length < probes.length || failures.some(({ error }) => isOfNode(error))) return undefined;
  const strangers = failures.filter(({ error }) => !seemsDown(error) || hasHungUp(error));
  return { error: explainAbsence(probes, true), strangers: strangers.map(({ address }) => address) };
}
