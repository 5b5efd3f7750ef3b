import { Flags } from '@oclif/core';
import { BaseCommand } from '../src/cli/command/base-command.js';
import type { Result } from '../src/cli/results.js';

export default class Version extends BaseCommand<typeof Version> {
  static override summary = 'show the version of raftctl';
  static override examples = [
    'raftctl version',
    'raftctl version -q',
    "raftctl version --json | jq -r '.data.version'",
  ];
  static override flags = { licenses: Flags.boolean({ description: 'print the licences of all that it contains' }) };
  static override kind = 'Version';

  async execute(): Promise<Result<'Version'>> {
    const { version } = this.config;
    const data = { version, node: process.version, platform: `${process.platform}-${process.arch}` };
    if (this.flags.licenses) {
      const licenses = await (await import('../src/cli/self.js')).readLicences();
      return { data: { ...data, licenses }, text: '', content: licenses };
    }
    return { data, text: `raftctl ${version}   node ${data.node}   ${data.platform}`, names: [`version/${version}`] };
  }
}
