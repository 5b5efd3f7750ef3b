import { createRequire } from 'node:module';
import { formatAddress, isDialable, isLoopback, isUnspecified, parseAddress } from '../base/address.js';
import { RaftctlError } from '../base/errors.js';
import { etcdRoles } from '../base/permissions.js';
import { nameOrDefault } from '../base/words.js';
import { defaultNodeConfig, type NodeConfig, PROPOSAL_BYTES_LIMIT } from '../node/options.js';
import { checkName } from '../server/calls/request-checks.js';
import type { UnknownMachine } from '../state-machine/machine-interface.js';

/** Log levels, the most verbose first. */
export const logLevels = ['debug', 'info', 'warn', 'error'] as const;
/** Lines below this level are not written. */
export type LogLevel = (typeof logLevels)[number];

/** Paths of a node's PEM files. */
export interface TlsFiles {
  readonly cert: string;
  readonly key: string;
  readonly ca: string;
}

/** The settings of a node process. */
export interface DaemonOptions {
  readonly id: number;
  readonly dataDir: string;
  /** HOST:PORT; port 0 picks a free port. */
  readonly listen: string;
  /** With port 0, the node first tries the port of its last run, so that its peers still find it. */
  readonly keepsPort?: boolean | undefined;
  /** Founds a cluster of this node alone, unless the data directory belongs to a cluster already. */
  readonly bootstrap?: boolean | undefined;
  /** HOST:PORT that others dial. Default: `listen`. */
  readonly advertise?: string | undefined;
  /** Default: `n` and the id. */
  readonly name?: string | undefined;
  /** Nodes of a cluster to announce this one to. */
  readonly join?: readonly string[] | undefined;
  /** `kv`, `register`, the path of a module, or the machine itself. Default: `kv`. */
  readonly stateMachine?: string | UnknownMachine | undefined;
  /** HOST:PORT for Prometheus. Default: no metrics. */
  readonly metrics?: string | undefined;
  /** Default: plain text. */
  readonly tls?: TlsFiles | undefined;
  /** Path of the token file. With it, all clients must authenticate. Needs TLS except on loopback. */
  readonly clientTokens?: string | undefined;
  /** The role of client certificates that name no role, such as those made for etcd. Default: none. */
  readonly etcdRole?: 'viewer' | 'operator' | 'admin' | undefined;
  /** Accepts TLS 1.2 from clients, as well as TLS 1.3. */
  readonly allowTls12?: boolean | undefined;
  /** Interval for checking certificates and tokens for changes. Default: 10,000. */
  readonly credentialsPollMs?: number | undefined;
  /** Plain text is allowed beyond this machine. */
  readonly insecure?: boolean | undefined;
  readonly logLevel?: LogLevel | undefined;
  readonly logFormat?: 'human' | 'json' | undefined;
  /** File to which the events of the Raft core are appended, as NDJSON. */
  readonly trace?: string | undefined;
  /** Offers gRPC reflection. */
  readonly reflection?: boolean | undefined;
  /** Overrides of `defaultNodeConfig`. */
  readonly config?: { readonly [name in keyof NodeConfig]?: NodeConfig[name] | undefined } | undefined;
}

/** Validated options, with defaults. */
export interface CheckedOptions extends Omit<DaemonOptions, 'config'> {
  readonly name: string;
  readonly config: NodeConfig;
}

/**
 * Validates the options before anything is opened.
 * @throws RaftctlError E_USAGE, or E_TLS_REQUIRED if plain text would leave the machine
 */
export function checkOptions(options: DaemonOptions): CheckedOptions {
  if (!Number.isSafeInteger(options.id) || options.id < 1) throw usage(`--id ${options.id}: must be 1 or more`);
  if (options.dataDir === '') throw usage('--data-dir: must name a folder');
  const { host, port } = readAddress('--listen', options.listen);
  if (options.name !== undefined) checkName('--name', options.name);
  if (options.metrics !== undefined) readAddress('--metrics', options.metrics);
  if (options.metrics === options.listen && port !== 0) throw usage('--metrics and --listen need different ports');
  if (options.advertise !== undefined) checkDialled('--advertise', options.advertise);
  for (const seed of options.join ?? []) checkDialled('--join', seed);
  if (options.advertise === undefined && isUnspecified(host)) {
    const message = `--listen ${options.listen} means every address of this machine, which others cannot dial`;
    throw new RaftctlError('E_USAGE', message, { hint: 'say where others find this node: --advertise HOST:PORT' });
  }
  if (options.bootstrap && options.join?.length)
    throw usage('give bootstrap to the first node, and join to the others');
  checkPlaintext(options);
  checkTokens(options);
  checkEtcdRole(options);
  const given = Object.entries(options.config ?? {}).filter(([, value]) => value !== undefined);
  const config = checkConfig({ ...defaultNodeConfig, ...Object.fromEntries(given) });
  return { ...options, name: nameOrDefault(options.id, options.name), config };
}

