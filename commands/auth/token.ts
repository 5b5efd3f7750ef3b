import { Args, Flags } from '@oclif/core';
import { BaseCommand } from '../../src/cli/command/base-command.js';
import { fileFlag } from '../../src/cli/command/flags.js';
import type { ChangeResult } from '../../src/cli/results.js';
import { makeToken } from '../../src/operations/certificates/create.js';

export default class AuthToken extends BaseCommand<typeof AuthToken> {
  static override summary = 'create a token for a client';
  static override description =
    'Writes the token to a private file, for --token-file. Prints a line with its hash: add that line to the --client-tokens file of each node. To revoke the token, remove the line.';
  static override examples = [
    'raftctl auth token ci --role operator --out ci.token >> tokens',
    'raftctl auth token grafana --role viewer --out grafana.token',
    "raftctl auth token ci --role operator --out ci.token --json | jq -r '.data.file'",
  ];
  static override args = { name: Args.string({ description: 'name of the client', required: true }) };
  static override flags = {
    role: Flags.option({ options: ['viewer', 'operator', 'admin', 'breakglass'] as const, required: true })({
      description: 'role of the client',
    }),
    out: fileFlag({ description: 'new file for the token', required: true }),
  };
  static override kind = 'Token';
  static override readonly writesFiles = true;

  async execute(): Promise<ChangeResult<'Token'>> {
    const { written, ...data } = makeToken(this.args.name, this.flags.role, this.flags.out);
    return { data, changed: true, written, text: data.line, value: data.line, names: [`token/${data.name}`] };
  }
}
