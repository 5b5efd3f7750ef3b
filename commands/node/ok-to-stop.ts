import { RaftctlError } from '../../src/base/errors.js';
import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { memberArg, numberFlag, wholeClusterFlags } from '../../src/cli/command/flags.js';
import { notCheckedRemark, notCheckedText } from '../../src/cli/health/not-checked.js';
import type { Result } from '../../src/cli/results.js';
import { ofOneCluster } from '../../src/diagnosis/members.js';
import { toOkToStopData } from '../../src/diagnosis/ok-to-stop.js';
import { resolveMember } from '../../src/input/member-names.js';
import { escapeControl } from '../../src/output/style.js';
import { usualWidth } from '../../src/output/table.js';

export default class NodeOkToStop extends ClusterCommand<typeof NodeOkToStop> {
  static override summary = 'check that writes would continue without these nodes';
  static override description =
    'Exits with 0 if all of the nodes may stop at the same time, and with 5 if not, or if that cannot be told. Also shows how many further failures the cluster would tolerate. Other drained voters count as stopped. A node is refused if a fault in its certificate, CA or tokens might keep it from coming back. A node checks those files every ten seconds, and on SIGHUP.';
  static override examples = [
    'raftctl node ok-to-stop 2 -q && systemctl stop raftnode',
    'raftctl node ok-to-stop 2 --require-tolerance 1',
    "raftctl node ok-to-stop 2 --json | jq '.data.toleratesThen'",
  ];
  static override baseFlags = wholeClusterFlags;
  static override args = {
    ids: memberArg({ description: 'ids or names of the nodes', required: true, multiple: true }),
  };
  static override flags = {
    'require-tolerance': numberFlag({ description: 'failures that must still be tolerated', default: 0 }),
  };
  static override kind = 'OkToStop';

  async execute(): Promise<Result<'OkToStop'>> {
    const seen = ofOneCluster(await this.observe({ isFresh: true }));
    const ids = seen.isPartial ? [] : this.args.ids.map((word) => resolveMember(word, seen.members));
    const data = toOkToStopData(seen, (await this.cluster()).advice, ids, this.flags['require-tolerance']);
    if (!data.ok) this.answer(new RaftctlError('E_UNHEALTHY', 'not ok to stop', { facts: data.reasons }));
    const verdict = [
      data.ok ? `ok to stop${notCheckedRemark(data.notChecked)}` : 'NOT ok to stop',
      ...data.reasons.map(escapeControl),
    ].join('\n  ');
    const skipped = notCheckedText(data.notChecked, this.tableOptions.width ?? usualWidth);
    return { data, text: [verdict, skipped].filter(Boolean).join('\n') };
  }
}
