import { RaftctlError } from '../../../base/errors.js';
import type { ChangeMembersRequest, ChangeRecord, Client } from '../../../client/index.js';
import { listMembersOfLeader } from '../../../client/member-changes.js';
import { isMapping } from '../../../input/yaml-file.js';
import { sameSets, settledSets, wantedSets } from '../../../planning/members/index.js';
import type { Move } from '../engine.js';
import { type ChangeData, endOf } from './change-data.js';
import { fetchChange } from './change-status.js';

/** The content of a plan file for raftctl's own nodes. Only the plan of a member file has `moves`. */
type JointPlanFile = ReturnType<typeof toPlanFile> & { readonly moves?: readonly Move[] };

/**
 * Builds a plan file.
 * @param hash the leader's hash of the plan; the leader refuses to run a plan with another hash
 */
export function toPlanFile(request: ChangeMembersRequest, plan: ChangeData, hash: string, clusterId: string) {
  return {
    kind: 'ChangePlanFile' as const,
    clusterId,
    configIndex: plan.configIndexBefore,
    planHash: hash,
    request: {
      requestId: request.requestId,
      voters: request.voters?.ids ?? null,
      learners: request.learners?.ids ?? null,
      peers: request.peers.map(({ id, name, address, zone }) => ({ id, name, address, zone: zone ?? null })),
      explicitLeave: request.explicitLeave,
      maxLag: request.maxLag,
      acceptRisks: request.acceptRisks,
      leaderAfter: request.leaderAfter ?? null,
      stallMs: request.stallMs ?? null,
      maxRounds: request.maxRounds ?? null,
      promotion: request.promotion ?? null,
      keepSpare: request.keepSpare ?? false,
      reason: request.reason,
    },
    plan,
  };
}

/** The request that applies a plan file. */
export function plannedRequest({ request, configIndex, planHash }: JointPlanFile, by: string): ChangeMembersRequest {
  const { voters, learners, peers, leaderAfter, stallMs, maxRounds, promotion, keepSpare, ...rest } = request;
  return {
    ...rest,
    voters: voters === null ? undefined : { ids: voters },
    learners: learners === null ? undefined : { ids: learners },
    peers: peers.map(({ zone, ...peer }) => ({ ...peer, addedIndex: 0, ...(zone === null ? {} : { zone }) })),
    leaderAfter: leaderAfter ?? undefined,
    stallMs: stallMs ?? undefined,
    waitForStart: stallMs === null,
    maxRounds: maxRounds ?? undefined,
    promotion: promotion ?? undefined,
    keepSpare: keepSpare || undefined,
    ifConfigIndex: configIndex,
    planHash,
    by,
    dryRun: false,
  };
}

/** Checks the fields that `member apply` reads. */
export function isJointPlanFile(value: unknown): value is JointPlanFile {
  if (!isMapping(value) || value['kind'] !== 'ChangePlanFile') return false;
  const { clusterId, configIndex, planHash, request, plan, moves = [] } = value;
  const isMove = (move: unknown) =>
    isMapping(move) && isCount(move['id']) && isText(move['from']) && isText(move['to']);
  if (!Array.isArray(moves) || !moves.every(isMove)) return false;
  const isWhole = isText(clusterId) && isCount(configIndex) && isText(planHash) && isMapping(plan);
  return isWhole && isMapping(request) && isRequest(request);
}

function isRequest(request: Readonly<Record<string, unknown>>): boolean {
  const { requestId, voters, learners, peers, explicitLeave, maxLag, acceptRisks } = request;
  const { leaderAfter, stallMs, reason, maxRounds, promotion, keepSpare } = request;
  return (
    [requestId, reason].every(isText) &&
    [voters, learners].every((ids) => ids === null || (Array.isArray(ids) && ids.every(isCount))) &&
    Array.isArray(peers) &&
    peers.every((peer) => isMapping(peer) && isCount(peer['id']) && isText(peer['address']) && isText(peer['name'])) &&
    typeof explicitLeave === 'boolean' &&
    isCount(maxLag) &&
    Array.isArray(acceptRisks) &&
    acceptRisks.every(isText) &&
    [leaderAfter, stallMs, maxRounds].every((number) => number === null || isCount(number)) &&
    (promotion === null || (isMapping(promotion) && isCount(promotion['when']) && isCount(promotion['voterDownMs']))) &&
    typeof keepSpare === 'boolean'
  );
}

function isText(value: unknown): value is string {
  return typeof value === 'string';
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && Number(value) >= 0;
}

/**
 * The record of a plan that was already applied. Undefined if it is new or still running.
 * @throws RaftctlError E_ABORTED, E_CHANGE_FAILED; E_CONFLICT if its id is taken, or the members have changed again
 */
export async function earlierResult(client: Client, request: ChangeMembersRequest): Promise<ChangeRecord | undefined> {
  try {
    const { record } = await fetchChange(client, request.requestId);
    if (record.endedMs === 0) return undefined;
    const reached = settledSets(record.to);
    if (!sameSets(wantedSets(reached, request), reached)) {
      const hint = 'make a new plan with another --request-id';
      throw new RaftctlError('E_CONFLICT', `another request has used the id of this plan, ${record.id}`, { hint });
    }
    const end = endOf(record);
    if (end !== undefined) throw end;
    const { configIndex } = await listMembersOfLeader(client.context);
    if (configIndex <= (record.configIndex || record.fromIndex)) return record;
    const message = `the plan is stale: it was applied as change ${record.id}, and the members have changed since`;
    throw new RaftctlError('E_CONFLICT', message, { hint: 'make a new plan: raftctl member plan --help' });
  } catch (thrown) {
    if (thrown instanceof RaftctlError && thrown.code === 'E_NOT_FOUND') return undefined;
    throw thrown;
  }
}
