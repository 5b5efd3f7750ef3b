import { Flags } from '@oclif/core';
import { BaseCommand } from '../../src/cli/command/base-command.js';
import { dirFlag, numberFlag } from '../../src/cli/command/flags.js';
import type { ChangeResult } from '../../src/cli/results.js';
import {
  certsText,
  createCerts,
  parseClientCertificate,
  parseNodeCertificate,
} from '../../src/operations/certificates/create.js';

export default class CertsCreate extends BaseCommand<typeof CertsCreate> {
  static override summary = 'create a CA, and certificates for nodes and clients';
  static override description =
    'For a lab, or a small cluster whose CA key is kept safe. Uses the CA in --dir, or creates one; no file is overwritten. The folder and the CA must be yours, or those of the user who ran sudo. Certificates contain the cluster id, so give cluster bootstrap the same --cluster-id. Only the owner can read the keys.';
  static override examples = [
    'raftctl certs create --dir certs --node 1=10.0.0.1 --node 2=10.0.0.2 --node 3=10.0.0.3 --client admin:ops',
    'raftctl certs create --dir certs --client viewer:grafana --client operator:ci --days 30',
    "raftctl certs create --dir certs --node 1=localhost,127.0.0.1 --json | jq -r '.data.clusterId'",
  ];
  static override flags = {
    dir: dirFlag({ description: 'folder for the files; created if it is missing', required: true }),
    node: Flags.string({
      description: 'a node, and its host names or IPs',
      helpValue: 'ID=HOST,…',
      multiple: true,
    }),
    client: Flags.string({
      description: 'a client and its role: viewer, operator, admin or breakglass',
      helpValue: 'ROLE:NAME',
      multiple: true,
    }),
    'cluster-id': Flags.string({ description: '32 hex digits [default: that of the CA, or random]', helpValue: 'ID' }),
    days: numberFlag({ description: 'how long the certificates are valid', min: 1, max: 3650, default: 365 }),
  };
  static override kind = 'Certificates';
  static override readonly writesFiles = true;

  async execute(): Promise<ChangeResult<'Certificates'>> {
    const { dir, node = [], client = [], days, 'cluster-id': clusterId } = this.flags;
    const nodes = node.map(parseNodeCertificate);
    const clients = client.map(parseClientCertificate);
    const { written, ...data } = createCerts({ dir, clusterId, nodes, clients, days }, new Date());
    const names = data.files.map(({ cert }) => `certificate/${cert}`);
    return { data, changed: true, written, text: () => certsText(data, this.tableOptions), names };
  }
}
