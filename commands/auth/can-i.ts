import { Flags } from '@oclif/core';
import { RaftctlError, usageError } from '../../src/base/errors.js';
import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { wordArg } from '../../src/cli/command/flags.js';
import { allVerbs, checkVerbs, findVerb } from '../../src/cli/command/verb-methods.js';
import type { Result } from '../../src/cli/results.js';
import { renderTable } from '../../src/output/table.js';

export default class AuthCanI extends ClusterCommand<typeof AuthCanI> {
  static override summary = 'check whether you may run a command: exit 0 for yes, 4 for no';
  static override description =
    'Asks a node about your role; the command is not run. --list shows all commands and exits with 0. A dry run or a plan needs only the role viewer.';
  static override examples = [
    'raftctl auth can-i member change',
    'raftctl auth can-i --list',
    'raftctl auth can-i kv put -q && raftctl kv put colour green',
  ];
  static override args = {
    verb: wordArg({ description: 'a command, such as member change', multiple: true, completes: 'commands' }),
  };
  static override flags = { list: Flags.boolean({ description: 'check all commands' }) };
  static override kind = 'CanI';

  async execute(): Promise<Result<'CanI'>> {
    const { verb: words = [] } = this.args;
    if (words.length > 0 === Boolean(this.flags.list))
      throw usageError('name one command, or give --list', 'raftctl auth can-i --list');
    const verbs = await checkVerbs(this.flags.list ? allVerbs() : [findVerb(words.join(' '))], () => this.nodes());
    const names = verbs.filter(({ allowed }) => allowed).map(({ verb }) => `verb/${verb}`);
    if (this.flags.list) {
      const rows = verbs.map(({ verb, needs, allowed }) => [verb, needs ?? '-', allowed ? 'yes' : 'no']);
      return { data: { verbs }, text: () => renderTable(['VERB', 'NEEDS', 'ALLOWED'], rows, this.tableOptions), names };
    }
    const { verb, allowed, needs } = verbs[0]!;
    if (!allowed) this.answer(new RaftctlError('E_PERMISSION', `${verb} needs the role ${needs}`));
    const text = needs === null ? 'yes: it asks no node' : `${allowed ? 'yes' : 'no'}: it needs ${needs}`;
    return { data: { verbs }, text, names };
  }
}
