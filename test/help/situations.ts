import { checkout } from '../harness/environment.js';
import type { ExampleShell } from './example-shell.js';

/** Brings nodes into the state that an example assumes. */
export type Situation = (shell: ExampleShell) => Promise<unknown>;

/** Runs scripts and other situations in order. */
function steps(...all: readonly (Situation | string)[]): Situation {
  return async (shell) => {
    for (const step of all) await (typeof step === 'string' ? shell.run(step) : step(shell));
  };
}

function cluster(ids: readonly number[], stateMachine = 'kv'): Situation {
  return steps(
    (shell) => shell.startNodes(ids, { stateMachine }),
    `raftctl cluster bootstrap --name prod ${ids.map((id) => `--peer ${id}=10.0.0.${id}:7400`).join(' ')}
     raftctl wait healthy ${ids.map((id) => `node=${id}:caught-up`).join(' ')}`,
  );
}

function stop(...ids: readonly number[]): Situation {
  // One at a time, so that a leader has a successor and does not wait for one.
  return steps(...ids.map((id) => (shell: ExampleShell) => shell.cluster.stop(id)));
}

function change(flags: string): Situation {
  return steps(withSpares, async (shell) => {
    await shell.run(`raftctl member change ${flags} || [ $? = 8 ]`);
    shell.env['CHANGE'] = await shell.run('raftctl member change list --limit 1 -q');
  });
}

const noEndpoints: Situation = async ({ env }) => delete env['RAFTCTL_ENDPOINTS'];
const three = cluster([1, 2, 3]);
const five = cluster([1, 2, 3, 4, 5]);
const withSpares = steps(
  three,
  (shell) => shell.startNodes([4, 5, 6], { join: [1, 2, 3].map((id) => shell.cluster.address(id)) }),
  'until [ "$(raftctl member list | grep -c " announced")" -ge 3 ]; do :; done',
);
const withLearners = steps(change('--learners 4,5'), 'raftctl wait node=4:caught-up node=5:caught-up');
const saved = steps(three, 'raftctl propose --noop --count 120; raftctl snapshot save data/prod.snap');
const stopped = steps(saved, stop(1, 2, 3), noEndpoints);
const quorumLost = steps(five, stop(5, 4, 3, 2, 1), noEndpoints);

const collect = 'for id in 1 2; do raftctl recover collect --data-dir data/$id --out n$id.json; done';
const planned = steps(quorumLost, collect, 'raftctl recover plan n?.json --lost 3,4,5 --base 1 --out rec.json');
const baseApplied = steps(planned, 'raftctl recover apply rec.json --data-dir data/1; cp data/*.snap base.snap');
const recovered = steps(
  baseApplied,
  'raftctl recover apply rec.json --data-dir data/2 --snapshot base.snap; cp rec.json data',
  (shell) => shell.startNodes([1, 2]),
  'raftctl wait leader node=1:caught-up node=2:caught-up -e 10.0.0.1:7400',
);

const restorePlan = 'raftctl snapshot restore plan data/prod.snap --out restore.json';
const restoreApply = 'raftctl snapshot restore apply restore.json --snapshot data/prod.snap';
const restoredElsewhere = steps(
  stopped,
  `${restorePlan} --peer 1=10.0.9.1:7400; ${restoreApply} --id 1 --data-dir data/new`,
  (shell) => shell.startNodes([1], { dataDir: shell.path('data/new'), listen: shell.cluster.address(7) }),
  'raftctl wait leader -e 10.0.9.1:7400',
);

/** Node 3 was down while the others were restored without it, and has heard of that since. */
const fenced = steps(
  stopped,
  `${restorePlan} --same-cluster; for id in 1 2; do ${restoreApply} --data-dir data/$id; done`,
  (shell) => shell.startNodes([1, 2, 3]),
  ({ cluster }) =>
    cluster.until(
      'fenced',
      () => cluster.runText(['status', '--no-discover'], [3]),
      ({ stdout }) => stdout.includes('fenced'),
    ),
  stop(1, 2, 3),
);

const withTls = steps(
  `raftctl certs create --dir certs --node 1=127.0.0.1 --client admin:ops
   raftctl auth token ci --role viewer --out ci.token > tokens`,
  (shell) => {
    const pem = (name: string) => shell.path(`certs/${name}.pem`);
    const tls = { ca: pem('ca'), cert: pem('node-1'), key: pem('node-1-key') };
    return shell.startNodes([1], { tls, clientTokens: shell.path('tokens') });
  },
);

