import { Flags } from '@oclif/core';
import { BaseCommand } from '../src/cli/command/base-command.js';
import { wordArg } from '../src/cli/command/flags.js';
import { helpText } from '../src/cli/help/help.js';
import type { Result } from '../src/cli/results.js';

export default class HelpCommand extends BaseCommand<typeof HelpCommand> {
  static override summary = 'explain a command, a group of commands or a topic';
  static override description = 'Topics: exit-codes, options, contexts, environment, output, errors, scripting.';
  static override examples = ['raftctl help member change', 'raftctl help exit-codes', 'raftctl help --all'];
  static override args = {
    subject: wordArg({ description: 'a command or a topic', multiple: true, completes: 'subjects' }),
  };
  static override flags = {
    all: Flags.boolean({ description: 'show the full help of a command, or list all commands' }),
  };
  static override kind = 'Help';

  async execute(): Promise<Result<'Help'>> {
    const words = (this.args.subject ?? []).flatMap((word) => word.split(':'));
    const text = helpText(this.config, words, this.flags.all);
    return { data: { subject: words.join(' '), text }, text };
  }
}
