/** A change of the members, for any kind of cluster. Each member is still the word that was typed: a name or an id. */
export type MemberRequest =
  | AddRequest
  | ReplaceRequest
  | { readonly verb: 'promote' | 'demote'; readonly members: readonly string[] }
  | { readonly verb: 'remove'; readonly members: readonly string[]; readonly ignoreMissing: boolean }
  | SetsRequest;

interface AddRequest {
  readonly verb: 'add';
  readonly joiner: Joiner;
  /** By default a learner, unless the cluster promotes every new member. */
  readonly role?: 'voter' | 'learner' | undefined;
}

export interface ReplaceRequest {
  readonly verb: 'replace';
  readonly old: string;
  readonly joiner: Joiner;
  /** The change runs without a person who confirms its plan. */
  readonly isUnattended?: boolean;
}

/** Complete lists. A list that is not given stays the same. */
export interface SetsRequest {
  readonly verb: 'change';
  readonly voters: readonly string[] | undefined;
  readonly learners: readonly string[] | undefined;
  readonly joiners: readonly Joiner[];
}

/** A new member: `[WORD=]ADDRESS`, and what flags say about it. */
export interface Joiner {
  /** Its id, or its name if the cluster chooses the ids. */
  readonly word?: string | undefined;
  /** A URL keeps its scheme. */
  readonly address: string;
  readonly id?: string | undefined;
  readonly name?: string | undefined;
  readonly zone?: string | undefined;
}

/** New details of a member. The others stay. */
export interface UpdateRequest {
  readonly member: string;
  /** A URL keeps its scheme. */
  readonly address?: string | undefined;
  readonly name?: string | undefined;
  readonly zone?: string | undefined;
  readonly priority?: number | undefined;
}
