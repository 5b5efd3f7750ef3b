import { hears } from '../../../base/limits.js';
import { laterIncarnationOf } from '../../../base/lost-quorum.js';
import {
  describeFormat,
  describeLoss,
  lossCommands,
  lossRemedy,
  refusalOf,
  repeatBootstrapHint,
  replaceCommand,
  sameReleaseHint,
} from '../../../base/peer-facts.js';
import type { ClusterView, Stranger } from '../../../client/index.js';
import type { Finding } from '../../../model/observation.js';
import { isRivalIncarnation } from '../../../planning/recovery/later-incarnation.js';
import { nameOf, statusesOf } from './cluster-data.js';
import { membersIn } from './configuration.js';
import { type Facts, type Rules, replaceAdvice, shutOut } from './facts.js';
import { updateHint } from './network-rules.js';

/** Findings about nodes that are not what the cluster expects: fenced, copied, foreign, wiped or removed. */
export const identityRules: Rules = {
  *fenced({ view, data }) {
    const fenced = view.nodes.filter(({ status }) => status?.supersededBy !== undefined);
    if (fenced.length === 0) return;
    const names = fenced.map(({ name }) => name).join(', ');
    yield {
      id: 'fenced-node',
      code: 'W_FENCED',
      severity: 'acts-now',
      what: `${names} ${fenced.length === 1 ? 'is' : 'are'} fenced off by a later incarnation of the cluster`,
      evidence: fenced.map(({ name, status }) => {
        const source = data.copies.find(({ incarnation }) => incarnation === status?.supersededBy);
        const from = source ? ` from ${nameOf(source.id, view)}${source.address && ` at ${source.address}`}` : '';
        return `${name} has incarnation ${status?.incarnation}, and heard of ${status?.supersededBy}${from}`;
      }),
      explains: shutOut,
      next: [
        `if that is only a copy: stop the copy and ${names}, then on each: raftctl node unfence --data-dir DIR`,
        'if a recovery or restore includes them: stop them, and apply its plan',
        'if the cluster was recovered or restored without them: raftctl node reset --help',
      ],
      nodes: fenced.map(({ id }) => id),
      checks: membersIn(view).some((member) => fenced.includes(member)) ? { members: 'fail' } : {},
    };
  },

  /** The usual advice for a missing member is to start it. That would lead clients to the copy. */
  *memberOfCopy(facts) {
    const { view, data } = facts;
    const rivals = rivalsOf(view);
    for (const { id, name, address, incarnation } of membersOfCopies(facts)) {
      if (rivals.some((rival) => rival.address === address)) continue;
      yield {
        id: 'member-of-copy',
        code: 'W_INCARNATION',
        severity: 'acts-now',
        what: `${name} was last seen as a node of a restored or recovered copy of this cluster`,
        evidence: [
          `it had incarnation ${incarnation}, and this cluster has ${view.incarnation}`,
          'while the copy has a leader, clients may use it instead of this cluster',
        ],
        next: [
          `to keep this cluster: stop ${name} at ${address}, and do not start it again`,
          `to back up its data and block a start, on ${name}: raftctl node reset --data-dir DIR --accept-risk still-member`,
          `${data.quorum.available ? 'to replace it' : 'once there is a leader'}: ${replaceAdvice(id, data)}`,
          'to keep the copy instead: stop the nodes of this cluster, and see docs/recovery.md',
        ],
        nodes: [id],
        explains: shutOut,
        checks: { members: 'fail' },
      };
    }
  },

  /** A copy is urgent without a leader: after a while the nodes believe it and fence themselves off. */
  *copies(facts) {
    const { view, data } = facts;
    const { copies, leader } = data;
    const reported = membersOfCopies(facts);
    for (const { id, address, incarnation } of copies) {
      const member = view.nodes.find((node) => node.id === id && node.address === address);
      // If the real member is back at its address, the copy has stopped.
      if (member?.status !== undefined || reported.some((node) => node.address === address)) continue;
      const node = `a node that says it is ${nameOf(id, view)}${address && `, at ${address},`}`;
      // If it has already fenced nodes off, their finding names it.
      const hasFenced = statusesOf(view).some(({ supersededBy }) => supersededBy === incarnation);
      const stop = `stop the node${address && ` at ${address}`}`;
      yield {
        id: 'copy-running',
        code: 'W_COPY',
        severity: hasFenced ? 'note' : leader ? 'warning' : 'acts-now',
        what: `${node} belongs to a restored or recovered copy of this cluster`,
        evidence: [`it has incarnation ${incarnation}, this cluster has ${view.incarnation}; it was refused`],
        next: leader
          ? [stop, 'for an independent copy: raftctl snapshot restore plan FILE --out PLAN, without --same-cluster']
          : [`if it is a copy, ${stop}`, 'if these nodes missed a recovery or restore: raftctl node reset --help'],
        nodes: [id],
        explains: member !== undefined && leader === null ? shutOut : [],
      };
    }
  },

  *secondCluster({ view }) {
    const rivals = rivalsOf(view);
    if (rivals[0] === undefined) return;
    yield {
      id: 'second-cluster',
      code: 'W_SECOND_CLUSTER',
      severity: 'acts-now',
      what: `a second cluster with a leader runs at ${rivals.map(({ address }) => address).join(', ')}`,
      evidence: [
        `it has incarnation ${rivals[0].incarnation}, and this one has ${view.incarnation}`,
        'each may have writes that the other lacks',
      ],
      next: [
        // Discovery would lead to this cluster, if the second one has lost its leader by then.
        `raftctl snapshot save second.snap --stale --no-discover --endpoints ${rivals[0].address}`,
        'compare their data, and stop the nodes of the wrong one',
      ],
      nodes: view.nodes.filter((node) => rivals.some(({ address }) => address === node.address)).map(({ id }) => id),
      explains: [...shutOut, 'W_COPY'],
      checks: { members: 'fail' },
    };
  },

  *oldNodes({ view }) {
    const unseen = unseenOldNodes(view);
    if (unseen.length === 0) return;
    yield {
      id: 'old-node-running',
      code: 'W_INCARNATION',
      severity: 'warning',
      what: `nodes from before a recovery or restore run at ${unseen.join(', ')}: they may be a second cluster`,
      evidence: ['they have tried to connect within the last 30 s'],
      // The nodes chose these addresses themselves, so no suggested command may send a token there.
      next: ['stop them; if they may have taken writes, see docs/recovery.md first'],
    };
  },

  *strangers(facts) {
    const { view, data } = facts;
    const reported = [...data.copies, ...rivalsOf(view), ...membersOfCopies(facts), ...namesakesOf(view)];
    for (const { address, id, clusterId, incarnation, hasMissedBootstrap } of view.strangers) {
      if (reported.some((node) => node.address === address)) continue;
      const member = data.nodes.find((node) => node.address === address || (node.id === id && !node.reachable));
      const explains = member?.address === address ? shutOut : [];
      const finding = { severity: 'acts-now', nodes: member ? [member.id] : [], explains } as const;
      const belongs = `node ${id} at ${address} belongs to`;
      const links = statusesOf(view).flatMap((status) => status.links);
      const advertised = links.find((link) => link.id === member?.id && link.saysAddress)?.saysAddress;
      if (member?.address === address && advertised !== undefined) {
        const what = `${member.name} runs at ${advertised}, and another node answers at its listed address, ${address}`;
        yield { ...finding, id: 'wrong-address', code: 'W_MOVED', what, next: [updateHint(member.id, advertised)] };
      } else if (hasMissedBootstrap) {
        const what = `${nameOf(id, view)} runs at ${address}, but has missed the bootstrap`;
        yield { ...finding, id: 'unfinished-bootstrap', code: 'W_NOT_BOOTSTRAPPED', what, next: [repeatBootstrapHint] };
      } else if (clusterId === '' && member && runsElsewhere(member.id, view)) {
        const what = `an empty node answers at ${address}, but the other members reach the real ${member.name}`;
        const next = [`give an endpoint that leads to ${member.name}, and add --no-discover`];
        yield { ...finding, id: 'wrong-address', code: 'W_WRONG_CLUSTER', what, next };
      } else if (clusterId === '') {
        const what =
          member?.id === id ? `${member.name} runs at ${address}, but its data is gone` : `${belongs} no cluster`;
        const evidence = ['it was started with an empty data directory'];
        const command = member ? replaceCommand(member.id) : 'raftctl member add --help';
        const next = [data.quorum.available ? command : `once there is a leader: ${command}`];
        if (member)
          next.unshift('first check its --data-dir and the mount; if a bootstrap was interrupted, repeat that');
        yield { ...finding, id: 'wiped-node', code: 'W_WIPED', what, evidence, next };
      } else if (clusterId !== view.clusterId) {
        const what = `${belongs} cluster ${clusterId}, not ${view.clusterId}`;
        yield {
          ...finding,
          id: 'other-cluster',
          code: 'W_WRONG_CLUSTER',
          what,
          ...foreignAdvice(member?.address === address && member.id === id ? id : undefined, facts),
        };
      } else if (incarnation === view.incarnation) {
        const what = `${belongs} another cluster with the same id`;
        const evidence = ['the two were bootstrapped separately, and both may have accepted writes'];
        const next = [
          `raftctl status --endpoints ${address}`,
          'compare their data, and stop the nodes of the wrong one',
        ];
        yield {
          ...finding,
          id: 'other-cluster',
          code: 'W_WRONG_CLUSTER',
          what,
          evidence,
          next,
          checks: { members: 'fail' },
        };
      } else {
        const what = `${belongs} incarnation ${incarnation}, not ${view.incarnation}`;
        const next = incarnationAdvice(address, incarnation, view);
        yield { ...finding, id: 'other-incarnation', code: 'W_INCARNATION', what, next };
      }
    }
  },

  /** The member is not at fault, so no hint may move or replace it. */
  *secondNodeWithId({ view }) {
    for (const { id, address } of namesakesOf(view).filter((node) => isBesideMember(node, view))) {
      yield {
        id: 'duplicate-id',
        code: 'W_DUPLICATE_ID',
        severity: 'warning',
        what: `the node at ${address} has the id of ${nameOf(id, view)}, but another data directory`,
        evidence: ['it is not a member, and the members refuse it'],
        next: [`stop the node at ${address}, or restart it with an unused --id and a new --data-dir`],
      };
    }
  },

  *otherDataDirectory({ view }) {
    for (const { id, name, address, member, status } of membersIn(view)) {
      // A peer may have refused another node with this id.
      if (member?.instance && member.instance === status?.instance) continue;
      const others = view.strangers.filter((node) => node.id === id && !isBesideMember(node, view));
      const namesake = namesakesOf(view).find((node) => others.includes(node));
      if (!namesake && others.some(({ clusterId }) => ['', view.clusterId].includes(clusterId))) continue;
      const evidence = view.nodes.flatMap((peer) =>
        (peer.status?.links ?? [])
          .filter((link) => link.id === id && refusalOf(link) === 'peer-wiped')
          .map(({ error }) => `${peer.name}: ${error}`),
      );
      if (namesake) evidence.unshift(`an earlier node ${id} answers at ${address}`);
      if (evidence.length === 0) continue;
      const what = `${name} has a different data directory than before`;
      const next = [replaceCommand(id), 'or start it with its old directory'];
      yield {
        id: 'wiped-node',
        code: 'W_WIPED',
        severity: 'acts-now',
        what,
        evidence,
        next,
        nodes: [id],
        explains: shutOut,
      };
    }
  },

  *otherFormat({ view, data }) {
    const members = membersIn(view);
    const statuses = members.flatMap(({ status }) => status ?? []);
    const [newest] = statuses.toSorted((a, b) => (b.dataFormat ?? 0) - (a.dataFormat ?? 0));
    const reference = statuses.find(({ id }) => id === data.leader?.id) ?? newest;
    if (reference === undefined) return;
    for (const { id, name, status } of members) {
      // If the node does not answer this client, the refusal of its link tells.
      const refusal = reference.links.find((link) => link.id === id && refusalOf(link) === 'other-format');
      if (status ? status.dataFormat === reference.dataFormat : refusal === undefined) continue;
      yield {
        id: 'other-format',
        code: 'W_FORMAT',
        severity: 'acts-now',
        what: `${name} and ${reference.name} refuse each other: their data formats differ`,
        evidence: [
          ...statuses.map((node) => `${node.name}  ${node.version}  ${describeFormat(node.dataFormat)}`),
          ...(!status && refusal ? [refusal.error] : []),
        ],
        next: [sameReleaseHint],
        nodes: [id],
        explains: shutOut,
        checks: { members: 'fail', versions: 'fail' },
      };
    }
  },

  *lostEntries({ view, members }) {
    const keep = view.ledBy === undefined ? ['keep its data until there is a leader: a recovery may need it'] : [];
    for (const { id, name, lost, log, lastSeenMs } of members) {
      if (lost === null) continue;
      const cause = lost.byOthers
        ? 'other voters came back with older disks: this node may have the last copy of these entries'
        : 'its disk was replaced by an older copy, or has lost writes';
      yield {
        id: 'lost-entries',
        code: 'W_LOST_ENTRIES',
        severity: 'acts-now',
        what: `${describeLoss(name, lost)}: ${lossRemedy(lost)}`,
        evidence: [cause, `its log ends at ${log?.last ?? 0}; it no longer votes or replicates`],
        next: [...keep, ...lossCommands(id, lost)],
        nodes: [id],
        checks: { members: 'fail' },
        forMs: lastSeenMs,
      };
    }
  },

  *removed({ data }) {
    for (const { id, name, address } of data.nodes.filter(({ set, reachable }) => set === '-' && reachable)) {
      yield {
        id: 'removed-node-running',
        code: 'W_REMOVED',
        severity: 'warning',
        what: `${name} at ${address} is not a member, but still runs`,
        evidence: ['it holds a copy of the data that is no longer updated'],
        next: [`stop ${name}`],
        nodes: [id],
      };
    }
  },
};

