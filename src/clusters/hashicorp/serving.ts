/**
 * Tests that the servers of Nomad or Consul serve clients. A follower forwards each call to the leader, which it finds
 * through gossip. So a server with a wrong gossip key follows in Raft, and still answers every client with an error.
 */
import { orError, RaftctlError } from '../../base/errors.js';
import { majority } from '../../base/majority.js';
import { shellWord } from '../../base/shell-word.js';
import type { Finding } from '../../model/observation.js';
import { entriesOf, gossipOf } from './gossip.js';
import type { Peer, Server } from './survey.js';
import type { Dialect, Get, Witness } from './witnesses.js';

/** A server that finds no leader holds a call for 5 s (Consul: 7 s), and dials one for 10 s. */
const holdMs = 11_000;

interface Pool {
  readonly get: Get;
  readonly dialect: Dialect;
  readonly scope: string;
  readonly peers: readonly Peer[];
  /** The leader and its followers, as far as they answer for themselves. */
  readonly witnesses: readonly Witness[];
  readonly leader: string | undefined;
  /** The server to ask for gossip. */
  readonly via: string;
}

/** Why a server does not serve: the voters that its gossip has, or its answer to a client. */
type Problem = { readonly sees: readonly string[] } | { readonly refusal: string };

/** @returns the fullest list of gossip members, and the problems by id */
export async function testServing(pool: Pool) {
  const { get, dialect, scope, witnesses, leader, via } = pool;
  const viewAt = (url: string) => orError(get(url, 'agent/members', dialect.needs.gossip));
  const followers = witnesses.filter(({ id }) => id !== leader);
  const [first, errors] = await Promise.all([viewAt(via), Promise.all(followers.map((one) => forward(pool, one)))]);
  const failed = new Map(followers.flatMap(({ id }, at) => (errors[at] ? [[id, errors[at]] as const] : [])));

  const voters = pool.peers.flatMap(({ id, role }) => (role === 'voter' ? id : []));
  const listed = (view: unknown) => gossipOf(entriesOf(view), dialect, scope);
  const aliveIn = (view: unknown) => voters.filter((id) => listed(view).get(id)?.status === 'alive');
  const isMinority = ({ length }: readonly string[]) => length < majority(voters.length);
  const problems = new Map<string, Problem>();
  // A list can have thousands of clients, so the other servers are asked only after a sign of trouble.
  if (failed.size === 0 && (listed(first).size === 0 || !isMinority(aliveIn(first))))
    return { members: first, problems };

  const views = await Promise.all(witnesses.map(({ contact: { url } }) => (url === via ? first : viewAt(url))));
  for (const [at, { id }] of witnesses.entries()) {
    const own = listed(views[at]);
    const sees = aliveIn(views[at]);
    // Consul hides the nodes that the token may not read. So a gap counts only with a failed call, or another view.
    const isMissed = (other: Witness, place: number) =>
      own.get(other.id)?.status !== 'alive' && listed(views[place]).has(other.id);
    const lacksLeader = failed.has(id) && leader !== undefined && !sees.includes(leader);
    if (own.has(id) && isMinority(sees) && (lacksLeader || witnesses.some(isMissed))) problems.set(id, { sees });
  }
  // If the leader is the one outside the pool, the failures of its followers are only the effect.
  const unexplained = problems.has(leader ?? '') ? [] : followers.filter(({ id }) => !problems.has(id));
  const control = witnesses.find(({ id }) => id === leader) ?? followers.find(({ id }) => !failed.has(id));
  const judge = async (follower: Witness) => {
    const refusal = control && (await refusalOf(pool, follower, failed.get(follower.id), control));
    if (refusal) problems.set(follower.id, { refusal });
  };
  await Promise.all(unexplained.map(judge));
  const [fullest = first] = [first, ...views].sort((a, b) => aliveIn(b).length - aliveIn(a).length);
  return { members: fullest, problems };
}

/** Sends a read that only the leader answers. @returns its error */
async function forward({ get, dialect }: Pool, { contact }: Witness, timeoutMs?: number) {
  const result = await orError(get(contact.url, dialect.forwardedRead, 'no right', timeoutMs ? { timeoutMs } : {}));
  return result instanceof RaftctlError ? result : undefined;
}

/** A timeout proves nothing, and an election fails the calls of all servers. So another server must serve meanwhile. */
async function refusalOf(pool: Pool, follower: Witness, first: RaftctlError | undefined, control: Witness) {
  const isSuspect = first?.code === 'E_NO_LEADER' || first?.code === 'E_CONN_TIMEOUT';
  if (!isSuspect || (await forward(pool, control))) return undefined;
  const second = await forward(pool, follower, holdMs);
  return second?.code === 'E_NO_LEADER' && !(await forward(pool, control)) ? second.message : undefined;
}

/** The words for a problem, after the name of its server. */
export function problemText(problem: Problem): string {
  return 'sees' in problem ? 'is cut off from the gossip of the other servers' : 'cannot forward calls to the leader';
}

export function* servingFindings(
  servers: readonly Server[],
  problems: ReadonlyMap<string, Problem>,
  leader: string | undefined,
): Generator<Finding> {
  const nameOf = (id: string) => servers.find((server) => server.id === id)?.name ?? id;
  for (const [id, problem] of problems) {
    const name = nameOf(id);
    const effect = id === leader ? 'it leads, so their clients get errors' : 'it replicates, but serves no client';
    const heir = servers.find((one) => one.role === 'voter' && one.own?.follows && !problems.has(one.id));
    const transfer = heir && `raftctl leader transfer ${shellWord(heir.name)}`;
    const handOver = id === leader && transfer ? [`stop ${name}, or move the leadership: ${transfer}`] : [];
    yield {
      id: 'not-serving',
      code: 'W_NOT_SERVING',
      severity: 'acts-now',
      what: `${name} ${problemText(problem)}: ${effect}`,
      ...('sees' in problem
        ? {
            evidence: [`of the voters, its gossip has ${problem.sees.map(nameOf).join(', ') || 'none'} as alive`],
            next: [
              ...handOver,
              `unless it has just started, check the gossip key (encrypt) and gossip port of ${name}`,
            ],
          }
        : {
            evidence: [problem.refusal],
            next: [`check the gossip key of ${name}, and that it can open a connection to the leader's RPC port`],
          }),
      nodes: [id],
      checks: { members: 'fail' },
    };
  }
}
