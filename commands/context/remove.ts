import { usageError } from '../../src/base/errors.js';
import { shellWord } from '../../src/base/shell-word.js';
import { contextArg } from '../../src/cli/command/flags.js';
import { ContextCommand, contextData } from '../../src/cli/context/context-command.js';
import { editConfig, removeContext } from '../../src/cli/context/edit.js';
import type { ChangeResult } from '../../src/cli/results.js';
import { unknownContext } from '../../src/clusters/choosing/contexts.js';
import { escapeControl } from '../../src/output/style.js';

export default class ContextRemove extends ContextCommand<typeof ContextRemove> {
  static override summary = 'forget a saved cluster';
  static override description =
    'Removes the context from your configuration file. The cluster, and the files of its credentials, are not touched. If it was the current context, the file then names none.';
  static override examples = ['raftctl context remove lab'];
  static override args = { name: contextArg({ description: 'name of the context', required: true }) };
  static override kind = 'Context';
  static override readonly writesFiles = true;

  async execute(): Promise<ChangeResult<'Context'>> {
    const { name } = this.args;
    const { result, written } = await editConfig(this.file, async (config) => {
      const { contexts, current } = await this.known();
      const context = contexts.find((one) => one.name === name);
      if (context === undefined) throw unknownContext(name, contexts, this.files);
      if (context.file !== this.file) {
        const hint = `as root: RAFTCTL_CONFIG=${context.file} raftctl context remove ${shellWord(name)}`;
        throw usageError(`context ${name} is in ${context.file}, which is for all users`, hint);
      }
      removeContext(config, name);
      return { removed: context, wasCurrent: current === name };
    });
    const { removed, wasCurrent } = result;
    const { contexts, current } = await this.known();
    const hidden = contexts.find((one) => one.name === name);
    if (hidden) this.caution({ code: 'W_OTHER_CONTEXT', message: `${name} now means the context in ${hidden.file}` });
    if (wasCurrent) {
      const now = current === undefined ? 'none is current' : `${current} is current, as the file for all users says`;
      this.caution({ code: 'W_NO_CONTEXT', message: `${name} was the current context; now ${now}` });
    }
    return {
      data: { ...contextData(removed), action: 'removed' },
      changed: true,
      written,
      text: escapeControl(`removed context ${name} from ${this.file}`),
      names: [`context/${name}`],
    };
  }
}
