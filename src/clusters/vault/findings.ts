/** Vault's own findings: servers that run, but take no part in Raft. */
import type { RaftctlError } from '../../base/errors.js';
import { startAdvice } from '../../base/lost-quorum.js';
import { majority } from '../../base/majority.js';
import { shellWord } from '../../base/shell-word.js';
import type { Finding, Outage } from '../../model/observation.js';
import { type Server, uninitialized } from '../hashicorp/survey.js';
import { recoverySteps } from './recovery.js';

const unsealCommand = (tool: string, url: string) => `${tool} operator unseal -address=${shellWord(url)}`;

/** A sealed server may know members that this client does not, so nothing else is advised before it is unsealed. */
export const unsealFirst = (tool: string, urls: readonly string[]) => [
  ...urls.map((url) => unsealCommand(tool, url)),
  'then look again: raftctl doctor',
];

export function* stateFindings(tool: string, servers: readonly Server[]): Generator<Finding> {
  for (const { id, name, role, own } of servers) {
    if (own?.state === undefined) continue;
    const about = {
      severity: 'warning',
      nodes: [id],
      replaces: ['W_UNREACHABLE', 'W_LINK', 'W_SILENT', 'W_REMOVED'],
      ...(role !== 'none' && { checks: { members: 'warn' as const } }),
    } as const;
    if (own.state === 'sealed') {
      const evidence = [`it answers at ${own.url}, and neither votes nor gets entries`];
      yield {
        id: 'sealed',
        code: 'W_SEALED',
        what: `${name} is sealed`,
        evidence,
        next: [unsealCommand(tool, own.url)],
        ...about,
      };
    } else if (own.state === 'removed') {
      const next = ['stop it, or empty its data directory so that it can join again'];
      yield { id: 'removed-node', code: 'W_REMOVED', what: `${name} was removed, and still runs`, next, ...about };
    } else {
      const next = [
        'check that its retry_join names the other servers; do not initialize it',
        unsealCommand(tool, own.url),
      ];
      yield {
        id: 'not-joined',
        code: 'W_NOT_JOINED',
        what: `${name} has no data, and has joined no cluster`,
        next,
        ...about,
      };
    }
  }
}

/** The service that unseals the servers is down. They run on, but none can start. */
export function sealFinding(backends: readonly string[], witness: string): Finding {
  return {
    id: 'seal-down',
    code: 'W_SEAL',
    severity: 'acts-now',
    what: `the seal ${backends.join(', ') || 'of the cluster'} does not work, so a server that restarts stays sealed`,
    evidence: [`sys/seal-backend-status of ${witness} says that it is not healthy`, 'backups fail too'],
    next: [
      'restart no server',
      'check the service behind the seal, such as the KMS or the transit engine, and its token',
    ],
    checks: { members: 'warn' },
  };
}

/** The outage if the list of members is refused. It is then not known whether the servers work. */
export function unreadOutage({ message, hint }: RaftctlError): Outage {
  return { what: `the members could not be read: ${message}`, next: hint === undefined ? [] : [hint] };
}

/**
 * Why no server is active, if the liveness of the servers does not show it.
 * @param mayBeActive some address neither answers nor refuses
 */
export function outageOf(
  tool: string,
  servers: readonly Server[],
  isPartial: boolean,
  mayBeActive: boolean,
): Outage | undefined {
  const voters = servers.filter(({ role }) => role === 'voter');
  const sealed = voters.flatMap(({ id, name, own }) => (own?.state === 'sealed' ? { id, name, url: own.url } : []));
  const are = sealed.length === 1 ? 'is' : 'are';
  const unseal = {
    id: 'sealed',
    next: unsealFirst(
      tool,
      sealed.map(({ url }) => url),
    ),
    nodes: sealed.map(({ id }) => id),
    explains: ['W_SEALED'],
  } as const;
  if (!isPartial) {
    const working = voters.filter(isStandby).length;
    const needed = majority(voters.length);
    if (working >= needed || working + sealed.length < needed) return undefined;
    const evidence = [`${needed} unsealed voters are needed; no data is lost`];
    return { ...unseal, what: `${sealed.length} of ${voters.length} voters ${are} sealed`, evidence };
  }
  const evidence = ['only an active server tells the members, so others may exist: name every server with -e'];
  if (sealed.length > 0) return { ...unseal, what: `${namesOf(sealed)} ${are} sealed`, evidence };
  const what = 'no server that answers is active, or reaches an active one';
  const loss = mayBeActive ? undefined : lossOf(servers);
  if (loss === undefined) return { what, next: ['name every server with -e', 'raftctl wait leader --timeout 30s'] };
  const { gone, count } = loss;
  return {
    id: 'no-quorum',
    what,
    effect: 'the quorum seems lost',
    evidence,
    next: [
      `${startAdvice([{ names: gone.map(({ name }) => name), count }])}, and unseal what you start; that loses no data`,
    ],
    nodes: gone.map(({ id }) => id),
  };
}

/** The recovery for a cluster whose members are not known. Only the operator can tell that no others run. */
export function* recoveryFindings(servers: readonly Server[]): Generator<Finding> {
  const loss = lossOf(servers);
  if (loss === undefined) return;
  const { gone, best } = loss;
  const names = `${namesOf(gone)} ${gone.length === 1 ? 'is' : 'are'}`;
  yield {
    id: 'peers-file',
    code: 'W_PEERS_FILE',
    severity: 'warning',
    what: `if these are all the servers, and ${names} gone for good, peers.json recovers the cluster`,
    evidence: ['beside servers that still run, a recovery makes a second cluster'],
    next: [
      `check that these are all: compare with your inventory, and with retry_join and the log of ${best.name}`,
      'check that the others are gone: look on their machines, because a firewall refuses connections too',
      ...recoverySteps(best),
    ],
  };
}

const isStandby = ({ own }: Server) => own !== undefined && own.state === undefined;
const namesOf = (servers: readonly { name: string }[]) => servers.map(({ name }) => name).join(' and ');

/** Set if the standbys are no majority of the servers that were asked, and all others refuse or have lost their data. */
function lossOf(servers: readonly Server[]) {
  const voters = servers.filter(({ role }) => role === 'voter');
  const standbys = voters.filter(isStandby);
  const gone = voters.filter(
    ({ own, silence }) => own?.state === uninitialized || silence?.error.code === 'E_CONN_REFUSED',
  );
  const [best] = standbys.toSorted((a, b) => (b.own?.commit ?? -1) - (a.own?.commit ?? -1));
  const count = majority(voters.length) - standbys.length;
  return best && count > 0 && standbys.length + gone.length === voters.length ? { best, gone, count } : undefined;
}
