import { cutHint, mayBeCutOff, startOrReconnect } from '../base/lost-quorum.js';
import { majority } from '../base/majority.js';
import { shellWord } from '../base/shell-word.js';
import { quorumShortage } from '../base/words.js';
import type { ClusterView, NodeStatus } from '../client/index.js';
import { evenVotersWarning } from '../planning/members/tolerance.js';
import { type NodeData, nameOf, statusesOf } from './cluster-data.js';
import { nodeLine, type Rules, votes } from './finding.js';

/** Findings about the members of an etcd cluster, in the order in which they are best mended. */
export const etcdMemberRules: Rules = {
  *unavailable({ view, members, data: { leader, quorum } }) {
    if (leader !== null && quorum.available) return;
    const voters = members.filter(({ set }) => set === 'voter');
    const down = voters.filter(({ running }) => !running);
    const isShort = view.absence?.code === 'E_NO_QUORUM';
    const live = voters.filter((node) => node.running && !mayBeJustCut(node, leader)).length;
    const isDoubtful = !isShort && live < majority(voters.length);
    const noLeader = isDoubtful
      ? `there is no leader, and ${quorumShortage(live, voters.length)}`
      : 'enough voters run, but they have not agreed on a leader';
    const cause = isShort ? quorumShortage(quorum.sets[0]?.live ?? 0, voters.length) : noLeader;
    const wait = ['raftctl wait leader --timeout 30s', 'check that they reach each other’s peer URLs'];
    const mayBeCut = down.some((node) => !isNotStarted(node) && (leader !== null || mayBeCutOff(node)));
    const restore = [
      ...(mayBeCut ? [cutHint] : []),
      `start ${down.map(({ name }) => name).join(' or ')}`,
      // A voter that never started has no data, so the only other voter has all of it.
      voters.length - down.length === 1 && down.every(isNotStarted)
        ? `or back up the data directory of ${voters.find(({ running }) => running)?.name}, and restart it once with --force-new-cluster`
        : `${mayBeCut ? 'only if their machines are destroyed:' : 'gone for good?'} etcdutl snapshot restore --help`,
    ];
    yield {
      id: isShort ? 'no-quorum' : 'no-leader',
      code: 'W_NO_LEADER',
      severity: 'acts-now',
      what: `writes have stopped: ${cause}`,
      evidence: isShort ? [] : voters.map(nodeLine),
      next: isShort ? restore : [...(isDoubtful ? [cutHint] : []), ...wait],
      nodes: down.map(({ id }) => id),
      checks: { ...(leader === null && { leader: 'fail' }), ...(!quorum.available && { quorum: 'fail' }) },
    };
  },

  *otherCluster({ view }) {
    const finding = { id: 'other-cluster', code: 'W_WRONG_CLUSTER', severity: 'acts-now' } as const;
    for (const { address, id, clusterId } of view.strangers) {
      if (clusterId === view.clusterId) {
        const what = `split brain: ${address} has this cluster's id, but other members and another leader`;
        const next = ['both sides take writes: compare them with etcdctl member list, and stop one'];
        yield { ...finding, what, next, nodes: [id], explains: ['W_UNREACHABLE'], checks: { members: 'fail' } };
        continue;
      }
      const next = [
        'correct the endpoints',
        'if it was meant to join, it needs an empty data directory and --initial-cluster-state existing',
      ];
      yield { ...finding, what: `${address} belongs to cluster ${clusterId}, not ${view.clusterId}`, next };
    }
  },

  *swappedPorts({ view }) {
    const finding = { id: 'ports', code: 'W_PORTS', severity: 'warning' } as const;
    const evidence = ['by default, etcd serves clients on port 2379 and peers on 2380'];
    for (const { id, name, clientUrls = [] } of view.nodes) {
      const peerUrls = peerUrlsOf(id, view);
      const asPeer = peerUrls.find(
        (url) => url.endsWith(':2379') || (clientUrls.includes(url) && !url.endsWith(':2380')),
      );
      if (asPeer !== undefined) {
        const url = shellWord(asPeer.replace(/\d+$/, (port) => (port === '2379' ? '2380' : 'PORT')));
        // After an update, etcd 3.4 would list a learner as a voter.
        const next = view.confState.learners.includes(id)
          ? [`raftctl member remove ${id}`, `raftctl member add NAME=${url}`]
          : [`raftctl member update ${id} --address ${url}`];
        yield { ...finding, what: `the peer URL of ${name} has a client port: ${asPeer}`, evidence, next, nodes: [id] };
      }
      const asClient = clientUrls.find((url) => url.endsWith(':2380'));
      if (asClient !== undefined) {
        const next = [`correct --advertise-client-urls of ${name}, and restart it`];
        yield {
          ...finding,
          what: `the client URL of ${name} has a peer port: ${asClient}`,
          evidence,
          next,
          nodes: [id],
        };
      }
      const endpoint = view.etcd?.endpoints.find((url) => peerUrls.includes(url) && !clientUrls.includes(url));
      if (endpoint !== undefined && clientUrls.length > 0) {
        const next = [`use ${clientUrls[0]} instead`];
        yield { ...finding, what: `the endpoint ${endpoint} is the peer URL of ${name}`, next, nodes: [id] };
      }
    }
  },

  *notStarted({ view, members, data: { quorum } }) {
    for (const { id, set } of members.filter(isNotStarted)) {
      const { size, needed } = quorum.sets[0] ?? {};
      const effect =
        set === 'voter'
          ? `it counts as a failed voter: the quorum is now ${needed} of ${size}`
          : 'it does not count for the quorum, but by default etcd allows only one learner';
      const remove = `raftctl member remove ${id}`;
      const start = 'start it with --initial-cluster-state existing and an empty data directory';
      yield {
        id: 'not-started',
        code: 'W_NOT_STARTED',
        severity: set === 'voter' ? 'acts-now' : 'warning',
        what: `${set} ${id} was added, but has never started`,
        evidence: [`its peer URL is ${peerUrlsOf(id, view)}`, effect],
        next: quorum.available
          ? [remove, `or ${start}`]
          : [...startAdvice(id, view), `or, when the quorum is back: ${remove}`],
        nodes: [id],
        checks: { members: 'warn' },
      };
    }
  },

  *unreachable({ view, members, data: { leader, quorum } }) {
    const silent = members.filter((node) => !node.reachable && !isNotStarted(node));
    const canChange = quorum.available && leader !== null;
    for (const node of silent) {
      const { id, name, address, set, running, error } = node;
      const finding = { code: 'W_UNREACHABLE', nodes: [id], checks: { members: 'warn' } } as const;
      const reason = ` (${error?.message ?? 'it was not asked'})`;
      if (running && !mayBeJustCut(node, leader)) {
        const what = `${name} runs, but does not serve this client${reason}`;
        const isRefused = error?.code === 'E_TLS' || error?.code === 'E_PERMISSION';
        const ownHint = isRefused ? view.nodes.find((other) => other.id === id)?.error?.hint : undefined;
        const otherUrl = `add a URL that reaches ${name} to the endpoints, or correct its --advertise-client-urls`;
        const next = [ownHint ?? otherUrl];
        yield { ...finding, id: 'unserved-here', severity: 'warning', what, next };
        continue;
      }
      const next = [startOrReconnect({ name, address, error })];
      if (canChange) next.push(`gone for good? raftctl member remove ${id}`);
      if (canChange && set === 'voter') next.push(`or: raftctl member replace ${id} --with NAME=PEER-URL`);
      yield { ...finding, id: 'unreachable-node', severity: 'acts-now', what: `${name} is unreachable${reason}`, next };
    }
  },

  *otherLeader({ view, data: { leader, quorum } }) {
    if (leader === null || !quorum.available) return;
    for (const { id, name, leader: named, hardState } of statusesOf(view)) {
      if (named === leader.id && hardState?.term === leader.term) continue;
      const own = `${named === 0 ? 'no leader' : `the leader ${nameOf(named, view)}`} in term ${hardState?.term}`;
      yield {
        id: 'silent-node',
        code: 'W_SILENT',
        severity: 'acts-now',
        what: `${name} has ${own}, but ${nameOf(leader.id, view)} leads in term ${leader.term}`,
        next: [
          `check the network and the peer certificates between ${peerUrlsOf(id, view)} and ${peerUrlsOf(leader.id, view)}`,
          ...(view.confState.voters.includes(id)
            ? [`has it moved? raftctl member update ${id} --address PEER-URL`]
            : []),
        ],
        nodes: [id],
        explains: ['W_LAG', 'W_LEARNER_READY'],
        checks: { members: 'warn' },
      };
    }
  },

  *stalled({ view }) {
    for (const { id, name, leader, applyStalled } of statusesOf(view)) {
      if (!applyStalled || !votes(id, view)) continue;
      yield {
        id: 'stalled-node',
        code: 'W_STALLED',
        severity: 'acts-now',
        what: `${name} ${leader === id ? 'leads' : 'follows the leader'}, but completes no linearizable read`,
        next: [`check the disk of ${name}, and that the network to it passes large packets and is not full`],
        nodes: [id],
        explains: ['W_LAG'],
        checks: { replication: 'fail' },
      };
    }
  },

  /** Links between followers. `otherLeader` reports a broken link to the leader. */
  *brokenLinks({ view }) {
    const followers = statusesOf(view).filter(({ id, leader }) => votes(id, view) && leader !== 0 && leader !== id);
    const misses = (node: NodeStatus, peer: NodeStatus) =>
      node.links.some((link) => link.id === peer.id && !link.connected);
    for (const [at, node] of followers.entries()) {
      const { id, name } = node;
      for (const peer of followers.slice(at + 1)) {
        if (!misses(node, peer) && !misses(peer, node)) continue;
        yield {
          id: 'broken-link',
          code: 'W_LINK',
          severity: 'acts-now',
          what: `${name} and ${peer.name} do not hear each other`,
          next: [`check the network between ${peerUrlsOf(id, view)} and ${peerUrlsOf(peer.id, view)}`],
          nodes: [id, peer.id],
          checks: { quorum: 'warn' },
        };
      }
    }
  },

  *progress({ view, members, maxLag, data: { log, leader } }) {
    for (const { id, name, set, applied } of members) {
      if (applied === null || leader === null) continue;
      const finding = {
        severity: 'warning',
        evidence: [`it has applied ${applied} of ${log.commit} entries`],
        nodes: [id],
      } as const;
      const isStalled = statusesOf(view).some((status) => status.id === id && status.applyStalled);
      if (log.commit - applied > (isStalled ? 0 : maxLag)) {
        const what = `${name} lags ${log.commit - applied} entries`;
        const next = [`raftctl wait node=${id}:caught-up`];
        yield { ...finding, id: 'lag', code: 'W_LAG', what, next, checks: { replication: 'warn' } };
      } else if (set === 'learner') {
        const what = `the learner ${name} has caught up, and can be promoted`;
        yield {
          ...finding,
          id: 'learner-ready',
          code: 'W_LEARNER_READY',
          what,
          next: [`raftctl member promote ${id}`],
        };
      }
    }
  },

  /** A missing member or a learner is about to change the number anyway. */
  *evenVoters({ members }) {
    const count = members.length;
    const what = evenVotersWarning(count);
    if (what === undefined || members.some(({ running, set }) => !running || set !== 'voter')) return;
    const next = ['raftctl member add NAME=PEER-URL --voter'];
    if (count > 2) next.push(`or: raftctl member remove ${members.findLast(({ role }) => role !== 'leader')?.id}`);
    yield { id: 'even-voters', code: 'W_EVEN_VOTERS', severity: 'warning', what, next };
  },
};

/** `member add` prints these flags too, but it needs a quorum. */
function startAdvice(joiner: number, view: ClusterView): string[] {
  const peers = view.nodes.flatMap(({ id, name }) =>
    peerUrlsOf(id, view).map((url) => `${id === joiner ? 'NAME' : name}=${url}`),
  );
  return [
    'start it with an empty data directory, your usual flags, and:',
    '--name=NAME --initial-cluster-state=existing',
    `--initial-advertise-peer-urls=${shellWord(peerUrlsOf(joiner, view).join())}`,
    `--initial-cluster=${shellWord(peers.join())}`,
  ];
}

function isNotStarted({ role }: NodeData): boolean {
  return role === 'not started';
}

function peerUrlsOf(id: number, { nodes }: ClusterView): string[] {
  return nodes.find((node) => node.id === id)?.member?.address.split(',') ?? [];
}

/** etcd lists a lost peer as connected for another 5 s. So without a leader, a silent node may be cut off. */
function mayBeJustCut({ error }: NodeData, leader: unknown): boolean {
  return leader === null && error?.code === 'E_CONN_TIMEOUT';
}
