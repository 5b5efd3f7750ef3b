import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { consistencyFlag } from '../../src/cli/command/flags.js';
import { encodeBytes } from '../../src/cli/kv/payload.js';
import { printable, rawFlag } from '../../src/cli/kv/values.js';
import type { Result } from '../../src/cli/results.js';

export default class RegisterRead extends ClusterCommand<typeof RegisterRead> {
  static override summary = 'read the register';
  static override examples = [
    'raftctl register read',
    'raftctl register read --consistency local --node 2',
    "raftctl register read --json | jq -r '.data.version'",
  ];
  static override flags = { raw: rawFlag, consistency: consistencyFlag };
  static override kind = 'RegisterValue';

  async execute(): Promise<Result<'RegisterValue'>> {
    const client = await this.nodes();
    const { consistency } = this.flags;
    const { value: bytes, version, modifiedIndex } = await client.register.read({ consistency });
    this.warnOfOldData();
    const { data: value, dataEncoding: valueEncoding } = encodeBytes(bytes);
    const content = this.flags.raw ? bytes : value && printable(valueEncoding === 'utf8' ? value : bytes);
    return { data: { value, valueEncoding, bytes: bytes.length, version, modifiedIndex }, text: '', content };
  }
}
