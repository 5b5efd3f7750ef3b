import { addonError } from '../../base/addon-error.js';
import { RaftctlError, usageError } from '../../base/errors.js';
import { type Logger, silentLogger } from '../../base/logger.js';
import type { TlsFiles } from '../../daemon/index.js';
import type { NodeConfig } from '../../node/options.js';
import { codecOf } from '../../state-machine/index.js';
import type { StateMachine, UnknownMachine } from '../../state-machine/machine-interface.js';
import { type EmbeddedNode, type Messages, RunningNode } from './embedded-node.js';
import { type KvCommand, type KvPair, type KvQuery, type KvResult, kvMessages } from './kv-messages.js';

/** The settings of a node. They have the meaning and the defaults of the flags of `raftctl node start`. */
export interface NodeOptions {
  /** The permanent id of the node, 1 or more. */
  readonly id: number;
  /** Created if it is missing. */
  readonly dataDir: string;
  /** HOST:PORT for peers and clients. Port 0 takes a free port, and after a restart the same one if it is free. */
  readonly listen: string;
  /** HOST:PORT that others dial. Default: `listen`. */
  readonly advertise?: string | undefined;
  /** Default: `n` and the id. */
  readonly name?: string | undefined;
  /** Founds a cluster of this node alone, unless the data directory belongs to a cluster already. */
  readonly bootstrap?: boolean | undefined;
  /** HOST:PORT of members. The node announces itself there, and an admin adds it: `raftctl member add`. */
  readonly join?: readonly string[] | undefined;
  /** Required for addresses beyond this machine. The files are read again when they change. */
  readonly tls?: TlsFiles | undefined;
  /** Path of the file with the tokens of clients. */
  readonly clientTokens?: string | undefined;
  /** The role of client certificates that name no role, such as those made for etcd. Default: none. */
  readonly etcdRole?: 'viewer' | 'operator' | 'admin' | undefined;
  /** Accepts TLS 1.2 from clients, as well as TLS 1.3. */
  readonly allowTls12?: boolean | undefined;
  /** Allows plain text beyond this machine, for a lab. */
  readonly insecure?: boolean | undefined;
  /** HOST:PORT for `/metrics`, `/livez` and `/readyz`. Default: none. */
  readonly metrics?: string | undefined;
  /** Offers gRPC reflection. */
  readonly reflection?: boolean | undefined;
  /** Timeouts and limits. */
  readonly config?: Partial<NodeConfig> | undefined;
  /** Receives the node's log; `console` works. Default: no output. */
  readonly logger?: Logger | undefined;
}

/**
 * Starts a node, and resolves when it listens. It may have no leader yet.
 * @throws RaftctlError E_USAGE, E_TLS, E_TLS_REQUIRED, E_ADDRESS_IN_USE, E_DATA_DIR_LOCKED, E_IDENTITY, E_CORRUPT.
 * Nothing stays open then.
 */
export function startNode<Command = Uint8Array, Result = Uint8Array, Query = void, Answer = Uint8Array>(
  options: NodeOptions & { readonly stateMachine: StateMachine<Command, Result, Query, Answer> },
): Promise<EmbeddedNode<Command, Result, Query, Answer>>;
/** Starts a node with the key-value store of `raftctl kv`. */
export function startNode(
  options: NodeOptions & { readonly stateMachine?: 'kv' | undefined },
): Promise<EmbeddedNode<KvCommand, KvResult, KvQuery, { pairs: KvPair[]; more: boolean }>>;
export async function startNode(
  options: NodeOptions & { readonly stateMachine?: UnknownMachine | 'kv' | undefined },
): Promise<EmbeddedNode<unknown, unknown, unknown, unknown>> {
  checkTypes(options);
  const { logger = silentLogger, stateMachine = 'kv', ...settings } = options;
  // A module for `--state-machine` may import this package. It must not load LMDB a second time.
  const { startDaemon } = await import('../../daemon/daemon.js').catch((thrown: unknown) => {
    throw addonError(thrown) ?? thrown;
  });
  const daemon = await startDaemon({ ...settings, stateMachine, keepsPort: true }, logger).catch((thrown: unknown) => {
    throw thrown instanceof RaftctlError ? withOptionNames(thrown) : thrown;
  });
  return new RunningNode(options.id, daemon, stateMachine === 'kv' ? kvMessages : messagesOf(stateMachine));
}

function messagesOf(machine: UnknownMachine): Messages {
  const { encode, decode } = codecOf(machine);
  return { encodeCommand: encode, decodeResult: decode, encodeQuery: encode, decodeAnswer: decode };
}

type Rule = readonly [expected: string, isMet: (value: unknown) => boolean];

const ofType = (type: string): Rule => [`a ${type}`, (value) => typeof value === type];
const isObject = (value: unknown) => typeof value === 'object' && value !== null;
const objectWith = (type: string, fields: readonly string[]): Rule => [
  `an object with the ${type}s ${fields.join(', ')}`,
  (value) => fields.every((field) => typeof Object(value)[field] === type),
];

const rules: Record<keyof NodeOptions | 'stateMachine', Rule> = {
  id: ofType('number'),
  dataDir: ofType('string'),
  listen: ofType('string'),
  advertise: ofType('string'),
  name: ofType('string'),
  bootstrap: ofType('boolean'),
  join: ['an array of addresses', Array.isArray],
  tls: objectWith('string', ['cert', 'key', 'ca']),
  clientTokens: ofType('string'),
  etcdRole: ofType('string'),
  allowTls12: ofType('boolean'),
  insecure: ofType('boolean'),
  metrics: ofType('string'),
  reflection: ofType('boolean'),
  config: ['an object', isObject],
  logger: objectWith('function', ['debug', 'info', 'warn', 'error']),
  stateMachine: ["an object, or 'kv'", (value) => value === 'kv' || isObject(value)],
};

/** Does for JavaScript what the parser of flags does for the command. The daemon checks the values. */
function checkTypes(options: NodeOptions): void {
  const given: Record<string, unknown> = { ...options };
  const unknown = Object.keys(given).find((name) => !Object.hasOwn(rules, name));
  if (unknown !== undefined) throw usageError(`there is no option ${unknown}`, `use ${Object.keys(rules).join(', ')}`);
  for (const [name, [expected, isMet]] of Object.entries(rules)) {
    if (given[name] === undefined && !['id', 'dataDir', 'listen'].includes(name)) continue;
    if (!isMet(given[name])) throw usageError(`${name}: must be ${expected}`);
  }
  // An error about a missing file would quote the private key.
  if (options.tls?.key.includes('-----BEGIN'))
    throw usageError('tls: must have the paths of files, not their contents');
}

/** The daemon's errors name flags. This replaces them with the options, except in a command to type. */
function withOptionNames(error: RaftctlError): RaftctlError {
  const optionOf = (flag: string) => {
    const name = flag.slice(2).replace(/-(.)/g, (_, letter: string) => letter.toUpperCase());
    return Object.hasOwn(rules, name) ? name : flag.replace(/^-+tls-/, 'tls.');
  };
  const renamed = (text: string) => (text.includes('raftctl ') ? text : text.replace(/(?<!\S)--[a-z-]+/g, optionOf));
  const hint = error.hint && renamed(error.hint);
  return new RaftctlError(error.code, renamed(error.message), { ...error, cause: error.cause, hint });
}
