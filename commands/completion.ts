import { Args } from '@oclif/core';
import { BaseCommand } from '../src/cli/command/base-command.js';
import { loadingLine, shells, writeFunctions } from '../src/cli/terminal/completion.js';

export default class Completion extends BaseCommand<typeof Completion> {
  static override summary = 'set up shell completion';
  static override description =
    'Writes the completion functions to the cache directory, and prints the line that loads them. Put that line in the start-up file of your shell.';
  static override examples = [
    'eval "$(raftctl completion bash)"',
    'raftctl completion zsh >> ~/.zshrc',
    'raftctl completion powershell',
  ];
  static override args = { shell: Args.option({ options: shells })({ required: true, description: 'your shell' }) };
  static override kind = 'Completion';

  async execute() {
    await writeFunctions(this.config);
    return { data: { shell: this.args.shell, written: true }, text: loadingLine(this.args.shell, this.config) };
  }
}
