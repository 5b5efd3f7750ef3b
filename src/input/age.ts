/** Files that are encrypted with age (https://age-encryption.org/v1). The library is loaded on first use. */
import { createHash } from 'node:crypto';
import { messageOf, RaftctlError, usageError } from '../base/errors.js';
import { readInputText } from './read-file.js';
import { CREDENTIAL_BYTES_MAX, inputChunks } from './read-input.js';

const library = () => import('age-encryption');

/** A file with private keys of age. */
export interface AgeIdentity {
  readonly path: string;
  /** Reads the file only once, because it may be a pipe. @throws RaftctlError E_USAGE */
  keys(): Promise<string[]>;
}

/** The identity that `--identity` names, if any. @throws RaftctlError E_USAGE */
export function ageIdentityAt(path: string | undefined): AgeIdentity | undefined {
  if (!path) return undefined;
  // Messages and hints show the path.
  if (path.includes('AGE-SECRET-KEY-')) throw usageError('--identity takes the name of a file, and not the key itself');
  let keys: Promise<string[]> | undefined;
  return { path, keys: () => (keys ??= keyLines(path, 'an identity of age')) };
}

/** The lines of a file of `age-keygen`, or of a list of recipients, without comments. */
async function keyLines(path: string, wanted: string): Promise<string[]> {
  const text = await readInputText(path, wanted, { bytesMax: CREDENTIAL_BYTES_MAX });
  const lines = text.split(/[\r\n]+/).map((line) => line.trim());
  const keys = lines.filter((line) => line !== '' && !line.startsWith('#'));
  if (keys.length === 0) throw usageError(`${path} has no key`);
  return keys;
}

/**
 * Decrypts as it reads. No byte is yielded before its block is authenticated.
 * @throws RaftctlError E_USAGE without a fitting identity; E_CORRUPT
 */
export async function* decrypted(
  name: string,
  chunks: AsyncIterableIterator<Buffer>,
  identity: AgeIdentity | undefined,
): AsyncGenerator<Buffer> {
  try {
    if (identity === undefined) {
      throw usageError(`${name} is encrypted with age`, 'add --identity FILE, with the private key');
    }
    const { path } = identity;
    const keys = await identity.keys();
    const decrypter = new (await library()).Decrypter();
    for (const key of keys) {
      try {
        decrypter.addIdentity(key);
      } catch {
        // The library's message could show a part of the key.
        throw usageError(
          `${path} has a line that is not an identity of age`,
          'name a file of age-keygen; keys of SSH and plugins are not read',
        );
      }
    }
    const plain = await decrypter.decrypt(ReadableStream.from(chunks)).catch((cause: unknown) => {
      if (!messageOf(cause).includes('no identity matched')) throw cause;
      throw usageError(`${name} is not encrypted to the identity in ${path}, or its header is damaged`);
    });
    for await (const bytes of plain) yield Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  } catch (cause) {
    if (cause instanceof RaftctlError) throw cause;
    throw new RaftctlError('E_CORRUPT', `${name}: the age file is damaged or cut short: ${messageOf(cause)}`, {
      cause,
    });
  } finally {
    await chunks.return?.();
  }
}

/** Encrypts a stream as it is read. An error of the input passes through. */
export type Encrypt = (chunks: AsyncIterable<Buffer>) => AsyncGenerator<Uint8Array>;

/** Undefined without recipients. @throws RaftctlError E_USAGE */
export async function encryptionTo(typed: readonly string[] = [], file?: string): Promise<Encrypt | undefined> {
  const recipients = [...typed, ...(file === undefined ? [] : await keyLines(file, 'a list of recipients'))];
  if (recipients.length === 0) return undefined;
  const encrypter = new (await library()).Encrypter();
  try {
    for (const recipient of recipients) encrypter.addRecipient(recipient);
    // This refuses a mix of post-quantum and other recipients, before any download.
    await encrypter.encrypt('');
  } catch (cause) {
    // A private key that was given by mistake must not be shown.
    const isKey = recipients.every((recipient) => recipient.startsWith('age1'));
    const message = isKey
      ? `the recipients cannot be used: ${messageOf(cause)}`
      : 'a recipient does not begin with age1';
    throw usageError(message, 'age-keygen -y FILE prints the recipient of an identity; keys of SSH are not supported');
  }
  return async function* (chunks) {
    yield* await encrypter.encrypt(ReadableStream.from(chunks));
  };
}

const [NONCE_BYTES, TAG_BYTES, BLOCK_BYTES] = [16, 16, 64 * 1024];

/** A header of a thousand post-quantum recipients fits. */
const HEADER_BYTES_MAX = 2 * 1024 * 1024;

/**
 * Makes the few checks that need no identity.
 * @returns the size and the SHA-256 of the encrypted file
 * @throws RaftctlError E_CORRUPT, E_USAGE
 */
export async function checkLocked(path: string): Promise<{ bytes: number; sha256: string }> {
  let [head, bytes] = ['', 0];
  const hash = createHash('sha256');
  for await (const chunk of inputChunks(path)) {
    if (head.length <= HEADER_BYTES_MAX) head += chunk.toString('latin1');
    hash.update(chunk);
    bytes += chunk.length;
  }
  const header = /^age-encryption\.org\/v1\n(?:[ -~]*\n)+?--- [A-Za-z0-9+/]{43}\n/.exec(head)?.[0];
  if (header === undefined) throw new RaftctlError('E_CORRUPT', `${path} is damaged: it lacks the header of age`);
  const payloadBytes = bytes - header.length - NONCE_BYTES;
  if ((payloadBytes - 1) % (BLOCK_BYTES + TAG_BYTES) >= TAG_BYTES) return { bytes, sha256: hash.digest('hex') };
  throw new RaftctlError('E_CORRUPT', `${path} is damaged: it is cut short`);
}

/** For a file that is written without encryption. @throws RaftctlError E_USAGE if its name says otherwise */
export function refuseAgeName(path: string, hint: string): void {
  if (/\.age(?:\.gz)?$/i.test(path))
    throw usageError(`${path} would not be encrypted, although its name says so`, hint);
}