function readAddress(flag: string, text: string) {
  const address = parseAddress(text);
  if (address !== undefined) return address;
  const port = /^:?(\d+)$/.exec(text)?.[1];
  const example = port === undefined ? '' : `, such as 127.0.0.1:${port}`;
  throw usage(`${flag} ${text}: must be HOST:PORT or [IPV6]:PORT${example}`);
}

function checkDialled(flag: string, text: string): void {
  readAddress(flag, text);
  if (!isDialable(text)) throw usage(`${flag} ${text}: others cannot dial this`);
}

/** Without TLS nothing leaves the machine unless the operator has said so. */
function checkPlaintext({ tls, insecure, listen, advertise, join, metrics }: DaemonOptions): void {
  if (tls !== undefined || insecure) return;
  const named = { '--listen': [listen], '--advertise': [advertise], '--join': join ?? [], '--metrics': [metrics] };
  for (const [flag, addresses] of Object.entries(named)) {
    for (const text of addresses) {
      if (text === undefined || isLoopback(readAddress(flag, text).host)) continue;
      throw new RaftctlError('E_TLS_REQUIRED', `${flag} ${text} is beyond this machine, and there is no TLS`, {
        hint: 'give --tls-cert, --tls-key and --tls-ca, or for a lab: --insecure',
      });
    }
  }
}

/** Without TLS any caller can pose as a node and bypass the tokens, so they would only look like protection. */
function checkTokens({ clientTokens, tls, listen, advertise }: DaemonOptions): void {
  if (clientTokens === undefined || tls !== undefined) return;
  const beyond = [listen, advertise].find((text) => text !== undefined && !isLoopback(readAddress('', text).host));
  if (beyond === undefined) return;
  throw new RaftctlError('E_TLS_REQUIRED', `--client-tokens does not protect ${beyond} without TLS`, {
    facts: ['everyone who reaches a node without TLS can speak as a node, and nodes ask each other for no token'],
    hint: 'give --tls-cert, --tls-key and --tls-ca, or leave --client-tokens out',
  });
}

function checkEtcdRole({ etcdRole, tls }: DaemonOptions): void {
  if (etcdRole === undefined) return;
  if (!etcdRoles.includes(etcdRole)) throw usage(`--etcd-role ${etcdRole}: must be one of ${etcdRoles.join(', ')}`);
  if (tls === undefined) throw usage('--etcd-role gives a role to certificates, so it needs TLS');
}

const mayBeZero = new Set(['historyMs', 'keepEntries', 'spaceReserveBytes', 'appendReserveBytes']);

function checkConfig(config: NodeConfig): NodeConfig {
  for (const [name, value] of Object.entries(config)) {
    if (!(name in defaultNodeConfig)) throw usage(`there is no setting ${name}`);
    if (value === undefined) continue;
    const least = mayBeZero.has(name) ? 0 : 1;
    if (!Number.isSafeInteger(value) || value < least) throw usage(`${name} ${value}: must be ${least} or more`);
  }
  if (config.electionTicks <= config.heartbeatTicks) {
    throw usage(
      `--election-ticks ${config.electionTicks}: must be more than --heartbeat-ticks ${config.heartbeatTicks}`,
    );
  }
  const { spaceReserveBytes, appendReserveBytes, proposalBytesMax, watchProgressMs } = config;
  if (watchProgressMs < 100 || watchProgressMs > 24 * 3_600_000) {
    throw usage(`--watch-progress-interval of ${watchProgressMs} ms: must be from 100ms to 24h`);
  }
  if (proposalBytesMax > PROPOSAL_BYTES_LIMIT) {
    throw usage(
      `--proposal-size-max of ${proposalBytesMax} bytes: must not be more than the ${PROPOSAL_BYTES_LIMIT} that nodes can send each other`,
    );
  }
  if (appendReserveBytes > spaceReserveBytes) {
    throw usage(
      `--append-reserve of ${appendReserveBytes} bytes: must not be more than --space-reserve, which is ${spaceReserveBytes}`,
    );
  }
  return config;
}

/** The address of a listener once its port is known. */
export function withPort(listen: string, port: number): string {
  return formatAddress({ host: readAddress('--listen', listen).host, port });
}

function usage(message: string): RaftctlError {
  return new RaftctlError('E_USAGE', message);
}

/** Version of this program, from its package. */
export function programVersion(): string {
  const { version } = createRequire(import.meta.url)('raftctl/package.json') as { version: string };
  return version;
}
