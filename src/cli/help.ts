import { CommandHelp, Errors, Help } from '@oclif/core';
import { ExitCode } from '../base/error-codes.js';
import { unknownCommand, writeRefusal } from './command/errors.js';
import { connectionFlags, outputFlags } from './command/flags.js';

/** Help of one command with what people look for first: the examples. */
class ExamplesFirst extends CommandHelp {
  protected override sections(): ReturnType<CommandHelp['sections']> {
    const sections = super.sections();
    const examples = sections.filter(({ header }) => header === 'EXAMPLES');
    return [...examples, ...sections.filter(({ header }) => header !== 'EXAMPLES')];
  }

  protected override defaultUsage(): string {
    const flags = Object.values(this.command.flags ?? {});
    const needed = flags.flatMap((flag) =>
      flag.required && flag.type === 'option' ? [`--${flag.name}=${flag.helpValue ?? 'VALUE'}`] : [],
    );
    const options = flags.length > needed.length ? ['[OPTIONS]'] : [];
    return [super.defaultUsage(), ...needed, ...options].join(' ').trim();
  }

  /** Without the summary, which stands above everything. */
  protected override description(): string | undefined {
    const { description } = this.command;
    return description === undefined ? undefined : this.wrap(this.render(description));
  }
}

/** The help of this program: of commands, of groups of commands, and of the topics that are no commands. */
export default class RaftctlHelp extends Help {
  protected override CommandHelpClass = ExamplesFirst;
  #kept: string[] | undefined;

  /** Help of a command, a group or a topic as text; of the program for no words. @throws RaftctlError E_USAGE where there is none of that name */
  async textOf(words: readonly string[]): Promise<string> {
    const id = words.join(':');
    if (words.length > 0 && !topicOf(words) && !this.config.findCommand(id) && !this.config.findTopic(id)) {
      throw unknownCommand(words.join(' '), this.config, Object.keys(helpTopics));
    }
    this.#kept = [];
    await this.#show([...words]);
    return this.#kept.join('\n').trimEnd();
  }

  /** What `--help` shows. An unknown command ends here, because no command is there to end it. */
  override async showHelp(argv: string[]): Promise<void> {
    try {
      await this.#show(argv);
    } catch (thrown) {
      if (!(thrown instanceof Errors.CLIError) || !thrown.message.endsWith('not found.')) throw thrown;
      const words = argv.filter((word) => !word.startsWith('-')).join(' ');
      const error = unknownCommand(words, this.config);
      await writeRefusal(error, argv);
      throw new Errors.ExitError(error.exitCode);
    }
  }

  override formatRoot(): string {
    const topics = Object.entries(helpTopics).map(([name, { summary }]): [string, string] => [name, summary]);
    const list = this.renderList(topics, { indentation: 2, spacer: '\n', stripAnsi: this.opts.stripAnsi ?? false });
    return `${super.formatRoot()}\n\n${this.section('HELP TOPICS', list)}`;
  }

  protected override log(...lines: string[]): void {
    if (this.#kept === undefined) super.log(...lines);
    else this.#kept.push(...lines);
  }

  async #show(argv: string[]): Promise<void> {
    const topic = topicOf(argv.filter((word) => !word.startsWith('-')));
    if (topic === undefined) await super.showHelp(argv);
    else this.log(topic.text());
  }
}

function topicOf([name, ...rest]: readonly string[]): HelpTopic | undefined {
  return name !== undefined && rest.length === 0 && Object.hasOwn(helpTopics, name) ? helpTopics[name] : undefined;
}

/** What `raftctl help TOPIC` knows beside the commands: a sentence for the list, and the text. */
export interface HelpTopic {
  readonly summary: string;
  text(): string;
}

/** The topics by name. */
export const helpTopics: Readonly<Record<string, HelpTopic>> = {
  'exit-codes': { summary: 'how commands end, for scripts', text: exitCodesText },
  options: { summary: 'the options that every command has', text: optionsText },
  environment: { summary: 'variables that are read', text: environmentText },
  output: { summary: 'forms of the result, and which of them are stable', text: () => output },
  errors: { summary: 'how an error reads', text: () => errors },
  scripting: { summary: 'what works well in scripts', text: () => scripting },
};

