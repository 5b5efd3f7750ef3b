import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { silentLogger } from '../../src/base/logger.js';
import { ConfChangeType, ConfChangeV2, type Entry, EntryType } from '../../src/gen/raft/v1/raft.js';
import { BootstrapSpec } from '../../src/gen/raftctl/v1/cluster.js';
import { KvCommand } from '../../src/gen/raftctl/v1/kv.js';
import { Member } from '../../src/gen/raftctl/v1/member.js';
import { Command, CommandKind } from '../../src/gen/raftctl/v1/proposal.js';
import { memberRecords } from '../../src/node/state/member-records.js';
import { encodeConfChange, newConfChangeSingle } from '../../src/raft/conf-change.js';
import { openStore } from '../../src/storage/index.js';
import { afterThisTest } from '../clean-up.js';

/** A new folder that is removed after the test. */
export function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'raftctl-offline-'));
  afterThisTest(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

/** A copy of a data directory without its lock, as a crash would leave it now. */
export function crashed(dataDir: string): string {
  const copy = join(temporaryFolder(), 'crashed');
  cpSync(dataDir, copy, { recursive: true, filter: (path) => !basename(path).startsWith('LOCK') });
  return copy;
}

const ids = [1, 2, 3, 4, 5];

/** A cluster of five voters, as it was bootstrapped. */
export const spec = BootstrapSpec.create({
  clusterId: '0123456789abcdef0123456789abcdef',
  name: 'prod',
  members: ids.map((id) =>
    Member.create({
      id,
      name: `n${id}`,
      address: `127.0.0.${id}:1`,
      instance: id > 2 ? `disk-${id}` : undefined,
      zone: id === 2 ? 'ohio' : undefined,
    }),
  ),
  voters: ids,
});

/** An entry from a client session that puts a key named after its index. */
export function put(index: number, term: number, value = `"${index} of ${term}"`): Entry {
  const payload = KvCommand.encode({ op: { $case: 'put', value: { key: `key-${index}`, value } } }).finish();
  const session = { clientId: 'writer', sequence: index - 1, lowestPending: 1 };
  const data = Command.encode({ kind: CommandKind.MACHINE, session, payload }).finish();
  return { entryType: EntryType.NORMAL, index, term, data, context: new Uint8Array() };
}

/** An entry that removes a member. */
export function removeNode(index: number, term: number, id: number): Entry {
  const changes = [newConfChangeSingle(id, ConfChangeType.REMOVE_NODE)];
  return { ...encodeConfChange(ConfChangeV2.create({ changes })), index, term, context: new Uint8Array() };
}

/** The content of a stopped node. */
interface Stopped {
  /** Terms of the entries from index 2 on. */
  readonly terms: readonly number[];
  readonly commit: number;
  readonly term: number;
  /** Further entries. */
  readonly more?: readonly Entry[];
}

/** The directory of a stopped node: bootstrapped, with these entries, none of which is applied. */
export async function stoppedNode(id: number, { terms, commit, term, more = [] }: Stopped): Promise<string> {
  const dataDir = join(temporaryFolder(), `node-${id}`);
  const store = await openStore({ dataDir, nodeId: id, stateMachine: 'kv', logger: silentLogger });
  await store.bootstrap(spec, memberRecords(spec.members, spec.voters));
  const entries = [...terms.map((of, at) => put(at + 2, of)), ...more];
  await store.write({ entries, hardState: { term, vote: 0, commit } });
  await store.close();
  return dataDir;
}
