/** The interface between commands and clusters. A command for several kinds asks for an ability. */

import type { RaftctlError } from '../base/errors.js';
import type { TlsOptions } from '../client/index.js';
import type { Advice, Member, MemberId, Observation } from '../model/observation.js';
import type { Counters } from '../model/vitals.js';
import type { Claims } from './claim.js';
import type { Keys } from './keys/keys.js';
import type { Membership } from './membership.js';
import type { Records } from './records.js';
import type { Recovery } from './recovery.js';
import type { Snapshots } from './snapshots.js';
import type { Upgrades } from './upgrades.js';
import type { Space, StateHashes } from './upkeep.js';

/** The addresses of a cluster, and the settings to talk to it. All files have been read. */
export interface Target {
  /** `http://HOST:PORT`, `https://HOST:PORT`, `unix:PATH` or `unixs:PATH`. */
  readonly endpoints: readonly string[];
  readonly tls?: TlsOptions | undefined;
  /** Accept any certificate of a server. */
  readonly skipVerify?: boolean | undefined;
  /** Is sent only to members of this cluster. */
  readonly token?: string | undefined;
  /** If present, the token is sent only if this accepts the marks by which the servers identify their cluster. */
  readonly isTokenFor?: ((marks: readonly string[]) => Promise<boolean>) | undefined;
  /** The login of etcd, or HTTP basic authentication. It goes only where the token may go. */
  readonly login?: { readonly name: string; readonly password: string } | undefined;
  /** For a whole call, with its retries. */
  readonly timeoutMs: number;
  /** For one answer of one member. */
  readonly dialTimeoutMs: number;
  /** Whether addresses from the cluster's answers may be dialled too. */
  readonly discover: boolean;
  /** Refuse any other cluster. */
  readonly clusterId?: string | undefined;
  /** Settings from the product's own variables, such as `namespace` or `region`. */
  readonly settings?: Readonly<Record<string, string | undefined>> | undefined;
}

/** An open cluster. Each optional member is an ability that only some kinds have. */
export interface Cluster extends Disposable, Partial<Records> {
  /** Asks every member. Needs no leader and no quorum. @throws RaftctlError if no member answers */
  observe(options?: LookOptions): Promise<Observation>;
  /** Yields an observation now and after each change. Without it, `observe` is polled. */
  watch?(signal: AbortSignal, options?: Pick<LookOptions, 'isFresh'>): AsyncGenerator<Observation | RaftctlError>;
  /** The members, with far fewer calls than `observe` takes. It does not say which of them are live. */
  listNames(): Promise<readonly NamedMember[]>;
  readonly advice: Advice;
  readonly meter: Meter;
  readonly leadership?: Leadership;
  readonly keys?: Keys;
  readonly snapshots?: Snapshots;
  /** raftctl's own nodes lack it, because their plans are files that `recover apply` runs. */
  readonly recovery?: Recovery;
  readonly membership?: Membership;
  readonly claims?: Claims;
  readonly upgrades?: Upgrades;
  readonly stateHashes?: StateHashes;
  /** `automatic`: the members reclaim space by themselves. */
  readonly space?: Space | 'automatic';
}

export type NamedMember = Pick<Member, 'id' | 'name' | 'role'>;

/** The name of an ability. */
export type Ability = Exclude<keyof Cluster, 'observe' | 'watch' | 'listNames' | 'advice' | 'meter' | symbol>;

export interface LookOptions {
  readonly signal?: AbortSignal | undefined;
  /** Also make the checks that take seconds or many requests, as `doctor` does. */
  readonly isThorough?: boolean | undefined;
  /** Count on no sign of life from before this call. A kind that always asks anew ignores it. */
  readonly isFresh?: boolean | undefined;
  /** Also ask each member for its start, if that costs a request. */
  readonly asksStart?: boolean | undefined;
}

/** Measures the speed of the members of an observation. No call writes to the cluster, or throws. */
export interface Meter {
  /** For each member that runs: its counters, or the reason why there are none. */
  read(seen: Observation): Promise<ReadonlyMap<MemberId, Counters | string>>;
  /** Asks a member for something that needs neither its disk nor a peer. @returns whether it has answered */
  ping(member: Member): Promise<boolean>;
  /** A read that needs the quorum, for a product whose counters have no recent round trips. */
  readWithQuorum?(member: Member): Promise<boolean>;
}

/** Moves the leadership, as far as the product can. Both calls wait for the result. */
export interface Leadership {
  /**
   * Set if the cluster itself checks and records each move, so that no question is needed. Only such a cluster knows a
   * cooldown, and can act once for a request id.
   */
  readonly isManaged?: boolean;
  /** @param to by default the most up-to-date voter @param maxLag in entries */
  transfer?(to?: MemberId, maxLag?: number, isOnce?: boolean): Promise<Transfer>;
  /** Lets the cluster choose the successor. */
  stepDown?(cooldownMs?: number, isOnce?: boolean): Promise<Transfer>;
  /** Whether this leader must stop without a hand-over: its version has neither call, or an upgrade forbids them. */
  isFixed?(leader: Member, seen: Observation): boolean;
}

export interface Transfer {
  readonly from: MemberId;
  readonly to: MemberId;
  readonly term?: number | undefined;
  readonly elapsedMs: number;
  /** The wanted voter led already. */
  readonly unchanged: boolean;
}
