import { readFile, stat } from 'node:fs/promises';
import { messageOf, RaftctlError } from '../base/errors.js';
import { refuseOpenFile } from '../base/file-access.js';
import type { Logger } from '../base/logger.js';
import { TokenTable } from '../control/index.js';
import type { CredentialsStatus, NodeCertificate } from '../node/options.js';
import type { TlsFiles } from './daemon-options.js';
import { readTlsFiles, type TlsMaterial } from './tls-files.js';

/** How often the files are looked at, in milliseconds. */
const credentialsPollMs = 10_000;

/** Where a node's credentials come from. */
interface CredentialsSource {
  readonly nodeId: number;
  readonly tls: TlsFiles | undefined;
  /** File of the tokens that it takes. */
  readonly tokens: string | undefined;
  readonly logger: Logger;
}

/** What is to be done about new credentials. */
interface CredentialsObserver {
  /** Given each new certificate. */
  onTls(tls: TlsMaterial): void;
  /** Called each time the files were looked at: callers may have lost their rights, also by the time that has passed. */
  onPoll(): void;
}

interface Loaded {
  readonly tls: TlsMaterial | undefined;
  readonly tokens: TokenTable | undefined;
}

/**
 * Certificate, key, authority and tokens of a node, read again when their files change. What cannot be used changes nothing, and is said in the log and in the status of the node.
 */
export class Credentials {
  #timer: NodeJS.Timeout | undefined;
  #problem: string | undefined;
  #observer: CredentialsObserver | undefined;

  private constructor(
    private readonly source: CredentialsSource,
    private loaded: Loaded,
    /** What the files looked like when they were last read. */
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

  /** The certificate that others see, as of now; undefined without TLS. */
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
      mismatch: (address, names) => shown()?.mismatch(address, names),
    };
  }

  status(): CredentialsStatus {
    return { credentialsProblem: this.#problem };
  }

  /** Looks at the files now and then. */
  watch(observer: CredentialsObserver, pollMs = credentialsPollMs): void {
    this.#observer = observer;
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

  /** Reads the files where they have changed since they were read. Never rejects. */
  async refresh(): Promise<void> {
    const seen = await fingerprint(this.source);
    if (seen !== this.seen) await this.#load(seen);
    this.#observer?.onPoll();
  }

  async #load(seen: string): Promise<void> {
    const { source } = this;
    this.seen = seen;
    try {
      const now = await read(source);
      this.#requireSameCluster(now.tls);
      const isNewCertificate = now.tls !== undefined && this.tls?.cert.equals(now.tls.cert) !== true;
      this.loaded = now;
      this.#problem = undefined;
      if (now.tls !== undefined) this.#observer?.onTls(now.tls);
      const ends = now.tls === undefined ? {} : { certificateEnds: new Date(now.tls.shown.endsMs).toISOString() };
      source.logger.info('credentials read again', { isNewCertificate, ...ends });
    } catch (thrown) {
      this.#problem = messageOf(thrown);
      source.logger.warn('new credentials cannot be used: those before stay', { reason: this.#problem });
    }
  }

  #requireSameCluster(tls: TlsMaterial | undefined): void {
    const [was, is] = [this.tls?.identity.clusterId, tls?.identity.clusterId];
    if (was !== is) throw new RaftctlError('E_TLS', `the certificate is for cluster ${is} now, and was for ${was}`);
  }
}

async function read({ tls, tokens, nodeId }: CredentialsSource): Promise<Loaded> {
  return {
    tls: tls === undefined ? undefined : await readTlsFiles(tls, nodeId),
    tokens: tokens === undefined ? undefined : await readTokenFile(tokens),
  };
}

/** A change of the files changes this: another file behind the name, another size, time or mode. */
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

/**
 * Reads the tokens that a node takes. Hashes may be read by others, but not written.
 * @throws RaftctlError E_USAGE naming the file and the line, or that others may write it
 */
async function readTokenFile(path: string): Promise<TokenTable> {
  try {
    refuseOpenFile(path, await stat(path), process, { code: 'E_USAGE', isSecret: false });
    return TokenTable.parse(await readFile(path, 'utf8'), path);
  } catch (thrown) {
    if (thrown instanceof RaftctlError) throw thrown;
    throw new RaftctlError('E_USAGE', `cannot read ${path}: ${messageOf(thrown)}`, { cause: thrown });
  }
}
