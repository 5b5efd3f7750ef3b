import type { Command } from '@oclif/core';
import { RaftctlError, usageError } from '../../base/errors.js';
import { isOpenSecret } from '../../base/file-access.js';
import { isNodeName } from '../../base/node-names.js';
import { shellWord } from '../../base/shell-word.js';
import type { Client, ClientOptions, ClusterView, NodeStatus } from '../../client/index.js';
import type { Adapter } from '../../clusters/adapter.js';
import { notForEtcd, otherToolFor } from '../../clusters/etcd/other-tools.js';
import { kindNamed, ownKind } from '../../clusters/kinds.js';
import type { Ability, Cluster, Kind, LookOptions, Target } from '../../clusters/model.js';
import type { Observation } from '../../clusters/observation.js';
import type { RaftctlAdapter } from '../../clusters/raftctl/adapter.js';
import type { Context } from '../files/contexts.js';
import { beforeFatalSignal } from '../terminal/interrupted.js';
import { escapeControl } from '../terminal/style.js';
import { fitMessage } from '../terminal/table.js';
import { BaseCommand } from './base-command.js';
import {
  type ChosenCluster,
  type ConnectionFlags,
  chooseCluster,
  defaultContext,
  etcdctlDefault,
  localUser,
  readEtcdctlLimits,
  readEtcdctlTimeouts,
  toClientOptions,
  toEtcdOptions,
  withTrueKind,
} from './connection.js';
import { readToken, watchTlsFiles } from './credential-files.js';
import { identityOf, originOf, sourceOf } from './documents.js';
import { connectionFlags, outputFlags, type wholeClusterFlags } from './flags.js';
import { typedConnection } from './hints.js';
import { type KnownNodes, resolveNode } from './node-names.js';

/** Base class of commands that talk to a cluster. It chooses the cluster, and opens and closes the clients. */
export abstract class ClusterCommand<C extends typeof Command> extends BaseCommand<C> {
  // Commands that ask all nodes override this with `wholeClusterFlags`.
  static override baseFlags: typeof wholeClusterFlags & Partial<Pick<typeof connectionFlags, 'node'>> = {
    ...outputFlags,
    ...connectionFlags,
  };

  /** Whether node names must be resolved by the leader. */
  protected readonly needsLeaderForNames: boolean = false;
  /** Whether the command itself reads `--node` for other products. If not, they refuse that flag. */
  protected readonly readsNodeFlag: boolean = false;
  #opened: Promise<{ kind: Kind; cluster: Cluster }> | undefined;
  #known: Promise<KnownNodes> | undefined;
  #cluster: ChosenCluster | undefined;
  /** The timeouts of etcdctl's variables, if they apply. */
  #timeouts: Readonly<Record<string, number | undefined>> = {};
  #own: RaftctlAdapter | undefined;
  #etcd: Adapter | undefined;
  readonly #cleanUps: (() => void)[] = [];
  /** Addresses of other clusters that already got a warning. */
  readonly #named = new Set<string>();
  /** Addresses of the cluster's nodes, as of the last view. */
  #nodeAddresses: readonly string[] = [];

  protected override get context(): Context | undefined {
    return this.#cluster?.context;
  }

