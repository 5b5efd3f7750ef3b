import { Args } from '@oclif/core';
import { BaseCommand } from '../../src/cli/command/base-command.js';
import { numberFlag } from '../../src/cli/command/flags.js';
import { inspectionOutput } from '../../src/cli/snapshot/contents.js';

export default class SnapshotInspect extends BaseCommand<typeof SnapshotInspect> {
  static override summary = 'summarize a snapshot file';
  static override description =
    'Shows cluster, incarnation, configuration, index, term and time, and the number and size of keys by type. Keys of the key-value store are grouped by prefix. Verifies the whole file, and exits with 14 on damage. Needs no cluster.';
  static override examples = [
    'raftctl snapshot inspect prod.snap',
    'raftctl snapshot inspect prod.snap --depth 2',
    "raftctl snapshot inspect prod.snap --json | jq '.data.groups[] | select(.bytes > 1000000)'",
  ];
  static override args = {
    file: Args.string({ description: 'snapshot file, or - for standard input', required: true }),
  };
  static override flags = {
    depth: numberFlag({ description: 'group keys by their first N slash-separated parts', max: 16, default: 1 }),
  };
  static override kind = 'SnapshotInspection';

  async execute() {
    const { inspectSnapshot } = await import('../../src/offline/snapshot-files.js');
    const { file } = this.args;
    const inspected = await inspectSnapshot(file, this.flags.depth);
    return inspectionOutput(file, inspected, this.tableOptions);
  }
}
