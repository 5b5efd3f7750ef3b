import { describeLoss, replaceCommand } from '../../base/peer-facts.js';
import { formatBytes, formatDuration, orUnknown } from '../terminal/units.js';
import { type Examination, type Finding, membersOf, nodeLine } from './finding.js';
import { copyText, diskFreeBytesMin, spaceAlarm, statusWarnings } from './warnings.js';

/** Entries that a node may lag behind before it is worth a word. */
const lagMax = 1000;

/** Nodes that are gone, lag behind, or run out of room. */
export function nodeCauses(examination: Examination): Finding[] {
  return [
    ...missingNodes(examination),
    ...unservedHere(examination),
    ...laggingNodes(examination),
    ...fullDisks(examination),
    ...settings(examination),
  ];
}

function missingNodes({ data }: Examination): Finding[] {
  return membersOf(data)
    .filter(({ reachable, running, progress }) => (!reachable && !running) || progress?.recentActive === false)
    .map((node) => {
      const { id, name, reachable, lastSeenMs, progress } = node;
      const seen = lastSeenMs === null ? [] : [`the leader last heard of it ${formatDuration(lastSeenMs)} ago`];
      const { code = '' } = node.error ?? {};
      // What accepts connections and says nothing is there, and would refuse to be started twice.
      const revive = code === 'E_CONN_TIMEOUT' ? `start ${name}, or wake it where it stands still` : `start ${name}`;
      const behind = progress?.needsSnapshot ? ['it is behind the compacted log and will need a snapshot'] : [];
      return {
        id: reachable ? 'silent-node' : 'unreachable-node',
        severity: 'acts-now' as const,
        what: reachable ? `${name} answers here, but not the leader` : `${name} does not answer`,
        evidence: [nodeLine(node), ...seen, ...behind],
        next: reachable ? [`raftctl node show ${id}`] : [revive, `raftctl wait node=${id}:caught-up`],
        nodes: [id],
      };
    });
}

/** Nodes that run, and do not serve this client: what is wrong is between the two. */
function unservedHere({ view, data }: Examination): Finding[] {
  return membersOf(data)
    .filter(({ reachable, running, progress }) => !reachable && running && progress?.recentActive !== false)
    .map((node) => ({
      id: 'unserved-here',
      severity: 'warning' as const,
      what: `${node.name} runs, but does not serve this client`,
      evidence: [nodeLine(node)],
      next: [view.nodes.find(({ id }) => id === node.id)?.error?.hint ?? `raftctl node show ${node.id}`],
      nodes: [node.id],
    }));
}

function laggingNodes({ data, before }: Examination): Finding[] {
  return membersOf(data).flatMap((node): Finding[] => {
    const { id, name, reachable, progress } = node;
    const was = before?.nodes.find((other) => other.id === id)?.progress;
    if (!reachable || progress === null || progress.recentActive === false) return [];
    const finding = {
      severity: 'warning' as const,
      nodes: [id],
      next: ['raftctl progress -o wide', `raftctl node show ${id}`],
    };
    const { state, lag, match, snapshotBytesSent, snapshotBytesTotal, needsSnapshot } = progress;
    if (state === 'snapshot') {
      const still = was?.state === 'snapshot' && was.snapshotBytesSent === snapshotBytesSent;
      const sent = `${formatBytes(snapshotBytesSent ?? 0)} of ${formatBytes(snapshotBytesTotal ?? 0)} sent`;
      const what = still ? `the snapshot for ${name} stands still` : `${name} is being sent a snapshot`;
      return [
        {
          ...finding,
          id: still ? 'snapshot-standing-still' : 'snapshot-running',
          severity: still ? 'acts-now' : 'warning',
          what,
          evidence: [sent],
        },
      ];
    }
    if (needsSnapshot) {
      return [
        {
          ...finding,
          id: 'needs-snapshot',
          what: `${name} is behind the compacted log and needs a snapshot`,
          evidence: [`it has ${orUnknown(match)}, the log begins at ${data.log.first}`],
        },
      ];
    }
    if (state === 'probe' && was?.state === 'probe' && was.match === match) {
      const what = `the leader still looks for where the log of ${name} agrees with its own`;
      return [
        {
          ...finding,
          id: 'probe',
          what,
          evidence: [`match ${orUnknown(match)}, next ${progress.next}, ${progress.paused ? 'paused' : 'not paused'}`],
        },
      ];
    }
    if (lag === null || lag <= lagMax || typeof was?.lag !== 'number' || lag < was.lag) return [];
    return [
      {
        ...finding,
        id: 'lag',
        what: `${name} lags ${lag} entries and does not come nearer`,
        evidence: [`${progress.rate} entries a second`],
      },
    ];
  });
}

