/**
 * Verifies a snapshot of Vault, Nomad or Consul as it streams. The file is a tar archive in gzip, with these entries:
 *
 *     meta.json           index, term, servers, and the size of the state
 *     state.bin           the product's own data
 *     SHA256SUMS          the hashes of those two
 *     SHA256SUMS.sealed   only from Vault: the hashes, encrypted by its seal
 */

import { createHash } from 'node:crypto';
import { createTarDecoder } from 'modern-tar';
import { messageOf, RaftctlError } from '../../base/errors.js';
import { countAt, listAt, textAt } from '../../base/json-fields.js';
import { formatBytes } from '../../base/words.js';
import { damagedInput, gunzipped, type SnapshotInput, withSha256 } from '../../input/snapshot-input.js';
import type { SnapshotDescription } from '../format.js';
import type { SnapshotMember } from '../key-file.js';
import { markOf, memberMarks } from '../lineage.js';

/** The limit of each entry but the state. */
const ENTRY_BYTES_MAX = 1024 * 1024;
/** The limit of all that is not state. It is more than the decoder reads ahead of `meta.json`. */
const OVERHEAD_BYTES_MAX = 16 * ENTRY_BYTES_MAX;

const BLOCK_BYTES = 512;

const [META, STATE, SUMS, SEALED_SUMS] = ['meta.json', 'state.bin', 'SHA256SUMS', 'SHA256SUMS.sealed'];

interface Meta {
  readonly index: number;
  readonly term: number;
  readonly stateBytes: number;
  readonly servers: readonly SnapshotMember[];
}

/** @throws RaftctlError E_CORRUPT; E_USAGE if the file is unreadable */
export async function describeArchive(input: SnapshotInput): Promise<SnapshotDescription> {
  const packed = withSha256(input);
  const { meta, isSealed } = await readArchive(gunzipped(packed, { rejectGarbageAfterEnd: true })).catch((cause) => {
    throw cause instanceof RaftctlError ? cause : damagedInput(input, messageOf(cause));
  });
  const { index, term, stateBytes, servers } = meta;
  const bytes = packed.bytes();
  const id = `${index}-${term}`;
  return {
    ...{ id, index, term, bytes, sha256: packed.sha256() },
    summary: [`index ${index}`, `term ${term}`],
    members: servers,
    // Vault's operator chooses the ids, so a twin may have them too. The others are random, and outlast an address.
    lineage: {
      position: index,
      ...memberMarks(servers.map((server) => markOf(server.id, isSealed && server.peerAddresses))),
    },
    checked: ['gzip', 'tar', `the SHA-256 of ${META} and ${STATE}`, 'the size of the state'],
    notChecked: [
      { check: `the records in ${STATE}`, reason: 'only the product reads them' },
      ...(isSealed ? [{ check: SEALED_SUMS, reason: "it needs the keys of Vault's seal" }] : []),
    ],
    details: { stateBytes, hasSealedSums: isSealed },
    facts: [
      ['FORMAT', `snapshot of ${isSealed ? 'Vault' : 'Nomad or Consul'}`],
      ['SIZE', formatBytes(bytes)],
      ['STATE', `${formatBytes(stateBytes)} without compression`],
      ['INDEX', String(index)],
      ['TERM', String(term)],
    ],
  };
}

/** Checks the entries. The reader never unpacks much more than `meta.json` announces. */
async function readArchive(tar: AsyncIterable<Buffer>): Promise<{ meta: Meta; isSealed: boolean }> {
  const hashes = new Map<string, string>();
  let meta: Meta | undefined;
  let sums = '';
  /** The zeros at the end of the archive so far, and those that belong to its last entry. */
  const zeros = { all: 0, ofEntry: 0 };
  async function* limited() {
    let bytes = 0;
    for await (const chunk of tar) {
      bytes += chunk.length;
      zeros.all = zerosAtEnd(chunk, zeros.all);
      if (bytes > OVERHEAD_BYTES_MAX + (meta?.stateBytes ?? 0)) throw new Error('it is larger than its entries');
      yield chunk;
    }
  }
  for await (const { header, body } of ReadableStream.from(limited()).pipeThrough(createTarDecoder({ strict: true }))) {
    const { name, type, size } = header;
    if (![META, STATE, SUMS, SEALED_SUMS].includes(name) || type !== 'file' || hashes.has(name)) {
      throw new Error(`it has the unexpected entry ${JSON.stringify(name.slice(0, 100))}`);
    }
    if (name === STATE ? size !== meta?.stateBytes : size === 0 || size > ENTRY_BYTES_MAX) {
      throw new Error(`${name} has the wrong size of ${size} bytes`);
    }
    const hash = createHash('sha256');
    const kept: Uint8Array[] = [];
    zeros.ofEntry = 0;
    for await (const chunk of body) {
      hash.update(chunk);
      zeros.ofEntry = zerosAtEnd(chunk, zeros.ofEntry);
      if (name !== STATE) kept.push(chunk);
    }
    zeros.ofEntry += (BLOCK_BYTES - (size % BLOCK_BYTES)) % BLOCK_BYTES;
    hashes.set(name, hash.digest('hex'));
    if (name === META) meta = decodeMeta(Buffer.concat(kept).toString());
    if (name === SUMS) sums = Buffer.concat(kept).toString();
  }
  const missing = [META, STATE, SUMS].find((name) => !hashes.has(name));
  if (meta === undefined || missing !== undefined) throw new Error(`it lacks ${missing}`);
  // Nomad and Consul read up to the two blocks that end an archive, and refuse the padding that the program tar adds.
  if (!hashes.has(SEALED_SUMS) && zeros.all - zeros.ofEntry > 2 * BLOCK_BYTES) {
    throw new Error('it has padding after its end, as if it was packed again with tar; a restore refuses that');
  }
  // The order of the two lines varies.
  const lines = sums.replace(/\n$/, '').split('\n');
  const wrong = [META, STATE].find((name) => !lines.includes(`${hashes.get(name)}  ${name}`));
  if (wrong !== undefined) throw new Error(`${wrong} does not match its SHA-256`);
  if (lines.length > 2) throw new Error(`${SUMS} lists further files`);
  return { meta, isSealed: hashes.has(SEALED_SUMS) };
}

/** @param before the zeros at the end of the bytes before the chunk */
function zerosAtEnd(chunk: Uint8Array, before: number): number {
  const last = chunk.findLastIndex((byte) => byte !== 0);
  return last < 0 ? before + chunk.length : chunk.length - last - 1;
}

function decodeMeta(text: string): Meta {
  const required = <Value>(value: Value | undefined): Value => {
    if (value === undefined) throw new Error(`${META} does not decode`);
    return value;
  };
  const json: unknown = JSON.parse(text);
  const servers = listAt(json, 'Configuration', 'Servers').map(
    (server): SnapshotMember => ({
      id: required(textAt(server, 'ID')),
      name: null,
      role: required(countAt(server, 'Suffrage')) === 0 ? 'voter' : 'learner',
      peerAddresses: [required(textAt(server, 'Address'))],
    }),
  );
  if ((countAt(json, 'Version') ?? 0) > 1) throw new Error(`${META} has a version that no product restores`);
  const count = (field: string) => required(countAt(json, field));
  return { index: count('Index'), term: count('Term'), stateBytes: count('Size'), servers };
}
