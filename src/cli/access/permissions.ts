import { RaftctlError } from '../../base/errors.js';
import type { Client } from '../../client/index.js';
import { closest } from '../command/errors.js';
import { renderTable, type TableOptions } from '../terminal/table.js';

/** One command in `data` of `auth can-i`. */
export interface VerbData {
  readonly verb: string;
  readonly allowed: boolean;
  /** The lowest role that may; null for a command that asks no node. */
  readonly needs: string | null;
}

/** `data` of `auth can-i`. */
export interface CanIData {
  readonly verbs: readonly VerbData[];
}

/** The commands that are meant: the one that is named, or all. @throws RaftctlError E_USAGE for neither, both, or no command */
export function verbsMeant(words: readonly string[], all: boolean): Verb[] {
  if ((words.length === 0) === all) return all ? allVerbs() : [findVerb(words.join(' '))];
  throw new RaftctlError('E_USAGE', 'name one command, or give --list', { hint: 'raftctl auth can-i --list' });
}

/** What a node says to each; it is asked only where a command asks one. */
export async function judgeVerbs(verbs: readonly Verb[], connect: () => Promise<Client>): Promise<CanIData> {
  const methods = new Set(verbs.flatMap(({ method }) => method ?? []));
  const answers = methods.size === 0 ? [] : await (await connect()).canI([...methods]);
  const byMethod = new Map(answers.map((answer) => [answer.method, answer]));
  return {
    verbs: verbs.map(({ verb, method }) => {
      if (method === undefined) return { verb, allowed: true, needs: null };
      const { allowed = false, needs = '' } = byMethod.get(method) ?? {};
      return { verb, allowed, needs };
    }),
  };
}

/** The error with which the command ends where the answer is no; undefined where it is yes. */
export function refusalOf({ verb, allowed, needs }: VerbData): RaftctlError | undefined {
  return allowed ? undefined : new RaftctlError('E_PERMISSION', `${verb} needs the role ${needs}`);
}

/** The answer for one command, in a line. */
export function answerText({ allowed, needs }: VerbData): string {
  if (needs === null) return 'yes: it asks no node';
  return `${allowed ? 'yes' : 'no'}: it needs ${needs}`;
}

/** The answers for all commands. */
export function permissionsText({ verbs }: CanIData, options: TableOptions): Promise<string> {
  const heads = ['VERB', 'NEEDS', 'ALLOWED'].map((head) => ({ head }));
  const rows = verbs.map(({ verb, needs, allowed }) => [verb, needs ?? '-', allowed ? 'yes' : 'no']);
  return renderTable(heads, rows, options);
}

/**
 * The method by which a node decides on each command: of those that it calls, the one that needs the most. Commands that ask no node at all
 * have none. A test holds the names against the commands that there are, and the methods against those of the nodes.
 */
