import type { Command } from '@oclif/core';
import type { ClientOptions } from '../../client/index.js';
import { type Follow, following, followingOnceUp } from '../../operations/waiting/follow.js';
import { ClusterCommand } from '../command/cluster-command.js';

/** Base class of commands that follow a cluster which may not run yet. */
export abstract class FollowingCommand<C extends typeof Command> extends ClusterCommand<C> {
  protected async follow(options: Partial<ClientOptions> = {}): Promise<Follow> {
    if ((await this.chosenCluster()).kind !== undefined) return following(await this.cluster(options));
    return followingOnceUp(async () => {
      const { absence } = await this.connector.detect(options);
      if (absence !== undefined) this.connector.forgetKind();
      return absence ?? this.cluster(options);
    });
  }
}
