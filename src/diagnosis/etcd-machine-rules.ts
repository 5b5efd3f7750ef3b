import { formatShare, orUnknown } from '../base/units.js';
import { formatBytes, formatDuration } from '../base/words.js';
import type { NodeView } from '../client/index.js';
import { certificateNoticeMs } from './credential-rules.js';
import type { Rules } from './finding.js';

const quotaShareMax = 0.8;
/** A defragmentation blocks the member, so it must free half of the file, and this much or a quarter of the quota. */
const freeBytesMin = 100 * 1024 ** 2;
/** etcd's default heartbeat interval. Slower flushes can cause elections. */
const flushMsMax = 100;

const makeRoom = ['raftctl cluster maintain', 'if that frees too little: delete keys, or raise --quota-backend-bytes'];

/** Findings about the databases, disks and certificates of an etcd cluster. */
export const etcdMachineRules: Rules = {
  *alarms({ view }) {
    const alarms = view.etcd?.alarms ?? [];
    for (const type of new Set(alarms.map((alarm) => alarm.type))) {
      const nodes = alarms.filter((alarm) => alarm.type === type).map(({ node }) => node);
      const names = nodes
        .map((id) => view.nodes.find((node) => node.id === id)?.name ?? 'an unknown member')
        .sort()
        .join(', ');
      const finding = { id: 'alarm', severity: 'acts-now', nodes, checks: { storage: 'fail' } } as const;
      if (type === 'NOSPACE') {
        const what = `alarm NOSPACE: ${names} reached the quota, so the cluster only reads and deletes`;
        yield { ...finding, code: 'W_NO_SPACE', what, evidence: view.nodes.flatMap(sizeLine), next: makeRoom };
      } else {
        const what = `alarm ${type} for ${names}: the cluster refuses writes, and its data may be wrong`;
        const next = [
          'raftctl cluster verify',
          'replace the member that differs, verify again, then: etcdctl alarm disarm',
        ];
        yield { ...finding, code: 'W_CORRUPT', what, next };
      }
    }
  },

  *databaseSize({ view }) {
    if (view.etcd?.alarms.some(({ type }) => type === 'NOSPACE')) return;
    const full = view.nodes.filter(
      ({ database }) => database?.quotaBytes && database.bytes > quotaShareMax * database.quotaBytes,
    );
    const sparse = view.nodes.filter(isSparse);
    const about = (nodes: NodeView[], problem: string) => ({
      severity: 'warning' as const,
      what: `the database of ${nodes.map(({ name }) => name).join(', ')} ${problem}`,
      evidence: nodes.flatMap(sizeLine),
      nodes: nodes.map(({ id }) => id),
    });
    if (full.length > 0) {
      const finding = about(full, `takes more than ${formatShare(quotaShareMax)} of its quota`);
      yield { ...finding, id: 'quota', code: 'W_QUOTA', next: makeRoom, checks: { storage: 'warn' } };
    } else if (sparse.length > 0) {
      yield {
        ...about(sparse, 'is mostly free space'),
        id: 'fragmented',
        code: 'W_FRAGMENTED',
        next: ['raftctl cluster maintain --no-compact'],
      };
    }
  },

  *slowDisk({ members }) {
    for (const { id, name, fsyncP99Ms } of members) {
      // Each bucket of etcd's histogram begins at half of its upper end.
      const leastMs = (fsyncP99Ms ?? 0) / 2;
      if (leastMs <= flushMsMax) continue;
      const what = `the disk of ${name} is slow: 1% of its flushes took over ${formatDuration(leastMs)}`;
      const evidence = ['measured since it started; etcd recommends less than 10ms'];
      const next = [`give ${name} a faster disk, or one of its own`];
      yield { id: 'slow-disk', code: 'W_SLOW_DISK', severity: 'warning', what, evidence, next, nodes: [id] };
    }
  },

  *clientCertificate({ view, now }) {
    const leftMs = (view.etcd?.clientCertificateEndsMs ?? Infinity) - now.getTime();
    if (leftMs > certificateNoticeMs) return;
    const what = `your client certificate expires in ${formatDuration(Math.max(0, leftMs))}`;
    const next = ['renew it; under kubeadm: kubeadm certs check-expiration'];
    yield { id: 'certificate', code: 'W_CERTIFICATE', severity: 'warning', what, next };
  },
};

function isSparse({ database }: NodeView): boolean {
  const { bytes = 0, inUseBytes = 0, quotaBytes = Infinity } = database ?? {};
  return bytes - inUseBytes > Math.max(inUseBytes, Math.min(freeBytesMin, quotaBytes / 4));
}

function sizeLine({ name, database }: NodeView): string[] {
  if (database === undefined) return [];
  const { bytes, inUseBytes, quotaBytes } = database;
  return [`${name}  ${formatBytes(bytes)} of ${orUnknown(quotaBytes, formatBytes)}, ${formatBytes(inUseBytes)} in use`];
}
