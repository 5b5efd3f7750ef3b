import { RaftctlError } from '../base/errors.js';
import * as log from '../gen/raftctl/v1/log.js';
import { callAny, unary } from './routing/calls.js';
import type { Connection } from './routing/connection.js';
import type { ClientContext } from './routing/context.js';

const logBytesMax = 256 * 1024 * 1024;
const entryOverheadBytes = 256;

/**
 * The summary and some entries of one node's log, by default the leader's.
 * @throws RaftctlError E_TOO_LARGE above 256 MiB
 */
export function readLog(
  context: ClientContext,
  chooseRange: (info: log.GetLogInfoResponse) => log.ListEntriesRequest,
  id?: number,
) {
  const attempt = async (node: Connection, deadlineMs: number) => {
    const info = await node.unary(log.LogServiceService.getLogInfo, {}, deadlineMs);
    return { info, entries: await collectEntries(node, chooseRange(info), deadlineMs, logBytesMax) };
  };
  return callAny(context, attempt, id);
}

/** Reads a stream of log entries into at most `bytesMax` of memory. */
export async function collectEntries(
  node: Connection,
  request: log.ListEntriesRequest,
  deadlineMs: number,
  bytesMax: number,
): Promise<readonly log.ListEntriesResponse[]> {
  const entries: log.ListEntriesResponse[] = [];
  let bytes = 0;
  for await (const entry of node.serverStream(log.LogServiceService.listEntries, request, deadlineMs)) {
    bytes += entryOverheadBytes + (entry.entry?.data.length ?? 0);
    if (bytes > bytesMax) {
      const hint = 'request a smaller range: --from INDEX --to INDEX';
      throw new RaftctlError('E_TOO_LARGE', `${node.address} sent over ${bytesMax / 1024 ** 2} MiB of log`, { hint });
    }
    entries.push(entry);
  }
  return entries;
}

/** A summary of the log of one node, by default the leader. */
export function getLogInfo(context: ClientContext, id?: number): Promise<log.GetLogInfoResponse> {
  return callAny(context, unary(log.LogServiceService.getLogInfo, {}), id);
}
