import { type Command, type Config, Errors, HelpBase } from '@oclif/core';
import { RaftctlError } from '../../base/errors.js';
import { writeRefusal } from '../command/errors.js';
import { commandPage } from './command-page.js';
import { aligned, type Row } from './layout.js';
import { helpTopics } from './topics.js';
import { leadingWords, unknownCommand } from './unknown-command.js';

const firstPage = `raftctl: operate a Raft cluster of its own nodes, etcd, Vault, Nomad or Consul

Look      status   top   progress   doctor   what-if   history   wait
Members   member list | change | add | replace | remove | export | apply
Nodes     node start | drain | undrain | ok-to-stop   leader transfer
Cluster   cluster bootstrap | health | restart | maintain
Backup    snapshot save | verify | drill | restore
Data      kv get | put | list | delete | watch | usage   propose
Access    certs create | check | renew   auth whoami   audit list
Set up    context add | use | list   completion

New here:          raftctl playground
Choose a cluster:  -e HOST:PORT, --context NAME, or its own tool's variables
Your product:      raftctl help etcd | kubernetes | vault | nomad | consul
All your clusters: raftctl status --all-contexts
Quorum lost:       raftctl recover -h
One command:       raftctl COMMAND -h
Every command:     raftctl help --all
For scripts:       raftctl help scripting`;

/** Groups whose commands are the steps of one procedure. Their help gives the steps instead of a list. */
const procedures: Readonly<Record<string, string>> = {
  recover: `Only if the lost nodes will never come back: this can lose acknowledged writes.
Nodes that are only cut off keep working: check from their side first.
Otherwise start enough of them for a majority.

On etcd, this prints the steps: raftctl recover plan --lost NAME,NAME
On Vault, Nomad and Consul, this does: raftctl doctor
On raftctl's own nodes, if nodes 1 and 2 have survived:
1. Stop every surviving node. On each, with its own directory and file:
     raftctl recover collect --data-dir data/1 --out n1.json
2. Copy these files to one machine, and make one plan:
     raftctl recover plan n1.json n2.json --lost 3,4,5 --out rec.json
3. Apply it on the node that the plan calls base. This writes a snapshot:
     raftctl recover apply rec.json --data-dir data/1
   Copy plan and snapshot to each other survivor, and there:
     raftctl recover apply rec.json --data-dir data/2 --snapshot base.snap
4. Start the survivors as usual, then:
     raftctl recover verify rec.json

No survivor? raftctl snapshot restore -h`,
  'snapshot:restore': `The result does not have the writes that were made after the snapshot.

On etcd, this prints the steps: raftctl snapshot restore plan FILE --kind etcd
On Vault, Nomad and Consul, use the snapshot restore of their own tool.
On raftctl's own nodes it makes a new cluster, so the original may keep running:
1. Make one plan, with a --peer for each new voter:
     raftctl snapshot restore plan prod.snap --out restore.json \\
       --peer 1=10.0.9.1:7400 --peer 2=10.0.9.2:7400 --peer 3=10.0.9.3:7400
2. Copy plan and snapshot to each node, and there, with its own id:
     raftctl snapshot restore apply restore.json --snapshot prod.snap \\
       --id 1 --data-dir new/1
3. Start the nodes on these directories, without a bootstrap. Then:
     raftctl status -e 10.0.9.1:7400

To replace a lost cluster and keep its certificates, plan with --same-cluster.
If a node has survived, you lose less with: raftctl recover -h`,
};

/**
 * The help for a command, a group of commands or a topic. Without words it is the first page.
 * @param isFull whether to show everything, instead of one screen
 * @throws RaftctlError E_USAGE if the subject is unknown
 */
export function helpText(config: Pick<Config, 'commands' | 'topics'>, words: readonly string[], isFull = false) {
  const commands = config.commands.toSorted((a, b) => (a.id < b.id ? -1 : 1));
  const id = words.join(':');
  if (id === '') return isFull ? indexPage(commands) : firstPage;
  const topic = Object.hasOwn(helpTopics, id) ? helpTopics[id] : undefined;
  if (topic !== undefined) return topic.text();
  const below = (parent: string) => commands.filter((command) => command.id.startsWith(`${parent}:`));
  // The longest name wins. The words after it are arguments.
  const command = commands.findLast((one) => `${id}:`.startsWith(`${one.id}:`));
  if (command !== undefined) return commandPage(command, below(command.id), isFull);
  const group = config.topics.find(({ name }) => name === id);
  if (group === undefined) throw unknownCommand([...words, '--help'], commands);
  const body = procedures[id] ?? aligned(below(id).map(toRow));
  return `${group.description}\n\n${body}\n\nOne command: raftctl ${words.join(' ')} COMMAND -h`;
}

function indexPage(commands: readonly Command.Loadable[]): string {
  const topics = Object.entries(helpTopics).map(([name, { summary }]): Row => [name, summary]);
  return `Commands:\n${aligned(commands.map(toRow))}\n\nTopics, for raftctl help TOPIC:\n${aligned(topics)}`;
}

function toRow({ id, summary = '' }: Command.Loadable): Row {
  return [id.replaceAll(':', ' '), summary];
}

/** oclif calls this for `-h`, `--help` and the name of a group. No command runs, so errors are printed here. */
export default class RaftctlHelp extends HelpBase {
  async showHelp(argv: string[]): Promise<void> {
    const typed = argv.filter((word) => !['-h', '--help', '--all'].includes(word));
    const words = leadingWords(typed).flatMap((word) => word.split(':'));
    try {
      process.stdout.write(`${helpText(this.config, words, argv.includes('--all'))}\n`);
    } catch (error) {
      if (!(error instanceof RaftctlError)) throw error;
      await writeRefusal(error, argv);
      throw new Errors.ExitError(error.exitCode);
    }
  }

  showCommandHelp({ id }: Command.Loadable): Promise<void> {
    return this.showHelp([id]);
  }
}
