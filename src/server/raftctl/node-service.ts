import { RaftctlError } from '../../base/errors.js';
import { isAllowed, permissionOf } from '../../base/permissions.js';
import type { AuthServiceService } from '../../gen/raftctl/v1/auth.js';
import type { SnapshotInfo } from '../../gen/raftctl/v1/cluster.js';
import { NodeStatus } from '../../gen/raftctl/v1/cluster.js';
import type { LeaderServiceService } from '../../gen/raftctl/v1/leader.js';
import type { ListEntriesRequest, ListEntriesResponse, LogServiceService } from '../../gen/raftctl/v1/log.js';
import type { GetDiagnosticsResponse, NodeServiceService } from '../../gen/raftctl/v1/node.js';
import type { SaveSnapshotResponse, SnapshotServiceService } from '../../gen/raftctl/v1/snapshot.js';
import { type NodeApi, type TransferResult, turnOf } from '../../node/api.js';
import { fieldBytes, writeFieldHead } from '../../wire/index.js';
import type { AuditedRequest, AuditTrail } from '../callers/audit-trail.js';
import type { Call } from '../calls/call.js';
import { type Handlers, read, stream, unary } from '../calls/handler.js';
import { badField, checkName } from '../calls/request-checks.js';

/** The names of a node's switches, off and on. */
const switchStates = { drained: ['serving', 'drained'], electionsPaused: ['electable', 'paused'] } as const;

/** Draining this node, pausing its elections, and its diagnostics. */
export function nodeService(
  node: NodeApi,
  trail: AuditTrail,
  diagnostics: () => GetDiagnosticsResponse,
): Handlers<NodeServiceService> {
  const begin = (call: Call, verb: string, nodeId: number, setting: keyof typeof switchStates, isOn: boolean) => {
    const status = node.status();
    const [state, after] = [status[setting], isOn].map((value) => switchStates[setting][value ? 1 : 0]);
    const before = state === 'electable' && status.cooldownMs ? 'in cooldown' : state;
    const target = `node ${nodeId} ${before === after ? `already ${after}` : `${before} -> ${after}`}`;
    // E_PENDING: the node is drained, but the caller did not wait for the calls in flight.
    trail.record(call, { verb, target, outcome: (result) => (result === 'E_PENDING' ? { result: 'ok' } : {}) });
    requireSelf(nodeId);
  };
  const requireSelf = (nodeId: number) => {
    if (nodeId === node.id) return;
    throw new RaftctlError('E_WRONG_NODE', `node ${node.id} answers here, not node ${nodeId}`, {
      hint: 'raftctl member list',
    });
  };
  return {
    drain: unary('changes', ({ nodeId }, call) => {
      begin(call, 'node drain', nodeId, 'drained', true);
      return node.drain(call);
    }),
    undrain: unary('changes', ({ nodeId }, call) => {
      begin(call, 'node undrain', nodeId, 'drained', false);
      return node.undrain();
    }),
    setElections: unary('changes', ({ nodeId, paused }, call) => {
      begin(call, `node election ${paused ? 'pause' : 'resume'}`, nodeId, 'electionsPaused', paused);
      return node.setElections(paused, call);
    }),
    getDiagnostics: read(({ nodeId }) => {
      requireSelf(nodeId);
      return diagnostics();
    }),
  };
}

/** Returns a function that runs a leadership transfer and records it. */
export function auditedTransfer(node: NodeApi, trail: AuditTrail) {
  return async (call: Call, verb: string, to: number, transfer: () => Promise<TransferResult>) => {
    const describe = (id: number) => `leader ${node.id} -> ${id || 'another voter'}`;
    // A transfer goes on if its caller leaves. The next leader event shows how it ended.
    const outcome: AuditedRequest['outcome'] = (result) =>
      result !== 'ok' && call.signal.aborted ? { result: 'E_OUTCOME_UNKNOWN' } : {};
    const record = trail.record(call, { verb, target: describe(to), outcome });
    const result = await transfer();
    record.target = describe(result.to);
    return result;
  };
}

/** Leadership transfer, and the preferred zone. */
export function leaderService(node: NodeApi, trail: AuditTrail): Handlers<LeaderServiceService> {
  const audited = auditedTransfer(node, trail);
  return {
    transferLeader: unary('changes', ({ target, maxLag }, call) =>
      audited(call, 'leader transfer', target, () => node.transferLeader(target, maxLag, call)),
    ),
    stepDown: unary('changes', ({ cooldownMs = 0 }, call) =>
      audited(call, 'leader step-down', 0, () => node.stepDown(cooldownMs, call)),
    ),
    preferZone: unary('changes', ({ zone, reason }, call) => {
      checkName('zone', zone);
      const target = `zone ${node.status().preferredZone ?? 'none'} -> ${zone || 'none'}`;
      trail.record(call, { verb: 'leader prefer', target, reason });
      return node.preferZone(zone, call);
    }),
  };
}

/** Each stream has a thread, and holds a past state. Further callers share a file. */
const STREAMS_MAX = 2;

