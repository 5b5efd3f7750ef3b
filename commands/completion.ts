import { Args } from '@oclif/core';
import { BaseCommand } from '../src/cli/command/base-command.js';
import { loadingLine, shells, writeFunctions } from '../src/cli/terminal/shell.js';

/** `data` of `completion`. */
interface CompletionData {
  readonly shell: string;
  readonly written: boolean;
}

export default class Completion extends BaseCommand<typeof Completion> {
  static override summary = 'print what makes a shell complete commands and flags';
  static override description =
    'Writes the completion functions to the cache directory and prints the line that loads them, for the start-up file of your shell.';
  static override examples = [
    'eval "$(<%= config.bin %> <%= command.id %> bash)"',
    '<%= config.bin %> <%= command.id %> zsh >> ~/.zshrc',
    '<%= config.bin %> <%= command.id %> powershell',
  ];
  static override args = {
    shell: Args.option({ options: shells })({ required: true, description: 'bash, zsh or powershell' }),
  };
  static override kind = 'Completion';

  async run(): Promise<CompletionData> {
    await writeFunctions(this.config);
    return { shell: this.args.shell, written: true };
  }

  protected override text(): string {
    return loadingLine(this.args.shell, this.config);
  }
}
