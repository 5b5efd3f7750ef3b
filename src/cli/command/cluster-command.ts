import type { Command } from '@oclif/core';
import { orError, RaftctlError, usageError } from '../../base/errors.js';
import { isNodeName } from '../../base/node-names.js';
import { shellWord } from '../../base/shell-word.js';
import type { Client, ClientOptions, ClusterView, NodeStatus } from '../../client/index.js';
import type { ChosenCluster, ConnectionFlags, Context, Kind } from '../../clusters/access/choice.js';
import { Connector } from '../../clusters/choosing/connector.js';
import { ownKind } from '../../clusters/choosing/kinds.js';
import { chooseCluster, contextLoginHint, defaultContext } from '../../clusters/choosing/resolve.js';
import type { Keys } from '../../clusters/keys/keys.js';
import type { Ability, Cluster, LookOptions, Target } from '../../clusters/model.js';
import type { RaftctlAdapter } from '../../clusters/raftctl/adapter.js';
import { type KnownNodes, resolveNode } from '../../input/member-names.js';
import type { Observation } from '../../model/observation.js';
import { localUser } from '../../operations/members/local-user.js';
import { type Follow, following, followingOnceUp } from '../../operations/waiting/follow.js';
import { beforeFatalSignal } from '../../output/interrupted.js';
import { escapeControl } from '../../output/style.js';
import { fitMessage } from '../../output/table.js';
import { BaseCommand } from './base-command.js';
import { identityOf, originOf, sourceOf } from './documents.js';
import { ofFlag } from './errors.js';
import { connectionFlags, outputFlags, type wholeClusterFlags } from './flags.js';
import { typedConnection } from './hints.js';

