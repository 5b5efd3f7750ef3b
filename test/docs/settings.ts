import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { binary } from '../harness/binary.js';
import { encryptionFile } from '../kubernetes/recorded.js';

/** The setting of a page’s examples. Shell code runs in the page's shell, and can use the functions of its .sh files. */
export interface Setting {
  /** The page whose examples run first, or null for none. The default, docs/install.md, gives three nodes with TLS. */
  readonly follows?: string | null;
  /** The page is skipped if this program is not installed. */
  readonly needs?: 'etcd' | 'vault' | 'nomad' | 'consul' | 'age';
  /** Shell code that creates the situation that the page begins with. */
  readonly given?: string;
  /** Shell code for steps that the page gives in prose. It runs before the first example that contains the key. */
  readonly before?: Readonly<Record<string, string>>;
  /** Examples that contain a key are not run. The value says why. */
  readonly excused?: Readonly<Record<string, string>>;
  /** Shell code that fails unless the page has reached its goal. */
  readonly check?: string;
  /** Changes the text of the page before its examples are read. */
  readonly reworded?: (page: string) => string;
}

const unit = readFileSync(join(binary, '../../contrib/systemd/raftnode.service'), 'utf8');
const unitFile = `cat >raftnode.service <<'EOF'\n${unit}EOF`;
const write = 'raftctl kv put answer 42';
const read = 'prints 42 raftctl kv get answer';
const members = (ids: string) => `prints '${ids}' raftctl member list -q`;
const sparesJoined = 'eventually raftctl member change --learners 4,5 --dry-run';

/** One page serves Nomad and Consul. */
function agentsSetting(program: 'nomad' | 'consul'): Setting {
  const server = (id: number) => `${program[0]}${id}`;
  return {
    follows: null,
    needs: program,
    given: `for id in 1 2 3; do ${program}_server $id; done`,
    before: {
      'raftctl status': 'eventually has_voters 3',
      'raftctl doctor': `crash ${server(3)}; eventually has_quorum yes`,
      'member replace': `${program}_server 4`,
      '# no quorum': `crash ${server(2)} ${server(4)}; eventually has_quorum no`,
    },
    check: 'eventually has_peers_file',
  };
}

/** The examples of Nomad, with the words that their page gives for Consul. */
export const onConsul: Setting = {
  ...agentsSetting('consul'),
  excused: { 'leader transfer': 'it needs Consul 1.15' },
  reworded: (page) =>
    page
      .replaceAll('NOMAD_ADDR', 'CONSUL_HTTP_ADDR')
      .replaceAll('4646', '8500')
      .replaceAll('4647', '8300')
      .replace(/\bn(\d)\b/g, 'c$1'),
};

