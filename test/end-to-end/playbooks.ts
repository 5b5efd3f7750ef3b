/** What each command does if it runs twice. */

/**
 * The second run of a command.
 * - `same`: it succeeds, and the state stays as the first run left it.
 * - `refuses`: it exits with an error, and the state stays.
 * - `again`: it acts again, unless its `--request-id` is repeated.
 * - `no-trace`: both runs succeed, and leave the state as it was before.
 */
export type SecondRun = 'same' | 'refuses' | 'again' | 'no-trace';

/** The words after `raftctl`, the second run, and a script that prepares the first one. */
export type Row = readonly [line: string, second: SecondRun, before?: string];

/** Rows that run in order on the same nodes. */
export interface Playbook {
  readonly name: string;
  /** The nodes begin in the situation that this help example needs. Default: the first row. */
  readonly example?: string;
  /** A script that prints all that the rows may change. */
  readonly state: string;
  readonly rows: readonly Row[];
}

/** Commands that change no cluster and write no file. */
export const readOnly = `audit list, audit tail, auth can-i, auth whoami, bench compare, certs check,
  check net, cluster health,
  cluster verify, context list, help, history, kv get, kv list, kv usage, kv watch, leader show, log list, member change list,
  member change status, member change watch, member diff, member list, member show, node list, node ok-to-stop,
  node ready, node show, offline entries, offline fsck, offline hash, offline info, progress, recover verify,
  register read, snapshot decode, snapshot diff, snapshot drill, snapshot inspect, snapshot list, snapshot verify, status, top, version,
  wait, watch, what-if`.split(/,\s+/);

const fields = (names: string) => `grep -E '"(${names})":'`;
const members = `raftctl member export && raftctl member list --json | ${fields('configIndex')}`;
const files = 'find . -type f -not -path "./data/*" -not -path "./bin/*" -exec cksum {} + | sort';
const directories = 'for dir in data/[1-3]; do raftctl offline info --data-dir $dir || :; done; ls . data';
const caughtUp = (id: number) => `raftctl wait healthy node=${id}:caught-up --timeout 45s`;
const joint = (voters: string) => `raftctl member change --voters ${voters} --explicit-leave --yes`;
const collect = (id: number) => `recover collect --data-dir data/${id} --out n${id}.json`;

