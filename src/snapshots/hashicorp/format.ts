import { raftArchive } from '../../input/formats.js';
import type { SnapshotInput } from '../../input/snapshot-input.js';
import type { SnapshotFormat } from '../format.js';

const describe = async (input: SnapshotInput) => (await import('./archive.js')).describeArchive(input);

/** The archive that Vault, Nomad and Consul share. */
export const archiveFormat: SnapshotFormat = { name: 'hashicorp', signature: raftArchive, verify: describe, describe };
