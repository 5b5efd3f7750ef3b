import { RaftctlError } from '../../src/base/errors.js';
import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { idArg, numberFlag, wholeClusterFlags } from '../../src/cli/command/flags.js';
import { confirmedView } from '../../src/cli/health/what-if.js';
import { ofOneCluster } from '../../src/diagnosis/cluster-data.js';
import { toOkToStopData } from '../../src/diagnosis/what-if.js';

export default class NodeOkToStop extends ClusterCommand<typeof NodeOkToStop> {
  static override summary = 'check that writes would continue without these nodes';
  static override description =
    'Exits with 0 if all of the nodes may stop at the same time, and with 5 if not. Also shows how many further failures the cluster would tolerate. Other drained voters count as stopped. A node is refused if a fault in its certificate, authority or tokens might keep it from coming back. A node checks those files every ten seconds, and on SIGHUP.';
  static override examples = [
    'raftctl node ok-to-stop 2 -q && systemctl stop raftnode',
    'raftctl node ok-to-stop 2 --require-tolerance 1',
    "raftctl node ok-to-stop 2 --json | jq '.data.toleratesThen'",
  ];
  static override baseFlags = wholeClusterFlags;
  static override args = { ids: idArg({ description: 'ids or names of the nodes', required: true, multiple: true }) };
  static override flags = {
    'require-tolerance': numberFlag({ description: 'failures that must still be tolerated', default: 0 }),
  };
  static override kind = 'OkToStop';

  async execute() {
    const view = ofOneCluster(await confirmedView(() => this.view()));
    const data = toOkToStopData(view, this.args.ids, this.flags['require-tolerance']);
    if (!data.ok) this.answer(new RaftctlError('E_UNHEALTHY', 'not ok to stop', { facts: data.reasons }));
    return { data, text: [data.ok ? 'ok to stop' : 'NOT ok to stop', ...data.reasons].join('\n  ') };
  }
}
