import type { Interfaces } from '@oclif/core';
import * as Args from '@oclif/core/args';
import * as Flags from '@oclif/core/flags';
import { normalizeAddress } from '../../base/address.js';
import {
  durationUnits,
  type NumberRange,
  parseDuration,
  parseSize,
  parseWholeNumber,
  sizeUnits,
} from '../../base/amounts.js';
import { usageError } from '../../base/errors.js';
import { clusterVariables } from '../../clusters/access/variables.js';
import { kinds } from '../../clusters/choosing/kinds.js';
import { resolveNode } from '../../input/member-names.js';
import {
  type AmountRange,
  parseAddressList,
  parseEndpointList,
  parseMember,
  parseMemberGroups,
  parseMemberSet,
  parseRequestId,
  parseShare,
  parseWithin,
  parseZone,
  parseZonedAddress,
  type ZonedAddress,
} from '../../input/values.js';
import { colorChoices } from '../../output/style.js';

/** The options by which a flag or an argument declares its values. One that has oclif's `options` needs neither. */
export type Completable = {
  /**
   * A source of values, or the words themselves. A word that ends with `=` is only the start of a value, and `{member}`
   * in a word stands for any member. `subjects` are the commands and the topics of the help.
   */
  readonly completes?: 'members' | 'contexts' | 'commands' | 'subjects' | Risks | Paths | readonly string[] | undefined;
  /** The characters between the items, if the value is a list. The default is oclif's `delimiter`. */
  readonly separators?: string | undefined;
};

/** The cluster is asked for the risks of a member change. If it is silent, completion offers `risks`. */
type Risks = { readonly risks: readonly string[] };

/** The shell completes these by itself. */
export type Paths = 'files' | 'folders';

/** Defines a type of flag by its placeholder in the help, its parser, and the values that the shell completes. */
export function flagType<Value>(helpValue: string, parse: (text: string) => Value, values: Completable = {}) {
  // The cast is needed because TypeScript cannot resolve oclif's conditional result type for a type parameter.
  return Flags.custom<Value, Completable>({ helpValue, parse: async (text) => parse(text) as never, ...values });
}

/** Defines a type of argument by the values that the shell completes, and its check. */
function argType(values: Completable, parse: (text: string) => string = String) {
  return Args.custom<string, Completable>({ parse: async (text) => parse(text), ...values });
}

/** A type of flag with units and an optional range. The help shows the default in the largest unit that fits. */
function amountType(helpValue: string, parse: (text: string) => number, units: typeof sizeUnits) {
  return Flags.custom<number, { range?: AmountRange }>({
    helpValue,
    parse: async (text, _context, { range }) => (range === undefined ? parse(text) : parseWithin(text, parse, range)),
    defaultHelp: async ({ options: { default: amount } }) => {
      const [unit, factor] = Object.entries(units).findLast(([, size]) => Number(amount) % size === 0) ?? [];
      return factor === undefined ? undefined : `${Number(amount) / factor}${unit}`;
    },
  });
}

/** Puts flags under one heading in the help. */
export function inGroup<All extends Interfaces.FlagInput>(helpGroup: string, flags: All): All {
  return Object.fromEntries(Object.entries(flags).map(([name, flag]) => [name, { ...flag, helpGroup }])) as All;
}

/** The id of a node that has no cluster to ask: a number, or its default name. */
export const idFlag = flagType('ID', (text) => resolveNode(text, { members: [] }));
/** Members stay text until the command resolves them against its cluster: see `node-names.ts`. */
export const memberArg = argType({ completes: 'members' }, parseMember);
export const memberFlag = flagType('ID', parseMember, { completes: 'members' });
export const memberSetFlag = flagType('ID,…|none', parseMemberSet, { completes: 'members', separators: ',' });
export const memberGroupsFlag = flagType('IDS/IDS', parseMemberGroups, { completes: 'members', separators: ',/' });
export const addressFlag = flagType('HOST:PORT', normalizeAddress);
export const addressListFlag = flagType('HOST:PORT,…', parseAddressList);
export const requestIdFlag = flagType('ID', parseRequestId);
export const shareFlag = flagType('PERCENT', parseShare);
/** A file that is written, or read several times. */
export const fileFlag = flagType('FILE', parseFile, { completes: 'files' });
/** A file that is read once, or `-` for standard input. */
export const inputFlag = flagType('FILE|-', String, { completes: 'files' });
export const dirFlag = flagType('DIR', String, { completes: 'folders' });
/** For each command that reads a snapshot. The base command passes it on to the readers. */
export const identityFlags = {
  identity: fileFlag({ description: 'private key of age, for an encrypted snapshot', env: 'RAFTCTL_IDENTITY' }),
};
export const contextArg = argType({ completes: 'contexts' });
export const fileArg = argType({ completes: 'files' });
/** Any text, with its own `completes`. */
export const wordArg = argType({});
export const nameFlag = flagType('NAME', String);
export const zoneFlag = flagType('ZONE', parseZone);
/** The value is in milliseconds. */
export const durationFlag = amountType('DURATION', parseDuration, durationUnits);
/** The value is in bytes. */
export const sizeFlag = amountType('SIZE', parseSize, sizeUnits);

