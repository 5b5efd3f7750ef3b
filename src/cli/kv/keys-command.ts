import type { Command } from '@oclif/core';
import * as Flags from '@oclif/core/flags';
import type { Keys } from '../../clusters/keys/keys.js';
import { ClusterCommand } from '../command/cluster-command.js';
import type { Write } from './kubernetes-writes.js';

export const kubernetesYesFlag = Flags.boolean({
  char: 'y',
  description: 'do not ask before a write into the keys of Kubernetes',
});

/** Base class of the commands that read and write keys. */
export abstract class KeysCommand<C extends typeof Command> extends ClusterCommand<C> {
  /** Runs work on the keys of the cluster, with the session of `--request-id`. */
  protected async withKeys<Result>(work: (keys: Keys) => Promise<Result>): Promise<Result> {
    await this.requireKind(this.session);
    const keys = await this.ability('keys', this.session);
    if (keys.requestId === null && this.values['request-id'] !== undefined) {
      const hint = 'leave it out; for a write that is safe to repeat: raftctl kv cas --help';
      throw await this.refusal('--request-id', hint);
    }
    this.reportIfInterrupted(keys);
    return work(keys);
  }

  /**
   * Warns if a write reaches the keys of Kubernetes, and the cluster has some. Other writes cost no call.
   * @returns whether it has warned
   */
  protected async warnOfKubernetes(keys: Keys, writes: readonly Write[]): Promise<boolean> {
    const isNear = (write: Write) => !('key' in write) || write.end !== undefined || Buffer.from(write.key)[0] === 0x2f;
    if (!writes.some(isNear)) return false;
    const { kubernetesWarnings } = await import('./kubernetes-writes.js');
    const warnings = await kubernetesWarnings(keys, writes);
    for (const warning of warnings) this.caution(warning);
    return warnings.length > 0;
  }

  /** For a command with `--yes`. @throws RaftctlError E_NOT_CONFIRMED */
  protected async confirmKubernetes(keys: Keys, writes: readonly Write[]): Promise<void> {
    if (!(await this.warnOfKubernetes(keys, writes)) || this.values['yes']) return;
    await this.confirm('Change the keys of Kubernetes', await keys.clusterId?.());
  }
}
