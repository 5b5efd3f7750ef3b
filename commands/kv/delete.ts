import { Args } from '@oclif/core';
import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { proposalIdFlag } from '../../src/cli/command/flags.js';
import { kvWriteOutput, noSuchKey } from '../../src/cli/kv/kv.js';

export default class KvDelete extends ClusterCommand<typeof KvDelete> {
  static override summary = 'delete a key';
  static override description = 'Exits with 1 if the key does not exist.';
  static override examples = [
    'raftctl kv delete greeting',
    'raftctl kv delete ships/1 --json',
    'raftctl kv delete ships/1 --request-id job-42',
  ];
  static override args = { key: Args.string({ description: 'the key', required: true }) };
  static override flags = { 'request-id': proposalIdFlag };
  static override kind = 'KvWrite';
  static override mutating = true;

  async execute() {
    const { key } = this.args;
    const client = await this.session();
    const response = await client.kv.delete(key);
    if (!response.deleted) this.fail(noSuchKey(key));
    return { ...kvWriteOutput(key, { ...response, version: 0 }, client.clientId, response.deleted), names: [] };
  }
}
