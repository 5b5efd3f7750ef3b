import type { Command } from '@oclif/core';
import { RaftctlError, usageError } from '../../base/errors.js';
import { isNodeName } from '../../base/node-names.js';
import { shellWord } from '../../base/shell-word.js';
import { viewCluster } from '../../client/cluster-view.js';
import type { Client, ClientOptions, ClusterView, NodeStatus } from '../../client/index.js';
import { listMembers, listMembersOfLeader } from '../../client/member-changes.js';
import { nodeStatus, statusAt } from '../../client/node-calls.js';
import type { ChosenCluster, ConnectionFlags, Context, Kind } from '../../clusters/access/choice.js';
import { Connector } from '../../clusters/choosing/connector.js';
import { ownKind } from '../../clusters/choosing/kinds.js';
import { withPortAdvice } from '../../clusters/choosing/probe.js';
import { chooseCluster, contextLoginHint, defaultContext } from '../../clusters/choosing/resolve.js';
import type { Keys } from '../../clusters/keys/keys.js';
import type { Ability, Cluster, LookOptions } from '../../clusters/model.js';
import { type KnownNodes, resolveNode } from '../../input/member-names.js';
import type { Observation } from '../../model/observation.js';
import { localUser } from '../../operations/members/local-user.js';
import { confirm } from '../../output/confirm.js';
import { beforeFatalSignal } from '../../output/interrupted.js';
import { escapeControl } from '../../output/style.js';
import { fitMessage } from '../../output/table.js';
import { BaseCommand } from './base-command.js';
import { identityOf, originOf, sourceOf } from './documents.js';
import { ofFlag } from './errors.js';
import { connectionFlags, outputFlags, type wholeClusterFlags } from './flags.js';
import { foundText, typedConnection } from './hints.js';

/**
 * Base class of commands that talk to a cluster. A command reaches it by `cluster`, for any kind, or by `nodes`, for what
 * only raftctl's own nodes can do. The other methods build on these two.
 */
export abstract class ClusterCommand<C extends typeof Command> extends BaseCommand<C> {
  // Commands that ask all nodes override this with `wholeClusterFlags`.
  static override baseFlags: typeof wholeClusterFlags & Partial<Pick<typeof connectionFlags, 'node'>> = {
    ...outputFlags,
    ...connectionFlags,
  };

  /** Whether node names must be resolved by the leader. */
  protected readonly needsLeaderForNames: boolean = false;
  /** Whether the command goes on with a client certificate that has expired. */
  protected readonly ignoresDates: boolean = false;
  protected readonly connector = new Connector({
    flags: () => ({
      ...(this.values as Readonly<Record<string, unknown>> & ConnectionFlags),
      ignoresDates: this.ignoresDates,
    }),
    mayChange: () => this.mutating && this.values['dry-run'] !== true,
    isTyped: (flag) => this.raw.some((token) => token.type === 'flag' && token.flag === flag),
    nodes: (options) => this.#openNodes(options),
    asksNames: () => this.#known !== undefined || isNodeName(String(this.values['node'] ?? 1)),
    warn: (code, message) => this.caution({ code, message }),
    withhold: (message, hint) => this.#withhold(message, hint),
  });
  #cluster: Promise<Cluster> | undefined;
  /** Set once the cluster of another product is open. */
  #kind: Kind | undefined;
  #nodes: Client | undefined;
  readonly #writers: Writer[] = [];
  #known: Promise<KnownNodes> | undefined;
  /** The secrets that were not sent, each with the hint how to give it. */
  readonly #withheld = new Map<string, string>();
  /** The lines about the choice of the cluster that have been printed. */
  readonly #told = new Set<string>();
  /** Addresses of other clusters that already got a warning. */
  readonly #named = new Set<string>();
  /** Addresses of the cluster's nodes, as of the last view. */
  #nodeAddresses: readonly string[] = [];

  protected override get context(): Context | undefined {
    return this.connector.chosen?.context;
  }

  protected async chosenCluster(): Promise<ChosenCluster> {
    const chosen = await this.connector.choose();
    if (chosen.found) this.#tell(foundText(chosen));
    if (chosen.isDefault) this.#tell(`no endpoints are given: using ${chosen.urls}, ${chosen.source}`);
    return chosen;
  }

