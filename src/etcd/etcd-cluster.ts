import type { ClusterView } from '../client/index.js';
import { ListMembersResponse } from '../gen/raftctl/v1/member.js';
import type { EtcdOptions } from './channel.js';
import { EtcdConnection } from './connection.js';
import { EtcdSteps } from './single-steps.js';
import { toView } from './view.js';

/** An etcd cluster, as the commands see it. The interface `Adapter` of the command line describes the methods. */
export class EtcdCluster {
  readonly #connection: EtcdConnection;

  constructor(options: EtcdOptions) {
    this.#connection = new EtcdConnection(options);
  }

  async view(): Promise<ClusterView> {
    return toView(await this.#connection.survey());
  }

  async listMembers(): Promise<ListMembersResponse> {
    const { clusterId, confState, nodes } = await this.view();
    return ListMembersResponse.create({ clusterId, confState, members: nodes.flatMap(({ member }) => member ?? []) });
  }

  get singleSteps(): EtcdSteps {
    return new EtcdSteps(this.#connection);
  }

  close(): void {
    this.#connection.close();
  }
}