/** A page that is not listed runs with the defaults. */
export const settings: Readonly<Record<string, Setting>> = {
  'README.md': {
    given: `spares 4 5; ${sparesJoined}`,
    excused: {
      ETCDCTL_: 'docs/etcd.md runs it on etcd',
      'npm install': 'it needs a registry; .ci/check-package.js runs it',
      'npm start': 'playground.test.ts runs the playground',
      'npm test': 'it would run the tests again',
    },
    check: members('1 3 4 5'),
  },
  'docs/first-cluster.md': {
    follows: null,
    before: {
      bootstrap: 'listening 127.0.0.1:750{1,2,3}',
      '--dry-run': sparesJoined,
      'kill ': members('1 3 4 5'),
    },
  },
  'docs/install.md': {
    follows: null,
    given: `machines n1 n2 n3; ${unitFile}`,
    before: { bootstrap: 'listening 10.0.0.{1,2,3}:7400' },
    excused: {
      'npm run -s binary': 'it needs root; the gate makes the executable, and runs it',
      useradd: 'it needs root',
      docker: 'it needs Docker; .ci/deploy/container tries the image',
    },
  },
  'docs/nodes-in-pods.md': { excused: { '': '.ci/deploy/kubernetes runs the whole page' } },
  'docs/etcd.md': {
    follows: null,
    needs: 'etcd',
    given: 'for id in 1 2 3; do etcd_member $id new 1 2 3; done',
    before: {
      'raftctl status': 'eventually etcdctl put answer 42; eventually raftctl leader transfer infra1 --yes',
      'raftctl doctor': 'crash infra2',
      'member replace': 'etcd_joins 4 1 3',
      'member add': 'etcd_joins 5 1 3 4',
      '# not started': 'eventually etcdctl member add infra6 --peer-urls http://10.0.0.6:2380; id=$(etcd_id 6)',
      'member list': 'etcdctl member update $(etcd_id 5) --peer-urls http://10.0.0.5:2379',
      'kv usage': `etcdctl member list | grep 10.0.0.5:2380; eventually etcdctl member remove $(etcd_id 5)
        while printf %1000000s | etcdctl put filler; do :; done`,
      '--no-compact': 'etcdctl put answer 43',
      '# no quorum': 'crash infra3 infra4',
    },
    check: "prints 'answer 43' env ETCDCTL_ENDPOINTS=10.0.0.1:2379 etcdctl get answer --consistency s",
  },
  'docs/etcd-under-kubernetes.md': {
    follows: null,
    needs: 'etcd',
    given: `etcd_member 1 new 1; export RAFTCTL_HOST_ROOT=$PWD; mkdir -p /etc/kubernetes/manifests
      echo '{kind: Pod, spec: {containers: [{name: etcd, command: [--listen-client-urls=http://10.0.0.1:2379]}]}}' \\
        >/etc/kubernetes/manifests/etcd.yaml
      echo '${encryptionFile()}' >keys.yaml
      gzip -dc "$(dirname "$(readlink "$SITE/raftctl")")"/../test/kubernetes/recorded.json.gz | jq -r '.pairs[] | "\\(.key) \\(.value)"' |
        while read -r key value; do
          eventually sh -c "echo $value | base64 -d | etcdctl --endpoints 10.0.0.1:2379 put $key" >/dev/null
        done`,
    check: "grep -q '^kind: Secret' shop.yaml",
  },
  'docs/vault.md': {
    follows: null,
    needs: 'vault',
    given: 'vault_cluster',
    before: {
      'raftctl doctor': 'crash v3; vault_server 3',
      'member remove': 'crash v3',
      'member replace': 'vault_server 4; unseal 4',
      '# no quorum': 'crash v2 v4; eventually has_quorum no',
    },
    check: 'eventually has_peers_file',
  },
  'docs/nomad-consul.md': agentsSetting('nomad'),
  'docs/etcd-api.md': { needs: 'etcd', check: 'prints red raftctl kv get colour' },
  'docs/members.md': { given: `spares 4 5; ${sparesJoined}`, check: members('1 3 4 5') },
  'docs/replace-a-node.md': {
    given: `${write}; raftctl leader transfer 1; crash n3; machines n4`,
    check: `${members('1 2 4')}; ${read}`,
  },
  'docs/lost-quorum.md': {
    // Node 2 misses the write, so that node 1 is the base.
    given: `spares 4 5; ${sparesJoined}; raftctl member change --voters 1,2,3,4,5
      raftctl leader transfer 1; crash n2; ${write}; raftctl wait node=1:caught-up; crash n3 n4 n5`,
    before: { 'member add': 'spares 6' },
    check: `${members('1 2 6')}; ${read}`,
  },
  'docs/restore-elsewhere.md': {
    given: `${write}; raftctl snapshot save prod.snap; raftctl kv put answer 43; machines r1 r2 r3
      prod=$(export -p | grep RAFTCTL_)`,
    check: `${read}; eval "$prod"; prints 43 raftctl kv get answer`,
  },
  'docs/move-from-etcd.md': {
    follows: null,
    needs: 'etcd',
    given: `${unitFile}
      machines r1 r2 r3; etcd_member 1 new 1; export ETCDCTL_ENDPOINTS=10.0.0.1:2379; eventually etcdctl put answer 42`,
    check: `${read}; raftctl snapshot diff etcd-now.db prod.snap --detailed-exitcode`,
  },
  'docs/move-to-etcd.md': {
    needs: 'etcd',
    given: `${write} --ttl 1h; etcd_machines 1 2 3`,
    check: "prints 'answer 42' etcdctl get answer; raftctl snapshot diff prod-now.snap etcd-now.db --detailed-exitcode",
  },
  'docs/rolling-restart.md': {
    given: `real_ssh; raftctl wait healthy; cat ../n?/pid >old-pids
      raftctl() { command raftctl "$@" $([ "$2" != restart ] || echo --stay-up=500ms); }`,
    before: { '--only': 'prints "" grep -xf old-pids ../n?/pid; raftctl leader transfer 1; crash n2' },
    check: 'raftctl leader transfer 2',
  },
  'docs/monitoring.md': { before: { '/readyz': 'nodes restart n1 n2 n3; raftctl wait healthy' } },
  'docs/upgrade.md': {
    given: write,
    excused: { '/usr/local/bin': 'it needs root; docs/rolling-restart.md runs the restart' },
    check: read,
  },
  'docs/fewer-rights.md': {
    before: {
      chmod: 'unset RAFTCTL_CERT RAFTCTL_KEY; cp certs/ca.pem .',
      // SIGHUP saves the ten seconds.
      whoami: 'kill -HUP $(cat ../n?/pid); for id in 1 2 3; do eventually raftctl auth whoami -e 10.0.0.$id:7400; done',
    },
    check: `kill -HUP $(cat ../n?/pid); while raftctl auth whoami; do :; done
      unset RAFTCTL_TOKEN_FILE; raftctl auth whoami --cert certs/dana.pem --key certs/dana-key.pem`,
  },
  'docs/who-changed-this.md': {
    given: 'raftctl member demote 3 --reason slow-disk; raftctl wait healthy',
    check: 'grep slow-disk history.json',
  },
  'docs/backup.md': {
    needs: 'age',
    given: `${write}; machines backup`,
    before: {
      'snapshot diff': 'cp prod.snap monday.snap; raftctl kv put answer 43; raftctl snapshot save tuesday.snap',
    },
    excused: { 'useradd --system': 'it needs root; recipes.long.test.ts runs the command of the unit' },
    check: read,
  },
  'docs/restore.md': {
    given: `${write}; raftctl snapshot save prod.snap; raftctl kv put answer 43; nodes stop n1 n2 n3`,
    check: `nodes start n1 n2 n3; raftctl wait healthy; ${read}`,
  },
  'docs/recovery.md': {
    given: `${write}; nodes stop n1 n2 n3`,
    before: {
      'node reset': `${read}; raftctl member remove 3; nodes stop n3; mv ../n3/var .`,
    },
    excused: {
      'node unfence': 'it needs a node that a copy has fenced; offline-unfence.test.ts covers it',
      '--lost none': 'it needs terms that are billions apart; test/planning/recovery covers it',
    },
  },
  'docs/library/clients.md': {
    follows: null,
    excused: Object.fromEntries(['protos', 'go.mod', 'go -C', 'mvn '].map((key) => [key, '.ci/clients runs it'])),
  },
  'docs/status.md': {
    excused: {
      'raftctl status': 'status.test.ts creates each situation, and writes these screens',
      'raftctl doctor': 'status.test.ts writes this screen too',
    },
  },
  'docs/slow.md': { excused: { 'raftctl doctor': 'test/on-call makes the faults, and prints this finding' } },
  'docs/what-happened.md': {
    follows: null,
    given: 'cp "$(dirname "$(readlink "$SITE/raftctl")")"/../test/logs/recorded/etcd-3.7/*.gz .',
  },
  'docs/performance.md': {
    excused: { 'check disk': 'its exit code depends on the speed of the disk; check-commands.test.ts runs it' },
  },
};
