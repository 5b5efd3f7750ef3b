import { isLocalAddress, normalizeAddress, toSecureUrl } from '../../base/address.js';
import { optional, orError, RaftctlError } from '../../base/errors.js';
import type { ClientOptions } from '../../client/index.js';
import type { Access, ChosenCluster, ConnectionFlags, Context, Kind, OtherKind } from '../access/choice.js';
import { commonOptions, toClientOptions } from '../access/client-options.js';
import { readOpenSecret, watchTlsFiles } from '../access/credential-files.js';
import type { Cluster, Target } from '../model.js';
import type { RaftctlAdapter } from '../raftctl/adapter.js';
import { kinds, otherKinds, ownKind } from './kinds.js';
import { chooseCluster, isolatedCluster } from './resolve.js';

/** The parts of a command that its connector uses. */
interface Host extends Pick<Access, 'warn' | 'withhold'> {
  /** If set, this is the cluster. No variable counts, and the user is never asked. */
  readonly only?: Context;
  flags(): ConnectionFlags;
  isTyped(flag: string): boolean;
  /** The client that the command uses if the endpoints are raftctl's own nodes. */
  nodes(options: Partial<ClientOptions>): Promise<RaftctlAdapter>;
}

/** The kind of a cluster. With `absence`, no endpoint has shown it, and it is only assumed. */
export interface Detected {
  readonly kind: Kind;
  readonly absence?: RaftctlError;
}

const recognition = () => import('../raftctl/recognise.js');

/** Chooses the cluster of one command, finds out its kind, and opens and closes its clients. */
export class Connector {
  /** Undefined until the cluster is chosen. */
  chosen: ChosenCluster | undefined;
  #choosing: Promise<ChosenCluster> | undefined;
  #detected: Promise<Detected> | undefined;
  #behind: Promise<OtherKind | undefined> | undefined;
  /** The timeouts in the variables of another product. */
  #timeouts: Partial<ConnectionFlags> = {};
  readonly #opened = new DisposableStack();

  constructor(private readonly host: Host) {}

  choose(): Promise<ChosenCluster> {
    this.#choosing ??= this.#choose();
    return this.#choosing;
  }

  /** Asks the endpoints once, unless the kind is stated. @param options of the client of raftctl's own nodes */
  detect(options: Partial<ClientOptions> = {}): Promise<Detected> {
    this.#detected ??= this.#detect(options);
    return this.#detected;
  }

  /** Makes `detect` ask again, for a command that waits for its cluster to start. */
  forgetKind(): void {
    this.#detected = undefined;
  }

  /**
   * The kind, for a command that only raftctl's own nodes can serve. Its own first call shows what they are, so nothing
   * is asked before. The exception is a token in plain text, because only TLS shows who receives it.
   */
  async assumedKind(): Promise<Kind> {
    const chosen = await this.choose();
    return this.#hasPlainToken(chosen) ? (await this.detect()).kind : (kindNamed(chosen.kind) ?? ownKind);
  }

