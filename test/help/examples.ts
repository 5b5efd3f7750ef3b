import { Config } from '@oclif/core';
import { helpText } from '../../src/cli/help/help.js';
import { helpTopics } from '../../src/cli/help/topics.js';
import { checkout } from '../harness/environment.js';

export const config = await Config.load(checkout);
const page = (id: string) => helpText(config, id.split(':'), true);

/** The examples as they are printed, with their line breaks. In a topic, each indented block is one script. */
export const examples = new Set([
  ...config.commandIDs.flatMap((id) => /\nExamples:\n(.*?)\n\n/s.exec(page(id))![1]!.split(/(?<!\\)\n/)),
  ...config.topics.flatMap(({ name }) => page(name).match(/^ {5}raftctl (.*\\\n)*.*/gm) ?? []),
  ...Object.keys(helpTopics).flatMap((name) =>
    page(name)
      .split('\n\n')
      .filter((block) => /^ {2}.*raftctl /.test(block)),
  ),
]);

export const inOneLine = (script: string) =>
  script
    .replace(/\\?\n\s*/g, ' ')
    .replace(/ +/g, ' ')
    .trim();
