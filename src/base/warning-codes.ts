/**
 * All warning codes with their meanings, in the groups of `docs/warnings.md`. Its tables are generated from this file.
 * The program imports only the type, so the texts cost nothing at start-up.
 */

const findings = {
  W_CERTIFICATE: 'a certificate expires soon, or is not valid now',
  W_DATA: "a member's data cannot be trusted",
  W_DISTANT: 'members are far apart; not a fault',
  W_EVEN_VOTERS: 'the number of voters is even, or would be',
  W_LAG: "a member's log lags",
  W_LINK: 'a link between members does not work',
  W_LOAD: 'clients put a member under heavy load',
  W_NO_LEADER: 'no leader is confirmed; the data shown may be old',
  W_NO_MARGIN: 'one more voter failure stops writes',
  W_NO_SPACE: "a disk is low or full, or etcd's quota is reached",
  W_PLAIN_SECRETS: 'Secrets of Kubernetes are not encrypted',
  W_RECENT_ELECTIONS: 'the leader has changed recently, or a member has lost it',
  W_RECENT_RESTARTS: 'members have started recently',
  W_REMOVED: 'a removed member still runs',
  W_SHRUNK: 'the cluster has fewer voters than it was set up for',
  W_SILENT: 'a member runs, but does not replicate',
  W_SLOW_DISK: "a member's disk flushes slowly",
  W_SLOW_NETWORK: 'the network between members is slow',
  W_SLOW_PROCESSOR: 'a member is short of processor time',
  W_STALLED: 'a member answers, but stores no entries or completes no reads',
  W_TOLERANCE: 'the failure tolerance is below `--require-tolerance`',
  W_UNREACHABLE: 'a node does not answer this client or its peers',
  W_VERSIONS: 'the members run different versions',
  W_WRONG_CLUSTER: 'an address leads to a node outside this cluster',
} as const;

const ownFindings = {
  W_CHANGE: 'a member change is running',
  W_CHANGE_STUCK: 'a member change makes no progress',
  W_CLOCK: 'a clock differs from the others',
  W_COPY: 'a node of a restored or recovered copy has called',
  W_CREDENTIALS: 'nodes have different CAs or tokens, or cannot load new credentials',
  W_DISK: 'a disk will soon be low on space',
  W_DRAINED: 'a node is drained',
  W_DUPLICATE_ID: "another node uses a member's id",
  W_ELECTIONS: 'more than three elections in the last hour',
  W_ELECTIONS_PAUSED: "a node's elections are paused, or it has just stepped down",
  W_FENCED: 'a recovery or restore has fenced off a node',
  W_FORMAT: "nodes' data formats differ, so they refuse each other",
  W_HUNG_DISK: 'a disk completes no flush',
  W_INCARNATION: 'a node is from the other side of a recovery or restore',
  W_JOINT: 'the configuration is joint: writes need two majorities',
  W_LATE_MAJORITY: 'writes have stopped until voters catch up',
  W_LEADER_ZONE: 'the leader is, or will be, outside the preferred zone',
  W_LOST_ENTRIES: 'a node has lost entries, and no longer votes',
  W_MIXED_TIMEOUTS: 'the voters have different election timeouts',
  W_MOVED: 'a node is not reached at its listed address',
  W_NEEDS_SNAPSHOT: 'a member needs a snapshot to catch up',
  W_NOT_BOOTSTRAPPED: 'a node has missed the bootstrap',
  W_SECOND_CLUSTER: 'another incarnation of the cluster has a leader too',
  W_SHORT_TIMEOUT: 'the election timeout is short for the round trips',
  W_WIPED: 'a node runs without its data',
} as const;

const etcdFindings = {
  W_CORRUPT: 'an alarm says that data may be wrong; writes are refused',
  W_DIVERGED: 'members have different revisions at the same index',
  W_DOWNGRADE: 'a downgrade is enabled',
  W_DUPLICATE_NAME: 'members have the same name',
  W_FRAGMENTED: 'a database is mostly free space',
  W_LEARNER_READY: 'a learner can be promoted',
  W_NOT_STARTED: 'a member was added, but has never started',
  W_PEER_SCHEME: 'a peer URL has the wrong scheme, also in a plan',
  W_PEER_URL: "a running member's peer URL refuses connections",
  W_PORTS: 'client and peer ports are mixed up',
  W_QUOTA: 'a database is close to its quota',
  W_SHARED_URL: 'members advertise the same client URL',
} as const;

const hashicorpFindings = {
  W_ADDRESS: 'Raft lists a server at another address than its own',
  W_ENDPOINT: 'an endpoint does not answer, and is not a listed server',
  W_NOT_IN_RAFT: 'a server is in the gossip, but not in Raft',
  W_NOT_JOINED: 'a server has no data, and has joined no cluster',
  W_NOT_SERVING: 'a server replicates, but is cut off from gossip or cannot forward calls',
  W_PEERS_FILE: 'if the missing servers are lost, `peers.json` recovers Vault',
  W_SEAL: "Vault's seal fails, so a restarted server stays sealed",
  W_SEALED: 'a Vault server is sealed',
  W_SPLIT: 'split brain: a server has a Raft cluster of its own',
  W_TERM_RESET: 'the term is below that of a snapshot, so new snapshots are discarded',
} as const;

