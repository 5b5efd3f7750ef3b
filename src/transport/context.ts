import type { PeerCertificate, SecureContext } from 'node:tls';
import { ChannelCredentials, type ChannelOptions } from '@grpc/grpc-js';
import { hostOf, serverNameFor } from '../base/address.js';
import type { Logger } from '../base/logger.js';
import type { QuietLog } from '../base/quiet-log.js';
import type { Random } from '../base/random.js';
import type { PeerAddress } from '../gen/raftctl/v1/transport.js';
import type { MonotonicClock, PeerIdentity, TransportEvents } from '../node/ports.js';
import type { FlowWindow } from './flow-window.js';
import { hostLookup } from './host-lookup.js';
import type { TransportConfig } from './transport-config.js';

export interface GrpcTransportOptions {
  readonly logger: Logger;
  readonly clock: MonotonicClock;
  /** The source of the backoff jitter. */
  readonly random: Random;
  /** The current credentials for dialling a node; undefined for plain text. */
  readonly tlsFor: (nodeId: number) => PeerTls | undefined;
  /** Whether peers must present a node certificate. */
  readonly secured: boolean;
  /** Called with the remote HOST:PORT of each inbound connection that carries an admitted peer. */
  readonly onPeerConnection?: (from: string) => void;
  /** The receive window of the inbound connection from this HOST:PORT. */
  readonly windowOf?: (from: string) => FlowWindow | undefined;
  /** Addresses to try for members that do not answer at their own (`--join`). */
  readonly seeds?: readonly string[];
  /** Overrides `defaultTransportConfig`. */
  readonly config?: Partial<TransportConfig>;
}

/** The state that all parts of a started transport share. */
export interface TransportContext extends GrpcTransportOptions {
  readonly config: TransportConfig;
  readonly identity: PeerIdentity;
  readonly events: TransportEvents;
  /** As in `PeerPing`. */
  readonly runId: number;
  readonly quietLog: QuietLog;
  /** The seeds at which no peer is connected. */
  freeSeeds(): readonly string[];
  /** The connected members that advertise another address than the member list has. */
  movedPeers(): readonly PeerAddress[];
  /** A peer has connected or disconnected. The others learn it at once, because they choose leaders by it. */
  onLinksChanged(): void;
  /** A peer's ping shows that it has restarted. */
  onPeerRestarted(id: number): void;
  /** A peer reports a moved member. The address is only a hint: the hello verifies it. */
  onPeerMoved(moved: PeerAddress): void;
}

/** Mutual TLS credentials for dialling one peer. */
export interface PeerTls {
  readonly secureContext: SecureContext;
  /** Returns an error unless the certificate belongs to the expected node. */
  readonly checkServerIdentity: (host: string, certificate: PeerCertificate) => Error | undefined;
}

/** The arguments of a grpc-js client that calls another node. */
export function channelTo(address: string, tls: PeerTls | undefined): [string, ChannelCredentials, ChannelOptions] {
  const target = hostLookup.targetFor(address);
  const options = {
    'grpc.default_authority': address,
    // Nodes connect to each other directly, even if the environment names an HTTP proxy or DNS has a service config.
    'grpc.enable_http_proxy': 0,
    'grpc.service_config_disable_resolution': 1,
  };
  if (tls === undefined) return [target, ChannelCredentials.createInsecure(), options];
  const host = hostOf(address);
  const credentials = ChannelCredentials.createFromSecureContext(tls.secureContext, {
    checkServerIdentity: (_, certificate) => tls.checkServerIdentity(host, certificate),
  });
  return [target, credentials, { ...options, 'grpc.ssl_target_name_override': serverNameFor(host) }];
}
