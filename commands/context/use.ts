import { contextArg } from '../../src/cli/command/flags.js';
import { ContextCommand } from '../../src/cli/context/context-command.js';
import { editConfig, setCurrent } from '../../src/cli/context/edit.js';
import type { ChangeResult } from '../../src/cli/results.js';
import { findContext } from '../../src/clusters/choosing/contexts.js';
import { escapeControl } from '../../src/output/style.js';

export default class ContextUse extends ContextCommand<typeof ContextUse> {
  static override summary = 'choose the cluster that commands use by default';
  static override description =
    'Sets currentContext in your configuration file, for all your shells. Warns if a variable or a .raftctl.yaml still overrides it. For one shell, set RAFTCTL_CONTEXT instead. For one command, give --context.';
  static override examples = ['raftctl context use lab'];
  static override args = { name: contextArg({ description: 'name of the context', required: true }) };
  static override kind = 'CurrentContext';
  static override readonly writesFiles = true;

  async execute(): Promise<ChangeResult<'CurrentContext'>> {
    const { name } = this.args;
    const { result: previous, written } = await editConfig(this.file, async (config) => {
      const { current } = await this.known();
      await findContext(name, this.files);
      await this.warnOfOverride(name);
      setCurrent(config, name);
      return current ?? null;
    });
    return {
      data: { name, previous, file: this.file },
      changed: previous !== name,
      written,
      text: escapeControl(`the current context is ${name}`),
      names: [`context/${name}`],
    };
  }
}
