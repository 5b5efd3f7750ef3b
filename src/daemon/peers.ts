import { checkServerIdentity, type PeerCertificate } from 'node:tls';
import { type ClientUnaryCall, Metadata, type ServiceError } from '@grpc/grpc-js';
import { isDialable } from '../base/address.js';
import { identityIn } from '../base/certificate-identity.js';
import { ANNOUNCE_TIMEOUT_MS } from '../base/limits.js';
import type { Logger } from '../base/logger.js';
import { ErrorDetail } from '../gen/raftctl/v1/errors.js';
import { type HistoryEvent, HistoryServiceClient } from '../gen/raftctl/v1/history.js';
import { LeaseClockServiceClient } from '../gen/raftctl/v1/lease.js';
import { type AnnounceRequest, type AnnounceResponse, MemberServiceClient } from '../gen/raftctl/v1/member.js';
import type { LeaseLine } from '../server/etcd/index.js';
import { errorDetailKey, instanceKey } from '../server/index.js';
import { channelTo, describeStatus, type PeerTls } from '../transport/index.js';
import type { TlsMaterial } from './tls-files.js';

interface AnnouncerOptions {
  readonly announcement: () => AnnounceRequest;
  /** HOST:PORT of some nodes of the cluster. */
  readonly seeds: readonly string[];
  readonly tls: () => PeerTls | undefined;
  /** Called for each response from a node of a cluster. `answer` is undefined for a refusal. */
  readonly onFound: (address: string, answer: AnnounceResponse | undefined) => void;
  /** Called after each round in which no node has accepted the announcement. */
  readonly onFailed: (reason: string) => void;
  readonly logger: Logger;
  /** Interval until this node is a member. The leader forgets nodes that stop announcing. */
  readonly joinIntervalMs?: number;
  readonly memberIntervalMs?: number;
}

/** Only a node that belongs to a cluster answers an announcement with these errors. */
const codesOfMembers = ['E_NOT_LEADER', 'E_NO_LEADER', 'E_NO_QUORUM', 'E_REFUSED'];

/** Announces this node and its address to a cluster, so that an operator can add it by its id alone. */
export class Announcer {
  /** Client of the call in flight. */
  #client: MemberServiceClient | undefined;
  #timer: NodeJS.Timeout | undefined;
  #stopped = false;
  #lastLogged = '';
  /** The cluster that has last accepted the announcement. A spare may wait longer than its seeds live. */
  #cluster = { id: '', addresses: new Set<string>() };
  /** The leader that accepted the last round, while this node waits. It comes first, because a seed may be silent. */
  #leader: string | undefined;

  constructor(private readonly options: AnnouncerOptions) {}

  start(): void {
    void this.#round();
  }

