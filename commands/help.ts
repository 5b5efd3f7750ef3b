import { Args, Flags } from '@oclif/core';
import { BaseCommand } from '../src/cli/command/base-command.js';

export default class HelpCommand extends BaseCommand<typeof HelpCommand> {
  static override summary = 'explain a command, a group of commands or a topic';
  static override description = 'Topics: exit-codes, options, environment, output, errors, scripting.';
  static override examples = ['raftctl help member change', 'raftctl help exit-codes', 'raftctl help --all'];
  static override args = { subject: Args.string({ description: 'a command or a topic', multiple: true }) };
  static override flags = { all: Flags.boolean({ description: 'list all commands and topics' }) };
  static override kind = 'Help';

  async execute() {
    const words = (this.args.subject ?? []).flatMap((word) => word.split(':'));
    const { default: Help } = await import('../src/cli/help.js');
    const help = new Help(this.config, this.config.pjson.oclif?.helpOptions);
    const text = this.flags.all ? help.listAll() : await help.textOf(words);
    return { data: { subject: words.join(' '), text }, text };
  }
}
