import type { ConfState } from '../../gen/raft/v1/raft.js';

/** A node and its address. */
export interface PlacedNode {
  readonly id: number;
  readonly address: string;
  readonly zone?: string;
}

/** A node with its address and name. */
export interface NamedNode extends PlacedNode {
  readonly name: string;
}

/** A configuration, and the index of the entry that introduced it. */
export interface ConfigurationAt {
  readonly index: number;
  readonly confState: ConfState;
}

/** The entries [first, last]. */
export interface EntryRange {
  readonly first: number;
  readonly last: number;
}

/** Consecutive entries with the same term. */
export type TermRange = EntryRange & { readonly term: number };

/** An entry without its data. */
export interface EntryFacts {
  readonly index: number;
  readonly term: number;
  readonly type: 'command' | 'configuration' | 'nothing';
  /** Bytes of its data. */
  readonly size: number;
}

/** The shape of a log. Invariant: `ranges` ascend without a gap from `truncatedIndex + 1` to `last`. */
export interface LogFacts {
  /** The last compacted entry. It and all earlier entries were applied. */
  readonly truncatedIndex: number;
  readonly truncatedTerm: number;
  readonly last: number;
  readonly lastTerm: number;
  readonly ranges: readonly TermRange[];
}

/** A survivor: the facts that `recover collect` found in the data directory of a stopped node. */
export interface CollectedNode {
  readonly clusterId: string;
  /** Empty if the cluster has no name. */
  readonly clusterName: string;
  readonly incarnation: number;
  /** Set if the node has learned that the cluster was recovered without it, to this incarnation. */
  readonly supersededBy?: number | undefined;
  /** Set if the node has found that it has lost entries. It no longer votes, but its log may still be the longest. */
  readonly hasLostEntries?: true;
  /** The voters that the node must meet before it votes, after an earlier recovery or restore. */
  readonly awaitedVoters?: readonly number[];
  readonly nodeId: number;
  /** Random id of the data directory. */
  readonly instance: string;
  readonly stateMachine: string;
  readonly dataDir: string;
  /** RFC 3339. */
  readonly collectedAt: string;
  readonly hardState: { readonly term: number; readonly vote: number; readonly commit: number };
  readonly applied: { readonly index: number; readonly term: number };
  readonly log: LogFacts;
  /** The applied configuration, then one for each later change in the log. */
  readonly configurations: readonly ConfigurationAt[];
  /** Members of the applied configuration, for names, addresses and zones. */
  readonly members: readonly NamedNode[];
  /** The zone to which the leadership returns, as of the applied state. */
  readonly preferredZone?: string | undefined;
  /** The newest entries that this node did not know to be committed. */
  readonly tail: readonly EntryFacts[];
  /** SHA-256 of the log, and of the applied state. */
  readonly logDigest: string;
  readonly stateDigest: string;
}

/** A node that was fenced off because it learned of the later incarnation `supersededBy`. */
export interface FencedNode extends Pick<CollectedNode, 'nodeId' | 'clusterId' | 'clusterName' | 'incarnation'> {
  readonly supersededBy: number;
  readonly members: readonly PlacedNode[];
}
