import { BaseCommand } from '../../src/cli/command/base-command.js';
import { fileArg, identityFlags, numberFlag } from '../../src/cli/command/flags.js';
import type { Result } from '../../src/cli/results.js';
import { inspectionOutput } from '../../src/cli/snapshot/report.js';
import { openSnapshot } from '../../src/input/snapshot-input.js';
import { progressBar } from '../../src/output/progress-bar.js';
import { describeSnapshot } from '../../src/snapshots/readers.js';

export default class SnapshotInspect extends BaseCommand<typeof SnapshotInspect> {
  static override summary = 'summarize a snapshot file';
  static override description =
    "Shows where a snapshot ends, its members, and what it holds. For raftctl's own nodes and etcd, that is the revision, and the number and size of keys by type and prefix. For Vault, Nomad and Consul it is the size of the state. Verifies the whole file, and exits with 14 on damage. Needs no cluster.";
  static override examples = [
    'raftctl snapshot inspect prod.snap',
    'raftctl snapshot inspect prod.snap --depth 2',
    "raftctl snapshot inspect prod.snap --json | jq '.data.groups[] | select(.bytes > 1000000)'",
  ];
  static override args = {
    file: fileArg({ description: 'snapshot file, or - for standard input', required: true }),
  };
  static override flags = {
    depth: numberFlag({ description: 'group keys by their first N slash-separated parts', max: 16, default: 1 }),
    ...identityFlags,
  };
  static override kind = 'SnapshotInspection';

  async execute(): Promise<Result<'SnapshotInspection'>> {
    const { file } = this.args;
    using bar = progressBar('reading', 'bytes');
    const input = await openSnapshot(file, this.ageIdentity);
    const inspected = await describeSnapshot(input, this.flags.depth, bar.update);
    return inspectionOutput(file, inspected, this.tableOptions);
  }
}