/** What each exit code means; a test holds it against `docs/errors.md`. */
export const exitMeanings: Readonly<Record<keyof typeof ExitCode, string>> = {
  ok: 'done, healthy, condition met, or already so',
  error: 'failed, the reason is known, nothing is pending',
  usage: 'bad flags, arguments or files; nothing was sent',
  unreachable: 'no endpoint can be used; nothing was sent',
  auth: 'not allowed',
  notOk: 'the question was answered: no',
  noQuorum: 'no leader, or too few voters',
  unknownOutcome: 'sent, and the result is not known',
  pending: 'accepted, not finished',
  refused: 'a check failed; nothing was changed',
  conflict: 'somebody else was first, or it is in use',
  notConfirmed: 'a confirmation is needed and was not given',
  partial: 'some targets are done, others not',
  differs: 'what is there differs from what is wanted',
  integrity: 'a checksum or an identity does not match',
};

function exitCodesText(): string {
  const rows = Object.entries(exitMeanings).map(
    ([name, meaning]): Row => [String(ExitCode[name as keyof typeof ExitCode]), meaning],
  );
  const signals: Row = ['130, 143', 'ended by Ctrl-C or by SIGTERM'];
  return `A command ends with the same code in every form of output.\n\n${aligned([...rows, signals])}

In a script: 0 go on; 6 and 3 wait and try again; 7 try again with the same --request-id; everything else is for a person.`;
}

function optionsText(): string {
  const rows = Object.entries({ ...outputFlags, ...connectionFlags }).map(([name, flag]): Row => {
    const short = 'char' in flag && flag.char !== undefined ? `-${flag.char}, ` : '    ';
    const value = flag.type === 'boolean' ? '' : ` ${flag.helpValue ?? flag.options?.join('|') ?? 'VALUE'}`;
    return [`${short}--${name}${value}`, flag.description ?? ''];
  });
  return `Every command understands these; those of the connection, every one that talks to a cluster.\n\n${stacked(rows)}

A duration has a unit: 500ms, 2s, 5m, 1h. An address is HOST:PORT, [IPV6]:PORT or unix:PATH; an http:// in front is left out.`;
}

function environmentText(): string {
  const ofFlags = Object.entries({ ...outputFlags, ...connectionFlags }).flatMap(([name, flag]): Row[] =>
    'env' in flag && flag.env !== undefined ? [[flag.env, `stands for --${name}`]] : [],
  );
  const others: Row[] = [
    ['RAFTCTL_CONFIG', 'the only configuration file that is read'],
    ['NO_COLOR', 'no colour, whatever its value is'],
    ['RAFTCTL_NO_COLOR', 'stands for --no-color; 0, false and no count as not given'],
    ['CI', 'a build job: no questions, as in a script'],
    ['FORCE_COLOR', 'colour although the stream is no terminal; 0 for none'],
    ['http_proxy, no_proxy', 'not used: commands and nodes connect directly'],
  ];
  return `${aligned([...ofFlags, ...others])}\n\n${precedence}`;
}

const precedence = `An empty variable counts as none. raftctl wait has a --timeout of its own.

What is typed goes before what is exported, and what is exported goes before
the configuration file. The first of these lines says which cluster is meant:

  --context, --endpoints                what is typed
  RAFTCTL_CONTEXT, RAFTCTL_ENDPOINTS    what is exported
  currentContext                        of the configuration file

Endpoints alone mean no context. Endpoints beside a context must be among its
own endpoints: its credentials are for no other address.

Credentials are --cacert, --tls-server-name, and either --cert with --key or
--token-file. They are looked for in this order:

  1. flags
  2. the context, if --context names it
  3. variables, unless another cluster is exported beside them
  4. the context, if it was not typed

With -v a command says which endpoints it uses, and which variables it leaves
out. The configuration file is ~/.config/raftctl/config.yaml, then
/etc/raftctl/config.yaml. In a folder of a project, .raftctl.yaml may have a
currentContext, which chooses one of the contexts there:

  currentContext: prod
  contexts:
    prod:
      endpoints: [10.0.0.1:7400, 10.0.0.2:7400]
      clusterId: 4a5ca9bb8a5fd9bb8f8a6bf9b8d25a02   # refuse any other cluster
      tls: { mode: required, ca: ca.pem, cert: ops.pem, key: ops-key.pem }
      auth: { tokenFile: ops.token }                # instead of cert and key
      protected: true              # a change of the members needs a --reason`;

