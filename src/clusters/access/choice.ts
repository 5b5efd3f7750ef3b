/** The cluster that a command means, and its credentials. No file of credentials has been read yet. */
import type { Stats } from 'node:fs';
import { normalizeAddress } from '../../base/address.js';
import type { WarningCode } from '../../base/warning-codes.js';
import type { Client } from '../../client/index.js';
import type { Cluster, Target } from '../model.js';

/** A product whose clusters can be administered. Every command loads it, so it loads the rest of its folder on demand. */
export interface Kind {
  /** The value of `--kind`, and of `kind` in a context. */
  readonly name: string;
  /** The words for its cluster in a sentence: `an etcd cluster`. */
  readonly title: string;
  /** The alternative to a command that this kind has no ability for. @param command such as `kv get` */
  otherTool(command: string): string;
  /** The cluster connects on its first call. */
  open(opening: Opening): Promise<Cluster>;
}

/** Another product than raftctl. It has a tool with variables of its own. */
export interface OtherKind extends Kind {
  fromEnvironment(env: NodeJS.ProcessEnv): Variables;
  /** Its variables as the settings of a context. @throws RaftctlError E_USAGE naming a faulty one */
  exportedSettings(env: NodeJS.ProcessEnv): Promise<ExportedSettings>;
  readonly contextFields: readonly ProductField[];
  /**
   * Whether the endpoints are servers of this product. It only reads, and sends no secret.
   * @returns undefined if a server with TLS has not answered in time
   */
  recognises(access: Access): Promise<boolean | undefined>;
  /** The endpoints and the TLS files, without a token or a password. */
  withoutSecrets(access: Access): Promise<Target>;
  /** Present if a server of this product may run on this machine, with settings at a known place. */
  readonly hosted?: {
    /** The usual places. */
    readonly files: readonly string[];
    /** The values of `distribution` in a context. */
    readonly distributions: readonly string[];
    /** @param root where the machine's files are, as in a container @throws RaftctlError E_USAGE */
    read(file: string, root: string, check?: (stats: Stats) => void): Promise<HostedCluster>;
  };
}

/** How the members of a cluster are run. Advice and plans have the steps for it. */
export interface Site {
  /** Such as `kubeadm`. */
  readonly distribution?: string | undefined;
  /** On the members' machines. */
  readonly dataDir?: string | undefined;
}

/** A cluster as the settings of one of its members name it. */
export interface HostedCluster extends Site {
  readonly file: string;
  readonly urls: readonly string[];
  /** All client URLs of that member. */
  readonly ownUrls: readonly string[];
  readonly credentials: Credentials;
}

/** The variables of a product's own tool. Each call throws E_USAGE with the name of a faulty one. */
export interface Variables {
  /** The variables that are set, and show that the user means this product. */
  readonly names: readonly string[];
  /** The cluster that the tool would use, which may be its default. */
  cluster(typed: Credentials): Promise<ChosenCluster>;
  /** The timeouts that they set. */
  timeouts(): { readonly timeout?: number | undefined; readonly 'dial-timeout'?: number | undefined };
  /** Present if raftctl's own nodes serve this tool too. Then its variables count before the configuration file. */
  readonly shared?: SharedVariables;
}

export interface SharedVariables {
  /** The variable that names their cluster, if one is set. */
  readonly namedBy: string | undefined;
  /** Their cluster, if they name one and no endpoints are typed, or if the typed ones are among theirs. */
  claim(typed: Credentials, endpoints: readonly string[] | undefined): Promise<ChosenCluster | undefined>;
  /**
   * The chosen cluster with their credentials, or undefined if none of them applies. If they name its kind, it asks
   * whether the endpoints are raftctl's own nodes instead. It sends no secret.
   */
  identify(access: Access): Promise<ChosenCluster | undefined>;
}

/** A field of a context that only some products can follow. */
export type ProductField = 'user' | 'region' | 'caFolder' | 'skipVerify' | 'distribution' | 'dataDir';

/** The settings of a context beside its endpoints. Those with a flag have its name. */
export interface ContextSettings extends Credentials, Site {
  readonly user?: string | undefined;
  readonly 'password-file'?: string | undefined;
  readonly region?: string | undefined;
  readonly caFolder?: string | undefined;
  readonly skipVerify?: boolean | undefined;
}

/** The variables of a product, as far as a context can store them. It has no secret. */
export interface ExportedSettings extends Pick<ChosenCluster, 'urls' | 'source'> {
  readonly settings: ContextSettings;
  /** The variables that hold the content of a file, each with the flag that takes such a file. */
  readonly contents: readonly {
    readonly variable: string;
    readonly flag: 'token-file' | 'password-file' | 'cacert';
    /** The variable is `NAME:PASSWORD`. */
    readonly isAfterColon?: boolean;
  }[];
  /** The settings that a context cannot store. */
  readonly leftOut: readonly string[];
}

