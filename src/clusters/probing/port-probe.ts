/** Looks at a member's port without sending a request: whether it listens, and which certificates it presents. */
import { X509Certificate } from 'node:crypto';
import { connect } from 'node:net';
import { connect as connectTls, type DetailedPeerCertificate, type SecureContext } from 'node:tls';
import { type Address, serverNameFor } from '../../base/address.js';
import type { Certificate } from '../../model/observation.js';

export interface PortProbe {
  /** `silent`: a timeout, no route or an unknown name. Beyond loopback, a firewall can also cause `refused`. */
  readonly state: 'open' | 'refused' | 'silent';
  /** The server's certificate first, then its issuers. Not verified. Empty if there was no handshake. */
  readonly certificates: readonly Certificate[];
  /** Set if the chain ends before a root, because the server does not send it and the context does not have it. */
  readonly lacksRoot?: true | undefined;
  /** Set if the port has answered a handshake in plain text. */
  readonly isPlain?: true | undefined;
  /** Why the port is not open, or presented no certificate. It follows the address: `refused the connection`. */
  readonly problem?: string | undefined;
}

export interface ProbeOptions {
  /** For the connection, and again for the handshake. */
  readonly timeoutMs: number;
  /** A shorter time for the connection alone, so that a firewall that drops packets costs less. */
  readonly connectTimeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Also begin a TLS handshake. */
  readonly tls?:
    | {
        /** Its authorities complete the chain, and its certificate is offered to the server. */
        readonly context?: SecureContext | undefined;
        /** By default the host. */
        readonly serverName?: string | undefined;
        /** Bytes that make a shared port switch to TLS. */
        readonly preamble?: Uint8Array | undefined;
        /** The use of the server's own certificate. Default: `peer`. */
        readonly use?: Certificate['use'] | undefined;
      }
    | undefined;
}

/** Never rejects. The chain is read even if it is not valid, or if the server then demands a client certificate. */
export function probePort(address: Address, options: ProbeOptions): Promise<PortProbe> {
  const { timeoutMs, connectTimeoutMs = timeoutMs, signal, tls } = options;
  const { promise, resolve } = Promise.withResolvers<PortProbe>();
  let state: PortProbe['state'] = 'silent';
  let certificates: Certificate[] = [];
  let lacksRoot: true | undefined;
  let isPlain: true | undefined;
  let socket = connect(address);
  const finish = (problem?: string) => {
    clearTimeout(timer);
    signal?.removeEventListener('abort', giveUp);
    socket.destroy();
    resolve({ state, certificates, lacksRoot, isPlain, problem: certificates.length > 0 ? undefined : problem });
  };
  const giveUp = () => finish(state === 'open' ? 'did not answer a TLS handshake' : 'did not answer');
  const fail = ({ code }: NodeJS.ErrnoException) => {
    if (code === 'ECONNREFUSED') state = 'refused';
    if (code === 'ERR_SSL_WRONG_VERSION_NUMBER' || code === 'ERR_SSL_PACKET_LENGTH_TOO_LONG') isPlain = true;
    if (state === 'open') finish(isPlain ? 'speaks plain text' : 'presented no certificate');
    else finish(state === 'refused' ? 'refused the connection' : `cannot be reached (${code})`);
  };
  // If this process was busy, the answer may be waiting already. It is handled before an immediate.
  let timer = setTimeout(() => setImmediate(() => state === 'silent' && giveUp()), connectTimeoutMs);
  signal?.addEventListener('abort', giveUp);
  socket.on('error', fail).once('connect', () => {
    state = 'open';
    if (tls === undefined) return finish();
    clearTimeout(timer);
    timer = setTimeout(giveUp, timeoutMs);
    if (tls.preamble) socket.write(tls.preamble);
    const secure = connectTls({
      socket,
      secureContext: tls.context,
      servername: serverNameFor(tls.serverName ?? address.host),
      rejectUnauthorized: false,
    });
    socket = secure;
    const readChain = () => {
      const leaf = secure.getPeerCertificate(true);
      const last = withIssuers(leaf).at(-1);
      if (last === undefined) return;
      certificates = chainOf(leaf, tls.use ?? 'peer');
      lacksRoot = last.subject === last.issuer ? undefined : true;
    };
    // In TLS 1.2, a server that wants a client certificate fails the handshake. The keys are made before that.
    secure.on('keylog', readChain).on('error', fail);
    secure.once('secureConnect', () => {
      readChain();
      finish();
    });
  });
  if (signal?.aborted) giveUp();
  return promise;
}

/** The dates of a certificate from `getPeerCertificate(true)` and of its issuers. */
export function chainOf(leaf: DetailedPeerCertificate | null, use: Certificate['use']): Certificate[] {
  return withIssuers(leaf).map((certificate, at) => datesOf(certificate, at === 0 ? use : 'authority'));
}

function withIssuers(leaf: DetailedPeerCertificate | null): X509Certificate[] {
  const chain = new Set<DetailedPeerCertificate>();
  // A root is its own issuer.
  for (let link = leaf; link?.raw !== undefined && !chain.has(link); link = link.issuerCertificate) chain.add(link);
  const linked = [...chain].map(({ raw }) => new X509Certificate(raw));
  // OpenSSL may have chosen an issuer by its name, which an old authority shares with its successor.
  const wrong = linked.findIndex((issuer, at) => at > 0 && !isSignedBy(linked[at - 1], issuer));
  return wrong < 0 ? linked : linked.slice(0, wrong);
}

export function isSignedBy(certificate: X509Certificate | undefined, issuer: X509Certificate | undefined): boolean {
  return issuer !== undefined && certificate?.issuer === issuer.subject && certificate.verify(issuer.publicKey);
}

/** The dates of all certificates in a PEM file. Those after the first are its issuers. */
export function certificatesIn(pem: string | Uint8Array | undefined, use: Certificate['use']): Certificate[] {
  const text = Buffer.from(pem ?? '').toString();
  const blocks = text.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  return blocks.map((block, at) => datesOf(new X509Certificate(block), at === 0 ? use : 'authority'));
}

function datesOf(x509: X509Certificate, use: Certificate['use']): Certificate {
  const { subject, validFromDate, validToDate } = x509;
  return {
    use,
    x509,
    subject: subject?.replaceAll('\n', ', '),
    startsMs: validFromDate.getTime(),
    endsMs: validToDate.getTime(),
  };
}
