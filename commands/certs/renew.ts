import { Flags } from '@oclif/core';
import { optional, orError, RaftctlError } from '../../src/base/errors.js';
import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { dirFlag, numberFlag, wholeClusterFlags } from '../../src/cli/command/flags.js';
import type { ChangeResult } from '../../src/cli/results.js';
import { listMembersOfLeader } from '../../src/client/member-changes.js';
import { chooseCluster, isOtherKind } from '../../src/clusters/choosing/resolve.js';
import { renewalText, renewCerts } from '../../src/operations/certificates/renew.js';

export default class CertsRenew extends ClusterCommand<typeof CertsRenew> {
  static override summary = 'renew the certificates of certs create, in place';
  static override description = [
    'Renews the certificates that the CA in --dir has signed, with the same keys, names and roles. Copy each new file to its holder: a running node reads it within ten seconds. Without --days, each certificate lasts as long as before. Each file is replaced atomically, and keeps its owner and mode.',
    'An expired client is renewed only if --only names it. The command needs no cluster. If you name one and it answers, nodes that are not its members are skipped.',
  ].join('\n\n');
  static override examples = [
    'raftctl certs renew --dir certs',
    'raftctl certs renew --dir certs --only node-1,ops --days 90',
    'raftctl certs renew --dir certs --authority --dry-run',
  ];
  static override baseFlags = wholeClusterFlags;
  static override flags = {
    dir: dirFlag({ description: 'folder with the CA and the certificates', required: true }),
    only: Flags.string({
      description: 'only these files, such as node-1,ops',
      helpValue: 'NAME,…',
      multiple: true,
      delimiter: ',',
    }),
    days: numberFlag({
      description: 'how long they are valid from now [default: as long as before]',
      min: 1,
      max: 3650,
    }),
    authority: Flags.boolean({ description: 'also renew ca.pem, for ten years', default: false }),
    'dry-run': Flags.boolean({ description: 'show what would be renewed, and write nothing', default: false }),
  };
  static override kind = 'CertificateRenewal';
  static override readonly writesFiles = true;

  async execute(): Promise<ChangeResult<'CertificateRenewal'>> {
    const { dir, only, days, authority: withAuthority, 'dry-run': dryRun } = this.flags;
    const { written, ...data } = await renewCerts(
      { dir, only, days, cluster: only ? undefined : await this.#members(), withAuthority, dryRun },
      new Date(),
    );
    const paths = data.renewed.map(({ cert }) => cert);
    return { data, changed: written.length > 0, written, text: () => renewalText(data, this.tableOptions), paths };
  }

  async #members() {
    const chosen = await optional(chooseCluster(this.flags));
    if (chosen === undefined || isOtherKind(chosen)) return undefined;
    const list = await orError(this.nodes().then((nodes) => listMembersOfLeader(nodes.context)));
    if (!(list instanceof RaftctlError)) return { id: list.clusterId, members: list.members.map(({ id }) => id) };
    this.caution({ code: 'W_UNREACHABLE', message: `removed nodes are renewed too, because ${list.message}` });
    return undefined;
  }
}
