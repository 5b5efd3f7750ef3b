import type { Server, ServiceDefinition, UntypedServiceImplementation } from '@grpc/grpc-js';
import type { Logger } from '../base/logger.js';
import { AuthServiceService } from '../gen/raftctl/v1/auth.js';
import { ClusterServiceService } from '../gen/raftctl/v1/cluster.js';
import { HistoryServiceService } from '../gen/raftctl/v1/history.js';
import { KvServiceService } from '../gen/raftctl/v1/kv.js';
import { LeaderServiceService } from '../gen/raftctl/v1/leader.js';
import { LogServiceService } from '../gen/raftctl/v1/log.js';
import { MemberServiceService } from '../gen/raftctl/v1/member.js';
import { NodeServiceService } from '../gen/raftctl/v1/node.js';
import { RegisterServiceService } from '../gen/raftctl/v1/register.js';
import { SnapshotServiceService } from '../gen/raftctl/v1/snapshot.js';
import type { NodeApi } from '../node/api.js';
import { type CallLimits, CallRunner } from './call-runner.js';
import { AuditTrail, type AuditTrailOptions } from './callers/audit-trail.js';
import type { Callers } from './callers/callers.js';
import type { DirectMethod } from './direct-call.js';
import { directMethods } from './direct-methods.js';
import { Health } from './health.js';
import type { RefusalOfRead } from './read-turns.js';
import { decodingToHandler } from './request-checks.js';
import { clusterService, historyService } from './services/cluster-service.js';
import { kvService, registerService } from './services/kv-service.js';
import { memberService } from './services/member-service.js';
import { authService, leaderService, logService, nodeService, snapshotService } from './services/node-service.js';
import { proposalDefinition, proposalService } from './services/propose-stream.js';

/** How the control plane is set up. */
export interface ControlOptions {
  readonly logger: Logger;
  readonly callers: Callers;
  /** How audit records come to a leader elsewhere. */
  readonly forwardAudit?: AuditTrailOptions['forward'];
  readonly limits?: CallLimits;
  readonly refusalOfRead?: RefusalOfRead;
}

/** What the rest of a node has to do with the control plane. */
export interface ControlServices {
  /** For `DirectCalls`. */
  readonly directMethods: readonly DirectMethod[];
  /** Health says NOT_SERVING, and streams that would never end by themselves end with E_STOPPED; other calls go on. */
  endWatches(): void;
  /** Ends the streams whose callers may not make them any more. */
  endRevoked(): void;
  /** Ends all streams that are open with E_STOPPED: a server waits for them for ever. */
  endStreams(): void;
}

/** Adds all services of the control plane, and the standard health service, to a server that has not been bound yet. */
export function addControlServices(server: Server, node: NodeApi, options: ControlOptions): ControlServices {
  const { logger, callers, forwardAudit } = options;
  const forward = forwardAudit === undefined ? {} : { forward: forwardAudit };
  const trail = new AuditTrail({ node, logger, wallClock: Date.now, ...forward });
  const runner = new CallRunner(logger, callers, trail, options.limits, options.refusalOfRead);
  const proposals = proposalService(node, runner);
  const kv = kvService(node, runner);
  const register = registerService(node, runner);
  const services: [ServiceDefinition, UntypedServiceImplementation][] = [
    [ClusterServiceService, clusterService(node, runner, callers.clusterId)],
    [MemberServiceService, memberService(node, runner)],
    [LeaderServiceService, leaderService(node, runner)],
    [NodeServiceService, nodeService(node, runner)],
    [HistoryServiceService, historyService(node, runner)],
    [LogServiceService, logService(node, runner)],
    [SnapshotServiceService, snapshotService(node, runner)],
    [proposalDefinition, proposals],
    [KvServiceService, kv],
    [RegisterServiceService, register],
    [AuthServiceService, authService(node, runner)],
  ];
  for (const [definition, implementation] of services) {
    server.addService(decodingToHandler(definition), implementation);
  }
  const health = new Health(
    server,
    node,
    services.map(([definition]) => serviceName(definition)),
  );
  return {
    directMethods: directMethods(proposals, kv, register),
    endWatches() {
      health.stop();
      runner.endWatches();
    },
    endRevoked() {
      runner.endRevoked();
    },
    endStreams() {
      runner.endStreams();
      trail.stop();
    },
  };
}

/** `raftctl.v1.KvService` of a service whose methods have paths like `/raftctl.v1.KvService/Get`. */
function serviceName(definition: ServiceDefinition): string {
  const [method] = Object.values(definition);
  return method?.path.split('/')[1] ?? '';
}
