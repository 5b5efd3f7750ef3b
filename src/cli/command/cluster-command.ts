import type { Command } from '@oclif/core';
import { RaftctlError } from '../../base/errors.js';
import type { BootstrapPlan, BootstrapResult, Client, ClusterView, NodeStatus } from '../../client/index.js';
import { speakWhenInterrupted } from '../terminal/interrupted.js';
import { shellWord } from '../terminal/shell.js';
import { escapeControl } from '../terminal/style.js';
import { BaseCommand } from './base-command.js';
import { type ChosenCluster, type ConnectionFlags, chooseCluster, toClientOptions } from './connection.js';
import type { Context } from './contexts.js';
import { identityOf, sourceOf } from './documents.js';
import { clusterVariables, connectionFlags, outputFlags, type wholeClusterFlags } from './flags.js';

/** What a command wants of its client beyond what the flags say. */
export interface ConnectOptions {
  /** Name of the session, so that this run repeats what an earlier one proposed. */
  readonly clientId?: string;
  /** Instead of `--timeout`. */
  readonly timeoutMs?: number;
}

/** What the commands have in common that talk to a cluster: the connection flags, the context, and one client for one run. */
export abstract class ClusterCommand<C extends typeof Command> extends BaseCommand<C> {
  // A command that asks all nodes has `wholeClusterFlags` instead.
  static override baseFlags: typeof wholeClusterFlags & Partial<Pick<typeof connectionFlags, 'node'>> = {
    ...outputFlags,
    ...connectionFlags,
  };

  #cluster: ChosenCluster | undefined;
  #client: Client | undefined;
  #others: readonly Client[] = [];
  #endSpeaking = () => {};
  /** Addresses of other clusters that were named already. */
  readonly #named = new Set<string>();

  /** The context of the configuration file that is in use, if one is. */
  protected get context(): Context | undefined {
    return this.#cluster?.context;
  }

  /** The cluster that this run is about. */
  protected async chosenCluster(): Promise<ChosenCluster> {
    this.#cluster ??= await chooseCluster(this.#connectionFlags);
    return this.#cluster;
  }

  /** For changes of the members. @throws RaftctlError E_USAGE if the context is protected and there is no reason */
  protected requireReason(reason: string): void {
    if (this.context?.protected !== true || reason !== '') return;
    throw new RaftctlError('E_USAGE', `context ${this.context.name} is protected: a change needs --reason TEXT`);
  }