function parseFile(path: string): string {
  if (path !== '-') return path;
  throw usageError('this must be a file, and not standard input or output', 'for a file called -, write ./-');
}

/** An integer. `min` defaults to 0. */
export const numberFlag = Flags.custom<number, Partial<NumberRange>>({
  helpValue: 'N',
  parse: async (text, _context, { min = 0, max }) => parseWholeNumber(text, { min, max }),
});

/** `ID=HOST:PORT[@ZONE]`; may be repeated. */
export const zonedAddressFlag = Flags.custom<ZonedAddress>({
  helpValue: 'ID=HOST:PORT',
  multiple: true,
  multipleNonGreedy: true,
  parse: async (text) => parseZonedAddress(text),
});

/** Comma-separated ids of risks; may be repeated. */
export const riskFlag = Flags.custom<string, Completable>({
  helpValue: 'RISK',
  multiple: true,
  multipleNonGreedy: true,
  delimiter: ',',
});

export const outputFormats = ['table', 'wide', 'json', 'yaml', 'ndjson', 'name', 'quiet'] as const;

/** A value of `--output`. */
export type OutputFormat = (typeof outputFormats)[number];

/** Default for `--output`. `documents.ts` reads it, because `--json` and `-q` override it. */
export const outputVariable = 'RAFTCTL_OUTPUT';

/** Flags of every command. */
export const outputFlags = inGroup('OUTPUT', {
  output: Flags.option({ options: outputFormats })({
    char: 'o',
    description: 'table, wide, json, yaml, ndjson, name or quiet',
    helpValue: 'FORMAT',
    env: outputVariable,
  }),
  json: Flags.boolean({ description: 'the same as -o json' }),
  quiet: Flags.boolean({ char: 'q', description: 'print only the value or the ids' }),
  verbose: Flags.boolean({ char: 'v', description: 'log endpoints and retries on stderr' }),
  'no-headers': Flags.boolean({ description: 'omit the column headers' }),
  color: Flags.option({ options: colorChoices })({
    description: 'use colour: auto, always or never',
    helpValue: 'WHEN',
    default: 'auto',
  }),
  'no-color': Flags.boolean({ description: 'the same as --color never' }),
});

/** Flags of every command that talks to a cluster. */
export const connectionFlags = inGroup('CONNECTION', {
  endpoints: flagType(
    'HOST:PORT,…',
    parseEndpointList,
  )({
    char: 'e',
    description: 'addresses of the cluster; one live node is enough',
    env: clusterVariables.endpoints,
  }),
  context: nameFlag({
    description: 'cluster from the configuration file',
    env: clusterVariables.context,
    completes: 'contexts',
  }),
  kind: Flags.option({ options: kinds.map(({ name }) => name) })({
    description: 'product of the cluster, such as nomad',
    helpValue: 'KIND',
  }),
  node: memberFlag({ description: 'ask only this node, even if it is not the leader' }),
  timeout: durationFlag({ description: 'timeout for each request', default: 10_000, env: 'RAFTCTL_TIMEOUT' }),
  'dial-timeout': durationFlag({ description: 'timeout for one address', default: 2000, env: 'RAFTCTL_DIAL_TIMEOUT' }),
  'no-discover': Flags.boolean({ description: 'use only the given endpoints' }),
  cacert: fileFlag({ description: 'CA that signed the node certificates', env: clusterVariables.cacert }),
  cert: fileFlag({ description: 'client certificate', env: clusterVariables.cert, dependsOn: ['key'] }),
  key: fileFlag({ description: 'private key of --cert', env: clusterVariables.key, dependsOn: ['cert'] }),
  'tls-server-name': nameFlag({ description: 'name in node certificates', env: clusterVariables['tls-server-name'] }),
  'token-file': inputFlag({ description: 'client token, instead of --cert', env: clusterVariables['token-file'] }),
  insecure: Flags.boolean({ description: 'use plain text, also outside this machine' }),
});

const { node: _, ...otherConnectionFlags } = connectionFlags;

/** The common flags without `--node`, for commands that choose the nodes themselves. */
export const wholeClusterFlags = { ...outputFlags, ...otherConnectionFlags };

const sortKeys = ['leader-last', 'lag', 'zone'];
export const sortFlag = flagType(
  'FIELD',
  String,
)({ description: `a JSON field, or ${sortKeys.join(', ')}`, completes: sortKeys });
export const dataDirFlag = dirFlag({ description: 'data directory of the node', required: true });
export const backupDirFlag = dirFlag({ description: 'folder for the backup [default: the parent of --data-dir]' });
export const confirmFlag = nameFlag({ description: 'name of the cluster, to skip the prompt' });
export const overwriteFlag = Flags.boolean({ description: 'replace an existing file', default: false });
export const reasonFlag = Flags.string({ description: 'reason, for the audit log', helpValue: 'TEXT', default: '' });

export const proposalIdFlag = requestIdFlag({
  description: 'idempotency key, 1 to 64 bytes: the same command with the same id is not applied twice',
});

export const consistencyFlag = Flags.option({ options: ['quorum', 'leader', 'local'] as const })({
  description:
    'confirm the read with a quorum, trust the leader’s lease, or read the nearest node’s possibly stale data',
  default: 'quorum',
});
