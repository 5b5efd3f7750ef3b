import type { PeerCertificate } from 'node:tls';
import type { ServerUnaryCall } from '@grpc/grpc-js';
import { certificateOf, claimsIdentity, formatIdentity, identityIn } from '../../base/certificate-identity.js';
import { RaftctlError } from '../../base/errors.js';
import type { ClientRole } from '../../base/permissions.js';
import { TokenTable, WrongTokens } from './tokens.js';

/** The sender of a call. */
export interface Caller {
  /** For messages and the audit trail. */
  readonly name: string;
  /** Undefined if the caller is not authenticated. */
  readonly role: ClientRole | 'node' | undefined;
  readonly via: 'certificate' | 'token' | 'nothing';
  /** The URI of the certificate, or the owner of the token. */
  readonly identity: string;
  /** HOST:PORT of the remote end. */
  readonly from: string;
  /** Expiry of the certificate, in Unix milliseconds. */
  readonly expiresMs?: number;
  /** The id in a node certificate. */
  readonly nodeId?: number;
}

/** The parts of a call that identify its caller. */
export type IncomingCall = Pick<ServerUnaryCall<unknown, unknown>, 'metadata' | 'getPeer' | 'getAuthContext'>;

interface CallersOptions {
  /** The cluster in this node's certificate; undefined without TLS. */
  readonly clusterId?: string | undefined;
  /** The current tokens; undefined if the node accepts none. */
  readonly tokens?: () => TokenTable | undefined;
  /** The role of a certificate that names no role. Default: such a certificate is refused. */
  readonly etcdRole?: ClientRole | undefined;
  /** Whether a node is a member of the cluster now. */
  readonly isMember?: (nodeId: number) => boolean;
  /** The open TLS connection from a HOST:PORT. Without it, each call reads the certificate. */
  readonly connectionOf?: (from: string) => object | undefined;
  /** Unix milliseconds. */
  readonly wallClock: () => number;
}

/** Authenticates callers. A token overrides a certificate. Without TLS and tokens, every caller may do everything. */
export class Callers {
  readonly clusterId: string | undefined;
  readonly #wrongTokens: WrongTokens;
  /** By connection. A connection cannot change its certificate, and reading it takes a third of the time of a call. */
  readonly #certificateHolders = new WeakMap<object, Caller>();

  constructor(private readonly options: CallersOptions) {
    this.clusterId = options.clusterId;
    this.#wrongTokens = new WrongTokens(options.wallClock);
  }

  /** @throws RaftctlError E_PERMISSION for an invalid certificate or token, with the fields of a `Denial` */
  of(call: IncomingCall): Caller {
    const from = call.getPeer();
    const authorizations = call.metadata.get('authorization');
    // etcd's clients use this key, or leave "Bearer" out. python-etcd3 sends it twice, and Node joins the two.
    const tokens = call.metadata.get('token').map((text) => String(text).replace(/^([^,]+), \1$/, '$1'));
    if (authorizations.length + tokens.length > 0) {
      return this.ofToken([...authorizations.map((text) => String(text).replace(/^Bearer /, '')), ...tokens], from);
    }
    if (this.clusterId !== undefined) return this.#ofCertificate(call, from);
    if (this.takesTokens) return unauthenticated(from);
    return { name: 'anybody', role: 'breakglass', via: 'nothing', identity: 'plain text without a token', from };
  }

  /** Whether the caller is unauthenticated, or a node that was removed or has not joined yet. */
  isStranger({ role, nodeId }: Caller): boolean {
    return role === undefined || (nodeId !== undefined && !this.options.isMember?.(nodeId));
  }

  get takesTokens(): boolean {
    return this.options.tokens?.() !== undefined;
  }

  /** The owner of the only token of a call. @throws RaftctlError as `of` does */
  ofToken([token, ...more]: readonly (string | Buffer)[], from: string): Caller {
    const tokens = this.options.tokens?.();
    if (tokens === undefined) {
      const hint =
        this.clusterId === undefined
          ? 'it has no TLS either, and accepts every caller: leave the token out, or restart it with --client-tokens'
          : 'use a certificate: --cert FILE --key FILE';
      throw refused('this node takes no tokens', hint);
    }
    if (tokens === TokenTable.unavailable) {
      const hint = 'put the file of --client-tokens back, and let the node read it; certificates still work';
      throw refused('this node accepts no token, because its file of tokens is missing or forbidden', hint);
    }
    const owner = tokens.ownerOf(String(token));
    if (owner === undefined || more.length > 0) {
      const why = more.length > 0 ? 'a call may carry only one token' : 'the token is not one that this node knows';
      throw Object.assign(refused(why), { delayMs: this.#wrongTokens.note(from) });
    }
    const { name, role } = owner;
    return { name, role, via: 'token', identity: `token of ${role} ${name}`, from };
  }

  #ofCertificate(call: IncomingCall, from: string): Caller {
    const connection = this.options.connectionOf?.(from);
    let caller = connection && this.#certificateHolders.get(connection);
    if (caller === undefined) {
      const certificate = certificateOf(call);
      if (certificate === undefined) return unauthenticated(from);
      caller = this.#parse(certificate, from);
      if (connection !== undefined) this.#certificateHolders.set(connection, caller);
    }
    // A connection can outlive its certificate. Nodes stay connected, so that expiry does not stop the cluster at once.
    if (caller.role !== 'node' && (caller.expiresMs ?? 0) < this.options.wallClock())
      throw Object.assign(refused(`the certificate of ${caller.name} has expired`), { disconnects: true });
    return caller;
  }

  #parse({ subject, subjectaltname, valid_to }: PeerCertificate, from: string): Caller {
    const identity = identityIn(subjectaltname);
    const expiresMs = Date.parse(valid_to);
    const role = this.options.etcdRole;
    if (role !== undefined && !claimsIdentity(subjectaltname)) {
      // No other name has a colon, so the audit trail cannot confuse them.
      const name = `cn:${String(subject?.CN ?? '')
        .replace(/[^!-~]/g, '_')
        .slice(0, 64)}`;
      return { name, role, via: 'certificate', identity: `certificate of ${name}`, from, expiresMs };
    }
    if (identity === undefined) {
      throw refused(
        'the certificate does not name its holder',
        'give the nodes --etcd-role, or make a new one: raftctl certs create --help',
      );
    }
    if (identity.clusterId !== this.clusterId) {
      throw refused(
        `the certificate is for cluster ${identity.clusterId}, and this node belongs to cluster ${this.clusterId}`,
      );
    }
    const common = { identity: formatIdentity(identity), from, expiresMs };
    return identity.kind === 'node'
      ? { name: `node ${identity.nodeId}`, role: 'node', via: 'certificate', nodeId: identity.nodeId, ...common }
      : { name: identity.name, role: identity.role, via: 'certificate', ...common };
  }
}

/** A caller without credentials, on a node that requires them. */
export function unauthenticated(from: string): Caller {
  return { name: 'nobody', role: undefined, via: 'nothing', identity: 'neither certificate nor token', from };
}

function refused(message: string, hint?: string): RaftctlError {
  return new RaftctlError('E_PERMISSION', message, hint === undefined ? {} : { hint });
}