/** The first match applies. */
const situations: readonly (readonly [RegExp, Situation])[] = [
  [/--cacert/, withTls],
  // Load and elections could make a shared cluster unhealthy for other examples.
  [/leader prefer/, steps(three, 'raftctl member update 3 --zone paris')],
  [/raftctl (bench|leader (transfer|step-down))/, steps(three)],
  [/^raftctl (watch|snapshot trigger|node (drain|election))/, steps(three)],
  [/raftctl cluster restart/, steps(three)],
  [/raftctl cluster bootstrap/, (shell) => shell.startNodes([1, 2, 3])],
  [/node start .*--join|kv cas|check perf/, three],
  [/raftctl (node start|playground)/, noEndpoints],
  [/context/, steps(three)],
  [/register cas/, cluster([1], 'register')],
  [/raftctl register/, cluster([1, 2, 3], 'register')],
  [/recover verify/, recovered],
  [/recover apply .*--snapshot/, baseApplied],
  [/recover apply/, planned],
  [/raftctl recover/, quorumLost],
  [/status -e 10\.0\.9/, restoredElsewhere],
  [/raftctl (offline|snapshot restore)/, stopped],
  [/node unfence/, fenced],
  [/node reset/, steps(three, 'raftctl member remove 3', stop(3), noEndpoints)],
  [/voter-down/, steps(withSpares, stop(3), 'raftctl wait leader')],
  [/member update 3 --address/, steps(three, stop(3), 'raftctl wait leader')],
  [/change (abort|leave)/, change('--voters 1,2,3,4,5 --explicit-leave')],
  [/change (list|revert|status|watch)|member promote|--learners none|node=4/, withLearners],
  [/member (remove|demote) \d \d|(ok-to-stop|what-if) .*--require-tolerance/, five],
  [/raftctl member (add|apply|change|plan|replace)/, withSpares],
];

/** The situation of an example. Most need only a healthy cluster of three. */
export function situationOf(example: string): Situation {
  return situations.find(([pattern]) => pattern.test(example))?.[1] ?? saved;
}

const untilVersion7 = (write: string) =>
  `for _ in {1..7}; do raftctl ${write} --json | grep '"version": 7' && break; done`;

/** Scripts that create the files and keys that examples name. Every match applies. */
export const preparations: readonly (readonly [RegExp, string])[] = [
  [/certs renew/, '[ -d certs ] || raftctl certs create --dir certs --node 1=127.0.0.1 --client admin:ops'],
  [
    /history --logs/,
    `for id in 1 2 3; do gzip -dc '${checkout}/test/logs/recorded/etcd-3.7/infra'$id.log.gz >etcd-$id.log; done`,
  ],
  [/bench compare/, 'raftctl bench run --out before.json; cp before.json after.json'],
  [/\/var\/lib\/raft/, 'mkdir -p /var/lib/raft'],
  [/kv (get|delete|list)/, `raftctl kv put greeting hello; raftctl kv put ships/1 '{"crew":6}'`],
  [/raftctl kv .*--snapshot/, 'raftctl snapshot save prod.snap --overwrite'],
  [/move\.txt/, String.raw`printf '\ndel a\nput b 1\n' > move.txt`],
  [/kv cas counter/, untilVersion7('kv put counter 7')],
  [/register (cas|read)/, 'raftctl register write old'],
  [/register cas .*version 7/, untilVersion7('register write old')],
  [/ @|--batch/, 'printf old | tee {old,new,state,payload}.bin; echo {} | tee settings.json proposals.ndjson'],
  [/member apply plan/, 'raftctl member plan --voters 1,3,4 --out plan.json'],
  [/^raftctl (watch|node (drain|election pause))/, 'raftctl node undrain 2; raftctl node election resume 3'],
  [/transfer 3 --max-lag 0/, 'raftctl wait node=3:caught-up'],
  [/member (apply|diff|plan) -f/, 'raftctl member export members.yaml'],
  [/member show/, 'raftctl member update 3 --zone b'],
  [/node\.yaml/, 'mkdir -p /etc/raftctl; echo "{id: 1, data-dir: d, listen: 10.0.0.1:7400}" > /etc/raftctl/node.yaml'],
  [/recover plan/, collect],
  [/recover verify/, 'cp data/rec.json .'],
  [
    /snapshot (decode|diff|drill|export|inspect|restore|verify)/,
    'tee {prod,prod-1,monday}.snap <data/prod.snap >tuesday.snap',
  ],
  [/snapshot drill/, 'raftctl kv put greeting hello; raftctl snapshot save prod.snap --overwrite'],
  [/(verify|drill) backups/, 'raftctl snapshot save --dir backups'],
  [/restore apply/, `${restorePlan} --same-cluster`],
  [/context (list|use|remove|add lab)|--all-contexts/, 'raftctl context add lab -e 10.0.0.1:7400'],
  [/context add prod/, 'rm config.yaml'],
  [
    /manifests\/etcd\.yaml/,
    `mkdir -p /etc/kubernetes/manifests; echo '{kind: Pod, spec: {containers: [{name: etcd,
      command: [etcd, "--listen-client-urls=http://10.0.0.1:7400"]}]}}' > /etc/kubernetes/manifests/etcd.yaml`,
  ],
  [/on-event\.sh/, 'cp bin/logger on-event.sh'],
];
