import { RaftctlError, usageError } from '../../src/base/errors.js';
import { whyNotReady } from '../../src/base/readiness.js';
import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { memberArg, wholeClusterFlags } from '../../src/cli/command/flags.js';
import type { Result } from '../../src/cli/results.js';

export default class NodeReady extends ClusterCommand<typeof NodeReady> {
  static override summary = 'check whether a node is ready to serve';
  static override description =
    'For readiness probes. Exits with 0 if the node is a member, knows a leader, is not drained and has applied its log. Exits with 5 if not, and with 3 if it does not answer. Without an id, it asks the only endpoint.';
  static override examples = [
    'raftctl node ready -e 127.0.0.1:7400 -q',
    'raftctl node ready 3',
    "raftctl node ready 3 --json | jq '.data.reasons'",
  ];
  static override baseFlags = wholeClusterFlags;
  static override args = { id: memberArg({ description: 'id or name of the node' }) };
  static override kind = 'Ready';

  async execute(): Promise<Result<'Ready'>> {
    const word = this.args.id;
    const node = word === undefined ? onlyEndpoint((await this.chosenCluster()).endpoints) : await this.nodeId(word);
    const status = await this.ownView(node);
    const { id } = status;
    const reasons = whyNotReady(status);
    const ready = reasons.length === 0;
    if (!ready) this.fail(new RaftctlError('E_UNHEALTHY', `node ${id} is not ready`, { facts: reasons }));
    return { data: { id, ready, reasons }, text: ready ? `node ${id} is ready` : '' };
  }
}

/** The node to ask if no id is given. @throws RaftctlError E_USAGE if there are several endpoints */
function onlyEndpoint(endpoints: readonly string[]): string {
  const [only = '', ...others] = endpoints;
  if (others.length === 0) return only;
  const hint = `give the id of the node, or one endpoint: raftctl node ready -e ${only}`;
  throw usageError(`which node is meant? There are ${endpoints.length} endpoints`, hint);
}
