/** Facts that decide whether a node may take part in a cluster: format, features, data directory, lost entries. */

/**
 * The format of log, state, data directory and snapshots. Nodes of different formats refuse each other. Raise it if a
 * file's layout changes, or if an existing kind of entry gets another effect (test/node/golden-log.test.ts).
 */
export const DATA_FORMAT = 5;

/** The oldest format of data directories and snapshots that this version opens. */
export const DATA_FORMAT_MIN = 1;

/** Incarnation of a cluster that was never recovered or restored. */
export const FIRST_INCARNATION = 1;

/** The log index of a bootstrap, at which the first members are added. */
export const BOOTSTRAP_INDEX = 1;

/** For example `data format 4`. Nodes before format 4 do not report theirs. */
export function describeFormat(format: number | undefined): string {
  return `data format ${format ?? '3 or older'}`;
}

/** The reason why two nodes refuse each other; undefined if their formats are equal. */
export function formatMismatch(
  node: string,
  format: number | undefined,
  other: string,
  otherFormat: number | undefined,
): string | undefined {
  if (format === otherFormat) return undefined;
  return `${node} has ${describeFormat(format)}, but ${other} has ${describeFormat(otherFormat)}`;
}

/** The remedy for different formats. */
export const sameReleaseHint = 'run the same release on all nodes; see docs/upgrade.md';

/**
 * Extensions of the log format, which nodes announce in `NodeAbilities`. Replicas must apply every entry identically.
 * For a new kind of entry or a new replicated field, add a feature here. The leader may then write it only if the link
 * to every member shows that feature. The first seven need no such check, because every release has them. They stay in
 * the list, because a leader refuses a new node that lacks a feature of the cluster.
 */
export const features = [
  /** `ControlCommand` entries: membership changes and history. */
  'control-entries',
  /** Promotion policies, rounds and spares in change records, and the entry that promotes. */
  'promotion-policies',
  /** The list of voters in election events. */
  'election-votes',
  /** Several proposals in one entry, and their session records. */
  'command-batches',
  /** The store's revision serves as the version of a written value. */
  'revisions',
  /** A member may temporarily have the address of another member after a move. */
  'taken-addresses',
  /** The entry that keeps a removed voter from returning. */
  'forgotten-instances',
  /** A change record says which change it reverts. */
  'revert-marks',
  /** The kind of entry whose commands may cover `KV_COMMAND_KEYS_MAX` keys. */
  'large-commands',
  /** The entry that moves the revisions on after a restore or a recovery. */
  'revision-jumps',
] as const;

export type Feature = (typeof features)[number];

/** Messages show only the start of an instance id. */
const shownCharacters = 8;

/** An instance id identifies a data directory. It has 32 hex digits. */
export function isInstance(text: string): boolean {
  return /^[0-9a-f]{32}$/.test(text);
}

/** Whether a node has the id of one of the members, but another data directory. Such a node is not that member. */
export function isNamesake(node: NodeIdentity, members: readonly NodeIdentity[]): boolean {
  const known = members.find(({ id }) => id === node.id)?.instance;
  return !!known && !!node.instance && known !== node.instance;
}

/** Why the node at an address is not member `id`. */
export function namesakeText(id: number, address: string, cause = 'has another data directory'): string {
  return `the node at ${address} has the id of member ${id}, but ${cause}`;
}

interface NodeIdentity {
  readonly id: number;
  readonly instance?: string | undefined;
}

/** The id of the check for a removed voter that returns with another data directory. */
export const ID_REUSE = 'id-reuse';

/** The reason for refusing a node whose data directory is not the `known` one. */
export function otherInstance(id: number, instance: string | undefined, known: string): string {
  const [now, before] = [instance ?? 'unknown', known].map((text) => text.slice(0, shownCharacters));
  return `${otherInstanceClaim(id)} (${now}, not ${before}). Was it wiped? Remove it and add it under a new id`;
}

const otherInstanceClaim = (id: number) => `node ${id} has another data directory`;

/** The error of a link that one of its ends has refused. */
export function linkRefusal(reason: string): string {
  return `refused: ${reason}`;
}

/**
 * Classifies the error of a link; undefined if it is not a refusal. Peers of other releases send only text, so the
 * words that this function matches are part of the protocol. Both ends get the same text, whichever is at fault.
 * @param link `id` is the peer's
 */
export function refusalOf(link: { id: number; error: string }): 'peer-wiped' | 'other-format' | 'other' | undefined {
  if (!link.error.startsWith(linkRefusal(''))) return undefined;
  if (link.error.includes(otherInstanceClaim(link.id))) return 'peer-wiped';
  return link.error.includes('has data format') ? 'other-format' : 'other';
}

/** Log entries that were acknowledged or committed, and are now missing. */
export interface LostEntries {
  readonly first: number;
  readonly last: number;
  /** The node still has them: the other nodes have lost them, and have committed others in their place. */
  readonly byOthers: boolean;
}

/** For example `n3 has lost entries 7 to 13`. @param node name of the node that noticed the loss */
export function describeLoss(node: string, { first, last, byOthers }: LostEntries): string {
  const entries = first === last ? `entry ${first}` : `entries ${first} to ${last}`;
  return byOthers ? `only ${node} has ${entries}, which the cluster has lost` : `${node} has lost ${entries}`;
}

/** The remedy for a loss in a few words. The node may have the last copy of the entries. */
export function lossRemedy({ byOthers }: LostEntries): string {
  return byOthers ? 'copy its data directory, then replace it' : 'replace it';
}

/** The commands of `lossRemedy`, in order. */
export function lossCommands(id: number, { byOthers }: LostEntries): string[] {
  return [
    ...(byOthers ? ['stop it, and there: raftctl offline copy --data-dir DIR --out COPY'] : []),
    replaceCommand(id),
  ];
}

/** `lossCommands` in one line. */
export function lossHint(id: number, lost: LostEntries): string {
  return lossCommands(id, lost).join('; then ');
}

/** The last words of the error for a new node without an address. Clients match them, so they are part of the protocol. */
export const noKnownAddress = 'no known address';

/** The command that replaces a member that must not continue. */
export function replaceCommand(id: number, address = 'HOST:PORT'): string {
  return `raftctl member replace ${id} --with ${address}`;
}

/** The hint for voters that an interrupted bootstrap has missed. */
export const repeatBootstrapHint = 'repeat the bootstrap with the same arguments: it finishes what is missing';

/** Describes a fresh node that has found its cluster at this address. */
export function foundClusterText(id: number, address: string): string {
  return `node ${id} is a new or wiped node of the cluster at ${address}`;
}

/** The hint for such a node. */
export function foundClusterHint(address: string): string {
  return `raftctl doctor --endpoints ${address}`;
}

/** The error of a link begins with this if TLS has failed. */
export const notSecured = 'not secured';