  /** @throws RaftctlError E_USAGE if the context is protected and the reason is empty */
  protected requireReason(reason: string): void {
    if (this.context?.protected !== true || reason !== '') return;
    throw usageError(`context ${this.context.name} is protected: a change needs --reason TEXT`);
  }

  /** The cluster of this run, of any kind. It is closed with the command. Only the first call's options count. */
  protected cluster(options: Partial<ClientOptions> = {}): Promise<Cluster> {
    this.#cluster ??= this.#open(options);
    return this.#cluster;
  }

  /** An ability that the command needs. @throws RaftctlError E_USAGE if this kind of cluster lacks it */
  protected async ability<Name extends Ability>(
    name: Name,
    options?: Partial<ClientOptions>,
  ): Promise<NonNullable<Cluster[Name]>> {
    const ability = (await this.cluster(options))[name];
    if (ability === undefined) throw await this.refusal();
    return ability;
  }

  /**
   * The error for a command or a flag that this kind of cluster cannot serve. It names the product.
   * @param flag with its dashes; by default the whole command is refused
   */
  protected async refusal(flag?: string, hint?: string): Promise<RaftctlError> {
    const { kind, absence } = await this.connector.detect();
    return absence ?? this.#refusalBy(kind, flag, hint);
  }

  /**
   * The client of this run, for what only raftctl's own nodes can do.
   * @param retries false for a command that asks each node only once, so that it fails as fast
   * @throws RaftctlError E_USAGE for other kinds; the error of the probe if no node answers
   */
  protected async nodes(options: Partial<ClientOptions> = {}, retries = true): Promise<Client> {
    this.#refuseOther(await this.requireKind(options, retries));
    return this.#openNodes(options);
  }

  /** Like `nodes`, for nodes that may not run yet. The time that the probe waits for them counts towards the timeout. */
  protected async startingNodes(options: Partial<ClientOptions>): Promise<Client> {
    await this.chosenCluster();
    const startMs = performance.now();
    const { kind, absence } = await this.connector.detect(options);
    if (absence === undefined) this.#refuseOther(kind);
    const leftMs = Math.max(1, Math.round(Number(this.values['timeout']) - (performance.now() - startMs)));
    return this.#openNodes({ ...options, ...(absence && { timeoutMs: leftMs }) });
  }

