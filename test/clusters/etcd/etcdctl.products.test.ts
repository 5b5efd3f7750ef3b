import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, test } from 'vitest';
import { afterThisTest } from '../../clean-up.js';
import { killAtExit } from '../../harness/binary.js';
import { ProcessCluster } from '../../harness/process-cluster.js';
import { waitUntil } from '../../wait-until.js';
import { describeWith } from '../describe-with.js';
import { startEtcd } from './cluster.js';

/** One `etcdctl` command on each line. LEASE stands for the id of a lease. */
const commands = String.raw`
  get colour
  put colour green
  put colour blue --prev-kv
  put ships/1 Kon-Tiki
  put ships/2 'Fram ⛵' --lease LEASE
  put ships/3 < <(printf '\x00\xff\n')
  put ships/2 Gjøa --ignore-lease
  put ships/1 --ignore-value
  put missing --ignore-value
  put '' empty
  put a b --lease 1234
  put large < <(head -c 1600000 /dev/zero)
  get colour --rev 2
  get colour --rev 99
  get ships/ --prefix --hex
  get ships/ --prefix --limit 2 --order DESCEND --sort-by MODIFY
  get ships/1 ships/3
  get c --from-key --keys-only --limit 2
  txn <<< $'value("colour") = "blue"\nmod("ships/1") > "1"\n\nput colour red\nget colour\n\ndel colour\n'
  txn <<< $'create("colour") = "0"\n\nput colour grey\n\nget colour\ndel ships/3\n'
  txn <<< $'\nput a 1\nput a 2\n\n'
  lease list
  lease timetolive LEASE --keys
  lease keep-alive LEASE --once
  lease revoke LEASE
  lease revoke LEASE
  lease timetolive LEASE
  del ships/ --prefix --prev-kv
  del ships/ --prefix
  watch ships/2 --rev 1 --prev-kv -- sh -c 'kill -9 $PPID'
  compaction 4
  compaction 4
  get colour --rev 3
  get colour --rev 4
  watch colour --rev 2
  lock door echo inside
  get '' --prefix`
  .trim()
  .split(/\n */);

/** Removes what differs between any two clusters: ids, terms, the remaining time and the client's own log. */
function comparable(output: string, lease: string): string {
  return (
    output
      .replace(/^\{"level":.*\n/gm, '')
      .replace(/("(?:cluster_id|member_id|raft_term|ttl)":|remaining\()\d+/g, '$1N')
      // etcd's header has no revision if a watch is compacted. Ours always has one.
      .replace(/"revision":\d+,(?=.*"Canceled":true)/, '')
      .replaceAll(lease, 'LEASE')
      .replaceAll(String(BigInt(`0x${lease}`)), 'LEASE')
  );
}

/** One etcd and three nodes of raftctl. */
async function startBoth() {
  const ids = [1, 2, 3];
  const [etcd, cluster] = await Promise.all([startEtcd({ members: 1 }), ProcessCluster.start({ ids, voters: ids })]);
  afterThisTest(() => cluster.close());
  const sideAt = (address: string) => ({
    address,
    async etcdctl(command: string): Promise<string> {
      const script = `ETCDCTL_ENDPOINTS=${address} etcdctl --dial-timeout 30s --command-timeout 30s ${command} 2>&1`;
      return (await etcd.shell(`${script} || echo "exit $?"`)).stdout;
    },
  });
  return { real: sideAt(new URL(etcd.member('infra1').clientUrl).host), ours: sideAt(cluster.address(2)) };
}

describeWith('etcd', 'etcdctl', () => {
  test.each(['simple', 'json'])('prints the same for raftctl as for etcd, with -w %s', async (format) => {
    const { real, ours } = await startBoth();
    const [expected, actual] = await Promise.all(
      [real, ours].map(async ({ etcdctl }) => {
        let transcript = await etcdctl('lease grant 600');
        const [, lease = ''] = transcript.split(' ');
        for (const command of commands) {
          transcript += `$ ${command}\n${await etcdctl(`-w ${format} ${command.replace('LEASE', lease)}`)}`;
        }
        return comparable(transcript, lease);
      }),
    );
    expect(expected).not.toMatch(/unknown (flag|command)|invalid|EOF/);
    expect(expected).toContain('\ninside\n');
    expect(actual).toBe(expected);
  });

  test('mirrors an etcd into raftctl, and back', async () => {
    const { real, ours } = await startBoth();
    const mirror = (from: string, to: string, prefix: string, newPrefix: string) => {
      const args = [
        '--endpoints',
        from,
        '--dial-timeout=30s',
        'make-mirror',
        to,
        '--prefix',
        prefix,
        '--dest-prefix',
        newPrefix,
      ];
      const child = spawn('etcdctl', args, { env: { PATH: process.env['PATH'] }, stdio: 'ignore' });
      killAtExit(child);
      afterThisTest(() => child.kill('SIGKILL') && once(child, 'exit'));
    };
    const list = async ({ etcdctl }: typeof real, prefix: string) =>
      (await etcdctl(`get --prefix ${prefix}`)).replaceAll(prefix, '');
    const untilCopied = async (side: typeof real, prefix: string) => {
      const source = await list(real, 'source/');
      await waitUntil(async () => (await list(side, prefix)) === source, { interval: 200 });
      return source;
    };

    await real.etcdctl(String.raw`txn < <(echo; seq -f 'put source/%03g old' 120; printf '\n\n')`);
    mirror(real.address, ours.address, 'source/', 'there/');
    expect(await untilCopied(ours, 'there/')).toContain('120\nold\n');
    mirror(ours.address, real.address, 'there/', 'back/');
    await untilCopied(real, 'back/');

    await real.etcdctl('put source/001 new');
    await real.etcdctl('del source/002 source/120');
    expect(await untilCopied(real, 'back/')).toBe('001\nnew\n120\nold\n');
  });
});
