import { Flags } from '@oclif/core';
import { isSecureUrl, toSecureUrl } from '../../src/base/address.js';
import { usageError } from '../../src/base/errors.js';
import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { ofFlag } from '../../src/cli/command/errors.js';
import { nameFlag, wholeClusterFlags, zonedAddressFlag } from '../../src/cli/command/flags.js';
import type { ChangeResult } from '../../src/cli/results.js';
import { chooseCluster, isOtherKind, mayBeOwnNodes } from '../../src/clusters/choosing/resolve.js';
import { resolvePlaces } from '../../src/input/member-names.js';
import { findDuplicate } from '../../src/input/values.js';

export default class ClusterBootstrap extends ClusterCommand<typeof ClusterBootstrap> {
  static override summary = 'form a cluster from new nodes';
  static override description =
    'Writes nothing if a node cannot join, or if their cluster may run at your other endpoints. Waits for nodes that are starting, within --timeout. Running it again is safe, and finishes an interrupted bootstrap.';
  static override examples = [
    'raftctl cluster bootstrap --peer 1=127.0.0.1:7401 --peer 2=127.0.0.1:7402 --peer 3=127.0.0.1:7403',
    'raftctl cluster bootstrap --peer 1=10.0.0.1:7400 --name prod --cacert certs/ca.pem --cert certs/ops.pem --key certs/ops-key.pem',
    'raftctl cluster bootstrap --peer 1=10.0.0.1:7400@paris --peer 2=10.0.0.2:7400@london --peer 3=10.0.0.3:7400@ohio',
    "raftctl cluster bootstrap --peer 1=127.0.0.1:7401 --json | jq -r '.data.clusterId'",
  ];
  static override baseFlags = wholeClusterFlags;
  static override flags = {
    peer: zonedAddressFlag({
      description: 'a voter and its address; @ZONE may follow',
      required: true,
    }),
    learner: zonedAddressFlag({ description: 'a learner and its address; @ZONE may follow' }),
    name: nameFlag({ description: 'name of the cluster', default: '' }),
    'cluster-id': Flags.string({
      description: '32 hex digits [default: from the certificates, or a new one]',
      helpValue: 'ID',
    }),
  };
  static override kind = 'Bootstrap';
  static override readonly mutating = true;

  async execute(): Promise<ChangeResult<'Bootstrap'>> {
    const { peer, learner = [], name, 'cluster-id': clusterId } = this.flags;
    // There is no cluster to ask for names yet.
    const voters = await ofFlag('--peer', () => resolvePlaces(peer, { members: [] }));
    const learners = await ofFlag('--learner', () => resolvePlaces(learner, { members: [] }));
    const nodes = [...voters, ...learners];
    const endpoints = nodes.map(({ address }) => address);
    const [sameId, sameAddress] = [findDuplicate(nodes.map(({ id }) => id)), findDuplicate(endpoints)];
    if (sameId !== undefined) throw usageError(`node ${sameId} is named twice`);
    if (sameAddress !== undefined) throw usageError(`two nodes have the address ${sameAddress}`);
    // The credentials are chosen for the new nodes. The usual endpoints only show whether their cluster already exists.
    const chosen = await chooseCluster(this.values).catch(() => undefined);
    const usual = chosen && mayBeOwnNodes(chosen) ? chosen : undefined;
    const urls = usual?.urls.some(isSecureUrl) && !isOtherKind(usual) ? endpoints.map(toSecureUrl) : endpoints;
    this.values = { ...this.values, endpoints: urls, isOneCluster: true };
    const client = await this.startingNodes({ endpoints: usual?.endpoints ?? endpoints });
    const data = await client.bootstrap({ name, voters, learners, ...(clusterId === undefined ? {} : { clusterId }) });
    this.identity = { id: data.clusterId, name, incarnation: 1 };
    const line = `cluster ${data.clusterId} of ${data.nodes.map((node) => node.name).join(',')}`;
    const text = data.changed ? line : `${line}: already bootstrapped`;
    return { data, changed: data.changed, text, names: [`cluster/${data.clusterId}`] };
  }
}