/**
 * Base class of commands that talk to a cluster. A command says what it needs: `open` for any kind, `ability` for what
 * only some have, and `ownCluster` or `connect` for raftctl's own nodes. Other kinds of cluster are refused.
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
  readonly #connector = new Connector({
    flags: () => ({
      ...(this.values as Readonly<Record<string, unknown>> & ConnectionFlags),
      ignoresDates: this.ignoresDates,
    }),
    isTyped: (flag) => this.raw.some((token) => token.type === 'flag' && token.flag === flag),
    nodes: (options) => this.ownCluster(options),
    warn: (code, message) => this.caution({ code, message }),
    withhold: (message, hint) => this.#withhold(message, hint),
  });
  #cluster: Promise<Cluster> | undefined;
  /** Set once the cluster of another product is open. */
  #kind: Kind | undefined;
  #nodes: RaftctlAdapter | undefined;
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
    return this.#connector.chosen?.context;
  }

  protected async chosenCluster(): Promise<ChosenCluster> {
    const chosen = await this.#connector.choose();
    if (chosen.isDefault) this.#tell(`no endpoints are given: using ${chosen.urls}, ${chosen.source}`);
    return chosen;
  }

  /** @throws RaftctlError E_USAGE if the context is protected and the reason is empty */
  protected requireReason(reason: string): void {
    if (this.context?.protected !== true || reason !== '') return;
    throw usageError(`context ${this.context.name} is protected: a change needs --reason TEXT`);
  }

  /** The cluster of this run, of any kind. It is closed with the command. Only the first call's options count. */
  protected open(options: Partial<ClientOptions> = {}): Promise<Cluster> {
    this.#cluster ??= this.#open(options);
    return this.#cluster;
  }

  /** The endpoints and the TLS files of this run, of any kind of cluster. */
  protected targetWithoutSecrets(): Promise<Target> {
    return this.#connector.withoutSecrets();
  }

  /** Like `open`, for a command that follows a cluster which may not run yet. */
  protected async follow(options: Partial<ClientOptions> = {}): Promise<Follow> {
    if ((await this.chosenCluster()).kind !== undefined) return following(await this.open(options));
    return followingOnceUp(async () => {
      const { absence } = await this.#connector.detect(options);
      if (absence !== undefined) this.#connector.forgetKind();
      return absence ?? this.open(options);
    });
  }

  /** An ability that the command needs. @throws RaftctlError E_USAGE if this kind of cluster lacks it */
  protected async ability<Name extends Ability>(name: Name): Promise<NonNullable<Cluster[Name]>> {
    const ability = (await this.open())[name];
    if (ability === undefined) throw await this.refusal();
    return ability;
  }

  /**
   * Runs work on the keys of the cluster. Unlike `ability`, this spends no request on finding out its kind. The work
   * starts on raftctl's own nodes, and once more if its first request has met another product.
   */
  protected async withKeys<Result>(work: (keys: Keys) => Promise<Result>): Promise<Result> {
    await this.chosenCluster();
    if ((await this.#connector.assumedKind()) === ownKind) {
      const result = await orError(this.#session().then(({ keys }) => work(keys)));
      if (!(result instanceof RaftctlError)) return result;
      if (this.#nodes?.hasAnswered || (await this.#connector.kindBehind(result)) === undefined) throw result;
    }
    const keys = await this.ability('keys');
    if (keys.requestId === null && this.values['request-id'] !== undefined) {
      throw await this.refusal(
        '--request-id',
        'leave it out; for a write that is safe to repeat: raftctl kv cas --help',
      );
    }
    this.#reportIfInterrupted(keys);
    return work(keys);
  }

  /** Whether the cluster is another product's. Its endpoints may have been exported for another tool. */
  protected async isOtherProduct(options?: Partial<ClientOptions>): Promise<boolean> {
    return (await this.#connector.detect(options)).kind !== ownKind;
  }

  /**
   * The error for a command or a flag that this kind of cluster cannot serve. It names the product.
   * @param flag with its dashes; by default the whole command is refused
   */
  protected async refusal(flag?: string, hint?: string): Promise<RaftctlError> {
    const { kind, absence } = await this.#connector.detect();
    return absence ?? this.#refusalBy(kind, flag, hint);
  }

  /** The client of this run, for what only raftctl's own nodes can do. @throws RaftctlError E_USAGE for other kinds */
  protected async connect(options: Partial<ClientOptions> = {}): Promise<Client> {
    return (await this.ownCluster(options)).client;
  }

  /** The adapter around the client of `connect`. */
  protected async ownCluster(options: Partial<ClientOptions> = {}): Promise<RaftctlAdapter> {
    if (this.#nodes !== undefined) return this.#nodes;
    const onRetry = (error: RaftctlError) => {
      if (this.verbose) this.progress(`again: ${escapeControl(error.message)}`);
      else options.onRetry?.(error);
    };
    const node = await this.askedNode();
    const origin = { user: localUser(), command: this.#name };
    const own = await this.#client({ ...(node && { node }), origin, ...options, onRetry });
    this.#nodes = own;
    this.#reportIfInterrupted(own);
    return own;
  }

  /** Like `connect`, with `--request-id` as the session id, so that a second run counts as a retry. */
  protected async session(): Promise<Client> {
    return (await this.#session()).client;
  }

  #session(): Promise<RaftctlAdapter> {
    const clientId = this.values['request-id'];
    return this.ownCluster(typeof clientId === 'string' ? { clientId } : {});
  }

  /** Independent clients, each with its own connections and session. */
  protected async connectMany(count: number): Promise<readonly Client[]> {
    const node = await this.askedNode();
    return Promise.all(Array.from({ length: count }, async () => (await this.#client(node ? { node } : {})).client));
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
    const { kind, absence } = await this.#connector.detect(options);
    // The command would only wait as long again.
    if (absence?.code === 'E_CONN_TIMEOUT' && !this.mutating) throw absence;
    if (kind !== ownKind) {
      if (this.values['node'] !== undefined)
        throw this.#refusalBy(kind, '--node', 'to ask one member: -e URL --no-discover');
      this.#kind = kind;
      await this.#explain(kind);
    }
    return this.#connector.open(kind, options);
  }

  async #client(options: Partial<ClientOptions>): Promise<RaftctlAdapter> {
    await this.chosenCluster();
    const kind = this.#kind ?? (await this.#connector.assumedKind());
    if (kind !== ownKind) throw this.#refusalBy(kind);
    await this.#explain(kind);
    return this.#connector.client(options);
  }

  /** One handler serves all writers, because it acts only if the signal has no other. */
  #reportIfInterrupted(writer: Writer): void {
    if (!this.mutating || this.#writers.push(writer) > 1) return;
    this.#connector.defer(beforeFatalSignal(() => reportUnanswered(this.#writers, this.suggest)));
  }

  #refusalBy(kind: Kind, flag?: string, hint?: string): RaftctlError {
    const what = flag === undefined ? this.#name : `${this.#name} ${flag}`;
    return usageError(`${what} has no meaning for ${kind.title}`, hint ?? kind.otherTool(what));
  }

  get #name(): string {
    return this.id?.replaceAll(':', ' ') ?? '';
  }

  /** Asks the leader, or any node if there is none. It needs its own client, because `--node` may be a name too. */
  async #listNodes(): Promise<KnownNodes> {
    const own = await this.#client({});
    try {
      const list = this.needsLeaderForNames ? own.listMembersOfLeader() : own.listMembers();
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
    const { chosen } = this.#connector;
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
    const seen = await (await this.open()).observe(options);
    this.#nameOthers(seen.cluster.id, seen.foreigners ?? []);
    this.#nodeAddresses = seen.members.flatMap(({ address }) => address ?? []);
    ({ source: this.source, cluster: this.cluster } = originOf(seen));
    return seen;
  }

  /** Asks all of raftctl's own nodes, and records the source and the cluster for the document. */
  protected async view(): Promise<ClusterView> {
    const view = await (await this.ownCluster()).view();
    this.#nameOthers(view.clusterId, view.strangers);
    this.#nodeAddresses = view.nodes.map(({ address }) => address);
    this.source = sourceOf(view);
    this.cluster = identityOf(view);
    return view;
  }

  /** Warns if the last local read came from a node without a leader, as in a region that is cut off. */
  protected warnOfOldData(): void {
    const nearest = this.#nodes?.nearest;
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
    await super.catch(thrown instanceof RaftctlError ? await this.#explained(thrown) : thrown);
  }

  async #explained(thrown: RaftctlError): Promise<RaftctlError> {
    const { chosen } = this.#connector;
    if (chosen === undefined) return thrown;
    const other = await this.#connector.kindBehind(thrown);
    if (other !== undefined) return this.#refusalBy(other);
    const mayBePort = this.#nodes !== undefined && this.#kind === undefined && chosen.kind === undefined;
    const error = mayBePort ? await this.#connector.withPortAdvice(thrown) : thrown;
    if (!credentialErrors.has(error.code)) return error;
    const withheld = error.code === 'E_PERMISSION' ? this.#withheld : new Map<string, string>();
    const facts = [...error.facts, ...withheld.keys(), ...(await this.#credentialFacts())];
    const ofContext = error.code === 'E_PERMISSION' && this.#kind ? contextLoginHint(chosen, this.#kind) : undefined;
    return error.with({ facts, hint: [...withheld.values()].at(-1) ?? ofContext ?? error.hint });
  }

  /** Likely causes of an error about credentials: settings that were not used, or a URL with `http://`. */
  async #credentialFacts(): Promise<string[]> {
    const { unused = [], endpoints = [], urls = [], kind, context } = this.#connector.chosen ?? {};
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
    this.#connector.close();
    await this.#warnOfDefaultCluster();
    await super.finally(error);
  }
}

type Writer = Pick<Keys, 'unanswered'>;

function reportUnanswered(writers: readonly Writer[], suggest: (hint: string) => string): void {
  const unanswered = writers.flatMap((writer) => writer.unanswered);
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
