import { durationMsOf, parseDuration } from '../../src/base/amounts.js';
import { orError, RaftctlError } from '../../src/base/errors.js';
import { checkError, checkText, renewalHint, toCheckData } from '../../src/cli/access/certificate-check.js';
import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { flagType, wholeClusterFlags } from '../../src/cli/command/flags.js';
import type { Result } from '../../src/cli/results.js';
import { takeInventory } from '../../src/clusters/probing/certificates.js';
import { ofOneCluster } from '../../src/diagnosis/members.js';

/** Unlike a timeout, it may be longer than a timer can wait. */
const spanFlag = flagType('DURATION', (text) => durationMsOf(text) ?? parseDuration(text));

export default class CertsCheck extends ClusterCommand<typeof CertsCheck> {
  static override summary = 'list the certificates of a cluster, and when they expire';
  static override description =
    'Lists those of servers, peers, CAs and this client, even if they have expired. Exits with 5 if one expires within --within, and otherwise with 12 if one could not be read. If no member answers, it reads the endpoints only, and never exits with 0. A cluster without TLS passes. -o wide shows whole subjects, and the time of day in UTC.';
  static override examples = [
    'raftctl certs check',
    'raftctl certs check --within 90d',
    "raftctl certs check --json | jq '.data.certificates[] | [.holders, .endsAt]'",
  ];
  static override baseFlags = wholeClusterFlags;
  static override flags = {
    within: spanFlag({
      description: 'fail if a certificate expires within this time',
      default: 30 * 86_400_000,
      defaultHelp: async () => '30d',
    }),
  };
  static override kind = 'CertificateCheck';
  protected override readonly ignoresDates = true;

  async execute(): Promise<Result<'CertificateCheck'>> {
    const seen = await orError(this.observe({ isThorough: true }).then(ofOneCluster));
    const [failure, observed] = seen instanceof RaftctlError ? [seen, undefined] : [undefined, seen];
    if (failure?.code === 'E_USAGE') throw failure;
    const inventory = await takeInventory(await this.connector.withoutSecrets(), seen);
    // Members and clients each check certificates by their own clock, so the later time counts.
    const nowMs = Date.now() + Math.max(0, observed?.clockAheadMs ?? 0);
    const data = toCheckData(inventory, this.flags.within, nowMs);
    const cluster = observed && { advice: (await this.cluster()).advice, members: observed.members };
    this.fail(checkError(data, failure, renewalHint(data, cluster)));
    return { data, text: () => checkText(data, this.wide, this.tableOptions) };
  }
}
