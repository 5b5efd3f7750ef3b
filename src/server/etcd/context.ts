import type { LeaderHint } from '../../base/errors.js';
import type { Logger } from '../../base/logger.js';
import type { ResponseHeader } from '../../gen/etcdserverpb/etcd.js';
import type { LeaseCheck, LeaseTime } from '../../gen/raftctl/v1/lease.js';
import { readRevisions } from '../../kv/machine/index.js';
import type { KvStore } from '../../kv/store.js';
import type { NodeConfig } from '../../node/options.js';
import type { RaftNode } from '../../node/raft-node.js';
import type { AuditTrail } from '../callers/audit-trail.js';

/** The release of etcd whose API is served. Clients choose features by it, and some cannot parse a suffix. */
export const etcdVersion = '3.6.0';

/** A connection to the lease clock of one leader. It never retries. */
export interface LeaseLine {
  check(checks: readonly LeaseCheck[]): Promise<LeaseTime[]>;
  /** Fails the call in flight. */
  close(): void;
}

interface Parts {
  /** Of the members' URLs. */
  readonly scheme: 'http' | 'https';
  readonly trail: AuditTrail;
  readonly node: RaftNode;
  readonly store: KvStore;
  readonly config: NodeConfig;
  readonly logger: Logger;
  readonly dialLeases: (leader: LeaderHint) => LeaseLine;
  /** Called if a leader that this node still follows has not answered on a `LeaseLine`. */
  readonly onLeaderSilent: (leader: LeaderHint) => void;
  /** False while this node cannot connect to its leader to pass on writes. */
  readonly canForward: () => boolean;
  /** raftctl's id of the cluster, in hexadecimal. Empty until the node is a member. */
  readonly clusterId: () => string;
}

/** The parts of a node that all of etcd's services use. */
export class EtcdContext {
  readonly scheme: Parts['scheme'];
  readonly trail: AuditTrail;
  readonly node: RaftNode;
  readonly store: KvStore;
  readonly config: NodeConfig;
  readonly logger: Logger;
  readonly dialLeases: Parts['dialLeases'];
  readonly onLeaderSilent: Parts['onLeaderSilent'];
  readonly canForward: Parts['canForward'];
  readonly #memberId: string;
  #clusterId = '0';

  constructor(private readonly parts: Parts) {
    this.scheme = parts.scheme;
    this.trail = parts.trail;
    this.node = parts.node;
    this.store = parts.store;
    this.config = parts.config;
    this.logger = parts.logger;
    this.dialLeases = parts.dialLeases;
    this.onLeaderSilent = parts.onLeaderSilent;
    this.canForward = parts.canForward;
    this.#memberId = String(parts.node.id);
  }

  /** The header of a response. Its cluster id is the first 64 bits of raftctl's, and its member id is the node's. */
  header(revision = readRevisions(this.node.machineView()).revision): ResponseHeader {
    if (this.#clusterId === '0') this.#clusterId = String(BigInt(`0x0${this.parts.clusterId().slice(0, 16)}`));
    return { clusterId: this.#clusterId, memberId: this.#memberId, revision, raftTerm: this.node.term() };
  }

  /** Completes the header of a response of the store, which has only the revision. */
  withHeader<Response extends { header?: ResponseHeader | undefined }>(response: Response): Response {
    response.header = this.header(response.header?.revision);
    return response;
  }
}
