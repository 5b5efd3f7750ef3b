import { Args } from '@oclif/core';
import { BaseCommand } from '../src/cli/command/base-command.js';
import { shellNames, shells } from '../src/cli/completion/shells.js';
import type { Result } from '../src/cli/results.js';

export default class Completion extends BaseCommand<typeof Completion> {
  static override summary = 'set up shell completion';
  static override description =
    'Prints the script that makes TAB complete commands, flags and their values, such as members and contexts. Add it to the start-up file of your shell, as in the examples, and open a new terminal. Members come from the cluster that the command line chooses. If it does not answer within 2 seconds, none are offered.';
  static override examples = [
    'raftctl completion bash >> ~/.bashrc',
    'raftctl completion zsh >> ~/.zshrc',
    'mkdir -p ~/.config/fish && raftctl completion fish >> ~/.config/fish/config.fish',
    'raftctl completion powershell',
    'eval "$(raftctl completion bash)"',
  ];
  static override args = { shell: Args.option({ options: shellNames })({ required: true, description: 'your shell' }) };
  static override kind = 'Completion';

  async execute(): Promise<Result<'Completion'>> {
    const { script } = shells[this.args.shell];
    return { data: { shell: this.args.shell, script }, text: script };
  }
}
