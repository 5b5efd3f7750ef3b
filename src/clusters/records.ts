/** The records of a cluster, which no observation has. Only raftctl's own nodes have these abilities. */
import type { WatchOptions } from '../client/events.js';
import type { GetChangeResponse, HistoryEvent, LeaderSight, ListMembersResponse } from '../client/index.js';
import type { ListEventsRequest, ListEventsResponse } from '../gen/raftctl/v1/history.js';
import type { GetDiagnosticsResponse } from '../gen/raftctl/v1/node.js';
import type { MemberId, Observation } from '../model/observation.js';

export interface Records {
  /** Finds the leader with fewer calls than an observation takes. Waits if an election is in progress. */
  findLeader(): Promise<LeaderSight>;
  /** The members with their priorities, and the announced and removed nodes. Needs no leader. */
  listMembers(): Promise<ListMembersResponse>;
  /** The record of a membership change. */
  getChange(id: string): Promise<GetChangeResponse>;
  readonly events: {
    /** Oldest event first. */
    list(request: ListEventsRequest): Promise<ListEventsResponse>;
    /** Yields new events until the signal is aborted. */
    watch(options: WatchOptions, signal: AbortSignal): AsyncGenerator<HistoryEvent>;
  };
  /** The parts of a support bundle. */
  readonly diagnostics: {
    /** The whole answer of a member during this observation. */
    statusOf(id: MemberId, seen: Observation): object | undefined;
    /** The settings of a member, and the end of the log of its process. */
    get(id: MemberId): Promise<GetDiagnosticsResponse>;
  };
}