export const playbooks: readonly Playbook[] = [
  {
    name: 'a new cluster',
    state: `${members} || :`,
    rows: [
      ['cluster bootstrap --name prod --peer 1=10.0.0.1:7400 --peer 2=10.0.0.2:7400 --peer 3=10.0.0.3:7400', 'same'],
    ],
  },
  {
    name: 'members',
    state: members,
    rows: [
      ['member add 10.0.0.4:7400 --keep-spare', 'same'],
      ['member promote 4', 'same', caughtUp(4)],
      ['member demote 4', 'same'],
      ['member update 4 --zone paris --name four', 'same'],
      ['member remove 4', 'same'],
      // The removal undid the addition, but is no revert.
      ['member change revert', 'refuses', 'raftctl member add 10.0.0.5:7400; raftctl member remove 5'],
      ['member remove 5 --ignore-missing', 'same'],
      ['member add 10.0.0.9:7400', 'same'],
      ['member change --learners none', 'same'],
      ['member replace 3 --with 10.0.0.6:7400', 'same', caughtUp(2)],
      [
        'member change revert "$(cat id)"',
        'same',
        'raftctl member demote 6 -q --yes; raftctl member change list --limit 1 -q >id',
      ],
      ['member apply plan.json', 'same', `${caughtUp(6)}; raftctl member plan --demote 6 --out plan.json`],
      ['member change abort', 'refuses', `${caughtUp(6)}; ${joint('1,2,6')}`],
      ['member change leave', 'refuses', `${caughtUp(6)}; ${joint('1,2,6')}`],
    ],
  },
  {
    name: 'the leader',
    state: `raftctl leader show --json | ${fields('term')}`,
    rows: [
      ['leader step-down', 'again'],
      ['leader transfer', 'again'],
      ['leader transfer 2', 'same', 'raftctl leader transfer 1'],
    ],
  },
  {
    name: 'settings',
    example: 'raftctl leader prefer',
    state: `raftctl status --json | ${fields('drained|electionsPaused|preferredZone')}`,
    rows: [
      ['leader prefer paris', 'same'],
      ['leader prefer --none', 'same'],
      ['node drain 2', 'same'],
      ['node undrain 2', 'same'],
      ['node election pause 2', 'same'],
      ['node election resume 2', 'same'],
      ['snapshot trigger --all', 'no-trace'],
      ['cluster maintain', 'no-trace'],
      ["cluster restart --exec 'ssh {name} systemctl restart raftnode' --only 2", 'no-trace', caughtUp(2)],
    ],
  },
  {
    name: 'keys',
    example: 'raftctl kv cas',
    state: `raftctl kv list --json | ${fields('key|value|version')} || :`,
    rows: [
      ['bench run', 'no-trace'],
      ['kv put colour green', 'again'],
      ['kv put session open --ttl 1h', 'again'],
      ['kv txn put.txt', 'again', String.raw`printf '\nput a 1\n' >put.txt`],
      ['kv cas colour blue --expect-value green', 'refuses'],
      ['kv delete colour', 'refuses'],
      ['kv delete session --ignore-missing', 'same'],
      ['kv delete a --prefix', 'same'],
    ],
  },
  {
    name: 'load',
    state: 'raftctl kv list -q',
    // The verdict depends on the speed of this machine.
    rows: [['check perf || [ $? = 5 ]', 'no-trace']],
  },
  {
    name: 'entries',
    example: 'raftctl register cas',
    state: `raftctl register read --json | ${fields('version')} || :`,
    rows: [
      ['register write old', 'again'],
      ['register cas new --expect-value old', 'refuses'],
    ],
  },
  {
    name: 'proposals',
    example: 'raftctl kv cas',
    // A repeated request is in the log twice, but has the result of its first entry.
    state: `cat out* | ${fields('index|firstIndex')} || :`,
    rows: [
      ['propose hello --json >out', 'again', ': >out'],
      ['propose --batch two.ndjson --json >out', 'again', `printf '{}\\n{}\\n' >two.ndjson`],
    ],
  },
  {
    name: 'files',
    example: 'raftctl kv cas',
    state: files,
    rows: [
      ['snapshot save a.snap', 'refuses'],
      ['member export members.yaml', 'refuses'],
      ['member export again.yaml --overwrite', 'same'],
      ['member plan --demote 3 --out plan.json', 'refuses'],
      ['doctor --out bundle.tar.gz', 'refuses'],
      ['bench run --out bench.json', 'refuses'],
      ['snapshot export a.snap a.db', 'refuses'],
      ['snapshot restore plan a.snap --out restore.json', 'refuses'],
      ['certs create --dir certs --node 1=localhost', 'refuses'],
      ['certs renew --dir certs --dry-run', 'no-trace'],
      ['auth token ci --role viewer --out ci.token', 'refuses'],
      ['completion bash', 'no-trace'],
      ['context add lab -e 10.0.0.1:7400', 'same'],
      ['context use lab', 'same'],
      ['context remove lab', 'refuses'],
      ['check disk --dir . || [ $? = 5 ]', 'no-trace'],
    ],
  },
  {
    name: 'stopped nodes',
    state: `${directories} | grep -v backup`,
    rows: [
      ['offline copy --data-dir data/1 --out copy', 'refuses'],
      [
        'snapshot restore apply restore.json --snapshot data/prod.snap --data-dir data/1',
        'same',
        'raftctl snapshot restore plan data/prod.snap --same-cluster --out restore.json',
      ],
      ['node reset --data-dir data/3 --accept-risk still-member', 'same'],
    ],
  },
  {
    name: 'a compaction',
    state: 'raftctl offline hash --data-dir data/1 -q',
    rows: [['offline compact --data-dir data/1', 'no-trace']],
  },
  {
    name: 'a recovery',
    state: directories,
    rows: [
      [collect(1), 'refuses'],
      ['recover plan n1.json n2.json --lost 3,4,5 --base 1 --out rec.json', 'refuses', `raftctl ${collect(2)}`],
      ['recover apply rec.json --data-dir data/1', 'same'],
      ['recover apply rec.json --data-dir data/2 --snapshot base.snap', 'same', 'cp data/*.snap base.snap'],
    ],
  },
  { name: 'a fence', state: directories, rows: [['node unfence --data-dir data/3', 'refuses']] },
  {
    name: 'a node',
    state: 'raftctl status -e 10.0.0.1:7400 --timeout 200ms >/dev/null || echo $?',
    rows: [['node start --id 1 --data-dir data/1 --listen 10.0.0.1:7400', 'refuses']],
  },
  { name: 'the playground', state: 'ls play || :', rows: [['playground --dir play', 'same']] },
];

/** A word in capitals is the peer URL of the member with that name. */
export const etcdPlaybook: Playbook = {
  name: 'etcd',
  state: `etcdctl member list | cut -d, -f1,4,6; ${files.replace('-not', '-not -path "./infra*" -not')}`,
  rows: [
    ['cluster maintain --yes', 'no-trace', 'etcdctl put a 1; etcdctl put a 2'],
    ['snapshot save a.snap', 'refuses'],
    ['member add infra4=INFRA4 --yes', 'same'],
    ['member promote infra4 --yes', 'same'],
    ['member replace infra4 --with infra5=INFRA5 --yes', 'same'],
    ['member apply plan.json --yes', 'same', 'raftctl member plan --remove infra5 --out plan.json'],
    ['member change --learners infra6 --peer infra6=INFRA6 --yes', 'same'],
    ['member remove infra6 --yes', 'refuses'],
    ['member update infra3 --address INFRA7 --yes', 'same'],
  ],
};
