import { usageError } from '../../base/errors.js';
import type { Client } from '../../client/index.js';
import { closest } from './errors.js';

interface Verb {
  readonly verb: string;
  /** Such as `raftctl.v1.KvService/Get`; undefined if the command asks no node. */
  readonly method: string | undefined;
}

/** Asks a node whether the caller may run these commands. `needs` is the lowest role that may. */
export async function checkVerbs(verbs: readonly Verb[], connect: () => Promise<Client>) {
  const methods = new Set(verbs.flatMap(({ method }) => method ?? []));
  const answers = methods.size === 0 ? [] : await (await connect()).canI([...methods]);
  return verbs.map(({ verb, method }) => {
    if (method === undefined) return { verb, allowed: true, needs: null };
    const { allowed = false, needs = '' } = answers.find((answer) => answer.method === method) ?? {};
    return { verb, allowed, needs };
  });
}

/** The most privileged method that each command calls. A test checks that the table is complete. */
export const verbMethods: Readonly<Record<string, string | undefined>> = {
  'audit list': 'HistoryService/ListEvents',
  'audit tail': 'HistoryService/WatchEvents',
  'auth can-i': 'AuthService/CanI',
  'auth token': undefined,
  'auth whoami': 'AuthService/WhoAmI',
  'bench compare': undefined,
  'bench run': 'KvService/Put',
  'certs check': 'ClusterService/GetStatus',
  'certs create': undefined,
  'certs renew': undefined,
  'check disk': undefined,
  'check net': 'ClusterService/GetStatus',
  'check perf': 'KvService/Put',
  'cluster bootstrap': 'ClusterService/Bootstrap',
  'cluster health': 'ClusterService/GetStatus',
  'cluster maintain': 'ClusterService/GetStatus',
  'cluster restart': 'LeaderService/TransferLeader',
  'cluster verify': 'ClusterService/BeginStateHash',
  completion: undefined,
  'context add': undefined,
  'context list': undefined,
  'context remove': undefined,
  'context use': undefined,
  doctor: 'ClusterService/GetStatus',
  help: undefined,
  history: 'HistoryService/ListEvents',
  'kv cas': 'KvService/CompareAndSet',
  'kv delete': 'KvService/Delete',
  'kv get': 'KvService/Get',
  'kv list': 'KvService/List',
  'kv put': 'KvService/Put',
  'kv txn': 'KvService/Transact',
  'kv usage': 'etcdserverpb.KV/Range',
  'kv watch': 'etcdserverpb.Watch/Watch',
  'leader show': 'ClusterService/GetStatus',
  'leader prefer': 'LeaderService/PreferZone',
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
  'member plan': 'MemberService/PlanChange',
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
  'recover plan': 'ClusterService/GetStatus',
  'recover verify': 'ClusterService/GetStatus',
  'register cas': 'RegisterService/CompareAndWrite',
  'register read': 'RegisterService/Read',
  'register write': 'RegisterService/Write',
  'snapshot decode': undefined,
  'snapshot diff': undefined,
  'snapshot drill': undefined,
  'snapshot export': undefined,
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

/** All commands. */
export function allVerbs(): Verb[] {
  return Object.entries(verbMethods).map(([verb, method]) => ({
    verb,
    method: method === undefined || method.includes('.') ? method : `raftctl.v1.${method}`,
  }));
}

/** @throws RaftctlError E_USAGE for an unknown command */
export function findVerb(verb: string): Verb {
  const found = allVerbs().find((known) => known.verb === verb);
  if (found !== undefined) return found;
  const near = closest(verb, Object.keys(verbMethods));
  const hint = near === undefined ? 'raftctl auth can-i --list' : `did you mean "${near}"?`;
  throw usageError(`there is no command "${verb}"`, hint);
}
