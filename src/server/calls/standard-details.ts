import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import type { status } from '@grpc/grpc-js';
import type { RaftctlError } from '../../base/errors.js';

/** The first step of a client's backoff. */
const retryDelayNs = 100_000_000;

/**
 * Encodes a `google.rpc.Status` with an `ErrorInfo`, and with a `RetryInfo` if the call is safe to repeat. Source:
 * status.proto and error_details.proto of googleapis. They are not in proto/, because code that a client generates from
 * them would clash with the copy in its gRPC library.
 *
 * `code` and `message` must equal those of the call. Client libraries refuse the details otherwise.
 */
export function standardDetails(code: status, message: string, error: RaftctlError): Uint8Array {
  const writer = new BinaryWriter();
  const text = (field: number, value: string) => writer.tag(field, WireType.LengthDelimited).string(value);
  const nested = (field: number, writeFields: () => void) => {
    writer.tag(field, WireType.LengthDelimited).fork();
    writeFields();
    writer.join();
  };
  const detail = (type: string, writeFields: () => void) =>
    nested(3, () => {
      text(1, `type.googleapis.com/google.rpc.${type}`);
      nested(2, writeFields);
    });

  writer.tag(1, WireType.Varint).int32(code);
  text(2, message);
  detail('ErrorInfo', () => {
    text(1, error.code);
    text(2, 'raftctl');
    for (const [key, value] of Object.entries(metadataOf(error))) {
      nested(3, () => {
        text(1, key);
        text(2, value);
      });
    }
  });
  if (error.retryable && error.changed === 'no') {
    detail('RetryInfo', () => nested(1, () => writer.tag(2, WireType.Varint).int32(retryDelayNs)));
  }
  return writer.finish();
}

function metadataOf({ changed, leaderHint: leader }: RaftctlError): Record<string, string> {
  if (leader === undefined) return { changed };
  return { changed, leaderId: String(leader.id), leaderAddress: leader.address, leaderTerm: String(leader.term) };
}
