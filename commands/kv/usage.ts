import { Flags } from '@oclif/core';
import { optional } from '../../src/base/errors.js';
import { formatDuration } from '../../src/base/words.js';
import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { consistencyFlag, durationFlag, identityFlags, numberFlag } from '../../src/cli/command/flags.js';
import { plainSecretsError } from '../../src/cli/kv/plain-secrets.js';
import { withKeyFile } from '../../src/cli/kv/snapshot-file.js';
import { type Database, type Layout, type Origin, storedOutput, writesOutput } from '../../src/cli/kv/usage-report.js';
import { snapshotFlag } from '../../src/cli/kv/values.js';
import type { Result } from '../../src/cli/results.js';
import { measureCluster, measureFile, measureWrites, type StoredUsage } from '../../src/clusters/keys/usage/measure.js';
import { USAGE_DEPTH_MAX } from '../../src/clusters/keys/usage/prefix-tree.js';
import { progressBar } from '../../src/output/progress-bar.js';
import { isUtf8 } from '../../src/output/style.js';

export default class KvUsage extends ClusterCommand<typeof KvUsage> {
  static override summary = 'show what fills the database';
  static override description = [
    'Shows the keys, live bytes and history of each large prefix, the largest and the most rewritten keys, and the keys by lease. For Kubernetes it also totals each namespace, and counts the encrypted objects by key and resource.',
    'A running cluster is read in pages, with a pause after each to limit the load. It does not report the size of old revisions, so that is estimated, and deleted keys are missing. A snapshot file gives exact figures.',
  ].join('\n\n');
  static override examples = [
    'raftctl kv usage',
    'raftctl kv usage --snapshot prod.snap',
    'raftctl kv usage --watch 3s',
    'raftctl kv usage --prefix ships/ --depth 2 --json',
  ];
  static override flags = {
    snapshot: snapshotFlag,
    watch: durationFlag({
      description: 'rank the writes of this period instead',
      range: { least: '1s', most: '24h' },
      exclusive: ['snapshot'],
    }),
    prefix: Flags.string({ description: 'only keys with this prefix', default: '', helpValue: 'TEXT' }),
    depth: numberFlag({ description: 'show N parts of each prefix [default: by size]', min: 1, max: USAGE_DEPTH_MAX }),
    top: numberFlag({ description: 'keys and leases in each list', min: 1, max: 1000, default: 3 }),
    consistency: consistencyFlag,
    'require-encryption': Flags.boolean({
      description: 'exit with 5 if a Secret of Kubernetes is not encrypted',
      exclusive: ['watch'],
    }),
    ...identityFlags,
  };
  static override kind = 'KvUsage';

  async execute(): Promise<Result<'KvUsage' | 'KvWriteUsage'>> {
    const { snapshot, watch } = this.flags;
    if (snapshot !== undefined) return this.#ofFile(snapshot);
    return watch === undefined ? this.#ofCluster() : this.#ofWrites(watch);
  }

  #ofFile(path: string) {
    return withKeyFile(path, this.ageIdentity, async (file) => {
      const database = { name: file.name, bytes: file.bytes, inUseBytes: null, quotaBytes: null };
      const origin = { source: 'snapshot', prefix: this.flags.prefix, database, needsMaintenance: false } as const;
      return this.#output(await measureFile(file, this.flags, this.flags['require-encryption']), origin);
    });
  }

  async #ofCluster() {
    const keys = await this.ability('keys');
    const database = await this.#database();
    using bar = progressBar('reading', 'keys');
    const usage = await measureCluster(keys, this.flags, bar.update);
    const needsMaintenance = typeof (await this.cluster()).space === 'object';
    return this.#output(usage, { source: 'cluster', prefix: this.flags.prefix, database, needsMaintenance });
  }

  #output(usage: StoredUsage, origin: Origin) {
    if (this.flags['require-encryption']) this.fail(plainSecretsError(usage, origin.prefix));
    return storedOutput(usage, origin, this.#layout);
  }

  /** The largest one, because that member reaches its limit first. */
  async #database(): Promise<Database | null> {
    const { members = [] } = (await optional(this.observe())) ?? {};
    const databases = members.flatMap(({ name, figures: { dbBytes, dbInUseBytes = null, quotaBytes = null } = {} }) =>
      dbBytes ? { name, bytes: dbBytes, inUseBytes: dbInUseBytes, quotaBytes } : [],
    );
    return databases.sort((a, b) => b.bytes - a.bytes)[0] ?? null;
  }

  async #ofWrites(periodMs: number) {
    this.kind = 'KvWriteUsage';
    const usage = await measureWrites(await this.ability('keys'), this.flags, periodMs, {
      onStart: () => this.progress(`counting the writes of ${formatDuration(periodMs)}`),
      onLoss: ({ message }) => this.caution({ code: 'W_WATCH_LOST', message: `${message}; writes may be missing` }),
    });
    return writesOutput(usage, this.flags.prefix, periodMs, this.#layout);
  }

  get #layout(): Layout {
    return { ...this.tableOptions, ...(this.wide && { width: undefined }), isUtf8: isUtf8(process.env) };
  }
}