const output = `The result goes to stdout; progress, questions, warnings and errors go to stderr.

  -o table    for people; may change between versions
  -o wide     the same with more columns
  -o json     one document, on success and on failure; --json for short
  -o yaml     the same document as YAML
  -o ndjson   the same in one line; member changes write one for each step, watch one for each event
  -o name     names alone, as member/3
  -q          ids alone, and no hints

A document has apiVersion, kind, ok, exitCode, observedAt, source, cluster, data, warnings and errors. Within raftctl/v1 fields are only
added. What is not known is null, times are UTC, durations are numbers of milliseconds. A stored JSON value stands in it as it was stored,
to the last digit.`;

const errors = `An error is one sentence, the facts behind it, what was changed, a hint where there is one, and the code:

  error: no leader — 1 of 2 voters is reachable, 2 are needed
    n1  127.0.0.1:7401  connection refused
    n3  127.0.0.1:7403  up, this node
    nothing was changed
  hint: start the voters that are missing
  code: E_NO_QUORUM (exit 6)

In documents the same stands in errors[]: code, message, facts, changed (no, yes or unknown), retryable, leaderHint and hint. Codes are
stable, sentences are not. With -v the stack of what went wrong inside is added.`;

const scripting = `The exit code says why a command failed (raftctl help exit-codes). Let the
script end there with "|| exit": "set -e" ignores failures in pipes and
conditions.

  raftctl wait leader --timeout 30s || exit
  leader=$(raftctl leader show -q) || exit
  members=$(raftctl member list --json) || exit
  printf '%s\\n' "$members" | jq -r '.data.members[].id'
  raftctl cluster health --require-tolerance 1 -q || exit
  raftctl watch --types leader,config --exec ./on-event.sh

A command that asks on a terminal does not ask in a script, which is where
stdin or stdout is not a terminal. It changes nothing, ends with exit 11 and
names the flag to add. A change of the members asks if a check warns:

  raftctl member change --voters 1,3 --learners 4,5 --yes || exit

A rolling restart, the leader last. It stops at the first failure, and before
the next node if one that was restarted is gone again:

  ids=$(raftctl member list --sort-by leader-last -q) || exit
  for id in $ids; do
    raftctl cluster health -q &&
      raftctl node ok-to-stop "$id" &&
      raftctl node drain "$id" &&
      ssh "n$id" systemctl restart raftnode &&
      raftctl wait "node=$id:caught-up" healthy --timeout 5m &&
      raftctl node undrain "$id" || exit
  done

With five voters or more, ok-to-stop --require-tolerance 1 demands that another
one may fail meanwhile.

A --request-id stands for one command and what it says. The same command with
it again is not applied twice; another command is a change of its own. So a
write whose result is not known (exit 7) can be sent again:

  put() { raftctl kv put greeting '"hello"' --request-id "$job"; }
  put || { code=$?; [ "$code" -eq 7 ] && put; } || exit "$code"

Use the forms for programs (raftctl help output), never the text for people.`;

type Row = readonly [name: string, meaning: string];

/** Name and meaning beside each other. */
function aligned(rows: readonly Row[]): string {
  const width = Math.max(...rows.map(([name]) => name.length));
  return rows.map(([name, meaning]) => `  ${name.padEnd(width)}  ${meaning}`).join('\n');
}

/** The meaning below the name. */
function stacked(rows: readonly Row[]): string {
  return rows.map(([name, meaning]) => `  ${name}\n          ${meaning}`).join('\n');
}
