import { createHash } from 'node:crypto';
import { messageOf, RaftctlError, usageError } from '../../base/errors.js';
import type { ChangeMembersRequest } from '../../client/index.js';
import type { Adapter } from '../../clusters/adapter.js';
import type { RaftctlAdapter } from '../../clusters/raftctl/adapter.js';
import { documents } from '../../input/formats.js';
import { sameSets, settledSets, wantedSets } from '../../planning/members/index.js';
import { readDocument } from '../files/read-file.js';
import { isDeeperThan, isMapping } from '../files/yaml-file.js';
import { type ChangeData, endOf, recordedChange, toChangeData } from './change-data.js';
import { planFlags } from './change-flags.js';
import { fetchChange } from './change-status.js';
import { checkNewNodes } from './joiner.js';
import { isStepPlanFile, type StepPlanFile } from './single-steps/plan-file.js';

/** The file that `member plan` writes and `member apply` reads. */
type PlanFile = ReturnType<typeof toPlanFile>;

/** Asks the leader for a plan. @param request a dry run */
export async function makePlan(client: RaftctlAdapter, request: ChangeMembersRequest) {
  const startHint = await checkNewNodes(client, request);
  for await (const event of client.changeMembers(request)) {
    if (event.plan === undefined) continue;
    const data = toChangeData(event.plan, event, request);
    const { clusterId } = await client.listMembers();
    return { data, startHint, file: toPlanFile(request, data, event.plan.hash, clusterId, new Date()) };
  }
  throw new RaftctlError('E_CONN_TIMEOUT', 'timed out waiting for the plan', { retryable: true });
}

/**
 * Builds a plan file.
 * @param hash the leader's hash of the plan; the leader refuses to run a plan with another hash
 */
export function toPlanFile(
  request: ChangeMembersRequest,
  plan: ChangeData,
  hash: string,
  clusterId: string,
  now: Date,
) {
  const content = {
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
  return sealed(content, now);
}

/** Completes a plan file. `sha256` covers all other fields, as compact JSON with sorted keys. */
export function sealed<Fields extends object>(fields: Fields, now: Date) {
  const content = { apiVersion: 'raftctl/v1' as const, createdAt: now.toISOString(), ...fields };
  return { ...content, sha256: sealOf(content) };
}

/** The request that applies a plan file. */
export function plannedRequest({ request, configIndex, planHash }: PlanFile, by: string): ChangeMembersRequest {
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

/** Reads a plan file. @throws RaftctlError E_USAGE, E_TOO_LARGE */
export function readPlanFile(path: string): Promise<PlanFile | StepPlanFile> {
  return readDocument(path, documents.ChangePlanFile, (text, name) => parsePlanFile(name, text));
}

/** Parses a plan file. @throws RaftctlError E_USAGE if it is truncated, edited or not a plan */
export function parsePlanFile(path: string, text: string): PlanFile | StepPlanFile {
  let parsed: unknown;
  try {
    parsed = JSON.parse(text);
  } catch (thrown) {
    throw unusable(path, `it is truncated, or not JSON: ${messageOf(thrown)}`);
  }
  if (!isMapping(parsed) || (parsed['kind'] !== 'ChangePlanFile' && parsed['kind'] !== 'StepPlanFile')) {
    throw unusable(path, 'it was not written by raftctl member plan');
  }
  if (parsed['apiVersion'] !== 'raftctl/v1') throw unusable(path, 'it is from another version of raftctl');
  const { sha256, ...content } = parsed;
  // This protects the recursion in `inOrder`. A real plan has only a few levels.
  if (isDeeperThan(32, content)) throw unusable(path, 'it has an invalid field');
  if (sha256 !== sealOf(content)) throw unusable(path, 'it was edited after it was made, or is damaged');
  if (isStepPlanFile(parsed)) return parsed;
  if (parsed['kind'] !== 'ChangePlanFile' || !isPlanFile(parsed)) throw unusable(path, 'it has an invalid field');
  return parsed;
}

function unusable(path: string, why: string): RaftctlError {
  return usageError(`${path} is not a valid plan: ${why}`, 'make a new one: raftctl member plan … --out FILE');
}

function sealOf(content: unknown): string {
  return createHash('sha256')
    .update(JSON.stringify(inOrder(content)))
    .digest('hex');
}

/** The same value with the keys of every object in order. */
function inOrder(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(inOrder);
  if (!isMapping(value)) return value;
  const entries = Object.entries(value).map(([key, part]): [string, unknown] => [key, inOrder(part)]);
  return Object.fromEntries(entries.sort(([left], [right]) => (left < right ? -1 : 1)));
}

function isPlanFile(value: Readonly<Record<string, unknown>>): value is PlanFile {
  const { clusterId, configIndex, planHash, request, plan } = value;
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

/** @throws RaftctlError E_USAGE for a flag whose value is already part of the plan */
export function refusePlanFlags(flags: Readonly<Record<string, unknown>>): void {
  const given = Object.keys(planFlags).find((name) => name !== 'reason' && flags[name] !== undefined);
  if (given)
    throw usageError(
      `--${given}: the plan says that already`,
      'give it when you make the plan: raftctl member plan --help',
    );
}

/** @throws RaftctlError E_WRONG_CLUSTER if the plan was made for another cluster */
export async function requireCluster(cluster: Adapter, file: PlanFile | StepPlanFile, path: string): Promise<void> {
  const { clusterId } = await cluster.listMembers();
  if (clusterId === file.clusterId) return;
  throw new RaftctlError('E_WRONG_CLUSTER', `the plan in ${path} is for another cluster`, {
    facts: [`it was made for ${file.clusterId}`, `this one is     ${clusterId}`],
  });
}

/**
 * The result of a plan that was already applied. Undefined if it is new or still running.
 * @throws RaftctlError E_ABORTED, E_CHANGE_FAILED; E_CONFLICT if its id is taken, or the members have changed again
 */
export async function earlierResult(
  client: RaftctlAdapter,
  request: ChangeMembersRequest,
): Promise<ChangeData | undefined> {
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
    const { configIndex } = await client.listMembersOfLeader();
    if (configIndex <= (record.configIndex || record.fromIndex)) return recordedChange(record);
    const message = `the plan is stale: it was applied as change ${record.id}, and the members have changed since`;
    throw new RaftctlError('E_CONFLICT', message, { hint: 'make a new plan: raftctl member plan --help' });
  } catch (thrown) {
    if (thrown instanceof RaftctlError && thrown.code === 'E_NOT_FOUND') return undefined;
    throw thrown;
  }
}
