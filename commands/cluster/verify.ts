import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { durationFlag, numberFlag, sizeFlag, wholeClusterFlags } from '../../src/cli/command/flags.js';
import { collectHashes, toVerifyData, verifyError, verifyText } from '../../src/cli/health/verify.js';

export default class ClusterVerify extends ClusterCommand<typeof ClusterVerify> {
  static override summary = 'check that all nodes have the same state';
  static override description =
    'The leader appends an entry. After applying it, every node hashes the replicated state: values, sessions, members, changes and history. Reads and writes continue. Exits with 14 if a state differs. Exits with 12 if a node was not compared, for example because it is down, restarted, installed a snapshot, or ran short of disk space. Nodes stop hashing a few seconds after this command ends, and after an hour at the latest. etcd members hash their keys and history at the current revision, and take neither --at nor --rate.';
  static override examples = [
    'raftctl cluster verify',
    'raftctl cluster verify --rate 20MiB --wait-timeout 1h',
    "raftctl cluster verify --json | jq -r '.data.nodes[] | select(.ok == false) | .id'",
  ];
  static override baseFlags = wholeClusterFlags;
  static override flags = {
    at: numberFlag({ description: 'compare at this future index instead of the next one', min: 1, helpValue: 'INDEX' }),
    rate: sizeFlag({ description: 'read limit per node and second, at least 64KiB', helpValue: 'BYTES' }),
    'wait-timeout': durationFlag({ description: 'time to wait for all hashes', default: 300_000 }),
  };
  static override kind = 'Verify';

  async execute() {
    const { at = 0, rate = 0, 'wait-timeout': waitMs } = this.flags;
    const hashes = await this.ability('stateHashes');
    const seen = await this.observe();
    const hashing = await hashes.begin(at, rate);
    const data = toVerifyData(hashing, seen.leader?.id, await collectHashes(hashing, seen, waitMs));
    this.fail(verifyError(data));
    const value = data.nodes.every(({ ok }) => ok) ? (data.nodes[0]?.hash ?? '') : '';
    return {
      data,
      value,
      text: () => verifyText(data, this.tableOptions),
      names: data.nodes.map(({ id }) => `node/${id}`),
    };
  }
}
