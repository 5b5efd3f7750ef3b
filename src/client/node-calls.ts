import { RaftctlError } from '../base/errors.js';
import { AuthServiceService as Auth, type MethodPermission, type WhoAmIResponse } from '../gen/raftctl/v1/auth.js';
import {
  type BeginStateHashResponse,
  ClusterServiceService as Cluster,
  type GetStateHashResponse,
  StateHashPhase,
} from '../gen/raftctl/v1/cluster.js';
import { type ListEntriesRequest, type ListEntriesResponse, LogServiceService as Log } from '../gen/raftctl/v1/log.js';
import {
  type DrainResponse,
  NodeServiceService as Nodes,
  type SetElectionsResponse,
  type UndrainResponse,
} from '../gen/raftctl/v1/node.js';
import { callAny, callLeader, callNode, pauseBefore } from './calls.js';
import type { Connection } from './connection.js';
import type { ClientContext } from './survey.js';

// Each of these says how the node shall be, so that saying it twice does no harm.

/** Drains a node: it hands over, does not campaign, and answers when no call is running any more. */
export function drain(context: ClientContext, nodeId: number): Promise<DrainResponse> {
  return callNode(context, nodeId, {
    effect: 'recognised',
    unknownHint: `raftctl node drain ${nodeId}`,
    attempt: (node, deadlineMs) => node.unary(Nodes.drain, { nodeId }, deadlineMs),
  });
}

/** Ends the draining of a node. */
export function undrain(context: ClientContext, nodeId: number): Promise<UndrainResponse> {
  return callNode(context, nodeId, {
    effect: 'recognised',
    unknownHint: `raftctl node undrain ${nodeId}`,
    attempt: (node, deadlineMs) => node.unary(Nodes.undrain, { nodeId }, deadlineMs),
  });
}

/** Says whether a node may campaign; a leader that may not hands over first. */
export function setElections(context: ClientContext, nodeId: number, paused: boolean): Promise<SetElectionsResponse> {
  return callNode(context, nodeId, {
    effect: 'recognised',
    unknownHint: `raftctl node election ${paused ? 'pause' : 'resume'} ${nodeId}`,
    attempt: (node, deadlineMs) => node.unary(Nodes.setElections, { nodeId, paused }, deadlineMs),
  });
}

/** Who this client is to the cluster. */
export function whoAmI(context: ClientContext): Promise<WhoAmIResponse> {
  return callAny(context, (node, deadlineMs) => node.unary(Auth.whoAmI, {}, deadlineMs));
}

/** Which of these methods, as `raftctl.v1.KvService/Get`, this client may call; in the same order. */
export async function canI(context: ClientContext, methods: readonly string[]): Promise<readonly MethodPermission[]> {
  const request = { methods: [...methods] };
  const { permissions } = await callAny(context, (node, deadlineMs) => node.unary(Auth.canI, request, deadlineMs));
  return permissions;
}

/** Most of a log that is taken at once, in bytes. */
const logBytesMax = 256 * 1024 * 1024;
/** What an entry takes beside its data. */
const entryBytes = 256;

/** Entries of the log of a node, ascending. @throws RaftctlError E_TOO_LARGE where there are more than fit into memory */
export async function collectEntries(
  node: Connection,
  request: ListEntriesRequest,
  deadlineMs: number,
  bytesMax = logBytesMax,
): Promise<readonly ListEntriesResponse[]> {
  const entries: ListEntriesResponse[] = [];
  let bytes = 0;
  for await (const entry of node.serverStream(Log.listEntries, request, deadlineMs)) {
    bytes += entryBytes + (entry.entry?.data.length ?? 0);
    if (bytes > bytesMax) {
      throw new RaftctlError('E_TOO_LARGE', `${node.address} sends more of its log than ${bytesMax / 1024 ** 2} MiB`, {
        hint: 'ask for less of it: --from INDEX --to INDEX',
      });
    }
    entries.push(entry);
  }
  return entries;
}

/** Has every node hash its state as of one index. @param at 0: the next one @param bytesPerSecond 0: as fast as it can */
export function beginStateHash(
  context: ClientContext,
  at: number,
  bytesPerSecond: number,
): Promise<BeginStateHashResponse> {
  return callLeader(context, {
    effect: 'single',
    unknownHint: 'raftctl cluster verify again: nothing is changed by it',
    attempt: (node, deadlineMs) => node.unary(Cluster.beginStateHash, { at, bytesPerSecond }, deadlineMs),
  });
}

/**
 * The answer of a node about its hash, once it is final or the deadline (by `performance.now()`) has passed.
 * @throws RaftctlError where the node does not answer
 */
export async function awaitStateHash(
  context: ClientContext,
  id: number,
  index: number,
  deadlineMs: number,
): Promise<GetStateHashResponse> {
  for (let attempt = 1; ; attempt++) {
    const answer = await callNode(context, id, {
      effect: 'read',
      attempt: (node, callDeadlineMs) => node.unary(Cluster.getStateHash, { index }, callDeadlineMs),
    });
    const isOver = answer.phase === StateHashPhase.DONE || answer.phase === StateHashPhase.MISSED;
    if (isOver || performance.now() >= deadlineMs) return answer;
    await pauseBefore(attempt, context.settings.random, deadlineMs);
  }
}
