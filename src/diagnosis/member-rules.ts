import { memberName } from '../base/member-id.js';
import { formatDuration } from '../base/words.js';
import type { Finding, Member, Observation } from '../model/observation.js';
import type { Rules } from './facts.js';
import { answers, cannotBeAsked, leaderOf, namesOf } from './members.js';

/** The effects of a member that gets no entries. */
const lagging = ['W_LAG', 'W_NEEDS_SNAPSHOT'] as const;

/** Findings about single members, and the links between them. */
export const memberRules: Rules = {
  *dataProblem({ seen, members, advice }) {
    for (const member of members.filter(({ dataProblem }) => dataProblem !== undefined)) {
      yield {
        id: 'data-problem',
        code: 'W_DATA',
        severity: 'acts-now',
        what: `the data of ${namesOf([member], seen)} cannot be trusted: ${member.dataProblem}`,
        next: seen.quorum === 'proven' ? advice.replace(member, seen) : [],
        nodes: [member.id],
        checks: { replication: 'fail' },
      };
    }
  },

  *noAnswer({ seen, members, advice, data }) {
    for (const member of members.filter((one) => !answers(one))) {
      const { id, role, liveness, replicates, error } = member;
      const name = memberName(id, seen.members);
      const forMs = member.figures?.lastSeenMs ?? null;
      const checks: Finding['checks'] = { members: 'warn', ...(id === seen.leader?.id && { leader: 'warn' }) };
      const finding = { code: 'W_UNREACHABLE', nodes: [id], checks, forMs } as const;
      const byPort = liveness === 'down' && member.seenBy === 'port' ? ' (its peer port refuses connections)' : '';
      const reason = error === undefined ? byPort : ` (${error.message})`;
      const reach = `add an address that reaches ${name} to the endpoints`;
      if (liveness === 'unknown') {
        const what = `cannot tell whether ${name} runs${reason}`;
        const next = member.mayHang
          ? [`${name} may hang: check its process and its disk`, 'if it works, check the network between here and it']
          : [`${reach}, or run the command nearer to it`];
        // No verdict counts on a learner.
        yield {
          ...finding,
          id: 'unknown-liveness',
          severity: 'warning',
          what,
          next,
          checks: role === 'voter' ? checks : {},
        };
      } else if (liveness === 'down' || (replicates === false && !cannotBeAsked(member))) {
        // A shorter silence is only the time since the last heartbeat.
        const duration = forMs === null || forMs < (data.electionTimeoutMs ?? 0) ? '' : ` for ${formatDuration(forMs)}`;
        const what = `${name} is unreachable${duration}${reason}`;
        const next = [...advice.start(member, seen), ...(seen.quorum === 'proven' ? advice.replace(member, seen) : [])];
        yield { ...finding, id: 'unreachable-node', severity: 'acts-now', what, next, explains: lagging };
      } else if (!cannotBeAsked(member)) {
        const isRefused = error?.code === 'E_TLS' || error?.code === 'E_PERMISSION';
        const problem = error ? `does not serve this client${reason}` : 'is at none of the addresses that were asked';
        const what = `${name} ${member.figures?.progress ? 'answers the leader' : 'runs'}, but ${problem}`;
        yield {
          ...finding,
          id: 'unserved-here',
          severity: 'warning',
          what,
          next: [(isRefused && error.hint) || reach],
        };
      }
    }
  },

  *notReplicating({ seen, members }) {
    const leader = leaderOf(seen);
    if (leader === undefined) return;
    for (const member of members.filter((one) => one.replicates === false && (answers(one) || cannotBeAsked(one)))) {
      const name = namesOf([member], seen);
      yield {
        id: 'silent-node',
        code: 'W_SILENT',
        severity: 'acts-now',
        what: `${name} runs, but does not replicate from the leader ${namesOf([leader], seen)}`,
        next: [checkNetwork(member, leader, seen), `read the log of ${name}`],
        explains: ['W_LINK', ...lagging],
        nodes: [member.id],
        checks: { members: 'warn' },
        forMs: member.figures?.lastSeenMs ?? null,
      };
    }
  },

  /** Writes need only the links of the leader. The next election may need the others. */
  *brokenLinks({ seen, members }) {
    const voters = members.filter((one) => one.role === 'voter' && one.liveness === 'live' && one.replicates !== false);
    for (const [at, a] of voters.entries()) {
      for (const b of voters.slice(at + 1)) {
        if (!a.unreached?.includes(b.id) && !b.unreached?.includes(a.id)) continue;
        yield {
          id: 'broken-link',
          code: 'W_LINK',
          severity: 'acts-now',
          what: `${namesOf([a], seen)} and ${namesOf([b], seen)} do not hear each other`,
          next: [checkNetwork(a, b, seen)],
          nodes: [a.id, b.id],
          checks: { quorum: 'warn' },
        };
      }
    }
  },

  *lag({ seen, members, maxLag }) {
    for (const { id, lag = 0, liveness } of members) {
      if (lag <= maxLag) continue;
      const name = memberName(id, seen.members);
      yield {
        id: 'lag',
        code: 'W_LAG',
        // A member that is down falls behind as a consequence.
        severity: liveness === 'live' ? 'warning' : 'note',
        what: `${name} lags ${lag} entries`,
        next: liveness === 'live' ? [`if the lag does not shrink, check the disk and the network of ${name}`] : [],
        nodes: [id],
        checks: { replication: 'warn' },
      };
    }
  },
};

function checkNetwork(a: Member, b: Member, seen: Observation): string {
  const [from, to] = [a, b].map((member) => member.peerAddresses.join(',') || namesOf([member], seen));
  return `check the network between ${from} and ${to}`;
}
