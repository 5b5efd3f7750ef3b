import { BaseCommand } from '../../src/cli/command/base-command.js';
import { dataDirFlag, fileFlag, overwriteFlag } from '../../src/cli/command/flags.js';
import { collectedText } from '../../src/cli/recovery/recover.js';
import type { ChangeResult } from '../../src/cli/results.js';
import { refuseToOverwrite, writeDocumentFile } from '../../src/output/write-file.js';
import { sealDocument } from '../../src/planning/recovery/index.js';

export default class RecoverCollect extends BaseCommand<typeof RecoverCollect> {
  static override summary = 'step 1: record what a stopped node has on its disk';
  static override description =
    'Only for a quorum that is permanently lost. Stop every surviving node, and run this on each. It verifies the whole log and state, and changes nothing. Exits with 10 if the node is running, and with 14 on damage; no file is written in those cases.';
  static override examples = [
    'raftctl recover collect --data-dir data/1 --out n1.json',
    "raftctl recover collect --data-dir data/1 --out n1.json --json | jq '.data.log.last'",
  ];
  static override flags = {
    'data-dir': dataDirFlag,
    out: fileFlag({ description: 'file to write', required: true }),
    overwrite: overwriteFlag,
  };
  static override kind = 'RecoveryFacts';
  static override readonly writesFiles = true;

  async execute(): Promise<ChangeResult<'RecoveryFacts'>> {
    const { collectNode } = await import('../../src/offline/index.js');
    const { out: file, 'data-dir': dataDir } = this.flags;
    await refuseToOverwrite(file, this.flags.overwrite);
    const node = await collectNode(dataDir, new Date());
    const document = sealDocument('RecoveryFacts', node);
    const written = [await writeDocumentFile(file, document)];
    const text = collectedText(node, file);
    return { data: { ...document, file }, changed: true, written, text, names: [`node/${node.nodeId}`] };
  }
}
