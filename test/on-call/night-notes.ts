/** The steps of a script on a real cluster, and the results that a client saw meanwhile. No part of it comes from a log or from raftctl. */

export interface Act {
  /** After `fill-disk` and `remove`, a member may end by itself. */
  readonly did:
    | ('start' | 'fail-start' | 'recover' | 'rejoin')
    | ('stop' | 'kill' | 'pause' | 'remove' | 'fill-disk' | 'exceed-quota');
  readonly node: string;
  readonly fromMs: number;
  readonly toMs: number;
}

export interface Notes {
  readonly acts: Act[];
  /** The writes that succeeded, with the member that took each. All others failed. */
  readonly writes: [node: string, fromMs: number, toMs: number][];
  /** When a member named itself as the leader. */
  readonly leaders: [node: string, atMs: number][];
  /** The name of the member for each id and address. */
  readonly words: Record<string, string>;
}
