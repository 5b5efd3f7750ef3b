/**
 * The one way from a command to its cluster:
 *
 *     resolve.ts             flags, variables and contexts  ─►  endpoints and credentials; it dials nothing
 *     probe.ts               the endpoints                  ─►  their kind
 *     ../access/secrets.ts   a secret and a receiver        ─►  whether it may go there
 */

import { isLocalAddress, toSecureUrl } from '../../base/address.js';
import { optional } from '../../base/errors.js';
import type { Client, ClientOptions } from '../../client/index.js';
import { promptSecret } from '../../output/confirm.js';
import type { Access, ChosenCluster, ConnectionFlags, Context, Kind } from '../access/choice.js';
import { commonOptions, toClientOptions } from '../access/client-options.js';
import { readOpenSecret, watchTlsFiles } from '../access/credential-files.js';
import type { Cluster, Target } from '../model.js';
import { otherKinds } from './kinds.js';
import { type Detected, kindNamed, probeKind } from './probe.js';
import { chooseCluster, isolatedCluster } from './resolve.js';

type Options = Partial<ClientOptions>;

/** The parts of a command that its connector uses. */
interface Host extends Pick<Access, 'warn' | 'withhold'> {
  /** If set, this is the cluster. No variable counts, and the user is never asked. */
  readonly only?: Context;
  flags(): ConnectionFlags;
  /** Whether the command may change the cluster. Default: no. */
  mayChange?(): boolean;
  isTyped(flag: string): boolean;
  /** The client that the command uses if the endpoints are raftctl's own nodes. Default: a plain one. */
  nodes?(options: Options): Promise<Client>;
  /** Whether the command asks for the names of the nodes before it opens that client. */
  asksNames?(): boolean;
}

/** Chooses the cluster of one command, and opens and closes its clients. */
export class Connector {
  /** Undefined until the cluster is chosen. The probe may change its kind and its credentials. */
  chosen: ChosenCluster | undefined;
  #resolved: Promise<ChosenCluster> | undefined;
  #detected: Promise<Detected> | undefined;
  #plainClient: Promise<Client> | undefined;
  /** The timeouts in the variables of another product. */
  #timeouts: Partial<ConnectionFlags> = {};
  readonly #opened = new DisposableStack();

  constructor(private readonly host: Host) {}

  /** Dials no endpoint. */
  async choose(): Promise<ChosenCluster> {
    const resolved = await this.#resolve();
    return this.chosen ?? resolved;
  }

  /**
   * Probes the endpoints once. The probe uses the command's first client of raftctl's own nodes, so that a command
   * waits only once for its connections.
   * @param options of that client
   * @param retries asks again for a short time while no endpoint answers
   */
  detect(options: Options = {}, retries = false): Promise<Detected> {
    const nodes = (lacksToken: boolean) => {
      if (lacksToken) return this.client({ token: undefined });
      // A client with endpoints of its own would probe the wrong servers.
      return options.endpoints || this.host.asksNames?.() ? this.plainNodes() : this.#nodes(options);
    };
    const adopt = (chosen: ChosenCluster) => (this.chosen = chosen);
    this.#detected ??= this.#resolve().then((chosen) => probeKind(this.#access(chosen), { retries, adopt, nodes }));
    return this.#detected;
  }

  /** Makes `detect` ask again, for a command that waits for its cluster to start. */
  forgetKind(): void {
    this.#detected = undefined;
  }

  async open(kind: Kind, options: Options = {}): Promise<Cluster> {
    this.#useTimeouts(kind);
    const access = this.#access(await this.choose());
    const cluster = await kind.open({ ...access, timeoutMs: options.timeoutMs, nodes: () => this.#nodes(options) });
    this.defer(() => cluster[Symbol.dispose]());
    return cluster;
  }

  /** The endpoints with their schemes, and the TLS files. This works even if no handshake does. */
  async withoutSecrets(): Promise<Target> {
    const detected = await optional(this.detect());
    const chosen = await this.choose();
    const other = otherKinds.find((one) => one === detected?.kind);
    if (other !== undefined) return other.withoutSecrets({ ...this.#access(chosen), warn: () => {} });
    const { insecure, ...options } = await commonOptions(this.#flags, chosen, (file) => readOpenSecret(file, () => {}));
    const isSecure = (address: string) => !insecure && (options.tls !== undefined || !isLocalAddress(address));
    return { ...options, endpoints: chosen.endpoints.map((one) => (isSecure(one) ? toSecureUrl(one) : one)) };
  }

  /** The client of raftctl's own nodes that has no options of the command. */
  plainNodes(): Promise<Client> {
    this.#plainClient ??= this.client({});
    return this.#plainClient;
  }

  /** A new client of raftctl's own nodes, which follows the renewal of its TLS files. */
  async client(options: Options): Promise<Client> {
    const chosen = await this.choose();
    const settings = { ...(await toClientOptions(this.#flags, chosen)), ...options };
    const client = await openNodes(settings);
    this.defer(() => client.close());
    if (settings.tls) this.defer(watchTlsFiles(chosen.credentials, settings.tls, (tls) => client.context.useTls(tls)));
    return client;
  }

  /** Runs when the connector is closed. */
  defer(cleanUp: () => void): void {
    if (this.#opened.disposed) cleanUp();
    else this.#opened.defer(cleanUp);
  }

  close(): void {
    this.#opened.dispose();
  }

  #resolve(): Promise<ChosenCluster> {
    this.#resolved ??= this.#readSettings();
    return this.#resolved;
  }

  async #readSettings(): Promise<ChosenCluster> {
    const { only } = this.host;
    const flags = this.host.flags();
    const find = async () =>
      (await import('./hosted.js')).findHosted(flags, process.env, this.host.mayChange?.() ?? false);
    const resolved = only ? isolatedCluster(only) : await chooseCluster(flags, process.env, undefined, find);
    this.#useTimeouts(kindNamed(resolved.kind));
    this.chosen = resolved;
    return resolved;
  }

  #nodes(options: Options): Promise<Client> {
    return this.host.nodes?.(options) ?? this.plainNodes();
  }

  /** Only typed flags override them. */
  #useTimeouts(kind: Kind | undefined): void {
    const other = otherKinds.find((one) => one === kind);
    if (other === undefined) return;
    const timeouts = Object.entries(other.fromEnvironment(this.#env).timeouts());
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
    const askSecret = async (question: string) => (only ? '' : promptSecret(question));
    return { flags: this.#flags, chosen, env: this.#env, warn, withhold, askSecret };
  }
}

/** Opens raftctl's own nodes. The client is loaded here, so that commands without a connection start faster. */
export async function openNodes(options: ClientOptions): Promise<Client> {
  return (await import('../../client/library/client.js')).openClient(options);
}
