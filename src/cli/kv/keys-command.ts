import type { Command } from '@oclif/core';
import { orError, RaftctlError } from '../../base/errors.js';
import type { Keys } from '../../clusters/keys/keys.js';
import { ownKeys } from '../../clusters/raftctl/keys.js';
import { ClusterCommand } from '../command/cluster-command.js';

/** Base class of the commands that read and write keys. */
export abstract class KeysCommand<C extends typeof Command> extends ClusterCommand<C> {
  /**
   * Runs work on the keys of the cluster. Unlike `ability`, this spends no request on finding out its kind. The work
   * starts on raftctl's own nodes, and once more if its first request has met another product.
   */
  protected async withKeys<Result>(work: (keys: Keys) => Promise<Result>): Promise<Result> {
    await this.chosenCluster();
    if ((await this.connector.otherProduct()) === undefined) {
      let hasAnswered = () => false;
      const onNodes = this.nodes(this.session).then((client) => {
        hasAnswered = () => client.context.directory.stateMachine !== '';
        return work(ownKeys(client));
      });
      const result = await orError(onNodes);
      if (!(result instanceof RaftctlError)) return result;
      if (hasAnswered() || (await this.connector.otherProduct(result)) === undefined) throw result;
    }
    const keys = await this.ability('keys');
    if (keys.requestId === null && this.values['request-id'] !== undefined) {
      const hint = 'leave it out; for a write that is safe to repeat: raftctl kv cas --help';
      throw await this.refusal('--request-id', hint);
    }
    this.reportIfInterrupted(keys);
    return work(keys);
  }
}
