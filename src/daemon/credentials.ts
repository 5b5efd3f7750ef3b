import type { X509Certificate } from 'node:crypto';
import type { Stats } from 'node:fs';
import { stat } from 'node:fs/promises';
import { codeOf, messageOf, RaftctlError } from '../base/errors.js';
import { refuseOpenFile } from '../base/file-access.js';
import type { Logger } from '../base/logger.js';
import { CREDENTIAL_BYTES_MAX, readInputFile } from '../input/read-input.js';
import type { CredentialsStatus, NodeCertificate } from '../node/options.js';
import { TokenTable } from '../server/index.js';
import type { TlsFiles } from './daemon-options.js';
import { readTlsFiles, type TlsMaterial } from './tls-files.js';

const credentialsPollMs = 10_000;

interface CredentialsSource {
  readonly nodeId: number;
  readonly tls: TlsFiles | undefined;
  /** Path of the token file. */
  readonly tokens: string | undefined;
  readonly logger: Logger;
}

interface CredentialsObserver {
  /** The HOST:PORT at which callers dial the node. */
  address?(): string;
  onTls(tls: TlsMaterial): void;
  /** Called after `onTls`, if an authority is no longer trusted. */
  onAuthorityRemoved?(): void;
  /** Called after each poll, even without a change, because certificates expire. */
  onPoll(): void;
}

/** After the token file has been missing or forbidden for this long, no token is valid. */
const tokensGoneMsMax = 60_000;

interface TokenFile {
  readonly path: string;
  readonly stats: Stats;
  readonly text: string;
}

interface Loaded {
  readonly tls: TlsMaterial | undefined;
  readonly tokens: TokenTable | undefined;
}

/** The TLS files and tokens of a node, reloaded when they change. Unusable files are reported, and not used. */
export class Credentials {
  #tokensGoneSinceMs: number | undefined;
  #timer: NodeJS.Timeout | undefined;
  #problem: string | undefined;
  #observer: CredentialsObserver | undefined;

  private constructor(
    private readonly source: CredentialsSource,
    private loaded: Loaded,
    /** Fingerprint of the files at the last read. */
    private seen: string,
  ) {}

  /** @throws RaftctlError E_TLS, E_USAGE for files that cannot be used */
  static async open(source: CredentialsSource): Promise<Credentials> {
    const seen = await fingerprint(source);
    return new Credentials(source, await read(source), seen);
  }

  get tls(): TlsMaterial | undefined {
    return this.loaded.tls;
  }

  get tokens(): TokenTable | undefined {
    return this.loaded.tokens;
  }

  /** A live view of the current certificate; undefined without TLS. */
  get certificate(): NodeCertificate | undefined {
    if (this.tls === undefined) return undefined;
    const shown = () => this.tls?.shown;
    return {
      get names() {
        return shown()?.names ?? [];
      },
      get endsMs() {
        return shown()?.endsMs ?? 0;
      },
      covers: (address) => shown()?.covers(address) ?? false,
      mismatch: (address, names) => shown()?.mismatch(address, names),
    };
  }

