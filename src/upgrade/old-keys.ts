import { crc32 } from 'node:zlib';
import { assert } from '../base/assert.js';
import type { KvRecord } from '../gen/raftctl/v1/kv.js';
import { KvChange, type KvPosition, KvRevisions, KvVersion } from '../gen/raftctl/v1/store.js';
import { changeKey, NO_LEASE, readVersion, recordKey, Table, writeRevisions } from '../kv/machine/records.js';
import type { StateTxn } from '../node/ports.js';
import { encode } from '../wire/index.js';

type OldChange = KvChange & { readonly at: KvVersion };

/**
 * The keys of an old store, kept in the current layout. Each key has one change, at its old version. The records depend
 * only on the present keys, not on the order of the writes.
 */
export class OldKeys {
  /** @param txn the machine's keyspace */
  constructor(private readonly txn: StateTxn) {}

  get(key: Uint8Array): KvRecord | undefined {
    const at = readVersion(this.txn, key);
    const change = at && this.#read(at);
    if (change === undefined) return undefined;
    const text = Buffer.from(change.value).toString();
    const value = change.oldJson === undefined ? text : change.oldJson || JSON.stringify(text);
    return { value, version: change.at.revision, modifiedIndex: change.at.index };
  }

  /** The key must not exist. */
  add(key: Uint8Array, { value: json, version: revision, modifiedIndex: index }: KvRecord): void {
    const { text, oldJson } = unquote(json);
    const value = Buffer.from(text);
    const at = { revision, sub: 0, createRevision: revision, version: 1, lease: NO_LEASE, index };
    this.#insert({ key, value, oldJson, at: { ...at, valueBytes: value.length } });
  }

  delete(key: Uint8Array): void {
    const at = readVersion(this.txn, key);
    if (at === undefined) return;
    this.txn.delete(recordKey(Table.live, key));
    this.txn.delete(changeKey(at));
    // The changes that follow without a gap may have been displaced by this one.
    for (let sub = at.sub + 1; ; sub++) {
      const next = this.#read({ revision: at.revision, sub });
      if (next === undefined) return;
      this.txn.delete(changeKey(next.at));
      this.#insert(next);
    }
  }

  /** Puts the store just after this old revision. Old writes have no history, so they count as compacted. */
  advancePast(oldRevision: number): void {
    const revision = oldRevision + 1;
    writeRevisions(this.txn, KvRevisions.create({ revision, compacted: revision, swept: revision }));
  }

  /**
   * In format 1 many keys share a version, so a hash of the key gives the position. In a collision the greater key moves
   * to the next one. That gives the same result for any order (Amble and Knuth, "Ordered hash tables", 1974).
   */
  #insert(change: OldChange): void {
    let moving: OldChange | undefined = change;
    for (let sub = crc32(change.key) >>> 1; moving !== undefined; sub++) {
      const at: KvVersion = { ...moving.at, sub };
      const other = this.#read(at);
      if (other !== undefined && Buffer.compare(other.key, moving.key) < 0) continue;
      this.txn.put(changeKey(at), encode(KvChange, { ...moving, at }));
      this.txn.put(recordKey(Table.live, moving.key), encode(KvVersion, at));
      moving = other;
    }
  }

  #read(position: KvPosition): OldChange | undefined {
    const bytes = this.txn.get(changeKey(position));
    if (bytes === undefined) return undefined;
    const { at, ...change } = KvChange.decode(bytes);
    assert(at !== undefined, 'a change has a version');
    return { ...change, at };
  }
}

/** A JSON string becomes its text. One with half of a surrogate pair has no UTF-8 form, and stays JSON. */
function unquote(json: string): { text: string; oldJson?: string } {
  if (!json.trimStart().startsWith('"')) return { text: json };
  const text: string = JSON.parse(json);
  if (!text.isWellFormed()) return { text: json };
  return { text, oldJson: JSON.stringify(text) === json ? '' : json };
}
