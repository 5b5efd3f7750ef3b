import { type Access, hintFor, type OtherKind, type ProductField } from '../access/choice.js';
import type { Cluster, Target } from '../model.js';
import type { Product } from './api.js';
import { type VariableNames, variablesOf } from './variables.js';

interface Description extends Pick<OtherKind, 'name' | 'title'> {
  open(target: Target): Promise<Cluster>;
  /** The product's own program. */
  readonly tool: string;
  variables(env: NodeJS.ProcessEnv): VariableNames;
  product(): Promise<Product>;
  /** Alternatives, by command or topic. */
  readonly otherTools: Readonly<Record<string, string>>;
}

/** The kind of a product that has HashiCorp's HTTP API and variables. */
export function hashicorpKind({ name, title, open, tool, variables, product, otherTools }: Description): OtherKind {
  const request = async (access: Access) => ({ ...access, product: await product(), names: variables(access.env) });
  return {
    name,
    title,
    async open(opening) {
      const target = await (await import('./access.js')).targetOf(await request(opening));
      return open({ ...target, timeoutMs: opening.timeoutMs ?? target.timeoutMs });
    },
    fromEnvironment: (env) => variablesOf(name, tool, variables(env), env),
    exportedSettings: async (env) =>
      (await import('./exported-settings.js')).exportedSettings(name, tool, variables(env), env),
    contextFields: contextFieldsOf(variables({})),
    recognises: async (access) => (await import('./access.js')).recognises(await request(access)),
    withoutSecrets: async (access) => (await import('./access.js')).bareTarget(await request(access)),
    otherTool: (command) => hintFor(command, { ...sharedTools, ...otherTools }) ?? `${tool} operator raft -help`,
  };
}

/** A context can say what the variables can. */
function contextFieldsOf({ login, region }: VariableNames): ProductField[] {
  return ['caFolder', 'skipVerify', ...(login ? (['user'] as const) : []), ...(region ? (['region'] as const) : [])];
}

const noRecord =
  'there is no record of changes. To continue one, type it again. To see how far it is: raftctl member list';

const sharedTools: Readonly<Record<string, string>> = {
  'cluster verify': 'the servers have no hash of their state. For their health: raftctl doctor',
  history: 'the servers keep no history of their cluster, so read their logs',
  'member change': noRecord,
  'node list': 'raftctl status -o wide',
  'node ready': 'raftctl wait node=NAME:ready',
  'node show': 'raftctl member show NAME',
  progress: 'raftctl status --watch',
  recover: 'if the quorum is lost, this says how to recover: raftctl doctor',
  'snapshot list': 'look in raft/snapshots of the data directory',
  'snapshot trigger': 'for a backup: raftctl snapshot save FILE',
};
