import { formatIds } from '../../../base/units.js';
import { formatDuration } from '../../../base/words.js';
import type { GetChangeResponse } from '../../../client/index.js';
import { STOPPED, tolerance } from '../../../planning/members/tolerance.js';
import { without } from '../../../planning/members/what-if.js';
import { situationOf } from './configuration.js';
import { type Rules, votes } from './facts.js';

/** A change that takes no step for this long is reported as stuck. */
const changeIdleMsMax = 30_000;

/** Findings about the cluster as a whole: a majority that cannot write, and membership changes. */
export const clusterRules = {
  /** `diskRules` names each disk. Writes need a leader with ample space, and a majority that is not nearly full. */
  *noSpace({ view, members, data: { leader, quorum } }) {
    if (leader === null || !quorum.available) return;
    const { sets, live } = situationOf(view);
    const able = members.filter(({ id, space }) => live.has(id) && votes(id, view) && space !== 'full');
    const isMajority = (nodes: typeof able) => tolerance(sets, new Set(nodes.map(({ id }) => id))) !== STOPPED;
    const roomy = able.filter(({ id }) => !view.nodes.find((node) => node.id === id)?.status?.space?.nearlyFull);
    if (isMajority(roomy) && able.some(({ space }) => space !== 'low')) return;
    yield {
      id: 'disk',
      code: 'W_NO_SPACE',
      severity: 'acts-now',
      what: 'writes have stopped: too few voters have disk space',
      evidence: isMajority(able) ? [] : ['after a change of leader, linearizable reads and leases may fail too'],
      next: ['free some space on the nodes named below'],
      checks: { quorum: 'fail' },
    };
  },

  /** A voter that catches up answers heartbeats, so it counts as live. But it acknowledges no new entries. */
  *lateMajority({ view, members, data: { leader, quorum } }) {
    if (leader === null || !quorum.available) return;
    const { sets, live } = situationOf(view);
    const commit = view.leader?.hardState?.commit ?? 0;
    const late = members.filter(({ id, space, progress }) => {
      const { state, needsSnapshot, farBehind, match } = progress ?? {};
      const isLate = state === 'snapshot' || needsSnapshot || (farBehind && (match ?? commit) < commit);
      return isLate && live.has(id) && votes(id, view) && space !== 'full';
    });
    const nodes = late.map(({ id }) => id);
    if (tolerance(sets, without({ live }, nodes).live) !== STOPPED) return;
    yield {
      id: 'late-majority',
      code: 'W_LATE_MAJORITY',
      severity: 'acts-now',
      what: `writes have stopped: too few voters have caught up; late: ${late.map(({ name }) => name).join(', ')}`,
      next: ['raftctl progress --watch'],
      nodes,
      checks: { quorum: 'fail' },
    };
  },

  *runningChange({ data: { change, changeState, config, quorum }, extra }) {
    if (change === null) return;
    const { phase = '', text = '', runsMs = null, stillMs = 0 } = changeState ?? {};
    // A spare may wait for its promotion for months.
    const isStandby = phase === 'ready' && !config.joint;
    const isStuck = extra?.change?.stuck || phase === 'stuck' || phase === 'in-doubt';
    const seemsStuck = isStuck || !quorum.available || (stillMs > changeIdleMsMax && !isStandby);
    const step = [text.startsWith(phase) ? '' : phase, text].filter(Boolean).join(', ');
    const short = quorum.sets.filter(({ live, needed }) => live < needed).map(({ name }) => name);
    const awaited =
      extra?.change?.catchUp.filter(({ required, ready }) => required && !ready).map(({ id }) => id) ?? [];

    let what = `change ${change} ${runsMs === null ? 'is running' : `has been running for ${formatDuration(runsMs)}`}`;
    if (seemsStuck && stillMs > 0) what += `, without a step for ${formatDuration(stillMs)}`;
    if (step !== '') what += `: ${step}`;
    if (short.length > 0)
      what += `. It cannot finish or be aborted: too few of the ${short.join(' and ')} voters are up`;
    yield {
      id: isStuck ? 'change-stuck' : 'change-running',
      code: seemsStuck ? 'W_CHANGE_STUCK' : 'W_CHANGE',
      severity: isStuck ? 'acts-now' : 'note',
      what,
      evidence: extra?.change ? changeEvidence(extra.change) : [],
      next: ['raftctl member change status', ...(extra?.change?.canAbort ? ['raftctl member change abort'] : [])],
      nodes: [...new Set(extra?.change?.quorums.flatMap(({ missing }) => missing))],
      ...(isStuck && awaited.length > 0 && { nodes: awaited, explains: ['W_UNREACHABLE'] }),
      checks: isStandby ? {} : { configuration: 'warn' },
      forMs: runsMs,
    };
  },

  *jointConfiguration({ data: { config, change, quorum } }) {
    const { joint, index, autoLeave, voters, votersOutgoing } = config;
    if (!joint || (change !== null && (autoLeave || !quorum.available))) return;
    const leave = 'raftctl member change leave';
    yield {
      id: 'joint-left-open',
      code: 'W_JOINT',
      severity: autoLeave ? 'note' : 'warning',
      what: `the configuration ${autoLeave ? 'is joint' : `stays joint until you run: ${leave}`}`,
      evidence: [`since index ${index}, writes need a majority of {${voters}} and of {${votersOutgoing}}`],
      next: autoLeave ? [] : [leave],
      checks: { configuration: 'warn' },
    };
  },
} satisfies Rules;

function changeEvidence({ quorums, fromLeader, advice }: GetChangeResponse): string[] {
  const sets = quorums.map(({ set, voters, needed, acked, missing }) => {
    // Only the leader knows which nodes have acknowledged. It does not count them as missing, even if they fail later.
    const state = missing.length > 0 ? [`missing ${missing}`] : fromLeader ? [] : ['all reachable'];
    const counts = [`${needed} needed`, ...(fromLeader ? [`${acked.length} acknowledged`] : []), ...state];
    return `${set} {${formatIds(voters)}}: ${counts.join(', ')}`;
  });
  // Without a leader, the finding about the quorum has better advice: it knows this client's errors too.
  return fromLeader ? [...sets, ...advice] : sets;
}
