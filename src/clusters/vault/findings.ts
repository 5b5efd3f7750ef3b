/** Vault's own findings: servers that run, but take no part in Raft. */
import { majority } from '../../base/majority.js';
import { shellWord } from '../../base/shell-word.js';
import type { Server } from '../hashicorp/survey.js';
import type { Finding, Outage } from '../observation.js';

const unsealCommand = (url: string) => `vault operator unseal -address=${shellWord(url)}`;

export function* stateFindings(servers: readonly Server[]): Generator<Finding> {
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
        next: [unsealCommand(own.url)],
        ...about,
      };
    } else if (own.state === 'removed') {
      const next = ['stop it, or empty its data directory so that it can join again'];
      yield { id: 'removed-node', code: 'W_REMOVED', what: `${name} was removed, and still runs`, next, ...about };
    } else {
      const next = ['check that its retry_join names the other servers; do not initialize it', unsealCommand(own.url)];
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

/** Why no server is active, if the liveness of the servers does not show it. */
export function outageOf(servers: readonly Server[], isPartial: boolean): Outage | undefined {
  const voters = servers.filter(({ role }) => role === 'voter');
  const sealed = voters.flatMap(({ id, own }) => (own?.state === 'sealed' ? { id, url: own.url } : []));
  const unseal = sealed.map(({ url }) => unsealCommand(url));
  if (isPartial) {
    const what =
      sealed.length > 0 ? 'the server is sealed' : 'no server that answers is active, or reaches an active one';
    return { what, effect: 'the leader is unknown', next: [...unseal, 'name every server with -e'] };
  }
  const working = voters.filter(({ own }) => own && own.state === undefined).length;
  const needed = majority(voters.length);
  if (working >= needed || working + sealed.length < needed) return undefined;
  return {
    id: 'sealed',
    what: `${sealed.length} of ${voters.length} voters ${sealed.length === 1 ? 'is' : 'are'} sealed`,
    effect: 'writes have stopped',
    evidence: [`${needed} unsealed voters are needed; no data is lost`],
    next: unseal,
    nodes: sealed.map(({ id }) => id),
    explains: ['W_SEALED'],
  };
}