function fullDisks({ view, data }: Examination): Finding[] {
  return membersOf(data).flatMap((node): Finding[] => {
    const storage = view.nodes.find(({ id }) => id === node.id)?.status?.storage;
    if (storage === undefined) return [];
    const { diskFreeBytes, dbBytes, dataDir } = storage;
    const finding = {
      nodes: [node.id],
      next: [`make room in ${dataDir} of ${node.name}`, 'raftctl snapshot trigger --all'],
    };
    const evidence = [`${dataDir}: ${formatBytes(diskFreeBytes)} free, database ${formatBytes(dbBytes)}`];
    const alarm = spaceAlarm(node);
    if (alarm !== undefined) {
      const next = [`make room in ${dataDir} of ${node.name}: it goes on by itself`, 'raftctl status'];
      return [{ nodes: [node.id], next, id: 'disk', severity: 'acts-now', what: alarm, evidence }];
    }
    if (diskFreeBytes >= diskFreeBytesMin) return [];
    const full = diskFreeBytes < diskFreeBytesMin / 8;
    const what = `the disk of ${node.name} is ${full ? 'full, or all but' : 'nearly full'}`;
    return [{ ...finding, id: 'disk', severity: full ? 'acts-now' : 'warning', what, evidence }];
  });
}

/** What `status` warns of too: clocks, certificates, drained nodes. */
function settings({ data, now }: Examination): Finding[] {
  const ids: Readonly<Record<string, string>> = {
    W_CLOCK: 'clock',
    W_CERTIFICATE: 'certificate',
    W_CREDENTIALS: 'credentials',
    W_DRAINED: 'drained',
    W_ELECTIONS_PAUSED: 'elections-paused',
  };
  return statusWarnings(data, now).flatMap(({ code, message, nodes = [] }): Finding[] => {
    const id = ids[code];
    if (id === undefined) return [];
    const node = data.nodes.find((other) => nodes.includes(other.id));
    const ended =
      id === 'certificate' &&
      node?.certificateEndsAt !== null &&
      Date.parse(node?.certificateEndsAt ?? '') <= now.getTime();
    const next = {
      clock: ['let NTP set the clocks of the machines'],
      certificate: ['give the node a new certificate in the same files: it reads them by itself'],
      credentials: ['mend the files: the node reads them again by itself'],
      drained: [`raftctl node undrain ${node?.id}`],
      'elections-paused': [`raftctl node election resume ${node?.id}`],
    }[id];
    const what = message.replace(/\.$/, '');
    return [{ id, severity: ended ? 'acts-now' : 'warning', what, evidence: [], next: next ?? [], nodes }];
  });
}

/** Nodes that are not who they should be: of another cluster, removed, without their data, of another version. */
export function identityCauses(examination: Examination): Finding[] {
  return [
    ...fencedNodes(examination),
    ...copies(examination),
    ...strangers(examination),
    ...wipedNodes(examination),
    ...lossyNodes(examination),
    ...removedNodes(examination),
    ...versionSkew(examination),
    ...misplacedNodes(examination),
  ];
}

/** Nodes that their peers find only as long as they remember where they are. */
function misplacedNodes({ misplaced, view, data }: Examination): Finding[] {
  if (misplaced.length === 0 || data.leader === null) return [];
  const found = misplaced.map(({ id, name }) => ({
    id,
    name,
    status: view.nodes.find((node) => node.id === id)?.status,
  }));
  return [
    {
      id: 'wrong-address',
      severity: 'warning',
      what: `${found.map(({ name }) => name).join(', ')}: does not answer at the address that the cluster has, and may not be found after a restart`,
      evidence: found.map(
        ({ name, status }) => `${name} goes by ${status?.saysAddress}, the cluster has ${status?.address}`,
      ),
      next: found.map(({ id, status }) => `raftctl member update ${id} --address ${status?.saysAddress}`),
      nodes: found.map(({ id }) => id),
    },
  ];
}

/** Nodes that a later incarnation has shut out. Whether that was right, only the operator knows. */
function fencedNodes({ view }: Examination): Finding[] {
  const fenced = view.nodes.filter(({ status }) => status?.supersededBy !== undefined);
  if (fenced.length === 0) return [];
  const names = fenced.map(({ name }) => name).join(', ');
  return [
    {
      id: 'fenced-node',
      severity: 'acts-now',
      what: `${names}: fenced off, since a later incarnation of the cluster was heard of`,
      evidence: fenced.map(
        ({ name, status }) => `${name} is of ${status?.incarnation}, and heard of ${status?.supersededBy}`,
      ),
      next: [
        `if that is only a copy: stop the copy and ${names}, then raftctl node unfence --data-dir DIR for each`,
        'if the cluster was recovered or restored without them: raftctl node reset --help',
      ],
      nodes: fenced.map(({ id }) => id),
    },
  ];
}