/** Nodes with the id of a member and another data directory. An empty one that stands in for the member is left out. */
function namesakesOf(view: ClusterView): Stranger[] {
  const isOwn = ({ clusterId, incarnation }: Stranger) =>
    clusterId === view.clusterId && incarnation === view.incarnation;
  return view.strangers.filter(
    (node) => node.isNamesake && (isOwn(node) || (node.clusterId === '' && isBesideMember(node, view))),
  );
}

/** Whether a node is not at the address of the member with its id, and cannot be that member after a wipe. */
function isBesideMember({ id, address, clusterId }: Stranger, view: ClusterView): boolean {
  const member = view.nodes.find((node) => node.id === id);
  return member !== undefined && member.address !== address && (member.isRunning || clusterId !== '');
}

/** What to do about a node of another cluster. @param id set if it runs in the place of this member */
function foreignAdvice(id: number | undefined, { data }: Facts): Pick<Finding, 'evidence' | 'next'> {
  if (id === undefined) return { next: ['correct --endpoints, or stop that node'] };
  return {
    evidence: ['it may have lost its data directory, and founded a new cluster; the members refuse it'],
    next: ['stop it, and start it with its old directory', `if that is gone: ${replaceAdvice(id, data)}`],
  };
}

/** What to do about the node at this address, which has the `other` incarnation. */
function incarnationAdvice(address: string, other: number, view: ClusterView): string[] {
  const own = view.incarnation;
  if (isRivalIncarnation(other, statusesOf(view))) {
    return ['two different plans were applied: keep the nodes of one, and stop the others', 'raftctl doctor'];
  }
  if (other < own) {
    return [
      'if it missed a recovery or restore: stop it and apply the plan to it, or see raftctl node reset --help',
      `if incarnation ${own} is only a copy: stop the copy, and see raftctl node unfence --help`,
    ];
  }
  return [
    `if the cluster was recovered or restored: stop the old nodes, and use -e ${address}`,
    `if incarnation ${other} is only a copy: stop the copy`,
  ];
}

