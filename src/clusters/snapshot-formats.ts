/** The table of snapshot formats. A file is recognised by its content, never by its name. */
import { assert } from '../base/assert.js';
import type { SnapshotInput } from '../input/snapshot-input.js';
import { etcdFormat } from './etcd/snapshot/format.js';
import { archiveFormat } from './hashicorp/snapshot-format.js';
import { ownFormat } from './raftctl/snapshot-format.js';
import type { SnapshotDescription, SnapshotFormat, VerifiedSnapshot } from './snapshots.js';

const formats: readonly SnapshotFormat[] = [ownFormat, etcdFormat, archiveFormat];

/** A result with the name of its format. */
export type InFormat<Result> = Result & { readonly format: string };

/** Reads a whole snapshot of any kind. @throws RaftctlError E_CORRUPT */
export async function verifySnapshot(input: SnapshotInput): Promise<InFormat<VerifiedSnapshot>> {
  const { name, verify } = formatOf(input);
  return { format: name, ...(await verify(input)) };
}

/** Like `verifySnapshot`, with a summary of the content. */
export async function describeSnapshot(input: SnapshotInput, depth: number): Promise<InFormat<SnapshotDescription>> {
  const { name, describe } = formatOf(input);
  return { format: name, ...(await describe(input, depth)) };
}

function formatOf(input: SnapshotInput): SnapshotFormat {
  const format = formats.find(({ signature }) => signature === input.format);
  assert(format !== undefined, `there is no reader for ${input.format.name}`);
  return format;
}