  stop(): void {
    this.#stopped = true;
    clearTimeout(this.#timer);
    this.#client?.close();
  }

  async #round(): Promise<void> {
    const answer = await this.#announce();
    if (this.#stopped) return;
    const { joinIntervalMs = 2000, memberIntervalMs = 60_000 } = this.options;
    this.#timer = setTimeout(() => void this.#round(), answer?.isMember ? memberIntervalMs : joinIntervalMs);
  }

  /** Tries the last leader, each seed and each known member, until a node accepts the announcement. */
  async #announce(): Promise<AnnounceResponse | undefined> {
    const { seeds } = this.options;
    let failure = '';
    // The cluster's own reason is more useful than the failure of a later seed.
    let refusal: string | undefined;
    const candidates = new Set([this.#leader ?? [], ...seeds, ...this.#cluster.addresses].flat());
    this.#leader = undefined;
    for (const first of candidates) {
      let address = first;
      // Follow leader hints. A leader that was just deposed redirects once more.
      for (let hop = 0; hop < 3 && address !== ''; hop++) {
        const answer = await this.#ask(address);
        if (this.#stopped) return undefined;
        if ('isMember' in answer) {
          // Only a seed may lead to another cluster, because the operator has chosen it.
          if (seeds.includes(first) || answer.clusterId === this.#cluster.id) return this.#accept(address, answer);
          this.#cluster.addresses.delete(first);
          break;
        }
        const detail = detailOf(answer);
        failure = `${address}: ${detail ? answer.details : describeStatus(answer).text}`;
        if (detail !== undefined && codesOfMembers.includes(detail.code)) {
          refusal = failure;
          this.options.onFound(address, undefined);
        }
        address = detail?.leaderHint?.address ?? '';
      }
    }
    this.#logOnce('no node of the cluster takes the announcement', { error: refusal ?? failure });
    this.options.onFailed(refusal ?? failure);
    return undefined;
  }

  #accept(address: string, answer: AnnounceResponse): AnnounceResponse {
    this.#cluster = { id: answer.clusterId, addresses: new Set([address, ...answer.addresses.filter(isDialable)]) };
    if (!answer.isMember) this.#leader = address;
    this.options.onFound(address, answer);
    this.#logOnce(answer.isMember ? 'is a member of the cluster' : 'announced to the cluster', { by: address });
    return answer;
  }

  #ask(address: string): Promise<AnnounceResponse | ServiceError> {
    const deadline = Date.now() + ANNOUNCE_TIMEOUT_MS;
    const client = new MemberServiceClient(...channelTo(address, this.options.tls()));
    this.#client = client;
    return new Promise((resolve) => {
      client.announce(this.options.announcement(), new Metadata(), { deadline }, (error, response) => {
        client.close();
        resolve(error ?? response);
      });
    });
  }

  #logOnce(message: string, fields: Record<string, string>): void {
    const text = `${message} ${JSON.stringify(fields)}`;
    if (text !== this.#lastLogged) this.options.logger.info(message, fields);
    this.#lastLogged = text;
  }
}

/** Undefined if the error does not come from a node. */
function detailOf(error: ServiceError): ErrorDetail | undefined {
  const [bytes] = error.metadata?.get(errorDetailKey) ?? [];
  try {
    return bytes instanceof Buffer ? ErrorDetail.decode(bytes) : undefined;
  } catch {
    return undefined;
  }
}

/** TLS settings for dialling a peer. @param nodeId the expected node; by default any node of the cluster */
export function peerTls(tls: TlsMaterial | undefined, nodeId?: number): PeerTls | undefined {
  if (tls === undefined) return undefined;
  const { dialContext, identity } = tls;
  return {
    secureContext: dialContext,
    checkServerIdentity: (host, certificate) =>
      checkServerIdentity(host, certificate) ?? checkNode(certificate, identity.clusterId, nodeId),
  };
}

function checkNode(
  { subjectaltname }: PeerCertificate,
  clusterId: string,
  nodeId: number | undefined,
): Error | undefined {
  const identity = identityIn(subjectaltname);
  const isOurs = identity?.kind === 'node' && identity.clusterId === clusterId;
  if (isOurs && (nodeId === undefined || identity.nodeId === nodeId)) return undefined;
  const whom = nodeId === undefined ? 'a node' : `node ${nodeId}`;
  return new Error(`the certificate is not that of ${whom} of cluster ${clusterId}: ${subjectaltname ?? 'no names'}`);
}

const auditTimeoutMs = 5000;

/** Sends an audit record to the leader, and resolves when it is applied. @param instance of this node */
export function forwardAudit(
  address: string,
  event: HistoryEvent,
  instance: string,
  tls: PeerTls | undefined,
): Promise<void> {
  const client = new HistoryServiceClient(...channelTo(address, tls));
  const metadata = new Metadata();
  metadata.set(instanceKey, instance);
  return new Promise<void>((resolve, reject) => {
    const deadline = Date.now() + auditTimeoutMs;
    client.recordAudit({ event }, metadata, { deadline }, (error) => (error ? reject(error) : resolve()));
  }).finally(() => client.close());
}

/** After this time a connection counts as dead. A new one takes four round trips with TLS. */
const leaseTimeoutMs = 3000;

/** Connects to the leader's lease clock, without the backoff of an earlier connection. @param instance of this node */
export function dialLeases(address: string, instance: string, tls: PeerTls | undefined): LeaseLine {
  const [target, credentials, options] = channelTo(address, tls);
  const client = new LeaseClockServiceClient(target, credentials, { ...options, 'grpc.use_local_subchannel_pool': 1 });
  const metadata = new Metadata();
  metadata.set(instanceKey, instance);
  let call: ClientUnaryCall | undefined;
  return {
    check: ([...checks]) =>
      new Promise((resolve, reject) => {
        const deadline = Date.now() + leaseTimeoutMs;
        call = client.checkLeases({ checks }, metadata, { deadline }, (error, response) =>
          error ? reject(error) : resolve(response.times),
        );
      }),
    close() {
      call?.cancel();
      client.close();
    },
  };
}