/** Nodes of a later incarnation that say that they are members. Without a leader, nodes believe them after a while. */
function copies({ view, data }: Examination): Finding[] {
  return data.copies.map((copy): Finding => {
    const { id, address, incarnation } = copy;
    const stop = `stop the node${address && ` at ${address}`}`;
    const isLed = data.leader !== null;
    return {
      id: 'copy-running',
      severity: isLed ? 'warning' : 'acts-now',
      what: copyText(copy, data),
      evidence: [`it is of incarnation ${incarnation}, this cluster of ${view.incarnation}; it was refused`],
      next: isLed
        ? [stop, 'for a copy that does not disturb: raftctl snapshot restore plan, without --same-cluster']
        : [
            `if it is a copy, ${stop}`,
            'if the cluster was recovered or restored, these nodes were left behind: raftctl node reset --help',
          ],
      nodes: [id],
    };
  });
}

function strangers({ view, data }: Examination): Finding[] {
  const others = view.strangers.filter(({ address }) => !data.copies.some((copy) => copy.address === address));
  return others.map(({ address, id, clusterId, incarnation }): Finding => {
    const member = data.nodes.find((node) => node.address === address || node.id === id);
    const nodes = member === undefined ? [] : [member.id];
    if (clusterId === '') {
      const what = `node ${id} at ${address} belongs to no cluster, and is a member of this one: its data is gone`;
      return {
        id: 'wiped-node',
        severity: 'acts-now',
        what: member === undefined ? `node ${id} at ${address} belongs to no cluster` : what,
        evidence: [`it was started with an empty data directory`],
        next: member === undefined ? ['raftctl member add --help'] : [replaceCommand(member.id)],
        nodes,
      };
    }
    const other =
      clusterId === view.clusterId
        ? `incarnation ${incarnation}, not ${view.incarnation}`
        : `cluster ${clusterId}, not ${view.clusterId}`;
    return {
      id: clusterId === view.clusterId ? 'other-incarnation' : 'other-cluster',
      severity: 'acts-now',
      what: `node ${id} at ${address} is of ${other.split(',')[0]}`,
      evidence: [other],
      next:
        clusterId === view.clusterId && incarnation < view.incarnation
          ? [
              `if the cluster was recovered or restored without it: stop it, and carry the plan out on it, or raftctl node reset --help`,
              `if incarnation ${view.incarnation} is only a copy: stop the copy, and see raftctl node unfence --help`,
            ]
          : ['correct --endpoints, or stop that node'],
      nodes,
    };
  });
}

/** Peers refuse a node that has come back with another data directory than the one that the cluster knows of it. */
function wipedNodes({ view, data }: Examination): Finding[] {
  return membersOf(data).flatMap(({ id, name }): Finding[] => {
    const node = view.nodes.find((other) => other.id === id);
    const [known, own] = [node?.member?.instance, node?.status?.instance];
    const refusals = view.nodes.flatMap(({ name: whose, status }) =>
      (status?.links ?? [])
        .filter((link) => link.id === id && /data directory/.test(link.error))
        .map(({ error }) => `${whose}: ${error}`),
    );
    const differs = known !== undefined && own !== undefined && known !== '' && known !== own;
    if (!differs && refusals.length === 0) return [];
    return [
      {
        id: 'wiped-node',
        severity: 'acts-now',
        what: `${name} runs on another data directory than the one that the cluster knows of it`,
        evidence: differs ? [`known ${known}, found ${own}`, ...refusals] : refusals,
        next: [replaceCommand(id), 'or start it with the directory that it had'],
        nodes: [id],
      },
    ];
  });
}

/** Nodes that came back with less than they had acknowledged, and those that have kept what the others have lost. */
function lossyNodes({ data }: Examination): Finding[] {
  return membersOf(data).flatMap(({ id, name, lost, log }): Finding[] => {
    if (lost === null) return [];
    const cause = lost.byOthers
      ? 'voters came back with older copies of their disks, and the cluster went on without these entries'
      : 'its disk was replaced by an older copy, or has lost writes';
    const copy = ['raftctl offline copy --help: its directory may be the last one that has these entries'];
    return [
      {
        id: 'lost-entries',
        severity: 'acts-now',
        what: `${describeLoss(name, lost)}: it takes part in nothing any more`,
        evidence: [cause, `its log ends at ${log?.last ?? 0}`],
        next: [...(lost.byOthers ? copy : []), replaceCommand(id)],
        nodes: [id],
      },
    ];
  });
}

function removedNodes({ data }: Examination): Finding[] {
  return data.nodes
    .filter(({ set, reachable }) => set === '-' && reachable)
    .map(({ id, name, address }) => ({
      id: 'removed-node-running',
      severity: 'warning' as const,
      what: `${name} at ${address} is no member, and still runs`,
      evidence: ['it holds a copy of the data, and learns nothing new'],
      next: [`stop ${name}`],
      nodes: [id],
    }));
}

function versionSkew({ data }: Examination): Finding[] {
  const known = membersOf(data).filter(({ version }) => version !== null);
  if (new Set(known.map(({ version }) => version)).size < 2) return [];
  return [
    {
      id: 'version-skew',
      severity: 'warning',
      what: 'the nodes run different versions',
      evidence: known.map(({ name, version }) => `${name} ${version}`),
      next: ['bring all nodes to one version, one after the other'],
      nodes: [],
    },
  ];
}