  /** The client of this run, loaded when it is first asked for. */
  protected async connect(options: ConnectOptions = {}): Promise<Client> {
    if (this.#client !== undefined) return this.#client;
    const cluster = await this.chosenCluster();
    if (this.verbose) this.#explain(cluster);
    const createClient = await loadClient();
    const onRetry = ({ message }: Error) => {
      if (this.verbose) this.progress(`again: ${message}`);
    };
    const client = createClient({ ...(await toClientOptions(this.#connectionFlags, cluster)), ...options, onRetry });
    this.#client = client;
    if ((this.ctor as typeof BaseCommand).mutating) {
      this.#endSpeaking = speakWhenInterrupted(() => tellUnanswered(client));
    }
    return client;
  }

  /** So many clients with a connection and a session each, as if they were programs of their own. */
  protected async connectMany(count: number): Promise<readonly Client[]> {
    const createClient = await loadClient();
    const cluster = await this.chosenCluster();
    const options = { ...(await toClientOptions(this.#connectionFlags, cluster)), shareConnections: false };
    this.#others = Array.from({ length: count }, () => createClient(options));
    return this.#others;
  }

  get #connectionFlags(): ConnectionFlags {
    return this.values as Readonly<Record<string, unknown>> & ConnectionFlags;
  }

  /** Says which cluster was chosen, and what of the given does not count. */
  #explain({ endpoints, context, unused }: ChosenCluster): void {
    const of = context === undefined ? '' : ` of context ${context.name}`;
    this.progress(escapeControl(`endpoints${of}: ${endpoints.join(', ')}`));
    if (unused.length > 0) this.progress(unusedText(unused));
    // People paste addresses of the web; what is spoken here is neither, so the start of such an address says nothing.
    const typed = this.raw.flatMap((token) => (token.type === 'flag' && token.flag === 'endpoints' ? token.input : []));
    const exported = context === undefined ? (process.env[clusterVariables.endpoints] ?? '') : '';
    for (const address of (typed.length > 0 ? typed.join(',') : exported).split(',')) {
      const scheme = /^https?:\/\//.exec(address)?.[0];
      if (scheme === undefined) continue;
      this.progress(
        `${escapeControl(address)}: ${scheme} is left out; nodes speak gRPC, and --cacert or --insecure say whether over TLS`,
      );
    }
  }

  /** Commands that were shown would go to another cluster, if this one was typed and another one is exported or configured. */
  protected override async explainCommands(): Promise<void> {
    if (!this.hasShownCommands || this.#cluster === undefined) return;
    const { endpoints, context } = this.#cluster;
    const untyped = await chooseCluster({}).catch(() => undefined);
    if (untyped === undefined || untyped.endpoints.some((endpoint) => endpoints.includes(endpoint))) return;
    const typed = context === undefined ? `-e ${endpoints.join(',')}` : `--context ${shellWord(context.name)}`;
    const other = untyped.context === undefined ? untyped.endpoints.join(', ') : `context ${untyped.context.name}`;
    this.progress(escapeControl(`add ${typed} to the commands above: without it they go to ${other}`));
  }

  /** The view of the whole cluster; the documents then say whose it is. */
  protected async view(): Promise<ClusterView> {
    const view = await (await this.connect()).view();
    this.#nameOthers(view);
    this.source = sourceOf(view);
    this.cluster = identityOf(view);
    return view;
  }

  /** Endpoints of two clusters are a slip: the first one that answers decides which is meant, and the others are not passed over in silence. */
  #nameOthers({ clusterId, strangers }: ClusterView): void {
    for (const { address, id, clusterId: other } of strangers) {
      if (other === '' || other === clusterId || this.#named.has(address)) continue;
      this.#named.add(address);
      const message = `${address} is node ${id} of another cluster, ${other}, and is left out`;
      this.caution({ code: 'W_WRONG_CLUSTER', message, nodes: [id] });
    }
  }

  /** Status of one node, as it says it itself; the documents name it as their source. @param node its id, or its address */
  protected async ownView(node: number | string): Promise<NodeStatus> {
    const client = await this.connect();
    const status = await (typeof node === 'number' ? client.nodeStatus(node) : client.identify(node));
    const { clusterId: wanted = status.clusterId, name } = this.context ?? {};
    if (status.clusterId !== '' && status.clusterId !== wanted) {
      throw new RaftctlError('E_WRONG_CLUSTER', `node ${status.id} is of another cluster than context ${name}`, {
        facts: [`wanted ${wanted}`, `found  ${status.clusterId}`],
      });
    }
    this.source = { node: status.id, consistency: 'local', term: status.hardState?.term ?? null };
    return status;
  }

  override async catch(thrown: Error): Promise<void> {
    const unused = this.#cluster?.unused ?? [];
    const mayNeedThem = thrown instanceof RaftctlError && credentialErrors.has(thrown.code) && unused.length > 0;
    await super.catch(mayNeedThem ? thrown.with({ facts: [...thrown.facts, unusedText(unused)] }) : thrown);
  }

  protected override async finally(error: Error | undefined): Promise<void> {
    this.#endSpeaking();
    for (const client of [this.#client, ...this.#others]) client?.close();
    await super.finally(error);
  }
}

/** What a command that is interrupted leaves open. */
function tellUnanswered({ unanswered }: Client): void {
  for (const { hint } of unanswered) {
    process.stderr.write('interrupted: sent the change, and has no answer yet — it may or may not be applied\n');
    if (hint !== undefined) process.stderr.write(`hint: ${escapeControl(hint)}\n`);
  }
}

async function loadClient() {
  const { createClient } = await import('../../client/index.js');
  // Node warns of TLS to an address without a host name; the user of a command can do nothing about it.
  process.noDeprecation = true;
  return createClient;
}

/** Errors that credentials may mend. */
const credentialErrors: ReadonlySet<string> = new Set(['E_PERMISSION', 'E_TLS', 'E_TLS_REQUIRED']);

function unusedText(variables: readonly string[]): string {
  return `not used, because another cluster was exported with it: ${variables.join(', ')}`;
}

/**
 * Bootstraps the nodes of a plan over a client of its own: the endpoints are the plan's, whatever cluster the flags would mean.
 * @throws RaftctlError E_USAGE for an id or address that stands there twice
 */
export async function bootstrapCluster(
  plan: BootstrapPlan,
  flags: Omit<ConnectionFlags, 'node'>,
): Promise<BootstrapResult> {
  const nodes = [...plan.voters, ...plan.learners];
  const ids = nodes.map(({ id }) => id);
  const addresses = nodes.map(({ address }) => address);
  refuseTwice(ids, (id) => `node ${id} is named twice`);
  refuseTwice(addresses, (address) => `two nodes have the address ${address}`);
  const cluster = await chooseCluster({ ...flags, endpoints: addresses, isOneCluster: true });
  const { createClient } = await import('../../client/index.js');
  // As for the other commands: nobody can do anything about Node's warning of TLS to an address without a host name.
  process.noDeprecation = true;
  const client = createClient(await toClientOptions(flags, cluster));
  try {
    return await client.bootstrap(plan);
  } finally {
    client.close();
  }
}

function refuseTwice<Value>(values: readonly Value[], say: (value: Value) => string): void {
  const twice = values.find((value, place) => values.indexOf(value) !== place);
  if (twice !== undefined) throw new RaftctlError('E_USAGE', say(twice));
}