/** `checkWarnings` derives most of these from the ids of a plan's checks. */
const memberChanges = {
  W_ADDRESS_ANSWERS: 'no node answers yet at a new address in the member file',
  W_ASSUMED_DONE: 'the member to replace is not listed, and counts as removed',
  W_CLOCK_SKEW: "a member's clock differs from the others",
  W_DATA_DIFFERS: "members' data differs, and a new member copies the leader's",
  W_DISK_TRAFFIC: 'the leader must send large snapshots',
  W_ELECTION_TIMEOUT: 'an election timeout would be too short, or differ between voters',
  W_LEADER_ELECTION: 'the leader cannot hand over, so writes pause for an election',
  W_LEADER_REMOVED: "the leader's successor may fail to take over",
  W_LEADER_STABLE: 'the leader was only just elected',
  W_LEADER_STAYS: 'the requested leader does not lead, or only for now',
  W_LIVE: 'the member runs, and must listen at its new peer URL',
  W_NAMES_UNIQUE: 'members would have the same name',
  W_NODE_IDENTITY: 'a member that stays runs without its data',
  W_NOT_UP_YET: 'no node answers yet at the address given to `member update`',
  W_OLD_MEMBERS: 'the node that answered has an outdated member list',
  W_PEER_REACHABLE: 'a new member may not reach an existing one',
  W_PREFERRED_ZONE: 'no voter would remain in the preferred zone',
  W_REMOVES: 'members that the member file omits will be removed',
  W_TLS_IDENTITY: 'a member has an expired or misnamed certificate',
  W_TOLERANCE_LOSS: 'the failure tolerance drops during or after the change',
  W_VOTERS_LIVE: 'a voter that stays is down, or not known to replicate',
  W_ZONE_SPOF: 'the loss of one zone would stop writes',
} as const;

const backups = {
  W_ADDRESS_TAKEN: 'an address of the restore plan is in use',
  W_FUTURE_BACKUP: 'backups with a future date are kept; check the clock',
  W_KEPT_ZONE: 'members on new hosts keep their old zones',
  W_NEW_SERIES: 'this backup starts a new series; the old files stay',
  W_NOT_PROVEN: 'an encrypted backup of 0.2.0 was not checked for damage; add --identity',
  W_OTHER_BACKUP: 'backups that this one may not continue are kept',
  W_RISK_ACCEPTED: 'the plan relies on `--accept-risk`',
  W_SETTINGS_REWRITTEN: "autopilot's settings were rewritten unchanged, to allow a snapshot",
  W_STALE_BACKUP: 'this backup has older data than earlier ones, and replaces none',
  W_STILL_RUNNING: 'nodes of the old cluster run, or may run',
} as const;

const contexts = {
  W_GUARD_LOST: 'the replaced context had a cluster id or required TLS',
  W_IGNORED: 'a variable has no effect, or was not saved',
  W_NAMESPACE: 'the namespace variable does not apply to Raft',
  W_NO_CONTEXT: 'the current context does not exist, or was just removed',
  W_ONE_ENDPOINT: 'a context has only the member on this host, because that did not name the others',
  W_OPEN_KEY: 'other users can read a key or token file',
  W_OTHER_CONTEXT: 'the removed name now means a context in another file',
  W_OVERRIDDEN: "a variable or this folder's file overrides the context",
  W_SECRET_WITHHELD: 'a secret was not sent; the message says why',
} as const;

const otherCommands = {
  W_ENCRYPTION_KEY: "Kubernetes may lack the key of the value's encryption",
  W_FORGOTTEN: 'old events were deleted, so the period may have gaps',
  W_GENERATOR: 'the benchmark itself was the bottleneck',
  W_KUBERNETES: 'the write reaches keys of Kubernetes, bypassing the API server',
  W_LEFT_BEHIND: 'the keys of a load test could not be removed',
  W_MAINTENANCE: '`cluster maintain` skips a part, or may delay requests',
  W_MORE: 'the list is incomplete because of `--limit`',
  W_NO_CLAIM: 'no lock prevents a concurrent restart or maintenance',
  W_NO_KEY_CHANGED: 'the state machine `kv` ignores proposed entries',
  W_NO_RESOURCE: 'no key belongs to the named Kubernetes resource',
  W_NO_ROLLBACK: 'the last member of an upgrade ends the way back to the old version',
  W_NOT_FLUSHED: 'a power cut may still undo a written file',
  W_RESTART: '`cluster restart` interrupts writes, or cannot prove a restart',
  W_SETTINGS: 'the compared benchmarks had different settings',
  W_SKIPPED_FILE:
    '`history --logs` has left out a file that is not a log, a damaged part of one, or the lines of a temporary etcd of k3s',
  W_TOO_SHORT: 'the benchmark ended before any answer came',
  W_UNCHANGED: 'the leadership is already as requested',
  W_STORED_VERSION: 'a manifest has an API version that servers may not serve',
  W_UNKNOWN_FIELD: 'a manifest omits empty fields that are unknown to this release',
  W_UNPLACED: 'objects of Kubernetes are left out, because their keys have an unknown prefix or form',
  W_VOLUME: 'a recreated claim stays Pending while its volume is Released',
  W_WATCH_LOST: 'the watch broke, so the count may miss writes',
} as const;

/** The codes by their heading in the page. */
export const warningGroups = {
  'Findings on several kinds of cluster': findings,
  "Findings on raftctl's own nodes": ownFindings,
  'Findings on etcd': etcdFindings,
  'Findings on Vault, Nomad and Consul': hashicorpFindings,
  'Members and their changes': memberChanges,
  'Backup, restore and recovery': backups,
  'Contexts and credentials': contexts,
  'Other commands': otherCommands,
} as const;

export const warningCodes = {
  ...findings,
  ...ownFindings,
  ...etcdFindings,
  ...hashicorpFindings,
  ...memberChanges,
  ...backups,
  ...contexts,
  ...otherCommands,
} as const;

/** The stable code of a warning or a finding. */
export type WarningCode = keyof typeof warningCodes;
