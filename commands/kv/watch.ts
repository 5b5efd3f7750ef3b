import { Args, Flags } from '@oclif/core';
import { checkKey, checkKeyPart } from '../../src/base/kv-limits.js';
import { numberFlag } from '../../src/cli/command/flags.js';
import { KeysCommand } from '../../src/cli/kv/keys-command.js';
import { kvEventLine } from '../../src/cli/kv/kv.js';
import { requireLines } from '../../src/cli/status/events.js';
import { LineWriter } from '../../src/output/interrupted.js';
import { escapeControl } from '../../src/output/style.js';

export default class KvWatch extends KeysCommand<typeof KvWatch> {
  static override summary = 'print changes of keys as they happen';
  static override description =
    'Prints the revision, put or delete, the key and the value, until Ctrl-C. For scripts, -o ndjson keeps key and value apart. If its node fails, another one continues without a gap or a duplicate. Exits with 9 if the next revision has been compacted.';
  static override examples = [
    'raftctl kv watch ships/',
    'raftctl kv watch ships/1 --exact',
    'raftctl kv watch --rev 2 -o ndjson',
  ];
  static override args = { prefix: Args.string({ description: 'only keys with this prefix' }) };
  static override flags = {
    exact: Flags.boolean({ description: 'watch only the key that equals PREFIX' }),
    prefix: Flags.boolean({ description: 'the default; accepted as in etcdctl', exclusive: ['exact'] }),
    rev: numberFlag({ description: 'start at this revision, which may be in the past', min: 1 }),
  };
  static override kind = 'KvEvent';

  async execute(): Promise<void> {
    requireLines(this.format);
    const { prefix = '' } = this.args;
    const { exact, rev: fromRevision } = this.flags;
    (exact ? checkKey : checkKeyPart)(prefix);
    const onStart = (address: string, next: number) => this.progress(`watching from revision ${next} at ${address}`);
    const onLoss = ({ message }: Error) => this.progress(`${escapeControl(message)}; waiting for a node`);
    const wanted = exact ? { key: prefix } : { prefix };
    const lines = new LineWriter();
    await this.withKeys(async (keys) => {
      const events = lines.whileOpen((signal) => keys.watch(wanted, { fromRevision, onStart, onLoss, signal }));
      for await (const event of events) await lines.write(kvEventLine(event, this.format));
    });
  }
}
