/** Says what etcd's file holds, and opens its keys. All functions throw as the methods of `Database` do. */

import { RaftctlError } from '../../base/errors.js';
import { orUnknown } from '../../base/units.js';
import { counted, formatBytes } from '../../base/words.js';
import { asFile, type SnapshotInput } from '../../input/snapshot-input.js';
import type { NotChecked } from '../../model/observation.js';
import type { SnapshotDescription, SnapshotDetails } from '../format.js';
import type { KeyPair, KeySource } from '../key-file.js';
import { KeyGroups } from '../key-groups.js';
import { type ItemCodec, lastOfEachKey } from '../sort.js';
import { Contents, Database, versionOf } from './database.js';
import { decodeLease } from './records.js';

export async function verifyEtcdFile(
  input: SnapshotInput,
  revisions?: readonly number[],
): Promise<SnapshotDescription> {
  await using file = await asFile(input);
  const database = new Database(input, file, (await file.stat()).size);
  return description(await database.verify(revisions), database);
}

/** Also groups the current keys by prefix. To find them, it sorts all keys while it verifies the file. */
export async function inspectEtcdFile(input: SnapshotInput, depth: number): Promise<SnapshotDescription> {
  await using file = await asFile(input);
  const database = new Database(input, file, (await file.stat()).size);
  const [contents, groups] = [new Contents(), new KeyGroups(depth)];
  const history = { keys: 0, bytes: 0 };
  const sizes: ItemCodec<KeyPair, { key: Buffer; bytes: number }> = {
    bytesOf: () => 4,
    write({ key, value, version }, into, at) {
      history.keys++;
      history.bytes += key.length + value.length;
      into.writeUInt32LE(version === 0 ? 0 : key.length + value.length, at);
    },
    read: (key, from, at) => (from.readUInt32LE(at) === 0 ? undefined : { key, bytes: from.readUInt32LE(at) }),
  };
  contents.keys = 0;
  for await (const current of lastOfEachKey(database.verifying(contents), sizes)) {
    for (const { key, bytes } of current) {
      groups.addKey(key, bytes);
      history.bytes -= bytes;
    }
    contents.keys += current.length;
  }
  groups.add('kv-change', history.bytes, history.keys - contents.keys);
  groups.add('kv-lease', contents.leaseBytes, contents.leases);
  return { ...description(contents, database), groups: groups.sorted() };
}

export async function openEtcdKeys(input: SnapshotInput): Promise<KeySource> {
  await using owner = new AsyncDisposableStack();
  const file = owner.use(await asFile(input));
  const database = new Database(input, file, (await file.stat()).size);
  const { sha256, revision, compactedRevision, keys, members } = await database.verify();
  if (!Number.isSafeInteger(revision)) {
    throw new RaftctlError('E_TOO_LARGE', `${input.name} has a revision above ${Number.MAX_SAFE_INTEGER}`);
  }
  owner.move();
  return {
    ...{ name: input.name, bytes: database.bytes, sha256, revision, compactedRevision, keys, members },
    leases: () => database.bucket('lease', decodeLease),
    versions: () => database.bucket('key', versionOf),
    unusedPages: () => database.unusedPages(),
    readValue: (position, length) => database.read(position, length),
    [Symbol.asyncDispose]: () => file.close(),
  };
}

function description(contents: Contents, file: Database): SnapshotDescription {
  const { settings, leases, sha256, revision, compactedRevision: compacted } = contents;
  // Members without a name have never started, and come last.
  const members = contents.members.toSorted(
    (a, b) => Number(!a.name) - Number(!b.name) || (a.name ?? '').localeCompare(b.name ?? '', 'en'),
  );
  const { bytes } = file;
  const known = (number: bigint | undefined) => (number ? Number(number) : null);
  const keys = contents.keys ?? null;
  const details = {
    revision,
    compactRevision: compacted || null,
    keys,
    leases,
    consistentIndex: known(settings.consistent_index),
    clusterVersion: settings.clusterVersion ?? null,
    authEnabled: settings.authEnabled ?? false,
    alarms: [...contents.alarms],
  } satisfies SnapshotDetails;
  return {
    id: String(revision),
    // Before 3.5, etcd stores no term, and advances its index only when it writes a key.
    index: null,
    term: null,
    bytes,
    sha256,
    summary: [`revision ${revision}`, keys === null ? '? keys' : counted(keys, 'key')],
    members,
    lineage: contents.lineage,
    checked: [
      ...(file.hasHash ? ['the SHA-256'] : []),
      `the ${contents.pages} pages in use`,
      counted(contents.decoded, 'record'),
    ],
    notChecked: notChecked(contents, file),
    details,
    facts: [
      ['FORMAT', file.hasHash ? 'snapshot of etcd' : 'database of etcd, without a SHA-256'],
      ['SIZE', formatBytes(bytes)],
      ['VERSION', orUnknown(details.clusterVersion)],
      ['REVISION', String(revision)],
      ['COMPACTED', compacted === 0 ? 'never' : `at revision ${compacted}`],
      ['KEYS', orUnknown(keys)],
      ['LEASES', String(leases)],
      ['AUTH', details.authEnabled ? 'enabled' : 'disabled'],
      ...(details.alarms.length === 0 ? [] : [['ALARMS', details.alarms.join(', ')] as const]),
    ],
  };
}

function notChecked({ unknown, keys }: Contents, { hasHash }: Database): NotChecked[] {
  return [
    ...(hasHash ? [] : [{ check: 'the SHA-256', reason: 'it is absent; restore with --skip-hash-check' }]),
    ...(unknown === 0 ? [] : [{ check: counted(unknown, 'record'), reason: 'their type is not known' }]),
    ...(keys === undefined ? [{ check: 'the number of keys', reason: 'there are too many to count' }] : []),
    {
      check: 'the bytes of keys and values',
      reason: 'etcd stores no checksums for them, so damage from before the backup stays unseen',
    },
  ];
}
