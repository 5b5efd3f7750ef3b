import type { ClusterView, CredentialsSummary, NodeStatus, NodeView } from '../../../client/index.js';
import { isCertificateExpired, mayDistrust } from '../../../rpc/status-error.js';
import { membersIn, situationOf, usesTls } from './configuration.js';
import type { Rules } from './facts.js';

/** Findings about certificates, authorities and tokens. They are files on each node, and are not replicated. */
export const credentialRules = {
  *unusableCredentials({ members }) {
    for (const { id, name, credentialsProblem } of members) {
      if (credentialsProblem === null) continue;
      const what = `${name} cannot use its new certificate or tokens: ${credentialsProblem}`;
      const next = ['fix the files: the node reloads them automatically'];
      yield { id: 'credentials', code: 'W_CREDENTIALS', severity: 'warning', what, next, nodes: [id] };
    }
  },

  *differentAuthorities({ view }) {
    const evidence = differences(view, ({ authorities }) => authorities.join(', '));
    if (evidence.length === 0) return;
    yield {
      id: 'different-authorities',
      code: 'W_CREDENTIALS',
      severity: 'warning',
      what: 'the nodes trust different CAs: some accept certificates that others refuse',
      evidence,
      next: ['copy the same CA file to all nodes; to replace a CA, see docs/security.md'],
    };
  },

  *differentIssuers({ view }) {
    const [first, ...others] = membersIn(view)
      .map(({ status }) => status?.credentials?.issuers ?? [])
      .filter(({ length }) => length > 0);
    if (first === undefined || first.some((issuer) => others.every((issuers) => issuers.includes(issuer)))) return;
    yield {
      id: 'different-issuers',
      code: 'W_CREDENTIALS',
      severity: 'warning',
      what: 'different CAs have signed the certificates of the nodes: the CA files need all of them',
      evidence: differences(view, (summary) => summary.issuers.join(', ')),
      next: ['to replace a CA, install the new certificates on all nodes first: see docs/security.md'],
    };
  },

  *differentTokens({ view }) {
    const evidence = differences(view, ({ tokens }) => tokens);
    if (evidence.length === 0) return;
    const lacking = membersIn(view).flatMap(({ name, status }) => (status?.credentials?.tokens === '' ? name : []));
    const restart =
      lacking.length === 0
        ? []
        : [`a node without --client-tokens needs a restart with it: check ${lacking.join(', ')}`];
    yield {
      id: 'different-tokens',
      code: 'W_CREDENTIALS',
      severity: 'warning',
      what: 'the nodes have different token files: a removed token may still work',
      evidence,
      next: ['copy the same token file to all nodes: they reload it within ten seconds', ...restart],
    };
  },
} satisfies Rules;

/** One line for each value that members report, with their names. Empty if they all agree. */
function differences(view: ClusterView, pick: (summary: CredentialsSummary) => string): string[] {
  const groups = new Map<string, string[]>();
  for (const { name, status } of membersIn(view)) {
    const value = status?.credentials && (pick(status.credentials) || 'none');
    if (value !== undefined) groups.getOrInsert(value, []).push(name);
  }
  return groups.size < 2 ? [] : [...groups].map(([value, names]) => `${names.join(', ')}: ${value}`);
}

/** Why a member might not join the cluster again after a restart; undefined if there is no known reason. */
export function restartProblem(id: number, view: ClusterView): string | undefined {
  const members = membersIn(view);
  const { status, error } = members.find((member) => member.id === id) ?? {};
  const { live } = situationOf(view);
  if (status === undefined && !live.has(id)) return undefined;
  // A member that refuses this client may refuse other nodes too, and its CA file is unknown.
  const refusing = members.find((other) => live.has(other.id) && mayDistrust(other.error, usesTls(view)));
  if (refusing !== undefined) return `${refusing.name} refuses this client, and may have another CA file`;
  if (status === undefined) return error?.code === 'E_TLS' ? error.message : undefined;
  if (hasExpired({ status })) return 'its certificate or its CA has expired';
  // The links of such a member stay up, but no new one can be opened.
  const expired = members.find((other) => live.has(other.id) && hasExpired(other));
  if (expired !== undefined) return `it could not connect to ${expired.name}, whose certificate has expired`;
  if ((status.wallClockMs ?? 0) < (status.credentials?.certificateStartsMs ?? 0)) {
    return 'its certificate is not valid yet, by its own clock';
  }
  const peer = members.find(
    (other) => other.status && (distrusts(other.status, status) || distrusts(status, other.status)),
  );
  return status.credentialsProblem ?? (peer && `it and ${peer.name} do not trust each other’s CA`);
}

function hasExpired({ status, error }: Partial<NodeView>): boolean {
  const { certificateEndsMs = Infinity, wallClockMs = 0 } = status ?? {};
  return certificateEndsMs < wallClockMs || isCertificateExpired(error);
}

/** Whether the first node would refuse the certificate of the second on a new connection. */
function distrusts({ credentials: own }: NodeStatus, { credentials: other }: NodeStatus): boolean {
  if (own === undefined || !other?.issuers.length) return false;
  return !other.issuers.some((issuer) => own.authorities.includes(issuer));
}