  /**
   * The other product that has made a call for raftctl's own nodes fail, if the endpoints were not asked before.
   * `detect` then returns it too.
   */
  async kindBehind(error: RaftctlError): Promise<Kind | undefined> {
    const { chosen } = this;
    if (chosen === undefined || chosen.kind !== undefined || this.#detected !== undefined) return undefined;
    if (!(await recognition()).mayBeStranger(error)) return undefined;
    this.#behind ??= optional(this.#recognise(chosen, chosen.endpoints));
    const kind = await this.#behind;
    if (kind !== undefined) this.#detected = Promise.resolve({ kind });
    return kind;
  }

  /** Corrects the error of a call that has reached a port for Raft. */
  async withPortAdvice(error: RaftctlError): Promise<RaftctlError> {
    if (!(await recognition()).mayBeStranger(error)) return error;
    return (await import('../probing/port-advice.js')).withPortAdvice(error, this.chosen?.endpoints ?? []);
  }

  async open(kind: Kind, options: Partial<ClientOptions>): Promise<Cluster> {
    const cluster = await kind.open(await this.#targetOf(kind, options));
    this.defer(() => cluster[Symbol.dispose]());
    return cluster;
  }

  async #targetOf(kind: Kind, options: Partial<ClientOptions>): Promise<Target> {
    const other = otherKinds.find((one) => one === kind);
    if (other === undefined) {
      const nodes = await this.host.nodes(options);
      return { ...nodes.context.settings, nodes };
    }
    this.#useTimeouts(other);
    const target = await other.targetOf(this.#access(await this.choose()));
    return { ...target, timeoutMs: options.timeoutMs ?? target.timeoutMs };
  }

  /** The endpoints with their schemes, and the TLS files. This works even if no handshake does. */
  async withoutSecrets(): Promise<Target> {
    const chosen = await this.choose();
    const detected = await optional(this.detect());
    const other = otherKinds.find((one) => one === detected?.kind);
    if (other !== undefined) return other.withoutSecrets({ ...this.#access(chosen), warn: () => {} });
    const { insecure, ...options } = await commonOptions(this.#flags, chosen, (file) => readOpenSecret(file, () => {}));
    const isSecure = (address: string) => !insecure && (options.tls !== undefined || !isLocalAddress(address));
    return { ...options, endpoints: chosen.endpoints.map((one) => (isSecure(one) ? toSecureUrl(one) : one)) };
  }

  /** A new client of raftctl's own nodes, which follows the renewal of its TLS files. */
  async client(options: Partial<ClientOptions>): Promise<RaftctlAdapter> {
    const chosen = await this.choose();
    const settings = { ...(await toClientOptions(this.#flags, chosen)), ...options };
    const own = await openNodes(settings);
    this.defer(() => own.close());
    if (settings.tls) this.defer(watchTlsFiles(chosen.credentials, settings.tls, (tls) => own.useTls(tls)));
    return own;
  }

  /** Runs when the connector is closed. */
  defer(cleanUp: () => void): void {
    if (this.#opened.disposed) cleanUp();
    else this.#opened.defer(cleanUp);
  }

  close(): void {
    this.#opened.dispose();
  }

  async #choose(): Promise<ChosenCluster> {
    const { only } = this.host;
    let chosen = only ? isolatedCluster(only) : await chooseCluster(this.host.flags());
    for (const kind of otherKinds) {
      if (chosen.kind === kind.name) this.#useTimeouts(kind);
      const mayApply = (chosen.kind ?? kind.name) === kind.name;
      const shared = mayApply ? kind.fromEnvironment(this.#env).shared : undefined;
      chosen = (await shared?.settle(this.#access(chosen))) ?? chosen;
    }
    this.chosen = chosen;
    return chosen;
  }

  async #detect(options: Partial<ClientOptions>): Promise<Detected> {
    const chosen = await this.choose();
    const stated = kindNamed(chosen.kind);
    if (stated !== undefined) return { kind: stated };
    const { findNodes, findNodesWithoutToken, mayBeStranger } = await recognition();
    const hasPlainToken = this.#hasPlainToken(chosen);
    const ask = async () =>
      hasPlainToken
        ? findNodesWithoutToken((await this.client({ token: undefined })).context)
        : findNodes((await this.host.nodes(options)).context);
    const found = await orError(ask());
    if (found instanceof RaftctlError && !mayBeStranger(found)) throw found;
    if (found === undefined) return { kind: ownKind };
    const { error, strangers } = found instanceof RaftctlError ? { error: found, strangers: chosen.endpoints } : found;
    const other = strangers.length === 0 ? undefined : await this.#recognise(chosen, strangers);
    if (other !== undefined) return { kind: other };
    // A proxy before the nodes need not pass health checks on.
    if (hasPlainToken && strangers.length > 0) return { kind: ownKind };
    const { withSilenceAdvice } = await import('../probing/port-advice.js');
    const absence = await withSilenceAdvice(await this.withPortAdvice(error), chosen.endpoints);
    return { kind: kindNamed(chosen.likelyKind) ?? ownKind, absence };
  }

  /** Asks only the endpoints at which something runs, so that a silent one costs no second timeout. */
  async #recognise(chosen: ChosenCluster, endpoints: readonly string[]): Promise<OtherKind | undefined> {
    const urls = chosen.urls.filter((url) => endpoints.includes(normalizeAddress(url)));
    const access = this.#access({ ...chosen, endpoints, urls });
    for (const kind of otherKinds) if (await kind.recognises(access)) return kind;
    return undefined;
  }

  #hasPlainToken({ credentials }: ChosenCluster): boolean {
    return this.#flags.insecure && credentials['token-file'] !== undefined;
  }

  /** Only typed flags override them. */
  #useTimeouts(kind: OtherKind): void {
    const timeouts = Object.entries(kind.fromEnvironment(this.#env).timeouts());
    this.#timeouts = Object.fromEntries(timeouts.filter(([flag, ms]) => ms !== undefined && !this.host.isTyped(flag)));
  }

  get #flags(): ConnectionFlags {
    return { ...this.host.flags(), ...this.#timeouts };
  }

  get #env(): NodeJS.ProcessEnv {
    return this.host.only ? {} : process.env;
  }

  #access(chosen: ChosenCluster): Access {
    const { warn, withhold, only } = this.host;
    const askSecret = async (question: string) =>
      only ? '' : (await import('../../output/confirm.js')).promptSecret(question);
    return { flags: this.#flags, chosen, env: this.#env, warn, withhold, askSecret };
  }
}

function kindNamed(name: string | undefined): Kind | undefined {
  return kinds.find((kind) => kind.name === name);
}

/** Opens raftctl's own nodes. gRPC is loaded here, so that commands without a connection start faster. */
export async function openNodes(options: ClientOptions): Promise<RaftctlAdapter> {
  const { RaftctlAdapter } = await import('../raftctl/adapter.js');
  return new RaftctlAdapter(options);
}
