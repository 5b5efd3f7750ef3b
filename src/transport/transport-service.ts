import { type Server, type ServerErrorResponse, type ServiceDefinition, status } from '@grpc/grpc-js';
import { messageOf, RaftctlError } from '../base/errors.js';
import type { SendSnapshotResponse } from '../gen/raftctl/v1/transport.js';
import type { ConnectCall } from './accepted-stream.js';
import { connectMethod, sendSnapshotMethod } from './frame-codec.js';
import type { IncomingSnapshot } from './snapshot-receiver.js';
import { StatusError } from './status-error.js';

/** Takes a snapshot: resolves when it is staged, rejects with `StatusError` for a reason that the sender may know. */
export type SnapshotHandler = (call: IncomingSnapshot) => Promise<void>;

const definition: ServiceDefinition = { connect: connectMethod, sendSnapshot: sendSnapshotMethod };

/** Registers `TransportService`. Whatever the handler throws becomes the status of its call. */
export function registerService(
  server: Pick<Server, 'addService'>,
  connect: (call: ConnectCall) => void,
  onSnapshot: SnapshotHandler,
): void {
  server.addService(definition, {
    connect,
    sendSnapshot: (
      call: IncomingSnapshot,
      answer: (error: ServerErrorResponse | null, response?: SendSnapshotResponse) => void,
    ) => {
      onSnapshot(call).then(
        () => answer(null, {}),
        (thrown: unknown) => answer(statusOf(thrown)),
      );
    },
  });
}

/** What was sent, or what there is no room for, is not a fault of this node. */
function statusOf(thrown: unknown): StatusError {
  if (thrown instanceof StatusError) return thrown;
  const code = thrown instanceof RaftctlError ? thrown.code : undefined;
  const reason = messageOf(thrown);
  if (code === 'E_CORRUPT') return new StatusError(status.DATA_LOSS, reason);
  if (code === 'E_CONFLICT') return new StatusError(status.ABORTED, reason);
  if (code === 'E_NO_SPACE' || code === 'E_OVERLOADED') return new StatusError(status.RESOURCE_EXHAUSTED, reason);
  return new StatusError(status.INTERNAL, reason);
}