  /** The kind of the cluster. @throws RaftctlError if no endpoint shows it, and the cluster is not open yet */
  protected async requireKind(options: Partial<ClientOptions> = {}, retries = true): Promise<Kind> {
    await this.chosenCluster();
    const { kind, absence } = await this.connector.detect(options, retries);
    if (absence !== undefined && this.#cluster === undefined) throw absence;
    return kind;
  }

  /** The options that make `--request-id` the session id, so that a second run counts as a retry. */
  protected get session(): Partial<ClientOptions> {
    const clientId = this.values['request-id'];
    return typeof clientId === 'string' ? { clientId } : {};
  }

  /** The id of one of raftctl's own nodes. Only a name costs a call. For any kind of cluster, use `resolveMember`. */
  protected async nodeId(word: string): Promise<number> {
    if (!isNodeName(word)) return resolveNode(word, { members: [] });
    this.#known ??= this.#listNodes();
    return resolveNode(word, await this.#known);
  }

  /** The node of `--node`, as by `nodeId`. */
  protected async askedNode(): Promise<number | undefined> {
    const word = this.values['node'];
    return typeof word === 'string' ? ofFlag('--node', () => this.nodeId(word)) : undefined;
  }

  async #open(options: Partial<ClientOptions>): Promise<Cluster> {
    await this.chosenCluster();
    const { kind, absence, isSlowStranger } = await this.connector.detect(options);
    // The command would only wait as long again, or blame the certificate.
    if (absence?.code === 'E_CONN_TIMEOUT' && (!this.mutating || isSlowStranger)) throw absence;
    if (kind !== ownKind) {
      if (this.values['node'] !== undefined)
        throw this.#refusalBy(kind, '--node', 'to ask one member: -e URL --no-discover');
      this.#kind = kind;
      await this.#explain(kind);
    }
    return this.connector.open(kind, options);
  }

  async #openNodes(options: Partial<ClientOptions>): Promise<Client> {
    if (this.#nodes !== undefined) return this.#nodes;
    const onRetry = (error: RaftctlError) => {
      if (this.verbose) this.progress(`again: ${escapeControl(error.message)}`);
      else options.onRetry?.(error);
    };
    const node = await this.askedNode();
    const origin = { user: localUser(), command: this.#name };
    await this.#explain(ownKind);
    const own = await this.connector.client({ ...(node && { node }), origin, ...options, onRetry });
    this.#nodes = own;
    this.reportIfInterrupted(own.context);
    return own;
  }

  #refuseOther(kind: Kind): void {
    if (kind !== ownKind) throw this.#refusalBy(kind);
  }

  /** One handler serves all writers, because it acts only if the signal has no other. */
  protected reportIfInterrupted(writer: Writer): void {
    if (!this.mutating || this.#writers.push(writer) > 1) return;
    this.connector.defer(beforeFatalSignal(() => reportUnanswered(this.#writers, this.suggest)));
  }

  #refusalBy(kind: Kind, flag?: string, hint?: string): RaftctlError {
    const what = flag === undefined ? this.#name : `${this.#name} ${flag}`;
    return usageError(`${what} is not supported on ${kind.title}`, hint ?? kind.otherTool(what));
  }

  get #name(): string {
    return this.id?.replaceAll(':', ' ') ?? '';
  }

  /** Asks the leader, or any node if there is none. It needs its own client, because `--node` may be a name too. */
  async #listNodes(): Promise<KnownNodes> {
    this.#refuseOther(await this.requireKind());
    await this.#explain(ownKind);
    const own = await this.connector.plainNodes();
    try {
      const list = this.needsLeaderForNames ? listMembersOfLeader(own.context) : listMembers(own.context);
      const { members, announced, removed } = await list;
      return { members, others: [...announced, ...removed.flatMap(({ member }) => member ?? [])] };
    } catch (thrown) {
      if (thrown instanceof RaftctlError && thrown.code === 'E_NOT_BOOTSTRAPPED') return { members: [] };
      throw thrown;
    }
  }

  /** For `-v`: prints the chosen cluster, and the settings that are ignored. */
  async #explain(kind: Kind): Promise<void> {
    if (!this.verbose) return;
    const { endpoints, urls, source, context, unused } = await this.chosenCluster();
    const of = context === undefined ? '' : ` of context ${context.name}`;
    if (kind === ownKind) this.#tell(`endpoints${of}: ${endpoints.join(', ')}`);
    else this.#tell(`${kind.name} endpoints from ${source}: ${urls.join(', ')}`);
    if (unused.length > 0) this.#tell(unusedText(unused));
  }

  #tell(line: string): void {
    if (!this.#told.has(line)) this.progress(escapeControl(line));
    this.#told.add(line);
  }

  #withhold(message: string, hint: string): void {
    if (!this.#withheld.has(message)) this.caution({ code: 'W_SECRET_WITHHELD', message: `${message}; ${hint}` });
    this.#withheld.set(message, hint);
  }

  /** Reports on stdout are not rewritten. This says so if their commands would reach another cluster, or none. */
  async #warnOfDefaultCluster(): Promise<void> {
    const { chosen } = this.connector;
    if (!this.hasShownCommands || chosen === undefined) return;
    const own = [...chosen.endpoints, ...this.#nodeAddresses];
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
    const seen = await (await this.cluster()).observe(options);
    this.#nameOthers(seen.cluster.id, seen.foreigners ?? []);
    this.#nodeAddresses = seen.members.flatMap(({ address }) => address ?? []);
    ({ source: this.source, cluster: this.identity } = originOf(seen));
    return seen;
  }

  /** Asks all of raftctl's own nodes, and records the source and the cluster for the document. */
  protected async view(): Promise<ClusterView> {
    const view = await viewCluster((await this.nodes({}, false)).context);
    this.#nameOthers(view.clusterId, view.strangers);
    this.#nodeAddresses = view.nodes.map(({ address }) => address);
    this.source = sourceOf(view);
    this.identity = identityOf(view);
    return view;
  }

  /** Warns if the last local read came from a node without a leader, as in a region that is cut off. */
  protected warnOfOldData(): void {
    const nearest = this.#nodes?.context.directory.nearest;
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

  /**
   * Asks before a change, and names the cluster.
   * @param change such as `Remove n2`
   * @param clusterId for a cluster that has not been observed
   * @throws RaftctlError E_NOT_CONFIRMED
   */
  protected async confirm(change: string, clusterId?: string): Promise<void> {
    const known = this.#nodes?.context.directory;
    const id = clusterId ?? (this.identity?.id || this.identity?.name || known?.clusterId);
    const name = this.context?.name ?? (known?.clusterName || `cluster ${id}`);
    await confirm(fitMessage(escapeControl(`${change}${change.includes(',') ? ',' : ''} on ${name}?`), 0));
  }

  /** Names the cluster before a change, and says where its endpoints came from. */
  protected async clusterLine(clusterId: string): Promise<string> {
    return escapeControl(`cluster ${clusterId} (from ${(await this.chosenCluster()).source})`);
  }

  /** Asks one node, by id or address, for its own status. */
  protected async ownView(node: number | string): Promise<NodeStatus> {
    const own = await this.nodes({}, typeof node === 'number');
    const status = await (typeof node === 'number' ? nodeStatus(own.context, node) : statusAt(own.context, node));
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
    await super.catch(thrown instanceof RaftctlError ? await this.#explained(thrown) : thrown);
  }

  async #explained(thrown: RaftctlError): Promise<RaftctlError> {
    const { chosen } = this.connector;
    if (chosen === undefined) return thrown;
    const mayBePort = this.#nodes !== undefined && this.#kind === undefined && chosen.kind === undefined;
    const error = mayBePort ? await withPortAdvice(thrown, chosen) : thrown;
    if (!credentialErrors.has(error.code)) return error;
    const withheld = error.code === 'E_PERMISSION' ? this.#withheld : new Map<string, string>();
    const { withIssuer } = await import('../../clusters/probing/port-advice.js');
    const facts = [
      ...(await withIssuer(error, chosen.endpoints)).facts,
      ...withheld.keys(),
      ...(await this.#credentialFacts()),
    ];
    const ofContext = error.code === 'E_PERMISSION' && this.#kind ? contextLoginHint(chosen, this.#kind) : undefined;
    return error.with({ facts, hint: [...withheld.values()].at(-1) ?? ofContext ?? error.hint });
  }

  /** Likely causes of an error about credentials: settings that were not used, or a URL with `http://`. */
  async #credentialFacts(): Promise<string[]> {
    const { unused = [], endpoints = [], urls = [], kind, context } = this.connector.chosen ?? {};
    const name = context === undefined ? await defaultContext(endpoints) : undefined;
    return [
      ...(unused.length > 0 ? [unusedText(unused), 'if it is meant for this one, give each value as a flag'] : []),
      ...(urls.some((url) => url.startsWith('http://')) && kind === undefined && this.#kind === undefined
        ? ['for etcd with TLS, write https://']
        : []),
      ...(name === undefined ? [] : [`no context is used; for its credentials, add --context ${shellWord(name)}`]),
    ];
  }

  protected override async finally(error: Error | undefined): Promise<void> {
    this.connector.close();
    await this.#warnOfDefaultCluster();
    await super.finally(error);
  }
}

type Writer = { readonly unanswered: Iterable<Keys['unanswered'][number]> };

function reportUnanswered(writers: readonly Writer[], suggest: (hint: string) => string): void {
  const unanswered = writers.flatMap((writer) => [...writer.unanswered]);
  for (const hint of new Set(unanswered.map((change) => change.hint))) {
    process.stderr.write('interrupted: sent the change, and has no answer yet — it may or may not be applied\n');
    if (hint !== undefined) process.stderr.write(`hint: ${escapeControl(suggest(hint))}\n`);
  }
}

/** Errors that missing credentials can cause. */
const credentialErrors: ReadonlySet<string> = new Set(['E_PERMISSION', 'E_TLS', 'E_TLS_REQUIRED']);

function unusedText(variables: readonly string[]): string {
  return `not used, because it may be meant for another cluster: ${variables.join(', ')}`;
}
