import { nameOrDefault } from '../../base/words.js';
import type { NodeStatus } from '../../gen/raftctl/v1/cluster.js';

/** A leaderless node whose address differs from the one in the member list. */
export interface MovedNode {
  readonly id: number;
  readonly name: string;
  /** The address that the node advertises. */
  readonly address: string;
  /** The address in the member list. */
  readonly listed: string;
}

interface SeenNode {
  readonly status: NodeStatus | undefined;
  readonly answersAtListedAddress?: boolean;
}

/** The moved nodes that have a broken link, sorted by id. A node that answers at its listed address has not moved. */
export function movedNodes(nodes: readonly SeenNode[]): MovedNode[] {
  const statuses = nodes.flatMap(({ status, answersAtListedAddress }) =>
    answersAtListedAddress ? [] : (status ?? []),
  );
  const moved = statuses.flatMap(({ id, name, address: listed, saysAddress: address, leader, links }) => {
    const isLost = leader === 0 && links.some(({ connected }) => !connected);
    return isLost && address !== undefined ? { id, name: nameOrDefault(id, name), address, listed } : [];
  });
  return moved.sort((a, b) => a.id - b.id);
}

/** `n2 answers at 10.0.9.2:7400, the cluster has 10.0.0.2:7400`. */
export function movedText({ name, address, listed }: MovedNode): string {
  return `${name} answers at ${address}, the cluster has ${listed}`;
}

/** The hint if all nodes have moved, so that none can find another. */
export function joinHint(first: MovedNode): string {
  return `start the other nodes again, each with --join ${first.address}`;
}
