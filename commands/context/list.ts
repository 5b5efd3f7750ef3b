import { ContextCommand, contextData } from '../../src/cli/context/context-command.js';
import type { Result } from '../../src/cli/results.js';
import { clusterVariables } from '../../src/clusters/access/variables.js';
import { type FiledContext, listContexts } from '../../src/clusters/choosing/contexts.js';
import { type Columns, renderColumns } from '../../src/output/table.js';

export default class ContextList extends ContextCommand<typeof ContextList> {
  static override summary = 'list the saved clusters';
  static override description =
    'Reads your configuration file and that of the system, and asks no cluster. A star marks the context that commands use by default. -o wide shows every endpoint, and the file of each context. For their health: raftctl status --all-contexts.';
  static override examples = ['raftctl context list', 'raftctl context list -q'];
  static override kind = 'ContextList';

  async execute(): Promise<Result<'ContextList'>> {
    const { contexts, current: saved } = await listContexts(this.files);
    const current = process.env[clusterVariables.context] || saved;
    if (contexts.length === 0) this.progress('there is no context; to save one: raftctl context add --help');
    if (contexts.some(({ name }) => name === current)) await this.warnOfOverride(current ?? '');
    else if (current !== undefined)
      this.caution({ code: 'W_NO_CONTEXT', message: `the current context, ${current}, does not exist` });
    const columns: Columns<FiledContext> = {
      CURRENT: ({ name }) => (name === current ? '*' : ''),
      NAME: ({ name }) => name,
      KIND: ({ kind }) => kind ?? '-',
      ENDPOINTS: ({ endpoints: [first = '-', ...more] }) =>
        this.wide || more.length === 0 ? [first, ...more].join(',') : `${first} +${more.length}`,
      AUTH: ({ tls, tokenFile, user }) =>
        [tls.cert && 'cert', tokenFile && 'token', user && 'user'].filter(Boolean).join(',') || '-',
      ...(this.wide && { PROTECTED: (context) => (context.protected ? 'yes' : 'no'), FILE: ({ file }) => file }),
    };
    return {
      data: { current: current ?? null, contexts: contexts.map(contextData) },
      text: () =>
        contexts.length === 0 ? '' : renderColumns(columns, contexts, this.tableOptions, this.wide ? [] : ['AUTH']),
      names: contexts.map(({ name }) => `context/${name}`),
    };
  }
}
