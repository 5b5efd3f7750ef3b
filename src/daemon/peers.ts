import { checkServerIdentity, type PeerCertificate } from 'node:tls';
import { type ChannelCredentials, Metadata, type ServiceError } from '@grpc/grpc-js';
import { identityIn } from '../base/certificate-identity.js';
import type { Logger } from '../base/logger.js';
import { errorDetailKey, instanceKey } from '../control/index.js';
import { ErrorDetail } from '../gen/raftctl/v1/errors.js';
import { type HistoryEvent, HistoryServiceClient } from '../gen/raftctl/v1/history.js';
import {
  type AnnounceRequest,
  type AnnounceResponse,
  MemberServiceClient,
  type PeerMembers,
} from '../gen/raftctl/v1/member.js';
import { nodeChannelOptions, type PeerTls } from '../transport/index.js';
import type { TlsMaterial } from './tls-files.js';

/** What an announcer is made of. */
interface AnnouncerOptions {
  /** Who announces itself, and what it says of itself now. */
  readonly announcement: () => AnnounceRequest;
  /** Any nodes of the cluster, HOST:PORT each. */
  readonly seeds: readonly string[];
  /** With which nodes are asked, as of now. */
  readonly credentials: () => ChannelCredentials;
  /** Told who the members are, each time that a node answers. */
  readonly onMembers: (told: PeerMembers) => void;
  readonly logger: Logger;
  /** Between two rounds while this node is not a member; the leader forgets who is silent. */
  readonly joinIntervalMs?: number;
  /** And once it is one. */
  readonly memberIntervalMs?: number;
}

/** How long one node may take to answer. */
const announceTimeoutMs = 2000;

/**
 * Tells a cluster, through any of its nodes, that this node is there and where, so that a change of the members may name it by its id
 * alone. It never joins by itself: that is for the operator to say.
 */
export class Announcer {
  /** Of the call that runs. */
  #client: MemberServiceClient | undefined;
  #timer: NodeJS.Timeout | undefined;
  #stopped = false;
  /** What was logged last, so that the same is not said every two seconds. */
  #lastLogged = '';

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
    if (answer?.members !== undefined) this.options.onMembers(answer.members);
    const { joinIntervalMs = 2000, memberIntervalMs = 60_000 } = this.options;
    this.#timer = setTimeout(() => void this.#round(), answer?.isMember ? memberIntervalMs : joinIntervalMs);
  }

  /** Asks one seed after the other, and the leader that it names, until one takes the announcement. */
  async #announce(): Promise<AnnounceResponse | undefined> {
    let failure = '';
    for (const seed of this.options.seeds) {
      let address = seed;
      // A seed, and where it sends us: a leader that has just lost its place may send us on once more.
      for (let hop = 0; hop < 3 && address !== '' && !this.#stopped; hop++) {
        const answer = await this.#ask(address);
        if ('isMember' in answer) {
          this.#logOnce(answer.isMember ? 'is a member of the cluster' : 'announced to the cluster', { by: address });
          return answer;
        }
        failure = `${address}: ${answer.details}`;
        address = leaderAddress(answer);
      }
    }
    if (!this.#stopped) this.#logOnce('no node of the cluster takes the announcement', { error: failure });
    return undefined;
  }

  #ask(address: string): Promise<AnnounceResponse | ServiceError> {
    const deadline = Date.now() + announceTimeoutMs;
    const client = new MemberServiceClient(address, this.options.credentials(), nodeChannelOptions);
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

/** Where an error says the leader is; empty where it does not. */
function leaderAddress(error: ServiceError): string {
  const [bytes] = error.metadata?.get(errorDetailKey) ?? [];
  if (!(bytes instanceof Buffer)) return '';
  try {
    return ErrorDetail.decode(bytes).leaderHint?.address ?? '';
  } catch {
    return '';
  }
}

/**
 * With what this node dials others.
 * @param nodeId whom it expects there; undefined: any node of its cluster
 */
export function peerTls(tls: TlsMaterial | undefined, nodeId?: number): PeerTls | undefined {
  if (tls === undefined) return undefined;
  const { ca, key, cert, identity } = tls;
  return {
    ...{ ca, key, cert },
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

/** How long the leader may take to write a record down, in milliseconds. */
const auditTimeoutMs = 5000;

/** Has the leader at `address` write an audit record down; resolves when it is applied there, and rejects where it is not known to be. */
export function forwardAudit(
  address: string,
  event: HistoryEvent,
  instance: string,
  credentials: ChannelCredentials,
): Promise<void> {
  const client = new HistoryServiceClient(address, credentials, nodeChannelOptions);
  const metadata = new Metadata();
  metadata.set(instanceKey, instance);
  return new Promise<void>((resolve, reject) => {
    const deadline = Date.now() + auditTimeoutMs;
    client.recordAudit({ event }, metadata, { deadline }, (error) => (error ? reject(error) : resolve()));
  }).finally(() => client.close());
}
