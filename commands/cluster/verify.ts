import { Flags } from '@oclif/core';
import { counted } from '../../src/base/words.js';
import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import {
  durationFlag,
  identityFlags,
  inputFlag,
  numberFlag,
  sizeFlag,
  wholeClusterFlags,
} from '../../src/cli/command/flags.js';
import { collectHashes, toVerifyData, verifyError, verifyText } from '../../src/cli/health/verify.js';
import type { Result } from '../../src/cli/results.js';
import { inputName } from '../../src/input/read-input.js';
import { verdictOf } from '../../src/operations/backup/proof.js';
import { progressBar } from '../../src/output/progress-bar.js';
import { escapeControl } from '../../src/output/style.js';
import type { KeyFile } from '../../src/snapshots/key-file.js';

export default class ClusterVerify extends ClusterCommand<typeof ClusterVerify> {
  static override summary = 'check that all nodes have the same state';
  static override description = [
    'Every node hashes its state at the same log index: values, sessions, members, changes and history. Reads and writes continue. Exits with 14 if a state differs, and with 12 if a node was not compared, for example because it is down.',
    'Nodes stop hashing a few seconds after this command ends, and after an hour at the latest. etcd members hash their keys and history at the current revision, and take neither --at nor --rate.',
    '--snapshot checks a restore: it exits with 13 unless the cluster began with the keys of that file, at the jump of the revision. Clients may have changed keys since. After a compaction, such keys cannot be compared, and it exits with 12. If the restore made no jump, add --as-saved.',
  ].join('\n\n');
  static override examples = [
    'raftctl cluster verify',
    'raftctl cluster verify --rate 20MiB --wait-timeout 1h',
    "raftctl cluster verify --json | jq -r '.data.nodes[] | select(.ok == false) | .id'",
  ];
  static override baseFlags = wholeClusterFlags;
  static override flags = {
    at: numberFlag({ description: 'compare at this future index instead of the next one', min: 1, helpValue: 'INDEX' }),
    rate: sizeFlag({ description: 'read limit per node and second, at least 64KiB', helpValue: 'BYTES' }),
    'wait-timeout': durationFlag({ description: 'time to wait for all hashes', default: 300_000 }),
    snapshot: inputFlag({
      description: 'after a restore: compare the keys with this file instead',
      exclusive: ['at', 'rate'],
    }),
    'as-saved': Flags.boolean({
      description: 'read the cluster at the revision of that file',
      dependsOn: ['snapshot'],
    }),
    ...identityFlags,
  };
  static override kind = 'Verify';

  async execute(): Promise<Result<'Verify' | 'SnapshotComparison'>> {
    if (this.flags.snapshot !== undefined) return this.#compare(this.flags.snapshot);
    const { at = 0, rate = 0, 'wait-timeout': waitMs } = this.flags;
    const hashes = await this.ability('stateHashes');
    const seen = await this.observe();
    const hashing = await hashes.begin(at, rate);
    const data = toVerifyData(hashing, seen.leader?.id, await collectHashes(hashing, seen, waitMs));
    this.fail(verifyError(data));
    const value = data.nodes.every(({ ok }) => ok) ? (data.nodes[0]?.hash ?? '') : '';
    return {
      data,
      value,
      text: () => verifyText(data, this.tableOptions),
      names: data.nodes.map(({ id }) => `node/${id}`),
    };
  }

  async #compare(path: string) {
    this.kind = 'SnapshotComparison';
    const keys = await this.ability('keys');
    const { withKeyFile } = await import('../../src/cli/kv/snapshot-file.js');
    const { compareAsRestored, compareWithFile, comparisonError, comparisonGaps, comparisonText } = await import(
      '../../src/operations/backup/compare.js'
    );
    const { openRestoreSource } = await import('../../src/input/restore-source.js');
    const compare = async (file: KeyFile) => {
      using bar = progressBar('comparing', 'keys');
      if (this.flags['as-saved']) return await compareAsRestored(keys, file, true, bar.update);
      return await compareWithFile(keys, file, bar.update);
    };
    const data = await withKeyFile(path, this.ageIdentity, compare, openRestoreSource);
    const hint = 'if no client has changed these keys since, the restore has not worked';
    const fault = comparisonError(data, 'the cluster', inputName(path))?.with({ hint });
    const { error } = verdictOf([{ subject: `the restore of ${inputName(path)}`, fault, gaps: comparisonGaps(data) }]);
    this.fail(error);
    const later = this.flags['as-saved'] ? data.revision - data.fileRevision : 0;
    const text = [
      `the cluster ${later > 0 ? 'had' : 'has'} the data of ${escapeControl(inputName(path))}`,
      comparisonText(data),
      ...(later > 0
        ? [`not compared: ${counted(later, 'later revision')}; a cluster that was not restored passes too`]
        : []),
    ].join('\n  ');
    return { data: { ...data, same: error === undefined }, text: error ? '' : text };
  }
}
