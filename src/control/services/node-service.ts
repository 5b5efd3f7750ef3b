import { RaftctlError } from '../../base/errors.js';
import { isAllowed, permissionOf } from '../../base/permissions.js';
import type {
  AuthServiceServer,
  CanIRequest,
  CanIResponse,
  WhoAmIRequest,
  WhoAmIResponse,
} from '../../gen/raftctl/v1/auth.js';
import type {
  LeaderServiceServer,
  StepDownRequest,
  StepDownResponse,
  TransferLeaderRequest,
  TransferLeaderResponse,
} from '../../gen/raftctl/v1/leader.js';
import type {
  GetLogInfoRequest,
  GetLogInfoResponse,
  ListEntriesRequest,
  ListEntriesResponse,
  LogServiceServer,
} from '../../gen/raftctl/v1/log.js';
import type {
  DrainRequest,
  DrainResponse,
  NodeServiceServer,
  SetElectionsRequest,
  SetElectionsResponse,
  UndrainRequest,
  UndrainResponse,
} from '../../gen/raftctl/v1/node.js';
import type {
  ListSnapshotsRequest,
  ListSnapshotsResponse,
  SaveSnapshotRequest,
  SaveSnapshotResponse,
  SnapshotServiceServer,
  TriggerSnapshotRequest,
  TriggerSnapshotResponse,
} from '../../gen/raftctl/v1/snapshot.js';
import { type CallOptions, type DescribedEntry, type NodeApi, turnOf } from '../../node/api.js';
import type { CallRunner } from '../call-runner.js';
import { badField } from '../request-checks.js';

/** Settings of this one node: whether it may lead, and whether it is about to be stopped. */
export function nodeService(node: NodeApi, runner: CallRunner): NodeServiceServer {
  return {
    drain: runner.unary(
      'changes',
      ({ nodeId }: DrainRequest, { signal }): Promise<DrainResponse> => {
        requireSelf(node, nodeId);
        return node.drain({ signal });
      },
      ({ nodeId }) => ({ verb: 'node drain', target: `node ${nodeId}` }),
    ),
    undrain: runner.unary(
      'changes',
      ({ nodeId }: UndrainRequest): Promise<UndrainResponse> => {
        requireSelf(node, nodeId);
        return node.undrain();
      },
      ({ nodeId }) => ({ verb: 'node undrain', target: `node ${nodeId}` }),
    ),
    setElections: runner.unary(
      'changes',
      (request: SetElectionsRequest, { signal }): Promise<SetElectionsResponse> => {
        requireSelf(node, request.nodeId);
        return node.setElections(request.paused, { signal });
      },
      ({ nodeId, paused }) => ({ verb: `node election ${paused ? 'pause' : 'resume'}`, target: `node ${nodeId}` }),
    ),
  };
}

/** Somebody else may listen by now where the caller thinks that the node is. */
function requireSelf(node: NodeApi, id: number): void {
  if (id === node.id) return;
  throw new RaftctlError('E_WRONG_NODE', `node ${node.id} answers here, not node ${id}`, {
    hint: 'raftctl member list',
  });
}

/** Moving the leadership on purpose. */
export function leaderService(node: NodeApi, runner: CallRunner): LeaderServiceServer {
  return {
    transferLeader: runner.unary(
      'changes',
      ({ target, maxLag }: TransferLeaderRequest, { signal }): Promise<TransferLeaderResponse> =>
        node.transferLeader(target, maxLag, { signal }),
      ({ target }) => ({
        verb: 'leader transfer',
        target: target === 0 ? 'to the most caught-up voter' : `to node ${target}`,
      }),
    ),
    stepDown: runner.unary(
      'changes',
      async ({ cooldownMs }: StepDownRequest, { signal }): Promise<StepDownResponse> => {
        const { from, to, term, elapsedMs } = await node.stepDown(cooldownMs ?? 0, { signal });
        return { from, to, term, elapsedMs };
      },
      () => ({ verb: 'leader step-down', target: `node ${node.id}` }),
    ),
  };
}