/** The snapshots of this node. */
export function snapshotService(node: NodeApi, trail: AuditTrail): Handlers<SnapshotServiceService> {
  let streams = 0;
  return {
    triggerSnapshot: unary('changes', async ({ keepEntries }, call) => {
      trail.record(call, { verb: 'snapshot trigger', target: `node ${node.id}` });
      return { nodeId: node.id, ...(await node.triggerSnapshot(keepEntries)) };
    }),
    saveSnapshot: stream('reads', async ({ stale, reason, streaming }, call) => {
      trail.record(call, { verb: 'snapshot save', target: `node ${node.id}`, reason });
      if (streaming && streams < STREAMS_MAX) {
        streams++;
        return sendWhileReading(node, stale, call).finally(() => streams--);
      }
      const source = await node.saveSnapshot(stale, { signal: call.signal });
      // Not awaited on its own: the file must be opened before a newer snapshot can replace it.
      call.send(infoMessage(source.info)).catch(() => {});
      await sendChunks(source.chunks(), call);
    }),
    listSnapshots: read(() => ({ nodeId: node.id, snapshots: [...node.listSnapshots()] })),
  };
}

async function sendWhileReading(node: NodeApi, stale: boolean, call: Call<SaveSnapshotResponse>): Promise<void> {
  await using snapshot = await node.streamSnapshot(stale, { signal: call.signal });
  await call.send(infoMessage(snapshot.info, snapshot.estimatedBytes));
  await sendChunks(snapshot.chunks(), call);
  await call.send(infoMessage(snapshot.info));
}

function infoMessage(value: SnapshotInfo, estimatedBytes?: number): SaveSnapshotResponse {
  return { part: { $case: 'snapshot', value }, estimatedBytes };
}

/** A response with its own encoding. */
export type Encoded = SaveSnapshotResponse & { readonly encoded?: Buffer };

const CHUNK_TAG = 0x12;

/** The chunks are encoded into one buffer. New buffers would cause garbage collections that take as long as the rest. */
async function sendChunks(chunks: AsyncIterable<Uint8Array>, call: Call<Encoded>): Promise<void> {
  let buffer = Buffer.alloc(0);
  for await (const value of chunks) {
    const bytes = fieldBytes(value.length);
    if (bytes > buffer.length) buffer = Buffer.allocUnsafeSlow(2 * bytes);
    buffer.set(value, writeFieldHead(buffer, 0, CHUNK_TAG, value.length));
    await call.send({ part: { $case: 'chunk', value }, encoded: buffer.subarray(0, bytes) });
  }
}

/** Limit of one page, which stays in memory until the caller has read it. */
const pageEntriesMax = 256;

/** The log of this node. */
export function logService(node: NodeApi): Handlers<LogServiceService> {
  return {
    getLogInfo: read(() => {
      const { index = 0, term = 0 } = node.listSnapshots()[0] ?? {};
      return { nodeId: node.id, ...node.logInfo(), snapshotIndex: index, snapshotTerm: term };
    }),
    listEntries: stream('reads', (request, call) => sendEntries(node, request, call)),
  };
}

/** Reads the log in pages, so that a slow caller holds no transaction open. Entries appended meanwhile are left out. */
async function sendEntries(node: NodeApi, request: ListEntriesRequest, call: Call<ListEntriesResponse>): Promise<void> {
  if (request.to !== 0 && request.to < request.from) throw badField('to', 'must not be below from');
  const last = request.to || node.logInfo().log.last;
  let from = request.from;
  let left = request.limit || Number.POSITIVE_INFINITY;
  while (left > 0 && from <= last) {
    const turn = turnOf(call);
    if (turn !== undefined) await turn;
    const page = node.logEntries(from, last, Math.min(left, pageEntriesMax));
    call.permits.found(page.reduce((bytes, { size }) => bytes + size, 0));
    for (const entry of page) await call.send(entry);
    const end = page.at(-1);
    if (end === undefined) return;
    from = end.entry.index + 1;
    left -= page.length;
  }
}

/** Limit of methods in one `CanI` request. */
const methodsMax = 200;

/** The identity and permissions of the caller. */
export function authService(node: NodeApi, clusterId: string | undefined): Handlers<AuthServiceService> {
  return {
    whoAmI: read((_, { caller }) => ({ ...caller, clusterId, nodeId: node.id, role: caller.role ?? '' })),
    canI: read(({ methods }, { caller }) => {
      if (methods.length > methodsMax) throw badField('methods', `must be at most ${methodsMax}`);
      return {
        permissions: methods.map((method) => {
          const permission = permissionOf(`/${method}`);
          return { method, allowed: isAllowed(caller.role, permission), needs: permission ?? '' };
        }),
      };
    }),
    // This call does not queue with the reads: a late answer could send a token to a removed node.
    getMemberIds: unary('reads', () => {
      const { members, removed, configIndex } = node.listMembers();
      const status = node.status();
      return {
        // A node that missed its removal has an old list, which would discredit the members that came after it.
        members: node.absence() === 'removed' ? [] : members.map(({ id }) => id),
        removed: removed.flatMap(({ member }) => member?.id ?? []),
        incarnation: status.incarnation,
        configIndex,
        newcomer: status.clusterId === '' ? newcomerOf(status) : undefined,
      };
    }),
  };
}

function newcomerOf(status: NodeStatus): NodeStatus {
  const { id, name, address, saysAddress, instance, dataFormat, seeds, seedClusterId, joinError } = status;
  return NodeStatus.fromPartial({
    id,
    name,
    address,
    saysAddress,
    instance,
    dataFormat,
    seeds,
    seedClusterId,
    joinError,
  });
}
