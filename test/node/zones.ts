import { UpdateMemberRequest } from '../../src/gen/raftctl/v1/member.js';
import { lead } from './changes/changes.js';
import { tickMs } from './cluster-clock.js';
import { MemoryCluster } from './memory-cluster.js';

/** The cluster of the running test, from `bootstrap` or `inZones`. The test closes it. */
export let cluster: MemoryCluster;

export const node = (id: number) => cluster.at(id).node;
export const leads = (id: number) => cluster.until(() => node(id).isLeader() || undefined);
export const prefer = (zone: string) => cluster.onLeader((leader) => leader.node.preferZone(zone));
export const update = (fields: Partial<UpdateMemberRequest>) =>
  node(1).updateMember(UpdateMemberRequest.create(fields));

/** Starts the cluster of a test, without zones. */
export async function bootstrap(ids: number[]): Promise<void> {
  cluster = await MemoryCluster.bootstrapped(ids);
}

/** One voter for each letter, which is its zone. Node 1 leads. */
export async function inZones(zones: string): Promise<void> {
  await bootstrap([...zones].map((_, at) => at + 1));
  const trips: Record<string, number> = { ab: 10, ac: 80, bc: 240 };
  cluster.network.rttMs = (from, to) => trips[[zones[from - 1], zones[to - 1]].sort().join('')] ?? 0;
  await lead(cluster, 1);
  for (const [at, zone] of [...zones].entries()) await update({ id: at + 1, zone });
}

/** The leader after this many election timeouts on the virtual clock. */
export async function leaderAfter(elections: number): Promise<number> {
  const untilMs = cluster.clock.nowMs + elections * 10 * tickMs;
  await cluster.until(() => cluster.clock.nowMs >= untilMs || undefined);
  return (await cluster.leader()).id;
}
