/** The table of snapshot formats. A file is recognised by its content, never by its name. */
import { assert } from '../base/assert.js';
import { usageError } from '../base/errors.js';
import { discard, inspectHint, type OnProgress, reporting, type SnapshotInput } from '../input/snapshot-input.js';
import { etcdFormat } from './etcd/format.js';
import type { SnapshotDescription, SnapshotFormat, VerifiedSnapshot } from './format.js';
import { archiveFormat } from './hashicorp/format.js';
import { type KeyFile, keyFileOf } from './key-file.js';
import { ownFormat } from './raftctl/format.js';

const formats: readonly SnapshotFormat[] = [ownFormat, etcdFormat, archiveFormat];

/** A result with the name of its format. */
export type InFormat<Result> = Result & { readonly format: string };

/**
 * Reads a whole snapshot of any kind.
 * @param revisions those whose writes the lineage should mark
 * @throws RaftctlError E_CORRUPT
 */
export async function verifySnapshot(
  input: SnapshotInput,
  onProgress?: OnProgress,
  revisions?: readonly number[],
): Promise<InFormat<VerifiedSnapshot>> {
  const { name, verify } = formatOf(input);
  return { format: name, ...(await verify(await reporting(input, onProgress), revisions)) };
}

/** Like `verifySnapshot`, with a summary of the content. */
export async function describeSnapshot(
  input: SnapshotInput,
  depth: number,
  onProgress?: OnProgress,
): Promise<InFormat<SnapshotDescription>> {
  const { name, describe } = formatOf(input);
  return { format: name, ...(await describe(await reporting(input, onProgress), depth)) };
}

/**
 * Verifies a snapshot, and opens its keys. A pipe or a gzip file is copied to a temporary file.
 * @param onProgress also reports the passes of the file's methods
 * @throws RaftctlError E_CORRUPT; E_USAGE if the snapshot has no keys and values
 */
export async function openKeyFile(input: SnapshotInput, onProgress?: OnProgress): Promise<KeyFile> {
  const { name, openKeys } = formatOf(input);
  if (openKeys !== undefined) return keyFileOf(name, await openKeys(await reporting(input, onProgress)));
  await discard(input);
  throw usageError(`${input.name} is ${input.format.name}, which this command cannot read`, inspectHint(input));
}

function formatOf(input: SnapshotInput): SnapshotFormat {
  const format = formats.find(({ signature }) => signature === input.format);
  assert(format !== undefined, `there is no reader for ${input.format.name}`);
  return format;
}
