/** What a line of a log can say, in the same terms for every product. No fact holds the value of a key. */

/** A member, by any id, address or name that its product uses. */
type Peer = string;

export type Fact = Happening | Slowness | Identity;

/** Unless it names a peer, it is about the member that wrote the line. */
export type Happening =
  /** `isLate`: it is a start only if no earlier line of this process has told one. */
  | {
      readonly type: 'start';
      readonly version?: string | undefined;
      readonly replaysLog?: boolean;
      readonly isLate?: boolean;
    }
  /** It serves again. Until then, etcd logs old entries as if they were new. */
  | { readonly type: 'ready'; readonly text?: string }
  /** `isVague`: a failure logs this line too. `isSeal`: it leaves Raft at once, and its process may go on. */
  | { readonly type: 'stop'; readonly text: string; readonly isVague?: boolean; readonly isSeal?: boolean }
  /** `isAtStart`: it may be the first line of its process. */
  | { readonly type: 'crash'; readonly text: string; readonly isAtStart?: boolean }
  /** A process has ended before its log began. The line has no time of its own. */
  | { readonly type: 'failed-start'; readonly text: string }
  /** Without a peer, the writer has won an election. `isHearsay`: gossip has told it, perhaps late. */
  | {
      readonly type: 'leader';
      readonly peer?: Peer | undefined;
      readonly term?: number | undefined;
      readonly isHearsay?: boolean;
    }
  /** This peer was its leader until now. */
  | { readonly type: 'followed'; readonly peer: Peer }
  /** The writer knows no leader. `isStill`: it has known none since it became a follower. */
  | { readonly type: 'no-leader'; readonly term?: number | undefined; readonly isStill?: boolean }
  /** The writer has become a follower. It will not log whether it finds a leader. */
  | { readonly type: 'steps-down' }
  /** The whole cluster has no leader, as `watch` has seen. */
  | { readonly type: 'outage' }
  /** `isRepeated`: the product repeats the line, and may not log the end. `isStale`: it may be a few seconds old. */
  | {
      readonly type: 'lost';
      readonly peer: Peer;
      readonly error?: string | undefined;
      readonly isRepeated?: boolean;
      readonly isStale?: boolean;
    }
  | { readonly type: 'found'; readonly peer: Peer }
  | { readonly type: 'member'; readonly peer?: Peer; readonly change: MemberChange }
  | { readonly type: 'slow-begins' | 'slow-ends'; readonly peer: Peer; readonly text: string }
  | {
      readonly type: 'alarm' | 'snapshot' | 'compaction' | 'defrag' | 'recovery' | 'other';
      /** It follows the member's name, unless the event is shared. */
      readonly text: string;
      readonly peer?: Peer | undefined;
      /** Every member logs it. */
      readonly isShared?: boolean;
      /** Of routine events in a row, only the number and the last one are shown. */
      readonly isRoutine?: boolean;
    };

export type MemberChange = 'added' | 'added as a learner' | 'promoted' | 'demoted' | 'removed';

/** One of many like warnings. `space` is a write that has failed for lack of it. */
export interface Slowness {
  readonly type: 'slow';
  readonly of: 'flush' | 'heartbeat' | 'request' | 'space';
  readonly ms: number;
  readonly caller?: string | undefined;
  readonly key?: string | undefined;
  readonly error?: string;
}

/** Without `peer`, it is about the member that wrote the line. */
export type Identity =
  /** The writer has this id, and no other. */
  | { readonly type: 'self'; readonly id: string }
  /** Both words mean one member. */
  | { readonly type: 'alias'; readonly peer?: Peer; readonly alias: string }
  /** @param isFirst only the first such line after a start counts */
  | { readonly type: 'name'; readonly peer?: Peer; readonly name: string; readonly isFirst?: boolean }
  /** A later member may have the same address, so this only helps to find a name. */
  | { readonly type: 'address'; readonly peer: Peer; readonly address: string }
  /** This peer has a vote. */
  | { readonly type: 'voter'; readonly peer: Peer }
  /** The process is not a member. k3s runs such an etcd on a copy of its data. */
  | { readonly type: 'temporary' };

/** A warning or an error. The other fields of its line may hold secrets. */
export interface Problem {
  readonly message: string;
  readonly error?: string | undefined;
}

/** A line in the format of a dialect. Most have no facts. */
export interface Entry {
  /** Undefined if the line could be of several products. */
  readonly product: string | undefined;
  /** ISO 8601, with or without a zone, or Unix milliseconds. */
  readonly time: string | number;
  /** The time has whole seconds only. */
  readonly isCoarse?: boolean;
  /** It was written by `watch`, and not by a member. */
  readonly isWitness?: boolean;
  /** A rule knows its message. */
  readonly isKnown: boolean;
  readonly facts: readonly Fact[];
  readonly problem?: Problem | undefined;
  /** The facts happened this long before the line was written. */
  readonly earlier?: { readonly ms: number; readonly facts: readonly Fact[] } | undefined;
}

export const noFacts: readonly Fact[] = [];

/** Patterns in the order in which they are tried. The first that matches gives the facts. */
export type Patterns = readonly (readonly [RegExp, (...groups: string[]) => readonly Fact[]])[];

/** @returns undefined if no pattern matches */
export function factsBy(patterns: Patterns, text: string): readonly Fact[] | undefined {
  for (const [pattern, toFacts] of patterns) {
    const match = pattern.exec(text);
    if (match !== null) return toFacts(...match.slice(1).map((group = '') => group));
  }
  return undefined;
}