  protected async chosenCluster(): Promise<ChosenCluster> {
    if (this.#cluster !== undefined) return this.#cluster;
    const named = await chooseCluster(this.#connectionFlags);
    if (named.source === etcdctlDefault) this.progress(`no endpoints are given: using ${named.urls}, ${named.source}`);
    if (named.kind === 'etcd') this.#useEtcdctlTimeouts();
    this.#cluster = await withTrueKind(this.#connectionFlags, named);
    return this.#cluster;
  }

  /** Only typed flags override them. */
  #useEtcdctlTimeouts(): void {
    const isTyped = (flag: string) => this.raw.some((token) => token.type === 'flag' && token.flag === flag);
    const timeouts = Object.entries(readEtcdctlTimeouts(process.env));
    this.#timeouts = Object.fromEntries(timeouts.filter(([flag, ms]) => ms !== undefined && !isTyped(flag)));
  }

  /** @throws RaftctlError E_USAGE if the context is protected and the reason is empty */
  protected requireReason(reason: string): void {
    if (this.context?.protected !== true || reason !== '') return;
    throw usageError(`context ${this.context.name} is protected: a change needs --reason TEXT`);
  }

  /** The cluster of this run, of any kind. It is closed with the command. Only the first call's options count. */
  protected async open(options: Partial<ClientOptions> = {}): Promise<Cluster> {
    this.#opened ??= this.#openAnyKind(options);
    return (await this.#opened).cluster;
  }

  /** An ability that the command needs. @throws RaftctlError E_USAGE if this kind of cluster lacks it */
  protected async ability<Name extends Ability>(name: Name): Promise<NonNullable<Cluster[Name]>> {
    const ability = (await this.open())[name];
    if (ability === undefined) throw await this.refusal();
    return ability;
  }

  /**
   * The error for a command or a flag that this kind of cluster cannot serve. It names the product.
   * @param flag with its dashes; by default the whole command is refused
   */
  protected async refusal(flag?: string, hint?: string): Promise<RaftctlError> {
    this.#opened ??= this.#openAnyKind({});
    const { kind } = await this.#opened;
    const what = flag === undefined ? this.#name : `${this.#name} ${flag}`;
    return usageError(`${what} has no meaning for ${kind.title}`, hint ?? kind.otherTool(what));
  }

  /** The id of one of raftctl's own nodes. Only a name costs a call. For any kind of cluster, use `resolveMember`. */
  protected async nodeId(word: string): Promise<number> {
    if (!isNodeName(word)) return resolveNode(word, { members: [] });
    this.#known ??= this.knownNodes();
    return resolveNode(word, await this.#known);
  }

  /** The node of `--node`, as by `nodeId`. */
  protected async askedNode(): Promise<number | undefined> {
    const word = this.values['node'];
    return typeof word === 'string' ? this.nodeId(word) : undefined;
  }

  async #openAnyKind(options: Partial<ClientOptions>): Promise<{ kind: Kind; cluster: Cluster }> {
    await this.chosenCluster();
    await this.#detectEtcd();
    const chosen = await this.chosenCluster();
    const kind = kindNamed(chosen.kind) ?? ownKind;
    const cluster = await kind.open(await this.#targetOf(kind, chosen, options));
    this.#cleanUps.push(() => cluster[Symbol.dispose]());
    return { kind, cluster };
  }

  async #targetOf(kind: Kind, chosen: ChosenCluster, options: Partial<ClientOptions>): Promise<Target> {
    if (kind === ownKind) {
      const nodes = await this.ownCluster(options);
      return { ...nodes.context.settings, nodes };
    }
    if (this.values['node'] !== undefined && !this.readsNodeFlag) {
      const hint = 'to ask one member: -e URL --no-discover';
      throw usageError(`${this.#name} --node has no meaning for ${kind.title}`, hint);
    }
    if (this.verbose) this.#explain(chosen);
    const warn = (message: string) => this.caution({ code: 'W_OPEN_KEY', message });
    if (kind.name === 'etcd') this.#useEtcdctlTimeouts();
    const target = await toEtcdOptions(this.#connectionFlags, chosen, warn);
    if (kind.name === 'etcd') return { ...target, ...readEtcdctlLimits(process.env), ...options };
    const file = chosen.credentials['token-file'];
    return { ...target, token: file && (await readToken(file)), ...options };
  }

  /** The cluster of this run, of any kind. */
  protected async adapter(options: Partial<ClientOptions> = {}): Promise<Adapter> {
    return (await this.#openEtcd(options)) ?? this.ownCluster(options);
  }

  /** The adapter for etcd, if the cluster is known to be one. */
  async #openEtcd(options: Partial<ClientOptions> = {}): Promise<Adapter | undefined> {
    const { kind, credentials } = await this.chosenCluster();
    // Only TLS shows who receives a token. In plain text, etcd must be ruled out before the first call.
    if (kind === undefined && !this.#own && this.#connectionFlags.insecure && credentials['token-file'])
      await this.#detectEtcd();
    const cluster = await this.chosenCluster();
    if (this.#etcd !== undefined || cluster.kind !== 'etcd') return this.#etcd;
    if (otherToolFor(this.#name) !== undefined) throw notForEtcd(this.#name);
    if (this.values['node'] !== undefined && this.#name !== 'snapshot save')
      throw notForEtcd(`${this.#name} --node`, 'to ask one member: -e URL --no-discover');
    if (this.verbose) this.#explain(cluster);
    const { EtcdCluster } = await import('../../clusters/etcd/index.js');
    const warn = (message: string) => this.caution({ code: 'W_OPEN_KEY', message });
    this.#useEtcdctlTimeouts();
    const chosen = await toEtcdOptions(this.#connectionFlags, cluster, warn);
    this.#etcd = new EtcdCluster({ ...chosen, ...readEtcdctlLimits(process.env), ...options });
    this.#cleanUps.push(() => this.#etcd?.close());
    return this.#etcd;
  }

  /** Asks endpoints of an unknown kind whether they are etcd. If so, all later calls use its adapter. */
  async #detectEtcd(): Promise<boolean> {
    const cluster = this.#cluster;
    if (cluster === undefined || cluster.kind !== undefined) return false;
    const { isEtcd } = await import('../../clusters/etcd/index.js');
    if (!(await isEtcd(await toEtcdOptions(this.#connectionFlags, cluster, () => {})))) return false;
    this.#cluster = { ...cluster, kind: 'etcd' };
    this.#own = undefined;
    return true;
  }

  /**
   * Does the work as for raftctl's own nodes, so they pay nothing for the detection. etcd refuses the first call, before
   * anything has happened. Then the work begins again.
   */
  async #onAnyKind<Result>(work: () => Promise<Result>): Promise<Result> {
    try {
      return await work();
    } catch (thrown) {
      if (mayBeEtcd(thrown) && (await this.#detectEtcd())) return work();
      throw thrown;
    }
  }

  override run(): Promise<void> {
    return this.#onAnyKind(() => super.run());
  }

  get #name(): string {
    return this.id?.replaceAll(':', ' ') ?? '';
  }

  /** The client of this run, for what only raftctl's own nodes can do. @throws RaftctlError E_USAGE for etcd */
  protected async connect(options: Partial<ClientOptions> = {}): Promise<Client> {
    return (await this.ownCluster(options)).client;
  }

  /** The adapter around the client of `connect`. @throws RaftctlError E_USAGE for etcd */
  protected async ownCluster(options: Partial<ClientOptions> = {}): Promise<RaftctlAdapter> {
    if (this.#own !== undefined) return this.#own;
    const cluster = await this.chosenCluster();
    if (await this.#openEtcd()) throw notForEtcd(this.#name);
    if (this.verbose) this.#explain(cluster);
    const onRetry = (error: RaftctlError) => {
      if (this.verbose) this.progress(`again: ${escapeControl(error.message)}`);
      else options.onRetry?.(error);
    };
    const chosen = await toClientOptions(this.#connectionFlags, cluster);
    const origin = { user: localUser(), command: this.#name };
    const node = await this.askedNode();
    const own = await this.#open({ ...chosen, ...(node && { node }), origin, ...options, onRetry });
    this.#own = own;
    if (this.mutating) this.#cleanUps.push(beforeFatalSignal(() => reportUnanswered(own, this.suggest)));
    return own;
  }

  /** Opens an adapter that follows the renewal of its TLS files, and is closed with the command. */
  async #open(options: ClientOptions): Promise<RaftctlAdapter> {
    const { credentials } = await this.chosenCluster();
    const own = await openCluster(options);
    if (options.tls) this.#cleanUps.push(watchTlsFiles(credentials, options.tls, (tls) => own.useTls(tls)));
    this.#cleanUps.push(() => own.close());
    return own;
  }

  /** Like `connect`, with `--request-id` as the session id, so that a second run counts as a retry. */
  protected session(): Promise<Client> {
    const clientId = this.values['request-id'];
    return this.connect(typeof clientId === 'string' ? { clientId } : {});
  }

  /** Independent clients, each with its own connections and session. */
  protected async connectMany(count: number): Promise<readonly Client[]> {
    if (await this.#openEtcd()) throw notForEtcd(this.#name);
    const cluster = await this.chosenCluster();
    const node = await this.askedNode();
    const options = { ...(await toClientOptions(this.#connectionFlags, cluster)), ...(node && { node }) };
    return Promise.all(Array.from({ length: count }, async () => (await this.#open(options)).client));
  }

  protected override knownNodes(): Promise<KnownNodes> {
    return this.#onAnyKind(() => this.#listNodes());
  }

  protected override async mayHaveWideIds(): Promise<boolean> {
    const isEtcd = this.chosenCluster().then(({ kind }) => kind === 'etcd' || this.#detectEtcd());
    return isEtcd.catch(() => false);
  }

  /** Asks the leader, or any node if there is none. It needs its own client, because `--node` may be a name too. */
  async #listNodes(): Promise<KnownNodes> {
    const etcd = await this.#openEtcd();
    if (etcd !== undefined) return etcd.listMembers();
    const options = await toClientOptions(this.#connectionFlags, await this.chosenCluster());
    const own = await this.#open(options);
    try {
      const list = this.needsLeaderForNames ? own.listMembersOfLeader() : own.listMembers();
      const { members, announced, removed } = await list;
      return { members, others: [...announced, ...removed.flatMap(({ member }) => member ?? [])] };
    } catch (thrown) {
      if (thrown instanceof RaftctlError && thrown.code === 'E_NOT_BOOTSTRAPPED') return { members: [] };
      throw thrown;
    }
  }

  get #connectionFlags(): ConnectionFlags {
    return { ...this.values, ...this.#timeouts } as Readonly<Record<string, unknown>> & ConnectionFlags;
  }

  /** For `-v`: prints the chosen cluster, and the settings that are ignored. */
  #explain({ endpoints, urls, kind, source, context, unused }: ChosenCluster): void {
    const of = context === undefined ? '' : ` of context ${context.name}`;
    const chosen =
      kind === 'etcd' ? `etcd endpoints from ${source}: ${urls.join(', ')}` : `endpoints${of}: ${endpoints.join(', ')}`;
    this.progress(escapeControl(chosen));
    if (unused.length > 0) this.progress(unusedText(unused));
  }

  /** Reports on stdout are not rewritten. This says so if their commands would reach another cluster, or none. */
  async #warnOfDefaultCluster(): Promise<void> {
    if (!this.hasShownCommands || this.#cluster === undefined) return;
    const own = [...this.#cluster.endpoints, ...this.#nodeAddresses];
    const typed = typedConnection(this.raw);
    const untyped = await chooseCluster({}).catch(() => undefined);
    // One foreign endpoint is enough, because two clusters are refused.
    if (typed === '' || untyped?.endpoints.every((endpoint) => own.includes(endpoint))) return;
    const other = untyped?.context === undefined ? untyped?.endpoints.join(', ') : `context ${untyped.context.name}`;
    const otherwise = other === undefined ? '' : `: without it they go to ${escapeControl(other)}`;
    this.showAlways(fitMessage(`add ${typed} to the commands above${otherwise}`, 2));
  }

  /** Observes a cluster of any kind, and records the source and the cluster for the document. */
  protected async observe(options?: LookOptions): Promise<Observation> {
    const seen = await (await this.open()).observe(options);
    this.#nameOthers(seen.cluster.id, seen.foreigners ?? []);
    this.#nodeAddresses = seen.members.flatMap(({ address }) => address ?? []);
    ({ source: this.source, cluster: this.cluster } = originOf(seen));
    return seen;
  }

  /** Asks all nodes, and records the source and the cluster for the document. */
  protected async view(): Promise<ClusterView> {
    const view = await (await this.adapter()).view();
    this.#nameOthers(view.clusterId, view.strangers);
    this.#nodeAddresses = view.nodes.map(({ address }) => address);
    this.source = sourceOf(view);
    this.cluster = identityOf(view);
    return view;
  }

  /** Warns if the last local read came from a node without a leader, as in a region that is cut off. */
  protected warnOfOldData(): void {
    const nearest = this.#own?.nearest;
    if (nearest === undefined || nearest.hadLeader) return;
    const message = `node ${nearest.id} has no leader, so its data may be old`;
    this.caution({ code: 'W_NO_LEADER', message, nodes: [nearest.id] });
  }

  /** A diagnosis must work while a second cluster runs at an endpoint. It shows one, and warns of the others. */
  #nameOthers(clusterId: string, strangers: NonNullable<Observation['foreigners']>): void {
    for (const { address, id, clusterId: other } of strangers) {
      if (other === '' || other === clusterId || this.#named.has(address)) continue;
      this.#named.add(address);
      const message = `${address} is node ${id} of another cluster, ${other}, and is left out`;
      this.caution({ code: 'W_WRONG_CLUSTER', message, nodes: [id] });
    }
  }

  /** Names the cluster before a change, and says where its endpoints came from. */
  protected async clusterLine(clusterId: string): Promise<string> {
    return escapeControl(`cluster ${clusterId} (from ${(await this.chosenCluster()).source})`);
  }

  /** Asks one node, by id or address, for its own status. */
  protected async ownView(node: number | string): Promise<NodeStatus> {
    const own = await this.ownCluster();
    const status = await (typeof node === 'number' ? own.nodeStatus(node) : own.identify(node));
    const { clusterId: wanted = status.clusterId, name } = this.context ?? {};
    if (status.clusterId !== '' && status.clusterId !== wanted) {
      throw new RaftctlError('E_WRONG_CLUSTER', `node ${status.id} does not belong to the cluster of context ${name}`, {
        facts: [`wanted ${wanted}`, `found  ${status.clusterId}`],
      });
    }
    this.source = { node: status.id, consistency: 'local', term: status.hardState?.term ?? null };
    return status;
  }

  override async catch(thrown: Error): Promise<void> {
    const needsCredentials = thrown instanceof RaftctlError && credentialErrors.has(thrown.code);
    await super.catch(
      needsCredentials ? thrown.with({ facts: [...thrown.facts, ...(await this.#credentialFacts())] }) : thrown,
    );
  }

  /** Likely causes of an error about credentials: settings that were not used, or a URL with `http://`. */
  async #credentialFacts(): Promise<string[]> {
    const { unused = [], endpoints = [], urls = [], kind, context } = this.#cluster ?? {};
    const name = context === undefined ? await defaultContext(endpoints) : undefined;
    return [
      ...(unused.length > 0 ? [unusedText(unused), 'if it is meant for this one, give each value as a flag'] : []),
      ...(urls.some((url) => url.startsWith('http://')) && kind === undefined
        ? ['for etcd with TLS, write https://']
        : []),
      ...(name === undefined ? [] : [`no context is used; for its credentials, add --context ${shellWord(name)}`]),
    ];
  }

  protected override async finally(error: Error | undefined): Promise<void> {
    for (const cleanUp of this.#cleanUps) cleanUp();
    await this.#warnOfDefaultCluster();
    await super.finally(error);
  }
}

function reportUnanswered({ unanswered }: RaftctlAdapter, suggest: (hint: string) => string): void {
  for (const hint of new Set(unanswered.map((change) => change.hint))) {
    process.stderr.write('interrupted: sent the change, and has no answer yet — it may or may not be applied\n');
    if (hint !== undefined) process.stderr.write(`hint: ${escapeControl(suggest(hint))}\n`);
  }
}

/** Opens raftctl's own nodes. gRPC is loaded here, so that commands without a connection start faster. */
export async function openCluster(options: ClientOptions): Promise<RaftctlAdapter> {
  const { RaftctlAdapter } = await import('../../clusters/raftctl/adapter.js');
  return new RaftctlAdapter(options);
}

/** Whether a call to etcd would fail like this. The two kinds of cluster choose TLS and check keys differently. */
function mayBeEtcd(thrown: unknown): boolean {
  return (
    thrown instanceof RaftctlError &&
    thrown.changed === 'no' &&
    (['E_NOT_RAFTNODE', 'E_TLS', 'E_TLS_REQUIRED'].includes(thrown.code) || isOpenSecret(thrown))
  );
}

/** Errors that missing credentials can cause. */
const credentialErrors: ReadonlySet<string> = new Set(['E_PERMISSION', 'E_TLS', 'E_TLS_REQUIRED']);

function unusedText(variables: readonly string[]): string {
  return `not used, because it may be meant for another cluster: ${variables.join(', ')}`;
}
