import { Args, Flags } from '@oclif/core';
import { usageError } from '../../src/base/errors.js';
import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { reasonFlag } from '../../src/cli/command/flags.js';
import type { ChangeResult } from '../../src/cli/results.js';
import { escapeControl } from '../../src/output/style.js';

export default class LeaderPrefer extends ClusterCommand<typeof LeaderPrefer> {
  static override summary = 'keep the leader in a zone';
  static override description =
    'Stores the zone in the cluster, and moves the leadership there. If the zone fails, another voter leads. The leadership returns after a voter in the zone has been healthy for ten election timeouts. A leader that you name in a transfer stays until you run this again.';
  static override examples = [
    'raftctl leader prefer paris',
    "raftctl leader prefer paris --reason 'most clients are there'",
    'raftctl leader prefer --none',
  ];
  static override args = { zone: Args.string({ description: 'a zone from raftctl member list' }) };
  static override flags = { none: Flags.boolean({ description: 'end the preference' }), reason: reasonFlag };
  static override kind = 'LeaderPreference';
  static override readonly mutating = true;

  async execute(): Promise<ChangeResult<'LeaderPreference'>> {
    const { zone = '' } = this.args;
    const { none = false, reason } = this.flags;
    if (none === (zone !== '')) throw usageError('give either a zone or --none', 'raftctl member list');
    const client = await this.nodes();
    this.requireReason(reason);
    const { previous, leader, leaderZone } = await client.preferZone(none ? null : zone, { reason });
    if (!none && leaderZone !== zone) {
      const message = `the leader is not in zone ${zone}; for the reason: raftctl status`;
      this.caution({ code: 'W_LEADER_ZONE', message });
    }
    const data = {
      zone: zone || null,
      previous: previous || null,
      leader: leader || null,
      leaderZone: leaderZone || null,
    };
    const text = `${none ? 'no zone' : `zone ${escapeControl(zone)}`} is preferred`;
    return { data, changed: zone !== previous, text: leader === 0 ? text : `${text}; node ${leader} leads` };
  }
}