export const verbMethods: Readonly<Record<string, string | undefined>> = {
  'audit list': 'HistoryService/ListEvents',
  'audit tail': 'HistoryService/WatchEvents',
  'auth can-i': 'AuthService/CanI',
  'auth token': undefined,
  'auth whoami': 'AuthService/WhoAmI',
  'bench compare': undefined,
  'bench run': 'KvService/Put',
  'certs create': undefined,
  'check disk': undefined,
  'check net': 'ClusterService/GetStatus',
  'check perf': 'KvService/Put',
  'cluster bootstrap': 'ClusterService/Bootstrap',
  'cluster health': 'ClusterService/GetStatus',
  'cluster history': 'HistoryService/ListEvents',
  'cluster verify': 'ClusterService/BeginStateHash',
  completion: undefined,
  doctor: 'ClusterService/GetStatus',
  help: undefined,
  'kv cas': 'KvService/CompareAndSet',
  'kv delete': 'KvService/Delete',
  'kv get': 'KvService/Get',
  'kv list': 'KvService/List',
  'kv put': 'KvService/Put',
  'leader show': 'ClusterService/GetStatus',
  'leader step-down': 'LeaderService/StepDown',
  'leader transfer': 'LeaderService/TransferLeader',
  'log list': 'LogService/ListEntries',
  'member add': 'MemberService/ChangeMembers',
  'member apply': 'MemberService/ChangeMembers',
  'member change': 'MemberService/ChangeMembers',
  'member change abort': 'MemberService/AbortChange',
  'member change leave': 'MemberService/LeaveJoint',
  'member change list': 'MemberService/ListChanges',
  'member change revert': 'MemberService/ChangeMembers',
  'member change status': 'MemberService/GetChange',
  'member change watch': 'MemberService/WatchChange',
  'member demote': 'MemberService/ChangeMembers',
  'member diff': 'MemberService/ListMembers',
  'member export': 'MemberService/ListMembers',
  'member list': 'MemberService/ListMembers',
  'member ok-to-add': 'MemberService/ChangeMembers',
  'member ok-to-remove': 'MemberService/ChangeMembers',
  'member plan': 'MemberService/ChangeMembers',
  'member promote': 'MemberService/ChangeMembers',
  'member remove': 'MemberService/ChangeMembers',
  'member replace': 'MemberService/ChangeMembers',
  'member show': 'MemberService/ListMembers',
  'member update': 'MemberService/UpdateMember',
  'node drain': 'NodeService/Drain',
  'node election pause': 'NodeService/SetElections',
  'node election resume': 'NodeService/SetElections',
  'node list': 'ClusterService/GetStatus',
  'node ok-to-stop': 'ClusterService/GetStatus',
  'node ready': 'ClusterService/GetStatus',
  'node reset': undefined,
  'node show': 'ClusterService/GetStatus',
  'node start': undefined,
  'node undrain': 'NodeService/Undrain',
  'node unfence': undefined,
  'offline compact': undefined,
  'offline copy': undefined,
  'offline entries': undefined,
  'offline fsck': undefined,
  'offline hash': undefined,
  'offline info': undefined,
  playground: undefined,
  progress: 'ClusterService/WatchStatus',
  propose: 'ProposalService/Propose',
  'recover apply': undefined,
  'recover collect': undefined,
  'recover plan': undefined,
  'recover verify': 'ClusterService/GetStatus',
  'register cas': 'RegisterService/CompareAndWrite',
  'register read': 'RegisterService/Read',
  'register write': 'RegisterService/Write',
  'snapshot decode': undefined,
  'snapshot diff': undefined,
  'snapshot inspect': undefined,
  'snapshot list': 'SnapshotService/ListSnapshots',
  'snapshot restore apply': undefined,
  'snapshot restore plan': undefined,
  'snapshot save': 'SnapshotService/SaveSnapshot',
  'snapshot trigger': 'SnapshotService/TriggerSnapshot',
  'snapshot verify': undefined,
  status: 'ClusterService/WatchStatus',
  top: 'ClusterService/WatchStatus',
  version: undefined,
  wait: 'ClusterService/WatchStatus',
  watch: 'HistoryService/WatchEvents',
  'what-if': 'ClusterService/GetStatus',
};

/** A command, and the method by which a node decides on it. */
export interface Verb {
  readonly verb: string;
  /** As `raftctl.v1.KvService/Get`; undefined where no node is asked. */
  readonly method: string | undefined;
}

/** All commands. */
export function allVerbs(): Verb[] {
  return Object.entries(verbMethods).map(([verb, method]) => ({ verb, method: inFull(method) }));
}

/** @throws RaftctlError E_USAGE for what is no command */
export function findVerb(verb: string): Verb {
  if (Object.hasOwn(verbMethods, verb)) return { verb, method: inFull(verbMethods[verb]) };
  const near = closest(verb, Object.keys(verbMethods));
  throw new RaftctlError('E_USAGE', `there is no command "${verb}"`, {
    hint: near === undefined ? 'raftctl auth can-i --list' : `did you mean "${near}"?`,
  });
}

function inFull(method: string | undefined): string | undefined {
  return method === undefined ? undefined : `raftctl.v1.${method}`;
}
