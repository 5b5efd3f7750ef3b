/** etcd's words for the remedies that the general rules suggest. */
import { cutHint, mayBeCutOff, startOrReconnect } from '../../base/lost-quorum.js';
import { memberWord } from '../../base/member-id.js';
import { shellWord } from '../../base/shell-word.js';
import type { Advice, Member } from '../../model/observation.js';
import type { Distribution } from './distributions.js';

export const advice: Advice = {
  start: ({ name, address = '', error }) => [startOrReconnect({ name, address, error })],

  replace({ id, role }, { members }) {
    const word = memberWord(id, members);
    const remove = `raftctl member remove ${word}`;
    if (role !== 'voter') return [`gone for good? ${remove}`];
    return [`gone for good? raftctl member replace ${word} --with NAME=PEER-URL`, `or: ${remove}`];
  },

  recover({ members }) {
    const voters = members.filter(({ role }) => role === 'voter');
    const [missing, running] = [
      voters.filter(({ liveness }) => liveness !== 'live'),
      voters.filter(({ liveness }) => liveness === 'live'),
    ];
    // A voter that never started has no data, so the only other voter has all of it.
    if (running.length === 1 && missing.every(({ state }) => state === 'not started')) {
      return [`or back up the data directory of ${running[0]?.name}, and restart it once with --force-new-cluster`];
    }
    const lost = missing.length === 0 ? 'NAMES' : missing.map(({ id }) => memberWord(id, members)).join();
    const plan = `raftctl recover plan --lost ${lost}`;
    // A restore beside a majority that still runs makes a second cluster.
    if (missing.some(mayRun)) return [cutHint, `only if their machines are destroyed: ${plan}`];
    return [`gone for good? ${plan}`];
  },

  grow: () => ['raftctl member add NAME=PEER-URL --voter'],

  renew({ use }, owner) {
    const kubeadm = 'under kubeadm: kubeadm certs check-expiration';
    if (use === 'authority') {
      return ['add a new CA to the CA files, and restart one member at a time; then replace the certificates'];
    }
    if (owner === undefined) return [`renew it; ${kubeadm}`];
    const flag = use === 'peer' ? '--peer-cert-file' : '--cert-file';
    return [`replace the ${flag} of ${owner.name} and its key: etcd reads them without a restart`, kubeadm];
  },

  handOver: () => 'raftctl leader transfer',

  // The findings about a divergence and about the alarm CORRUPT say more.
  refine: (finding) => (finding.id === 'data-problem' ? undefined : finding),
};

/** The advice for members that a distribution of Kubernetes runs. It adds and removes them with their hosts. */
export function adviceUnder({ start, restart, renew, join, service }: Distribution): Advice {
  return {
    ...advice,
    start: (member, seen) => [...advice.start(member, seen), ...start.map((step) => `on its host: ${step}`)],
    replace({ id }, { members }) {
      const remove = service ? 'kubectl delete node NODE' : `raftctl member remove ${memberWord(id, members)}`;
      return [`gone for good? ${remove}`, `then on a new host: ${join}`];
    },
    grow: () => [`on a new host: ${join}`],
    renew: (certificate, owner) => (certificate.use === 'authority' ? advice.renew(certificate, owner) : renew),
    restart: `ssh {host} '${restart}'`,
  };
}

/** Whether a voter that this client and its peers have lost may run on the other side of a cut. */
function mayRun({ state, liveness, address = '', error }: Member): boolean {
  if (state === 'not started') return false;
  return (
    liveness === 'unknown' || error === undefined || error.code === 'E_WRONG_NODE' || mayBeCutOff({ address, error })
  );
}

/** `member add` prints these flags too, but it needs a quorum. etcd compares only the URLs, and ids are unique. */
export function startAdvice(joiner: Member, members: readonly Member[]): string[] {
  const peers = members.flatMap(({ id, peerAddresses }) =>
    peerAddresses.map((url) => `${id === joiner.id ? 'NAME' : memberWord(id, members)}=${url}`),
  );
  return [
    'start it with an empty data directory, your usual flags, and:',
    '--name=NAME --initial-cluster-state=existing',
    `--initial-advertise-peer-urls=${shellWord(joiner.peerAddresses.join())}`,
    `--initial-cluster=${shellWord(peers.join())}`,
  ];
}