  status(): CredentialsStatus {
    const { tls, tokens } = this;
    const summary = {
      authorities: shortIds(tls?.authorities),
      issuers: shortIds(tls?.issuers),
      tokens: tokens?.digest ?? '',
      certificateStartsMs: tls?.startsMs,
    };
    return { credentials: (tls ?? tokens) && summary, credentialsProblem: this.#problem };
  }

  /** Starts polling the files. */
  watch(observer: CredentialsObserver, pollMs = credentialsPollMs): void {
    this.#observer = observer;
    const address = observer.address?.();
    if (this.tls !== undefined && address !== undefined && !this.tls.shown.covers(address)) {
      const { names } = this.tls.shown;
      this.source.logger.warn('the certificate does not name this node’s address: callers will refuse it there', {
        address,
        names: names.join(', '),
      });
    }
    if (this.source.tls === undefined && this.source.tokens === undefined) return;
    this.#timer = setTimeout(() => void this.refresh().then(() => this.#timer?.refresh()), pollMs);
    this.#timer.unref();
  }

  stop(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  /** Reads the files again, even if they seem unchanged. Never rejects. */
  reload(): Promise<void> {
    this.seen = '';
    return this.refresh();
  }

  /** Reads the files if they have changed, or if the last attempt failed. Never rejects. */
  async refresh(): Promise<void> {
    const seen = await fingerprint(this.source);
    if (seen !== this.seen || this.#problem !== undefined) await this.#load(seen);
    this.#observer?.onPoll();
  }

  /** Tokens and TLS files are loaded separately, so that a bad certificate does not keep a removed token valid. */
  async #load(seen: string): Promise<void> {
    const { logger } = this.source;
    const [hasChanged, before, oldProblem] = [seen !== this.seen, this.tls, this.#problem];
    this.seen = seen;
    const results = await Promise.allSettled([this.#loadTls(), this.#loadTokens()]);
    this.#problem =
      results.flatMap((result) => ('reason' in result ? messageOf(result.reason) : [])).join('; ') || undefined;
    const { tls } = this;
    if (this.#problem === undefined) {
      const isNewCertificate = tls !== undefined && before?.cert.equals(tls.cert) !== true;
      const ends = tls === undefined ? {} : { certificateEnds: new Date(tls.shown.endsMs).toISOString() };
      logger.info('credentials read again', { isNewCertificate, ...ends });
    } else if (hasChanged || this.#problem !== oldProblem) {
      logger.warn('new credentials cannot be used: the old ones stay, except tokens that are no longer listed', {
        reason: this.#problem,
      });
    }
  }

  /** A faulty file grants nothing new, but it still revokes: a typo in one line must not keep a removed token valid. */
  async #loadTokens(): Promise<void> {
    const { tokens: path } = this.source;
    if (path === undefined) return;
    const file = await readTokenFile(path).catch((thrown: unknown) => this.#withoutTokenFile(thrown));
    this.#tokensGoneSinceMs = undefined;
    this.loaded = { ...this.loaded, tokens: this.tokens?.restrictedTo(file.text) };
    this.loaded = { ...this.loaded, tokens: tokensIn(file) };
  }

  /** An operator may delete the file to revoke all tokens. A short gap is only a tool that replaces it. */
  #withoutTokenFile(thrown: unknown): never {
    const isGone = ['ENOENT', 'ENOTDIR', 'EACCES', 'EPERM'].includes(codeOf((thrown as Error).cause) ?? '');
    this.#tokensGoneSinceMs = isGone ? (this.#tokensGoneSinceMs ?? performance.now()) : undefined;
    if (performance.now() - (this.#tokensGoneSinceMs ?? Infinity) < tokensGoneMsMax) throw thrown;
    this.loaded = { ...this.loaded, tokens: TokenTable.unavailable };
    throw new RaftctlError('E_USAGE', `${messageOf(thrown)}, so no token is valid`, { cause: thrown });
  }

  async #loadTls(): Promise<void> {
    const { tls: files, nodeId } = this.source;
    const before = this.tls;
    if (files === undefined || before === undefined) return;
    const tls = await readTlsFiles(files, nodeId);
    const [was, is] = [before.identity.clusterId, tls.identity.clusterId];
    if (was !== is) throw new RaftctlError('E_TLS', `the certificate is for cluster ${is} now, and was for ${was}`);
    const address = this.#observer?.address?.();
    if (address !== undefined && before.shown.covers(address) && !tls.shown.covers(address)) {
      const message = `the certificate ${files.cert} does not name ${address}; if the node moves, name both addresses`;
      throw new RaftctlError('E_TLS', message);
    }
    this.loaded = { ...this.loaded, tls };
    this.#observer?.onTls(tls);
    const trusted = new Set(tls.authorities.map(({ fingerprint256 }) => fingerprint256));
    if (before.authorities.some((old) => !trusted.has(old.fingerprint256))) this.#observer?.onAuthorityRemoved?.();
  }
}

function shortIds(certificates: readonly X509Certificate[] = []): string[] {
  return [...new Set(certificates.map(({ fingerprint256 }) => fingerprint256.replaceAll(':', '').slice(0, 8)))].sort();
}

async function read({ tls, tokens, nodeId }: CredentialsSource): Promise<Loaded> {
  return {
    tls: tls === undefined ? undefined : await readTlsFiles(tls, nodeId),
    tokens: tokens === undefined ? undefined : tokensIn(await readTokenFile(tokens)),
  };
}

async function fingerprint({ tls, tokens }: CredentialsSource): Promise<string> {
  const files = [tls?.cert, tls?.key, tls?.ca, tokens].filter((file) => file !== undefined);
  const parts = files.map(async (file) => {
    try {
      const { ino, size, mtimeMs, mode } = await stat(file);
      return [ino, size, mtimeMs, mode].join();
    } catch (thrown) {
      return messageOf(thrown);
    }
  });
  return (await Promise.all(parts)).join(' ');
}

/** Other users may read the hashes, but not write them. @throws RaftctlError E_USAGE */
function tokensIn({ path, stats, text }: TokenFile): TokenTable {
  refuseOpenFile(path, stats, process, { code: 'E_USAGE', isSecret: false });
  return TokenTable.parse(text, path);
}

/** @throws RaftctlError E_USAGE, E_TOO_LARGE */
async function readTokenFile(path: string): Promise<TokenFile> {
  const bytes = await readInputFile(path, { bytesMax: CREDENTIAL_BYTES_MAX });
  try {
    return { path, stats: await stat(path), text: bytes.toString() };
  } catch (thrown) {
    throw new RaftctlError('E_USAGE', `cannot read ${path}: ${messageOf(thrown)}`, { cause: thrown });
  }
}