/** Snapshots of the answering node. */
export function snapshotService(node: NodeApi, runner: CallRunner): SnapshotServiceServer {
  return {
    triggerSnapshot: runner.unary(
      'changes',
      async ({ keepEntries }: TriggerSnapshotRequest): Promise<TriggerSnapshotResponse> => {
        const { snapshot, logFirst } = await node.triggerSnapshot(keepEntries);
        return { nodeId: node.id, snapshot, logFirst };
      },
      () => ({ verb: 'snapshot trigger', target: `node ${node.id}` }),
    ),
    saveSnapshot: runner.serverStream(
      'reads',
      async function* ({ stale, reason }: SaveSnapshotRequest, { signal }) {
        const source = await node.saveSnapshot(stale, reason, { signal });
        yield part({ $case: 'snapshot', value: source.info });
        for await (const chunk of source.chunks()) yield part({ $case: 'chunk', value: chunk });
      },
      ({ reason }) => ({ verb: 'snapshot save', target: `node ${node.id}`, reason }),
    ),
    listSnapshots: runner.read((_: ListSnapshotsRequest): ListSnapshotsResponse => {
      return { nodeId: node.id, snapshots: [...node.listSnapshots()] };
    }),
  };
}

function part(value: SaveSnapshotResponse['part']): SaveSnapshotResponse {
  return { part: value };
}

/** Entries and bytes that are read from the log at once, and held while the caller takes them. */
const pageEntriesMax = 256;
const pageBytesMax = 1024 * 1024;

/** The answering node's own log. */
export function logService(node: NodeApi, runner: CallRunner): LogServiceServer {
  return {
    getLogInfo: runner.read((_: GetLogInfoRequest): GetLogInfoResponse => {
      const newest = node.listSnapshots()[0];
      return {
        nodeId: node.id,
        ...node.logInfo(),
        snapshotIndex: newest?.index ?? 0,
        snapshotTerm: newest?.term ?? 0,
      };
    }),
    listEntries: runner.serverStream('reads', (request: ListEntriesRequest, context) => {
      if (request.to !== 0 && request.to < request.from) throw badField('to', 'must not be below from');
      return listEntries(node, request, context);
    }),
  };
}

/**
 * Entries in pages: between two of them the log may be compacted or grow, and no reader is held open while a slow caller takes its
 * time. Ends at what was the last entry when the call began.
 */
async function* listEntries(
  node: NodeApi,
  request: ListEntriesRequest,
  call: CallOptions,
): AsyncGenerator<ListEntriesResponse> {
  const last = request.to === 0 ? node.logInfo().log.last : request.to;
  let from = request.from;
  let left = request.limit === 0 ? Number.POSITIVE_INFINITY : request.limit;
  while (left > 0 && from <= last) {
    const turn = turnOf(call);
    if (turn !== undefined) await turn;
    const page = readPage(node, from, last, Math.min(left, pageEntriesMax));
    call.permits?.found(page.reduce((bytes, { size }) => bytes + size, 0));
    for (const { entry, committed, summary, size } of page) yield { entry, committed, summary, size };
    const end = page.at(-1);
    if (end === undefined) return;
    from = end.entry.index + 1;
    left -= page.length;
  }
}

function readPage(node: NodeApi, from: number, to: number, entriesMax: number): DescribedEntry[] {
  const page: DescribedEntry[] = [];
  let bytes = 0;
  for (const described of node.logEntries(from, to, entriesMax)) {
    page.push(described);
    bytes += described.size;
    if (bytes >= pageBytesMax || page.length === entriesMax) break;
  }
  return page;
}

/** Methods that one call may ask for. */
const methodsMax = 200;

/** Who a caller is here, and what it may do. */
export function authService(node: NodeApi, runner: CallRunner): AuthServiceServer {
  return {
    whoAmI: runner.read((_: WhoAmIRequest, { caller }): WhoAmIResponse => {
      const { name, standing, via, identity, from, expiresMs } = caller;
      return { nodeId: node.id, name, role: standing ?? '', via, identity, from, expiresMs };
    }),
    canI: runner.read(({ methods }: CanIRequest, { caller }): CanIResponse => {
      if (methods.length > methodsMax) throw badField('methods', `must be at most ${methodsMax}`);
      return {
        permissions: methods.map((method) => {
          const permission = permissionOf(`/${method}`);
          return { method, allowed: isAllowed(caller.standing, permission), needs: permission ?? '' };
        }),
      };
    }),
  };
}
