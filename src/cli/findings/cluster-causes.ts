import { majority } from '../../base/majority.js';
import { joinHint, type MovedNode, movedNodes, movedText } from '../../client/survey.js';
import { voterSets } from '../../membership/tolerance.js';
import { judgeSituation } from '../../membership/what-if.js';
import { situationOf } from '../health/assumption.js';
import { formatDuration, formatIds } from '../terminal/units.js';
import { type Examination, type Finding, membersOf, nameOf, nodeLine } from './finding.js';

/** Why there is no leader, or one without a majority. */
export function leadershipCauses(examination: Examination): Finding[] {
  const { data } = examination;
  if (isHeldBack(data)) return [];
  const moved = movedNodes(examination.view.nodes.flatMap(({ status }) => status ?? []));
  if (moved.length > 0) return [startedElsewhere(moved, data)];
  if (data.leader !== null) return data.quorum.available ? [] : [tooFewVoters(examination)];
  if (!data.quorum.available) return [tooFewVoters(examination)];
  return [nobodyElected(examination)];
}

/** Whether the nodes do not elect because of a later incarnation: that is a cause of its own. */
function isHeldBack({ leader, nodes, copies }: Examination['data']): boolean {
  const isAtMember = copies.some(({ address }) => nodes.some((node) => node.address === address));
  return leader === null && (isAtMember || nodes.some(({ role }) => role === 'fenced'));
}

/** Nodes that the others look for at old addresses. With a leader, the member list can be changed; without one, the nodes must find each other. */
function startedElsewhere(moved: readonly MovedNode[], { leader }: Examination['data']): Finding {
  const [first] = moved;
  const names = moved.map(({ name }) => name).join(', ');
  return {
    id: 'moved-node',
    severity: 'acts-now',
    what: `${leader === null ? 'there is no leader: ' : ''}the cluster has other addresses for ${names}`,
    evidence: moved.map(movedText),
    next:
      leader === null && first !== undefined
        ? [joinHint(first), 'no restore is needed: all that was written is on their disks']
        : moved.map(({ id, address }) => `raftctl member update ${id} --address ${address}`),
    nodes: moved.map(({ id }) => id),
  };
}

/** Which majority is missing, and who of it. */
function tooFewVoters({ view, data }: Examination): Finding {
  const short = voterSets(view.confState).flatMap((voters) => {
    const missing = voters.filter((id) => !data.nodes.some((node) => node.id === id && isThere(node, data)));
    const live = voters.length - missing.length;
    return live >= majority(voters.length) ? [] : [{ voters, missing, live, needed: majority(voters.length) }];
  });
  const missing = [...new Set(short.flatMap((set) => set.missing))].sort((a, b) => a - b);
  const counts = short.map(({ voters, live, needed }) => {
    const which = data.config.joint ? ` of {${formatIds([...voters].sort((a, b) => a - b))}}` : '';
    return `${live} of ${voters.length} voters${which} ${live === 1 ? 'is' : 'are'} in reach, ${needed} are needed`;
  });
  const startable = data.nodes.filter(({ id, lost }) => missing.includes(id) && lost === null);
  const joint = data.config.joint
    ? ['the configuration is joint: a majority of both sets is needed, to go on and to go back']
    : [];
  return {
    id: data.config.joint ? 'joint-without-majorities' : 'no-quorum',
    severity: 'acts-now',
    what: `nothing is written: ${counts.join('; ')}`,
    evidence: [...joint, ...data.nodes.filter(({ id }) => missing.includes(id)).map(nodeLine)],
    next: [
      ...(startable.length === 0 ? [] : [`start ${startable.map(({ name }) => name).join(' or ')}`]),
      'raftctl recover --help',
    ],
    nodes: missing,
  };
}

function isThere(
  { running, lost, progress }: Examination['data']['nodes'][number],
  data: Examination['data'],
): boolean {
  return lost === null && (data.leader === null ? running : progress?.recentActive !== false);
}

/** A majority is in reach, and still nobody leads. */
function nobodyElected({ view, data }: Examination): Finding {
  const voters = membersOf(data).filter(({ set, reachable }) => set.startsWith('voter') && reachable);
  const resting = voters.filter(({ drained, electionsPaused }) => drained || electionsPaused);
  const situation = situationOf(view);
  const finding = { id: 'no-leader', severity: 'acts-now', nodes: voters.map(({ id }) => id) } as const;
  if (judgeSituation(situation).winners.length === 0 && resting.length > 0) {
    const [first] = resting;
    return {
      ...finding,
      what: 'nobody leads: no voter in reach that may campaign has what the others have',
      evidence: resting.map(({ name, drained }) => `${name} is ${drained ? 'drained' : 'kept from elections'}`),
      next: [first?.drained ? `raftctl node undrain ${first.id}` : `raftctl node election resume ${first?.id}`],
    };
  }
  const cut = view.nodes.flatMap(({ name, status }) =>
    (status?.links ?? []).filter(({ connected }) => !connected).map(({ id, error }) => ({ name, id, error })),
  );
  const reached = cut.filter(({ id }) => voters.some((voter) => voter.id === id));
  if (reached.length > 0) {
    return {
      ...finding,
      what: 'nobody leads: the voters answer here, but do not reach each other',
      evidence: reached.map(({ name, id, error }) => `${name} does not reach node ${id}${error ? `: ${error}` : ''}`),
      next: ['mend the network between them', 'raftctl wait leader --timeout 30s'],
    };
  }
  const candidates = voters.filter(({ role }) => role.endsWith('candidate'));
  return {
    ...finding,
    what:
      candidates.length > 1
        ? 'nobody leads: candidates split the votes'
        : 'nobody leads: an election is running, or about to begin',
    evidence: voters.map(nodeLine),
    next: ['raftctl wait leader --timeout 30s'],
  };
}