/** Missing members that last answered with a later incarnation. Without a leader, the rule `copies` takes recent ones. */
function membersOfCopies({ view, data: { leader, copies } }: Facts) {
  return membersIn(view).flatMap(({ id, name, address, isRunning }) => {
    const incarnation = laterIncarnationOf(id, statusesOf(view));
    const mayFence = leader === null && copies.some((copy) => copy.address === address);
    return incarnation === undefined || isRunning || mayFence ? [] : { id, name, address, incarnation };
  });
}

/** Nodes that follow the leader of another incarnation, while this one has a leader too. */
function rivalsOf({ strangers, ledBy, clusterId, incarnation }: ClusterView) {
  if (ledBy === undefined) return [];
  return strangers.filter((node) => node.hasLeader && node.clusterId === clusterId && node.incarnation !== incarnation);
}

/**
 * The addresses of nodes from before a recovery that have recently dialled a member, and are not in the view. The
 * endpoints no longer name such nodes. An address at which a member now runs has been taken over, and does not count.
 */
export function unseenOldNodes(view: ClusterView): string[] {
  const statuses = statusesOf(view);
  const seen = [
    ...view.strangers,
    ...view.nodes.filter(({ status }) => status !== undefined),
    ...statuses.flatMap(({ links }) => links.filter(({ connected }) => connected)),
  ].map(({ address }) => address);
  const dialling = new Set(statuses.flatMap(({ earlierNodes }) => earlierNodes.map(({ address }) => address)));
  return [...dialling].filter((address) => address !== '' && !seen.includes(address));
}

/** Whether peers hear a member that does not answer this client. Then it still has its data: they refuse a wiped node. */
function runsElsewhere(id: number, view: ClusterView): boolean {
  const node = view.nodes.find((one) => one.id === id);
  if (node?.status !== undefined || !node?.member?.instance) return false;
  return statusesOf(view).some((status) => hears(status, id));
}