/** All that a kind needs to reach the chosen cluster. */
export interface Access {
  readonly flags: ConnectionFlags;
  readonly chosen: ChosenCluster;
  readonly env: NodeJS.ProcessEnv;
  warn(code: WarningCode, message: string): void;
  /** Tells the user that a secret is not sent. @param hint how to give it */
  withhold(message: string, hint: string): void;
  /** Reads a secret from the terminal. Empty without a terminal. */
  askSecret(question: string): Promise<string>;
}

export interface Opening extends Access {
  /** Overrides the flag. */
  readonly timeoutMs: number | undefined;
  /** The command's client of raftctl's own nodes. */
  nodes(): Promise<Client>;
}

export const tlsFlags = ['cacert', 'cert', 'key', 'tls-server-name'] as const;
export const credentialFlags = [...tlsFlags, 'token-file'] as const;

/** Settings that secure a connection and identify the caller, under the names of their flags. */
export type Credentials = { readonly [Name in (typeof credentialFlags)[number]]?: string | undefined };

/** The flags that name a cluster. */
export interface ClusterName {
  readonly context?: string | undefined;
  readonly endpoints?: readonly string[] | undefined;
  readonly kind?: string | undefined;
  /** The endpoints are known to be one cluster, so credentials for one of them apply to all. */
  readonly isOneCluster?: boolean;
}

/** Values of the connection flags, as they were typed. */
export interface ConnectionFlags extends ClusterName, Credentials {
  readonly timeout: number;
  readonly 'dial-timeout': number;
  readonly 'no-discover': boolean;
  readonly insecure: boolean;
  /** Use a client certificate whatever its dates, for a command that reports them. */
  readonly ignoresDates?: boolean;
}

/** The cluster of a command. Endpoints and credentials are chosen together, so no token reaches another cluster. */
export interface ChosenCluster {
  readonly endpoints: readonly string[];
  /** The endpoints with their schemes, if they were given with one. */
  readonly urls: readonly string[];
  /** The source of the endpoints: `--endpoints`, a variable, `context NAME` or `the default of TOOL`. */
  readonly source: string;
  /** Whether the endpoint is the default of a product's tool. */
  readonly isDefault?: boolean;
  /** Set if nothing has named a cluster, and this one was found on this machine. */
  readonly found?: HostedCluster;
  /** The name of its kind. Undefined if the endpoints must be asked. */
  readonly kind: string | undefined;
  readonly context: Context | undefined;
  /** With those of `RAFTCTL_*`. */
  readonly credentials: Credentials;
  /** Only those of the flags and the context. */
  readonly given: Credentials;
  /** Set if shared variables, or a context of their product, have named the endpoints. Without a password, the user is asked. */
  readonly secrets?: Pick<Target, 'token' | 'skipVerify'> & {
    readonly login: { readonly name: string; readonly password: string | undefined } | undefined;
  };
  /** Whether a flag or a variable asks for TLS. That overrides `tls: off` in the context. */
  readonly asksForTls: boolean;
  /** Credential variables that are ignored because they may belong to another cluster. */
  readonly unused: readonly string[];
  /** Only the credentials of the context count, and not even a token that a product's tool has saved. */
  readonly isIsolated?: true;
}

/** A named cluster in the configuration file. */
export interface Context extends Site {
  readonly name: string;
  /** Undefined if the endpoints must be asked. */
  readonly kind?: string | undefined;
  readonly endpoints: readonly string[];
  /** The only cluster that this context may talk to. */
  readonly clusterId: string | undefined;
  readonly tls: ContextTls;
  readonly tokenFile: string | undefined;
  /** For the login of etcd, or HTTP basic authentication. */
  readonly user?: string | undefined;
  readonly passwordFile?: string | undefined;
  readonly region?: string | undefined;
  /** Membership changes need a reason. */
  readonly protected: boolean;
  /** The file in the working directory chose this context, possibly without the user's knowledge. */
  readonly isChosenByFolder?: true;
}

interface ContextTls {
  readonly mode: 'auto' | 'required' | 'off';
  readonly ca?: string;
  /** Counts only without `ca`. */
  readonly caFolder?: string;
  readonly cert?: string;
  readonly key?: string;
  readonly serverName?: string;
  readonly skipVerify?: boolean;
}

export function addressesOf(urls: readonly string[]): string[] {
  return [...new Set(urls.map(normalizeAddress))];
}

export function hasTlsSettings(credentials: Credentials): boolean {
  return tlsFlags.some((name) => credentials[name] !== undefined);
}

/** Takes each value from the first source that has it. Certificate, key and token all come from the same source. */
export function firstOf(sources: readonly Credentials[]): Credentials {
  const caller = sources.find((source) => source.cert ?? source.key ?? source['token-file']);
  const first = (name: 'cacert' | 'tls-server-name') => sources.find((source) => source[name] !== undefined)?.[name];
  return {
    cacert: first('cacert'),
    'tls-server-name': first('tls-server-name'),
    cert: caller?.cert,
    key: caller?.key,
    'token-file': caller?.['token-file'],
  };
}

/** The entry for a command in a table of commands and topics. */
export function hintFor(command: string, hints: Readonly<Record<string, string>>): string | undefined {
  return Object.entries(hints).find(([name]) => `${command} `.startsWith(`${name} `))?.[1];
}
