/** Exit codes of the command line. Scripts rely on them. */
export const ExitCode = {
  ok: 0,
  error: 1,
  usage: 2,
  unreachable: 3,
  auth: 4,
  notOk: 5,
  noQuorum: 6,
  unknownOutcome: 7,
  pending: 8,
  refused: 9,
  conflict: 10,
  notConfirmed: 11,
  partial: 12,
  differs: 13,
  integrity: 14,
} as const;

/** All error codes with their exit codes. `docs/errors.md` explains each, and a test compares it with this table. */
export const errorCodes = {
  E_INTERNAL: { exit: ExitCode.error },
  E_USAGE: { exit: ExitCode.usage },
  E_NOT_FOUND: { exit: ExitCode.error },
  E_TOO_LARGE: { exit: ExitCode.usage },

  E_CONN_REFUSED: { exit: ExitCode.unreachable },
  E_CONN_TIMEOUT: { exit: ExitCode.unreachable },
  E_DNS: { exit: ExitCode.unreachable },
  E_NOT_RAFTNODE: { exit: ExitCode.unreachable },
  E_WRONG_CLUSTER: { exit: ExitCode.unreachable },
  E_WRONG_NODE: { exit: ExitCode.unreachable },
  E_TLS_REQUIRED: { exit: ExitCode.unreachable },
  E_TLS: { exit: ExitCode.unreachable },
  E_VERSION_SKEW: { exit: ExitCode.unreachable },

  E_PERMISSION: { exit: ExitCode.auth },

  E_UNHEALTHY: { exit: ExitCode.notOk },

  E_NOT_LEADER: { exit: ExitCode.noQuorum },
  E_NO_LEADER: { exit: ExitCode.noQuorum },
  E_NO_QUORUM: { exit: ExitCode.noQuorum },
  E_NOT_BOOTSTRAPPED: { exit: ExitCode.refused },

  E_OUTCOME_UNKNOWN: { exit: ExitCode.unknownOutcome },
  E_PENDING: { exit: ExitCode.pending },
  E_ABORTED: { exit: ExitCode.error },
  E_CHANGE_FAILED: { exit: ExitCode.error },
  E_CHANGE_STUCK: { exit: ExitCode.notOk },
  E_DIFFERS: { exit: ExitCode.differs },

  E_REFUSED: { exit: ExitCode.refused },
  E_TARGET_LAG: { exit: ExitCode.refused },
  E_TARGET_LEARNER: { exit: ExitCode.refused },
  E_TARGET_DECLINES: { exit: ExitCode.refused },
  E_JOINT: { exit: ExitCode.refused },
  E_NOT_JOINT: { exit: ExitCode.refused },
  E_NO_REVISION: { exit: ExitCode.refused },
  E_WRONG_STATE_MACHINE: { exit: ExitCode.refused },
  E_SESSION_EXPIRED: { exit: ExitCode.refused },
  E_SESSION_REUSED: { exit: ExitCode.refused },
  E_OVERLOADED: { exit: ExitCode.error },
  E_NO_SPACE: { exit: ExitCode.error },
  E_DISK: { exit: ExitCode.error },
  E_STOPPED: { exit: ExitCode.unreachable },
  E_TRANSFER_TIMEOUT: { exit: ExitCode.error },

  E_CONFLICT: { exit: ExitCode.conflict },
  E_CHANGE_RUNNING: { exit: ExitCode.conflict },
  E_TRANSFER_IN_PROGRESS: { exit: ExitCode.conflict },
  E_ALREADY_BOOTSTRAPPED: { exit: ExitCode.conflict },
  E_DATA_DIR_LOCKED: { exit: ExitCode.conflict },
  E_ADDRESS_IN_USE: { exit: ExitCode.conflict },

  E_NOT_CONFIRMED: { exit: ExitCode.notConfirmed },
  E_PARTIAL: { exit: ExitCode.partial },

  E_IDENTITY: { exit: ExitCode.integrity },
  E_CORRUPT: { exit: ExitCode.integrity },
  E_DIVERGED: { exit: ExitCode.integrity },
} as const satisfies Record<string, { exit: number }>;

/** A stable error code. */
export type ErrorCode = keyof typeof errorCodes;

/** Tells apart errors with the same code, if the client treats them differently. Nodes send these values. */
export const Subcode = {
  compacted: 'compacted',
  futureRevision: 'future-revision',
  duplicateKey: 'duplicate-key',
  tooManyOperations: 'too-many-operations',
  noKnownAddress: 'no-known-address',
} as const;
