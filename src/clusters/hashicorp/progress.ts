/**
 * Tests that voters store the leader's entries. A server whose disk fails still answers heartbeats and names the leader.
 * Autopilot calls it healthy until it lacks hundreds of entries.
 */
import { optional } from '../../base/errors.js';
import { reachesIndex } from '../probing/progress.js';
import type { OwnWord, Server, Survey } from './survey.js';

type Indexes = Pick<OwnWord, 'commit' | 'lastEntry'>;

/** How a product tells the progress of its servers. */
interface Gauges {
  /** Asks a server about itself again. */
  indexes(server: Server, url: string): Promise<Indexes | undefined>;
  /** Reads the index that autopilot has of a server again. */
  reportedIndex(id: string): Promise<number | undefined>;
  /** The longest time until autopilot has a new index. */
  readonly reportMs: number;
  /** Set if autopilot reports the applied index. That index stays below the end of the log if the last entry is empty. */
  readonly reportsApplied?: boolean;
}

/** After a snapshot is installed, the commit index can be above the last entry. */
const heldBy = (own: Indexes | undefined) =>
  own?.commit === undefined ? own?.lastEntry?.index : Math.max(own.lastEntry?.index ?? 0, own.commit);

/** Marks the voters that follow the leader, but do not reach the end that its log had at the start of the look. */
export async function testProgress(survey: Survey, gauges: Gauges): Promise<Survey> {
  const leader = survey.servers.find(({ id }) => id === survey.leader);
  if (leader === undefined) return survey;
  const following = survey.servers.filter((server) => server === leader || server.own?.follows);
  const applied = Math.max(...following.map(({ own }) => own?.applied ?? 0));
  const end = leader.own ? (heldBy(leader.own) ?? 0) : Math.max(applied, leader.reportedIndex ?? 0);

  const reaches = (server: Server, own: OwnWord, indexOf: typeof heldBy) =>
    reachesIndex(end, indexOf(own) ?? 0, async () => indexOf(await optional(gauges.indexes(server, own.url))));
  const isStalled = async (server: Server) => {
    const { id, role, own, isHeard, reportedIndex, missedBy } = server;
    if (server === leader || role !== 'voter') return false;
    if (own) {
      if (!own.follows) return false;
      // Without a goal, nothing disproves the bad news of autopilot.
      return end === 0 ? missedBy === 'leader' : (await reaches(server, own, heldBy)) === false;
    }
    if (!isHeard || reportedIndex === undefined) return false;
    const goal = gauges.reportsApplied ? applied : end;
    return (await reachesIndex(goal, reportedIndex, () => gauges.reportedIndex(id), gauges.reportMs)) === false;
  };
  const [servers, commits] = await Promise.all([
    Promise.all(survey.servers.map(async (server) => ({ ...server, isStalled: await isStalled(server) }))),
    leader.own?.lastEntry && reaches(leader, leader.own, (own) => own?.commit),
  ]);
  return { ...survey, servers, commits };
}
