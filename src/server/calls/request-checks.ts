import { configureTextEncoding, getTextEncoding } from '@bufbuild/protobuf/wire';
import { isDialable } from '../../base/address.js';
import { messageOf, RaftctlError } from '../../base/errors.js';
import { CLIENT_ID_BYTES_MAX, nameProblem } from '../../base/limits.js';
import { isInstance } from '../../base/peer-facts.js';
import type { Member } from '../../gen/raftctl/v1/member.js';
import { Consistency, type Session } from '../../gen/raftctl/v1/proposal.js';
import { limitedReader, type MessageInput } from '../../wire/index.js';

const addressCharsMax = 300;
/**
 * Allows about 100,000 fields, ten for each operation of the largest transaction. Without a limit, a request can hold
 * two million empty elements, which take seconds to decode.
 */
export const requestNumbersMax = 200_000;

/** The E_USAGE error for an invalid field. All checks in this file throw it. */
export function badField(field: string, must: string): RaftctlError {
  return new RaftctlError('E_USAGE', `${field}: ${must}`);
}

/** Returns the value of a required field. */
export function requirePresent<T>(field: string, value: T | undefined): T {
  if (value === undefined) throw badField(field, 'must be given');
  return value;
}

/** A node's id: 1 or more. */
export function checkNodeId(field: string, id: number): void {
  if (id < 1) throw badField(field, 'must be the id of a node, 1 or more');
}

/** Node ids without duplicates. */
export function checkNodeIds(field: string, ids: readonly number[]): void {
  for (const id of ids) checkNodeId(field, id);
  if (new Set(ids).size !== ids.length) throw badField(field, 'must not name an id twice');
}

/** Limits the size of a text. */
export function checkBytes(field: string, text: string, bytesMax: number): void {
  if (Buffer.byteLength(text) > bytesMax) throw badField(field, `must be at most ${bytesMax} bytes`);
}

/** A display name: short, and without control characters. */
export function checkName(field: string, name: string): void {
  const problem = nameProblem(name);
  if (problem !== undefined) throw badField(field, problem);
}

/** An address that other machines can dial. */
export function checkDialAddress(field: string, text: string): void {
  if (text.length > addressCharsMax || !isDialable(text)) {
    throw badField(field, 'must be HOST:PORT or [IPV6]:PORT that others can dial');
  }
}

/** Members with unique ids and addresses. */
export function checkMembers(field: string, members: readonly Member[]): void {
  for (const member of members) checkMember(field, member);
  checkNodeIds(
    `${field}.id`,
    members.map((member) => member.id),
  );
  if (new Set(members.map((member) => member.address)).size !== members.length) {
    throw badField(`${field}.address`, 'must not be the same for two members');
  }
}

/** One member. Zone and instance are optional. */
export function checkMember(field: string, member: Member): void {
  checkNodeId(`${field}.id`, member.id);
  checkName(`${field}.name`, member.name);
  checkDialAddress(`${field}.address`, member.address);
  if (member.zone !== undefined) checkName(`${field}.zone`, member.zone);
  if (member.instance !== undefined && !isInstance(member.instance)) {
    throw badField(`${field}.instance`, 'must be 32 lower-case hex digits');
  }
}

/** An optional client session. */
export function checkSession(session: Session | undefined): void {
  if (session === undefined) return;
  const bytes = Buffer.byteLength(session.clientId);
  if (bytes < 1 || bytes > CLIENT_ID_BYTES_MAX) {
    throw badField('session.client_id', `must be 1 to ${CLIENT_ID_BYTES_MAX} bytes, and is ${bytes}`);
  }
  if (session.sequence < 1) throw badField('session.sequence', 'must be 1 or more');
  if (session.lowestPending > session.sequence) {
    throw badField('session.lowest_pending', 'must not be above session.sequence');
  }
}

/** The requested consistency; linearizable by default. */
export function readConsistency(consistency: Consistency): Consistency {
  if (consistency === Consistency.UNSPECIFIED) return Consistency.LINEARIZABLE;
  if (Consistency[consistency] === undefined) throw badField('consistency', `has no value ${consistency}`);
  return consistency;
}

/** Decodes a request. @throws RaftctlError E_USAGE; grpc-js itself would answer INTERNAL and drop the reason */
export function decodeRequest<Request>(decode: (input: MessageInput) => Request, bytes: Uint8Array): Request {
  try {
    const input = bytes.length > requestNumbersMax ? limitedReader(bytes, requestNumbersMax) : bytes;
    return decodeStrictly(() => decode(input));
  } catch (error) {
    throw new RaftctlError('E_USAGE', `the request cannot be decoded: ${messageOf(error)}`);
  }
}

const encoding = getTextEncoding();
let isStrict = false;

// Configured once, because doing it for each request would double the cost of decoding.
configureTextEncoding({
  ...encoding,
  decodeUtf8: (bytes, strict) => encoding.decodeUtf8(bytes, isStrict || strict),
});

/**
 * Runs `decode` so that invalid UTF-8 throws a TypeError. By default it becomes U+FFFD, which would turn two different
 * keys into one. Log entries are decoded leniently, because replicas of all versions must agree on them.
 */
export function decodeStrictly<T>(decode: () => T): T {
  isStrict = true;
  try {
    return decode();
  } finally {
    isStrict = false;
  }
}
