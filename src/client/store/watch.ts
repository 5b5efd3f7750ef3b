import type { KvEvent, KvKeys } from '../../rpc/keys/types.js';
import { type KeyWatchOptions, resumeWatch, type WatchSource } from '../../rpc/keys/watch.js';
import { backOff } from '../routing/calls.js';
import type { ClientContext } from '../routing/context.js';
import { refreshMembers } from '../routing/survey.js';
import { sharedStream } from './watch-stream.js';

/** A watch on raftctl's own nodes. @throws RaftctlError as `resumeWatch` */
export function watchKeys(
  context: ClientContext,
  keys: KvKeys,
  options: KeyWatchOptions,
  signal: AbortSignal,
): AsyncGenerator<KvEvent> {
  const source: WatchSource = {
    startDeadlineMs: context.deadline(),
    async open() {
      const stream = await sharedStream(context);
      return { address: stream.node.address, watch: (request) => stream.watch(request, signal) };
    },
    onResponse: (address) => refreshMembers(context, address),
    backOff: (attempt) => backOff(context, attempt),
  };
  return resumeWatch(source, keys, options, signal);
}
