import { Args } from '@oclif/core';
import { RaftctlError } from '../../src/base/errors.js';
import { consistencyFlag, identityFlags, numberFlag } from '../../src/cli/command/flags.js';
import { KeysCommand } from '../../src/cli/kv/keys-command.js';
import { noSuchKey, toKvValueData } from '../../src/cli/kv/kv.js';
import { manifestFlags } from '../../src/cli/kv/object-flags.js';
import { printable, rawFlag, snapshotFlag, storedText } from '../../src/cli/kv/values.js';
import type { Result } from '../../src/cli/results.js';
import type { KvPair } from '../../src/client/index.js';

export default class KvGet extends KeysCommand<typeof KvGet> {
  static override summary = 'read a key';
  static override description =
    'Prints the value as it was stored. Exits with 1 if the key does not exist, and with 9 if --rev is compacted or in the future. --json has the exact text of the value, or base64 for binary data; valueEncoding says which. If a key of a snapshot file is deleted, the error says which --rev still has it. --manifest prints an object of Kubernetes for kubectl apply.';
  static override examples = [
    'raftctl kv get greeting',
    'raftctl kv get greeting --consistency local --node 2',
    "raftctl kv get ships/1 | jq '.crew'",
    'raftctl kv get greeting --snapshot prod.snap',
  ];
  static override args = { key: Args.string({ description: 'the key', required: true }) };
  static override flags = {
    rev: numberFlag({ description: 'read the key as it was at this revision', min: 1 }),
    raw: rawFlag,
    snapshot: snapshotFlag,
    consistency: consistencyFlag,
    ...identityFlags,
    ...manifestFlags('raw'),
  };
  static override kind = 'KvValue';

  async execute(): Promise<Result<'KvValue' | 'KvManifests'>> {
    const { key } = this.args;
    const pair = await this.#read(key);
    if (pair instanceof RaftctlError) {
      this.fail(pair);
      return { data: toKvValueData(key, undefined), text: '' };
    }
    if (this.flags.manifest) return this.#manifest(pair);
    const value = pair.rawValue ?? pair.value;
    const content = this.flags.raw ? value : printable(value);
    return { data: toKvValueData(key, pair), text: '', content, names: [`key/${storedText(key)}`] };
  }

  async #manifest(pair: KvPair) {
    this.kind = 'KvManifests';
    const manifests = await (await import('../../src/cli/kv/manifests.js')).Manifests.open(this.flags);
    const manifest = manifests.of(pair, true);
    for (const warning of manifests.warnings) this.caution(warning);
    this.fail(manifests.error);
    const data = { objects: manifest ? [manifest.data()] : [], ...manifests.data };
    return { data, text: '', content: manifest ? `${manifest.text()}\n` : '', names: [`key/${storedText(pair.key)}`] };
  }

  /** The pair, or the error for a missing key. */
  async #read(key: string) {
    const { snapshot, rev: revision, consistency } = this.flags;
    if (snapshot !== undefined) {
      const keys = this.flags['encryption-config'];
      const kept = (['raw', 'manifest', 'full'] as const).filter((name) => this.flags[name]).map((name) => `--${name}`);
      if (keys !== undefined) kept.push('--encryption-config', keys);
      const { getFromFile } = await import('../../src/cli/kv/snapshot-file.js');
      return getFromFile(snapshot, this.ageIdentity, key, revision, kept);
    }
    const pair = await this.withKeys((keys) => keys.get(key, { revision, consistency }));
    this.warnOfOldData();
    return pair ?? noSuchKey(key, revision);
  }
}
