import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import type { Result } from '../../src/cli/results.js';
import { factsText } from '../../src/output/style.js';

export default class AuthWhoami extends ClusterCommand<typeof AuthWhoami> {
  static override summary = 'show your name and role in the cluster';
  static override description =
    'Without TLS and tokens, every caller has the role breakglass, which allows everything.';
  static override examples = [
    'raftctl auth whoami',
    'raftctl auth whoami --token-file ci.token --cacert certs/ca.pem',
    "raftctl auth whoami --json | jq -r '.data.role'",
  ];
  static override kind = 'WhoAmI';

  async execute(): Promise<Result<'WhoAmI'>> {
    const { node, name, role, via, identity, from, expiresAt } = await (await this.nodes()).whoAmI();
    this.source = { node, consistency: 'local', term: null };
    const expires = expiresAt?.toISOString() ?? null;
    const text = factsText([
      ['name', name],
      ['role', role],
      ['by', via === 'nothing' ? identity : `${via}: ${identity}`],
      ['from', from],
      ...(expires === null ? [] : [['expires', expires] as const]),
    ]);
    return { data: { name, role, via, identity, from, expires }, text, names: [`caller/${name}`] };
  }
}
