/** Client roles. Each includes the ones before it. `breakglass` is for emergencies: review every use. */
export const clientRoles = ['viewer', 'operator', 'admin', 'breakglass'] as const;
export type ClientRole = (typeof clientRoles)[number];

/** The roles that `--etcd-role` can give to certificates that name no role. */
export const etcdRoles = ['viewer', 'operator', 'admin'] as const;

/** The requirement of a method: none, any authenticated caller, a minimum role, or a node certificate. */
export type Permission = 'anyone' | 'known' | ClientRole | 'node';

/** The authenticated role of a caller; undefined if the caller is anonymous. */
export type CallerRole = ClientRole | 'node' | undefined;

export function isClientRole(text: string): text is ClientRole {
  return clientRoles.some((role) => role === text);
}

/**
 * The permission that each method requires. Unlisted methods are denied. A test compares the table with the protos.
 * Viewers read. Operators also write, move leadership and take snapshots. Admins also change the membership.
 */
export const permissions: Readonly<Record<string, Readonly<Record<string, Permission>>>> = {
  'raftctl.v1.ClusterService': {
    PrepareBootstrap: 'admin',
    Bootstrap: 'admin',
    GetStatus: 'viewer',
    WatchStatus: 'viewer',
    // Makes every node read its whole state.
    BeginStateHash: 'operator',
    GetStateHash: 'viewer',
  },
  'raftctl.v1.MemberService': {
    ListMembers: 'viewer',
    PlanChange: 'viewer',
    ChangeMembers: 'admin',
    LeaveJoint: 'admin',
    ListChanges: 'viewer',
    GetChange: 'viewer',
    WatchChange: 'viewer',
    AbortChange: 'admin',
    PromoteChange: 'admin',
    UpdateMember: 'admin',
    Announce: 'node',
    Introduce: 'admin',
  },
  'raftctl.v1.LeaderService': { TransferLeader: 'operator', StepDown: 'operator', PreferZone: 'operator' },
  'raftctl.v1.NodeService': {
    Drain: 'operator',
    Undrain: 'operator',
    SetElections: 'operator',
    // The log of a process names denied callers, and files of its machine.
    GetDiagnostics: 'operator',
  },
  'raftctl.v1.HistoryService': { ListEvents: 'viewer', WatchEvents: 'viewer', RecordAudit: 'node' },
  'raftctl.v1.LogService': { GetLogInfo: 'viewer', ListEntries: 'viewer' },
  // A snapshot contains all data of the cluster.
  'raftctl.v1.SnapshotService': { TriggerSnapshot: 'operator', SaveSnapshot: 'operator', ListSnapshots: 'viewer' },
  'raftctl.v1.ProposalService': { Propose: 'operator', ProposeStream: 'operator', Query: 'viewer', Forward: 'node' },
  'raftctl.v1.KvService': {
    Get: 'viewer',
    Put: 'operator',
    Delete: 'operator',
    CompareAndSet: 'operator',
    List: 'viewer',
    Transact: 'operator',
  },
  'raftctl.v1.RegisterService': { Read: 'viewer', Write: 'operator', CompareAndWrite: 'operator' },
  'raftctl.v1.LeaseClockService': { CheckLeases: 'node' },
  'raftctl.v1.AuthService': { WhoAmI: 'known', CanI: 'known', GetMemberIds: 'anyone' },
  'raftctl.v1.TransportService': { Connect: 'node', SendSnapshot: 'node' },
  'etcdserverpb.Auth': { Authenticate: 'anyone', AuthStatus: 'viewer', AuthDisable: 'admin' },
  'etcdserverpb.Cluster': {
    MemberList: 'viewer',
    MemberAdd: 'admin',
    MemberRemove: 'admin',
    MemberUpdate: 'admin',
    MemberPromote: 'admin',
  },
  'etcdserverpb.Maintenance': {
    Status: 'viewer',
    Alarm: 'viewer',
    Defragment: 'operator',
    Hash: 'operator',
    HashKV: 'operator',
    Snapshot: 'operator',
    MoveLeader: 'operator',
  },
  // A transaction that can write needs the role of Put. Its handler checks that.
  'etcdserverpb.KV': {
    Range: 'viewer',
    RangeStream: 'viewer',
    Put: 'operator',
    DeleteRange: 'operator',
    Txn: 'viewer',
    Compact: 'operator',
  },
  'etcdserverpb.Watch': { Watch: 'viewer' },
  'etcdserverpb.Lease': {
    LeaseGrant: 'operator',
    LeaseRevoke: 'operator',
    LeaseKeepAlive: 'operator',
    LeaseTimeToLive: 'viewer',
    LeaseLeases: 'viewer',
  },
  'v3lockpb.Lock': { Lock: 'operator', Unlock: 'operator' },
  'v3electionpb.Election': {
    Campaign: 'operator',
    Proclaim: 'operator',
    Leader: 'viewer',
    Observe: 'viewer',
    Resign: 'operator',
  },
  // Reveals only whether the node serves. Load balancers call it without credentials.
  'grpc.health.v1.Health': { Check: 'anyone', Watch: 'anyone', List: 'anyone' },
  'grpc.reflection.v1.ServerReflection': { ServerReflectionInfo: 'viewer' },
  'grpc.reflection.v1alpha.ServerReflection': { ServerReflectionInfo: 'viewer' },
};

const permissionsByPath: ReadonlyMap<string, Permission> = new Map(
  Object.entries(permissions).flatMap(([service, methods]) =>
    Object.entries(methods).map(([method, permission]) => [`/${service}/${method}`, permission] as const),
  ),
);

/** Looks a method up by its path, such as `/raftctl.v1.KvService/Get`. */
export function permissionOf(path: string): Permission | undefined {
  return permissionsByPath.get(path);
}

/** Whether a caller with this role may call a method that requires `permission`. */
export function isAllowed(role: CallerRole, permission: Permission | undefined): boolean {
  if (permission === undefined) return false;
  if (permission === 'anyone') return true;
  if (role === undefined) return false;
  if (permission === 'known') return true;
  if (role === 'node' || permission === 'node') return role === permission;
  return clientRoles.indexOf(role) >= clientRoles.indexOf(permission);
}

/** Metadata keys under which a client names its user and its command for the audit trail, in UTF-8. */
export const originKeys = { user: 'raftctl-user-bin', command: 'raftctl-command-bin' } as const;

/** Metadata key under which a client names the only cluster that may serve its call, in UTF-8. */
export const clusterIdKey = 'raftctl-cluster-bin';

/** Metadata key of a watch that should end as soon as its node has neither a leader nor a quorum. */
export const needsQuorumKey = 'raftctl-needs-quorum';

const unverifiedMark = ' (not verified)';
const claimCharactersMax = 64;

/**
 * Marks a name that no certificate or token proves; an empty name becomes `anybody`. A verified name has no spaces, so
 * the two cannot be confused. The claim loses its own spaces, so it cannot push the mark out of sight.
 */
export function unverifiedName(claim: string): string {
  const name = claim.endsWith(unverifiedMark) ? claim.slice(0, -unverifiedMark.length) : claim;
  return `${name.slice(0, claimCharactersMax).replaceAll(/[\p{C}\p{Z}]/gu, '_') || 'anybody'}${unverifiedMark}`;
}
