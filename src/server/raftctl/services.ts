import { permissions } from '../../base/permissions.js';
import { HealthService } from '../../gen/grpc/health/v1/health.js';
import { AuthServiceService } from '../../gen/raftctl/v1/auth.js';
import { ClusterServiceService } from '../../gen/raftctl/v1/cluster.js';
import { HistoryServiceService } from '../../gen/raftctl/v1/history.js';
import { LeaderServiceService } from '../../gen/raftctl/v1/leader.js';
import { LogServiceService } from '../../gen/raftctl/v1/log.js';
import { MemberServiceService } from '../../gen/raftctl/v1/member.js';
import { type GetDiagnosticsResponse, NodeServiceService } from '../../gen/raftctl/v1/node.js';
import { ProposalServiceService } from '../../gen/raftctl/v1/proposal.js';
import { RegisterServiceService } from '../../gen/raftctl/v1/register.js';
import { SnapshotServiceService } from '../../gen/raftctl/v1/snapshot.js';
import type { NodeApi } from '../../node/api.js';
import type { AuditTrail } from '../callers/audit-trail.js';
import type { Dispatcher } from '../calls/dispatcher.js';
import { clusterService, historyService } from './cluster-service.js';
import { Health } from './health.js';
import { kvDefinition, kvService, registerService } from './kv-service.js';
import { memberService } from './member-service.js';
import { authService, type Encoded, leaderService, logService, nodeService, snapshotService } from './node-service.js';
import { proposalService } from './propose-stream.js';

const { saveSnapshot } = SnapshotServiceService;
const snapshotDefinition: SnapshotServiceService = {
  ...SnapshotServiceService,
  saveSnapshot: {
    ...saveSnapshot,
    responseSerialize: (one: Encoded) => one.encoded ?? saveSnapshot.responseSerialize(one),
  },
};

/** The two steps in which the services stop. */
export interface ControlServices {
  /** Reports NOT_SERVING and ends watches with E_STOPPED. Other calls go on. */
  endWatches(): void;
  /** Ends all other streams with E_STOPPED. */
  endStreams(): void;
}

/**
 * Registers all services for clients, and the health service.
 * @param certifiedId the cluster in the node's certificate; undefined without TLS
 */
export function addControlServices(
  dispatcher: Dispatcher,
  node: NodeApi,
  trail: AuditTrail,
  diagnostics: () => GetDiagnosticsResponse,
  certifiedId?: string,
): ControlServices {
  dispatcher.add(ClusterServiceService, clusterService(node, trail, dispatcher, certifiedId));
  dispatcher.add(MemberServiceService, memberService(node, trail));
  dispatcher.add(LeaderServiceService, leaderService(node, trail));
  dispatcher.add(NodeServiceService, nodeService(node, trail, diagnostics));
  dispatcher.add(HistoryServiceService, historyService(node));
  dispatcher.add(LogServiceService, logService(node));
  dispatcher.add(snapshotDefinition, snapshotService(node, trail));
  dispatcher.add(ProposalServiceService, proposalService(node, dispatcher));
  dispatcher.add(kvDefinition, kvService(node));
  dispatcher.add(RegisterServiceService, registerService(node));
  dispatcher.add(AuthServiceService, authService(node, certifiedId));
  const names = Object.keys(permissions).filter((name) => /^raftctl\.v1\.(?!Transport)/.test(name));
  const health = new Health(node, ['', ...names]);
  dispatcher.add(HealthService, health.handlers);
  return {
    endWatches() {
      health.stop();
      dispatcher.endStreams('watches');
    },
    endStreams() {
      dispatcher.endStreams('all');
      trail.stop();
    },
  };
}