/** A change of the members that does not go on, and a joint configuration that nobody leaves. */
export function changeCauses({ data, change }: Examination): Finding[] {
  const { config, changeState } = data;
  if (data.change !== null && (change?.stuck || changeState?.phase === 'stuck' || changeState?.phase === 'in-doubt')) {
    // Who has acknowledged what only a leader knows.
    const known = change?.fromLeader === true;
    const missing = (change?.quorums ?? []).map(({ set, voters, needed, acked, missing: gone }) => {
      const counted = known ? `${acked.length} of ${needed} needed` : `${needed} needed`;
      return `${set} {${formatIds(voters)}}: ${counted}, ${gone.length === 0 ? 'all in reach' : `missing ${formatIds(gone)}`}`;
    });
    const advice = change?.advice ?? [];
    const still = formatDuration(change?.stillMs ?? changeState?.stillMs ?? 0);
    return [
      {
        id: 'change-stuck',
        severity: 'acts-now',
        what: `the change ${data.change} has not moved for ${still}: ${changeState?.text || changeState?.phase || 'it waits'}`,
        evidence: [...missing, ...advice],
        next: change?.canAbort
          ? ['raftctl member change status', 'raftctl member change abort']
          : ['raftctl member change status'],
        nodes: [...new Set((change?.quorums ?? []).flatMap((set) => set.missing))],
      },
    ];
  }
  if (!config.joint || config.autoLeave) return [];
  return [
    {
      id: 'joint-left-open',
      severity: 'warning',
      what: `the configuration has been joint since @${config.index}, to be left by hand`,
      evidence: [
        `both majorities are needed: of {${formatIds(config.voters)}} and of {${formatIds(config.votersOutgoing)}}`,
      ],
      next: ['raftctl member change leave'],
      nodes: [],
    },
  ];
}

/** Elections within the hour that are worth a word. */
const electionsMax = 3;
const hourMs = 3_600_000;
/** Election timeouts that a node may hear nothing of another one that runs. */
const silentTimeoutsMax = 2;

/** Links that work one way only or not at all although both ends run, and what comes of a bad network: many elections. */
export function networkCauses(examination: Examination): Finding[] {
  return [...brokenLinks(examination), ...manyElections(examination)];
}

interface Hearing {
  readonly by: number;
  readonly of: number;
  readonly hears: boolean;
  readonly why: string;
}

/** Of members alone that have lost nothing: all others are refused, and that is as it should be. */
function hearings({ view, data }: Examination): Hearing[] {
  const whole = membersOf(data).filter(({ lost }) => lost === null);
  const members = new Set(whole.map(({ id }) => id));
  const nodes = view.nodes.filter(({ id, status }) => members.has(id) && status !== undefined);
  const running = new Set(nodes.map(({ id }) => id));
  return nodes.flatMap(({ id: by, status }) => {
    if (status === undefined) return [];
    const limitMs = silentTimeoutsMax * (status.electionTimeoutMs || 1000);
    return status.links
      .filter(({ id }) => running.has(id))
      .map(({ id: of, connected, lastSeenMs, error }) => {
        const silent = lastSeenMs !== undefined && lastSeenMs > limitMs;
        const since = lastSeenMs === undefined ? 'nothing was ever heard' : `silent for ${formatDuration(lastSeenMs)}`;
        return { by, of, hears: connected && !silent, why: error || since };
      });
  });
}

function brokenLinks(examination: Examination): Finding[] {
  const moved = movedNodes(examination.view.nodes.flatMap(({ status }) => status ?? [])).map(({ id }) => id);
  const all = hearings(examination).filter(({ by, of }) => !moved.includes(by) && !moved.includes(of));
  const name = (id: number) => nameOf(id, examination.data);
  return all
    .filter(({ hears }) => !hears)
    .flatMap(({ by, of, why }): Finding[] => {
      const back = all.find((other) => other.by === of && other.of === by);
      // Two that do not hear each other are one finding, told of the lower id.
      if (back?.hears === false && by > of) return [];
      const oneWay = back?.hears === true;
      return [
        {
          id: oneWay ? 'one-way-partition' : 'broken-link',
          severity: 'acts-now',
          what: oneWay
            ? `${name(of)} hears ${name(by)}, but ${name(by)} does not hear ${name(of)}`
            : `${name(by)} and ${name(of)} both run and do not hear each other`,
          evidence: [
            `${name(by)} of ${name(of)}: ${why}`,
            ...(back && !back.hears ? [`${name(of)} of ${name(by)}: ${back.why}`] : []),
          ],
          next: [`raftctl node show ${by}`, `raftctl node show ${of}`],
          nodes: [by, of],
        },
      ];
    });
}

function manyElections({ events = [], now, data }: Examination): Finding[] {
  const recent = events.filter(({ cause, atMs }) => cause === 'elected' && atMs > now.getTime() - hourMs);
  if (recent.length <= electionsMax) return [];
  return [
    {
      id: 'many-elections',
      severity: 'warning',
      what: `${recent.length} elections within the hour: leaders are lost again and again`,
      evidence: recent
        .slice(-electionsMax)
        .map(({ atMs, text }) => `${formatDuration(now.getTime() - atMs)} ago: ${text}`),
      next: ['raftctl cluster history --type health,leader'],
      nodes: data.leader === null ? [] : [data.leader.id],
    },
  ];
}
