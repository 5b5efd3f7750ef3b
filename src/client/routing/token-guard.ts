/**
 * Keeps a token from servers that are not members. The certificate of a removed node stays valid, so a certificate is
 * not enough. Before a new connection carries the token, the client asks all known nodes for the members, without it.
 */
import type { PeerCertificate } from 'node:tls';
import { CallCredentials, Metadata } from '@grpc/grpc-js';
import { identityIn, type NodeCertificateIdentity } from '../../base/certificate-identity.js';
import { RaftctlError, twoClusters } from '../../base/errors.js';
import { AuthServiceService, type GetMemberIdsResponse } from '../../gen/raftctl/v1/auth.js';
import { tokenWithheld } from '../../rpc/status-error.js';
import type { Directory } from './directory.js';
import type { Settings } from './options.js';

/** A server that was asked for the members, as its certificate names it. */
export interface Witness extends NodeCertificateIdentity {
  readonly address: string;
  /** Undefined if it has not answered. */
  readonly report: GetMemberIdsResponse | undefined;
}

type Reporter = Witness & { readonly report: GetMemberIdsResponse };

/** Asks one address. Undefined if no node is reached before the deadline, on the clock of `performance.now()`. */
type Ask = (address: string, deadlineMs: number) => Promise<Witness | undefined>;

/** One question to all known addresses. */
interface Round {
  readonly witnesses: Promise<readonly Witness[]>;
  /** Infinity while it runs. */
  endedMs: number;
}

/** Decides for all connections of one client. */
export class TokenGuard {
  #round: Round | undefined;
  /** The addresses that have had a handshake. */
  readonly #met = new Set<string>();

  constructor(
    private readonly settings: Settings,
    private readonly directory: Directory,
    private readonly ask: Ask,
  ) {}

  /** Begins the first round together with the first connections, so that its wait overlaps theirs. It opens others. */
  start(): void {
    queueMicrotask(() => (this.#round ??= this.#newRound()));
  }

  /**
   * Judges the server of a new connection. Call it at the handshake.
   * @returns a function that resolves to the reason why the server must not get the token, or to undefined
   */
  judge(address: string, server: NodeCertificateIdentity): () => Promise<RaftctlError | undefined> {
    // A second connection may lead to another server. Only a first one can use a round that has just ended.
    const sinceMs = performance.now() - (this.#met.has(address) ? 0 : this.settings.dialTimeoutMs);
    this.#met.add(address);
    return async () => {
      if (this.#round === undefined || this.#round.endedMs < sinceMs) this.#round = this.#newRound();
      return this.#refusal(address, server, await this.#round.witnesses);
    };
  }

  /** Waits for every address, because a thief may answer first. A probe keeps a quarter of its time for its own call. */
  #newRound(): Round {
    const { dialTimeoutMs, timeoutMs } = this.settings;
    const deadlineMs = performance.now() + Math.min(0.75 * dialTimeoutMs, timeoutMs / 2);
    const answers = Promise.all(this.directory.addresses().map((address) => this.ask(address, deadlineMs)));
    const round: Round = {
      endedMs: Infinity,
      witnesses: answers.then((all) => {
        round.endedMs = performance.now();
        return all.filter((witness) => witness !== undefined);
      }),
    };
    return round;
  }

  #refusal(address: string, server: NodeCertificateIdentity, witnesses: readonly Witness[]): RaftctlError | undefined {
    const { directory } = this;
    const { clusterId, nodeId } = server;
    if (directory.clusterId === undefined) {
      const endpoints = witnesses.filter((witness) => directory.hasEndpoint(witness.address));
      const error = twoClusters(endpoints.map((one) => ({ ...one, isOther: one.clusterId !== clusterId })));
      if (error !== undefined) return error;
    }
    const unexpected = directory.objectionTo(address, server);
    if (unexpected !== undefined) return withheld(address, unexpected, 'compare the address with: raftctl member list');

    const reporters = currentReporters(witnesses.filter((one) => one.clusterId === clusterId && one.nodeId !== nodeId));
    const objector = reporters.find(({ report }) => !report.members.includes(nodeId));
    if (objector !== undefined) directory.outsiders.add(nodeId);
    else if (reporters.length > 0 || directory.mayBeMember(nodeId, address)) return undefined;
    const source = objector === undefined ? '' : `, says node ${objector.nodeId} at ${objector.address}`;
    return withheld(address, `node ${nodeId} is not a member${source}`, 'give only the endpoints of current members');
  }
}

/**
 * The members whose lists count. A list is outdated only if one of its own members has a later one. So a removed node
 * cannot overrule a member that knows of the removal, whatever it claims.
 */
function currentReporters(witnesses: readonly Witness[]): Reporter[] {
  const members = witnesses.filter((one): one is Reporter => one.report?.members.includes(one.nodeId) === true);
  const isLater = ({ report: a }: Reporter, { report: b }: Reporter) =>
    (a.incarnation - b.incarnation || a.configIndex - b.configIndex) > 0;
  return members.filter(
    (one) => !members.some((other) => one.report.members.includes(other.nodeId) && isLater(other, one)),
  );
}

function withheld(address: string, reason: string, hint: string): RaftctlError {
  return new RaftctlError('E_TLS', `${address} is not trusted as a node: ${tokenWithheld} ${reason}`, { hint });
}

/** Adds the token to the calls of one channel, after the guard has accepted all servers that the channel has met. */
export class GuardedToken {
  /** Once set, the channel carries no token any more. */
  #refusal: RaftctlError | undefined;
  /** The verdicts that are due, by the names in the certificate. A host name can lead to several handshakes at once. */
  readonly #unjudged = new Map<string, ReturnType<TokenGuard['judge']>>();
  #judging: Promise<void> | undefined;

  constructor(
    private readonly address: string,
    private readonly token: string,
    private readonly guard: TokenGuard,
    private readonly onRefused: (refusal: RaftctlError) => void,
  ) {}

  /** For each handshake. grpc-js reconnects by itself, so one can happen at any time. */
  readonly check = ({ subjectaltname = '' }: PeerCertificate): Error | undefined => {
    const server = identityIn(subjectaltname);
    if (server?.kind !== 'node') return new Error(`${tokenWithheld} its certificate names no node`);
    this.#unjudged.set(subjectaltname, this.guard.judge(this.address, server));
    return undefined;
  };

  /** grpc-js asks for them after it has chosen the connection of a call. */
  readonly credentials = CallCredentials.createFromMetadataGenerator(({ method_name }, done) => {
    if (method_name === AuthServiceService.getMemberIds.path) done(null, new Metadata());
    else this.#metadata().then((metadata) => done(null, metadata), done);
  });

  async #metadata(): Promise<Metadata> {
    while (this.#judging !== undefined || this.#unjudged.size > 0) {
      this.#judging ??= this.#judge().finally(() => (this.#judging = undefined));
      await this.#judging;
    }
    if (this.#refusal !== undefined) throw new Error(tokenWithheld);
    const metadata = new Metadata();
    metadata.set('authorization', `Bearer ${this.token}`);
    return metadata;
  }

  async #judge(): Promise<void> {
    const verdicts = [...this.#unjudged.values()];
    this.#unjudged.clear();
    for (const verdict of verdicts) this.#refusal ??= await verdict();
    if (this.#refusal !== undefined) this.onRefused(this.#refusal);
  }
}
