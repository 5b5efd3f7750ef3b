import { status } from '@grpc/grpc-js';
import { errorCodes } from '../../src/base/error-codes.js';
import { RaftctlError } from '../../src/base/errors.js';
import { toStatus } from '../../src/server/calls/error-status.js';
import type { WireEnd } from './wire-client.js';

/**
 * Errors that grpc-js returns before our code runs. It uses INTERNAL for invalid timeouts. All
 * other errors must have a raftctl code.
 */
const libraryRefusals: ReadonlyMap<number, RegExp> = new Map([
  [status.RESOURCE_EXHAUSTED, /larger than|metadata of a call/i],
  [status.UNIMPLEMENTED, /does not implement|request message|compressed/i],
  [status.DEADLINE_EXCEEDED, /^Deadline exceeded$/],
  [status.INTERNAL, /^Invalid grpc-timeout value/],
  [status.CANCELLED, /./],
]);

/** Streams between nodes end with a plain gRPC status, without a raftctl code. */
const peerRefusals: ReadonlySet<number> = new Set([
  status.INVALID_ARGUMENT,
  status.PERMISSION_DENIED,
  status.FAILED_PRECONDITION,
  status.DEADLINE_EXCEEDED,
  status.ABORTED,
  status.RESOURCE_EXHAUSTED,
  status.DATA_LOSS,
]);

/** Classifies how a call ended. The result starts with `BAD` if that is a failure. */
export function classify(path: string, end: WireEnd): string {
  if (end.hung) return 'BAD the server never ended the call';
  if (end.grpcStatus === undefined) {
    if (end.httpStatus === undefined || end.httpStatus === 200) return end.answerBytes > 0 ? 'hung up on' : 'reset';
    return `HTTP ${end.httpStatus}`;
  }
  if (end.grpcStatus === status.OK) return 'taken';
  if (end.detail !== undefined) return classifyDetail(path, end.detail.code, end);
  const isPeers = path.startsWith('/raftctl.v1.TransportService/') && peerRefusals.has(end.grpcStatus);
  return isPeers ? `${status[end.grpcStatus]} to a peer` : classifyBare(end);
}

function classifyDetail(path: string, code: string, end: WireEnd): string {
  if (code === 'E_INTERNAL') return `BAD a defect: ${end.grpcMessage}`;
  if (!isErrorCode(code)) return `BAD there is no code ${code}`;
  // A caller without credentials gets a different gRPC status for the same code.
  if (code === 'E_PERMISSION' && end.grpcStatus === status.UNAUTHENTICATED) return code;
  // etcd's errors have etcd's statuses.
  if (end.grpcMessage.startsWith('etcdserver')) return code;
  // etcd's Lock and Election services send their own texts as UNKNOWN.
  if (/^\/v3(lock|election)pb\./.test(path) && end.grpcStatus === status.UNKNOWN) return code;
  const wanted = toStatus(new RaftctlError(code, '')).code;
  return wanted === end.grpcStatus ? code : `BAD ${code} as ${status[end.grpcStatus ?? 0]}, not ${status[wanted ?? 0]}`;
}

function classifyBare({ grpcStatus = -1, grpcMessage }: WireEnd): string {
  const name = status[grpcStatus] ?? String(grpcStatus);
  // etcd's own refusal, whose text its clients know.
  if (grpcStatus === status.UNIMPLEMENTED && grpcMessage.startsWith('RangeStream does not support')) return name;
  const isLibrary = libraryRefusals.get(grpcStatus)?.test(grpcMessage) === true;
  return isLibrary ? name : `BAD ${name} without a code of ours: ${grpcMessage}`;
}

function isErrorCode(code: string): code is keyof typeof errorCodes {
  return Object.hasOwn(errorCodes, code);
}
