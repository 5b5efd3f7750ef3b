import type { Command } from '@oclif/core';
import { orError, RaftctlError } from '../../base/errors.js';
import { formatBytes } from '../../base/words.js';
import { viewCluster } from '../../client/cluster-view.js';
import type { Client, SnapshotInfo } from '../../client/index.js';
import { renderTable, type TableOptions } from '../../output/table.js';
import { ClusterCommand } from '../command/cluster-command.js';
import { wholeClusterFlags } from '../command/flags.js';
import { type SnapshotData, toSnapshotData } from '../status/nodes.js';

type NodeSnapshot = SnapshotData & { readonly node: number };

export interface SnapshotListData {
  readonly snapshots: readonly NodeSnapshot[];
  readonly failed: readonly (Pick<RaftctlError, 'code' | 'message'> & { readonly node: number })[];
}

/** Base class of `snapshot list` and `snapshot trigger`. */
export abstract class SnapshotsCommand<C extends typeof Command> extends ClusterCommand<C> {
  static override baseFlags = wholeClusterFlags;
  static override kind = 'SnapshotList';

  /** Asks the given nodes in parallel, or all nodes if none is given. One failure does not hide the other results. */
  protected async onEachNode(given: readonly number[], ask: (client: Client, id: number) => Promise<SnapshotInfo[]>) {
    const client = await orError(this.nodes({}, given.length > 0));
    // If no node answers, each given one is listed as failed.
    if (client instanceof RaftctlError && (given.length === 0 || client.code === 'E_USAGE')) throw client;
    const nodes = given.length > 0 || client instanceof RaftctlError ? [] : (await viewCluster(client.context)).nodes;
    const ids = [...new Set(given), ...nodes.map(({ id }) => id)];
    const askIfRunning = (id: number) => {
      if (client instanceof RaftctlError) return Promise.reject(client);
      const error = nodes.find((node) => node.id === id && !node.isRunning)?.error;
      return error ? Promise.reject(error) : ask(client, id);
    };
    const snapshots: NodeSnapshot[] = [];
    const errors: { node: number; error: RaftctlError }[] = [];
    for (const [index, result] of (await Promise.allSettled(ids.map(askIfRunning))).entries()) {
      const node = ids[index]!;
      if (result.status === 'fulfilled')
        snapshots.push(...result.value.map((one) => ({ node, ...toSnapshotData(one) })));
      else if (result.reason instanceof RaftctlError) errors.push({ node, error: result.reason });
      else throw result.reason;
    }
    this.fail(summary(errors, ids.length, this.mutating));
    const failed = errors.map(({ node, error }) => ({ node, code: error.code, message: error.message }));
    const names = snapshots.map(({ node, index, term }) => `snapshot/${node}:${index}-${term}`);
    return {
      data: { snapshots, failed },
      text: () => snapshotListText(snapshots, this.wide, this.tableOptions),
      names,
    };
  }
}

function summary(
  errors: readonly { node: number; error: RaftctlError }[],
  count: number,
  mutating: boolean,
): RaftctlError | undefined {
  const [first] = errors;
  if (first === undefined) return undefined;
  if (count === 1) return first.error;
  const facts = errors.map(({ node, error }) => `node ${node}  ${error.message}`);
  if (errors.length === count) return new RaftctlError(first.error.code, 'all nodes failed', { facts });
  return new RaftctlError('E_PARTIAL', `${errors.length} of ${count} nodes failed`, {
    facts,
    changed: mutating ? 'yes' : 'no',
  });
}

/** Snapshots as a table. */
export function snapshotListText(snapshots: readonly NodeSnapshot[], wide: boolean, options: TableOptions) {
  const heads = ['NODE', 'INDEX', 'TERM', 'SIZE', 'CREATED', ...(wide ? ['CHECKSUM'] : [])];
  const rows = snapshots.map(({ node, index, term, bytes, createdAt, checksum }) => [
    String(node),
    String(index),
    String(term),
    formatBytes(bytes),
    createdAt,
    checksum,
  ]);
  return renderTable(heads, rows, options);
}
