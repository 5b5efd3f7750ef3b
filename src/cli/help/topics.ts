import { ExitCode } from '../../base/error-codes.js';
import { productPages } from '../../clusters/help-pages.js';
import { connectionFlags, outputFlags } from '../command/flags.js';
import { aligned, flagName, type Row } from './layout.js';

/** The pages of `raftctl help TOPIC`. */
export const helpTopics: Readonly<Record<string, { readonly summary: string; text(): string }>> = {
  'exit-codes': { summary: 'what each exit code means', text: exitCodesText },
  options: { summary: 'options of every command', text: optionsText },
  contexts: { summary: 'save clusters by name, and see all of them at once', text: () => contexts },
  'config-file': { summary: 'the file of contexts, and its fields', text: () => configFile },
  environment: { summary: 'environment variables, and which setting wins', text: environmentText },
  products: { summary: 'the variables of etcd, Vault, Nomad and Consul', text: () => products },
  ...Object.fromEntries(
    Object.entries(productPages).map(([name, { summary, page }]) => [name, { summary, text: () => page }]),
  ),
  output: { summary: 'output formats, and which of them are stable', text: () => output },
  errors: { summary: 'how to read an error', text: () => errors },
  scripting: { summary: 'recipes for scripts', text: () => scripting },
};

/** A test compares these with `docs/errors.md`. */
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
  conflict: 'a concurrent change came first, or it is in use',
  notConfirmed: 'a confirmation is needed and was not given',
  partial: 'only a part is done; the message says which',
  differs: 'what is there differs from what is wanted',
  integrity: 'a checksum or an identity does not match',
};

function exitCodesText(): string {
  const rows = Object.entries(exitMeanings).map(
    ([name, meaning]): Row => [String(ExitCode[name as keyof typeof ExitCode]), meaning],
  );
  const signals: Row = ['130, 143', 'ended by Ctrl-C or by SIGTERM'];
  return `The exit code is the same in every output format.\n\n${aligned([...rows, signals])}

In a script: after 3 or 6, wait and retry. After 7, retry with the same
--request-id. Other failures need a person.`;
}

function optionsText(): string {
  const rows = (flags: typeof outputFlags | typeof connectionFlags) =>
    Object.entries(flags).map(([name, flag]): Row => {
      const timeout = typeof flag.default === 'number' ? ` [default: ${flag.default / 1000}s]` : '';
      return [flagName({ ...flag, name }), `${flag.description}${timeout}`];
    });
  return `Commands that talk to a cluster (a node ID may also be its name):\n${aligned(rows(connectionFlags))}
Every command (all options here may also come before the command):\n${aligned(rows(outputFlags))}
Durations: 500ms, 2s, 5m, 1h, 7d. Addresses: HOST:PORT, [IPV6]:PORT, unix:PATH.`;
}

function environmentText(): string {
  const ofFlags = Object.entries({ ...outputFlags, ...connectionFlags }).flatMap(([name, flag]): Row[] =>
    'env' in flag && flag.env !== undefined ? [[flag.env, `sets --${name}`]] : [],
  );
  const others: Row[] = [
    ['RAFTCTL_CONFIG', 'the only configuration file that is read'],
    ['RAFTCTL_IDENTITY', 'sets --identity, for encrypted snapshots'],
    ['RAFTCTL_HOST_ROOT', "where the host's files are, as in a debug pod"],
    ['RAFTCTL_NODE_*', 'set the flags of node start: RAFTCTL_NODE_DATA_DIR'],
    ['NO_COLOR', 'no colour, whatever its value is'],
    ['RAFTCTL_NO_COLOR', 'sets --no-color, unless it is 0, false or no'],
    ['CI', 'never prompt, as in a script'],
    ['FORCE_COLOR', 'use colour even without a terminal; 0 for none'],
    ['http_proxy, no_proxy', 'not used: commands and nodes connect directly'],
  ];
  return `${aligned([...ofFlags, ...others])}\n\n${precedence}`;
}

const precedence = `An empty variable counts as unset. raftctl wait has its own --timeout.

Flags override variables, and variables override the configuration file.
The first of these that is set chooses the cluster:

  1. --context, --endpoints, or --kind alone for that product's variables
  2. RAFTCTL_CONTEXT, RAFTCTL_ENDPOINTS
  3. ETCDCTL_DISCOVERY_SRV, ETCDCTL_ENDPOINTS
  4. currentContext in the configuration file
  5. credentials in ETCDCTL_*, for 127.0.0.1:2379
  6. VAULT_*, BAO_*, NOMAD_* or CONSUL_*; for several, choose with --kind
  7. the etcd of kubeadm, k3s or RKE2 on this host, but not to change it

A command asks the endpoints which product they are, unless --kind, the context
or line 6 says it. An endpoint with https:// is always dialled with TLS.

If you give only endpoints, no context is used. If you give both, the endpoints
must belong to the context: its credentials go to no other address.

Credentials are --cacert, --tls-server-name, and either --cert with --key or
--token-file. They are looked up in this order:

  1. flags
  2. the context, if --context names it
  3. variables, unless they also name another cluster, or .raftctl.yaml chose it
  4. the context, if a variable or the configuration file names it

The token of RAFTCTL_TOKEN_FILE goes only to raftctl's own nodes. A token of
line 6 goes only to its own product, and only if one of these holds:

  - Its address, such as NOMAD_ADDR, is the endpoint, or is not set. Then
    ~/.vault-token goes only to the default address.
  - The server at that address and the endpoints show the same cluster, before
    they get the token. If that server is down, the endpoints must include it,
    and be on the hosts of all voters. Only Nomad and Consul can show that.

It is never sent in plain text if its address has https://, nor to a context.
A warning tells you if it is withheld.

With -v, a command prints the endpoints it uses and the variables it ignores.
The variables of other products: raftctl help products
Saved clusters: raftctl help contexts`;

const products = `Commands read the variables of each product's own tool. Which cluster is
chosen, and which one gets a token: raftctl help environment
To save the variables under a name: raftctl context add NAME

etcd: the connection settings in ETCDCTL_* work as in etcdctl, and only flags
override them. The password applies only to the endpoints that they name
(default: 127.0.0.1:2379). ETCDCTL_CACERT, _CERT and _KEY also apply to
-e https://…. For raftctl's own nodes, the password is used as the token.

                   VAULT_ or BAO_     NOMAD_           CONSUL_
  address          ADDR, AGENT_ADDR   ADDR             HTTP_ADDR, HTTP_SSL
  default port     8200, with TLS     4646             8500
  token            TOKEN              TOKEN            HTTP_TOKEN(_FILE)
  name:password                       HTTP_AUTH        HTTP_AUTH
  skip the check   SKIP_VERIFY        SKIP_VERIFY      HTTP_SSL_VERIFY=false
  other            CLIENT_TIMEOUT     REGION
                   CACERT_BYTES

All have CACERT, CAPATH, CLIENT_CERT, CLIENT_KEY and TLS_SERVER_NAME. Flags and
contexts override each setting. With only a token or a certificate, the address
is the default port on 127.0.0.1. An address may be unix://PATH.

Without a token, Vault and OpenBao use ~/.vault-token. A token_helper is not
run. BAO_* falls back to VAULT_*, unless their addresses differ. Settings for
proxies, SRV records, headers and redirects are refused. Those for retries,
rates, MFA and wrapping get a warning. A name and password go only to the
address in the variable. Namespaces and partitions do not apply to Raft.

An endpoint without a scheme uses the one that answers. Beyond this machine, a
token goes in plain text only if you write http://. That of --token-file needs
--insecure, unless --kind, the context or a variable names the product.`;

const contexts = `A context is a name for a cluster and the paths of your credentials.

  raftctl context add prod -e 10.0.0.1:7400
  raftctl context add lab        # takes over RAFTCTL_*, ETCDCTL_*, VAULT_*, …
  raftctl context use prod       # the default of all commands
  raftctl status --context lab   # for one command; for a shell: RAFTCTL_CONTEXT
  raftctl context list
  raftctl context remove lab

To see all your clusters at once, one line for each:

  raftctl status --all-contexts
  raftctl doctor --all-contexts

Each cluster then gets only the credentials of its own context, and none from
variables. The exit code is the first of these that any cluster has: 6 (no
quorum), 5 (critical finding), 3 (unreachable), 4 (not allowed), 2 (a file of
its context cannot be used), any other failure, 0.

The file and its fields: raftctl help config-file
Which setting wins: raftctl help environment`;

const configFile = `Contexts are in ~/.config/raftctl/config.yaml, which the context commands edit,
and for all users in /etc/raftctl/config.yaml. Yours hide those of the same name
there. RAFTCTL_CONFIG names one file instead of both, also for edits.

  currentContext: prod
  contexts:
    prod:
      endpoints: [10.0.0.1:7400, 10.0.0.2:7400]
      clusterId: 4a5ca9bb8a5fd9bb8f8a6bf9b8d25a02   # refuse any other cluster
      tls: { mode: required, ca: ca.pem, cert: ops.pem, key: ops-key.pem }
      auth: { tokenFile: ops.token }                # instead of cert and key
      protected: true              # a member change or restart needs --reason
    lab: { endpoints: [127.0.0.1:7401] }
    jobs: { endpoints: [https://n1:4646, https://n2:4646], kind: nomad }

Only endpoints is required. Paths are relative to the file. tls.mode is auto,
required or off; tls.serverName sets the name to expect in node certificates.
kind is raftctl, etcd, vault, openbao, nomad or consul. Without it, commands
detect the kind. These fields need it: auth.user and auth.passwordFile (etcd,
Nomad, Consul), region (Nomad), tls.caFolder (Vault, OpenBao, Nomad, Consul),
and tls.skipVerify (those four, and etcd). With kind: etcd, the token is a JWT,
and distribution (kubeadm, k3s or rke2) and dataDir choose the steps of plans.
A .raftctl.yaml in the working directory may set currentContext, and no more.`;

const output = `The result goes to stdout. Progress, prompts, warnings and errors go to stderr.

  -o table    for people; may change between versions
  -o wide     the same with more columns
  -o json     one document, on success and on failure; --json for short
  -o yaml     the same document as YAML
  -o ndjson   the same in one line; one line for each step of a change, or event
  -o name     only names, such as member/3
  -q          only the value or the ids; checks answer with their exit code

A document has apiVersion, kind, ok, exitCode, observedAt, source, cluster,
data, warnings and errors. If the command can change something, changed says
whether it has, or may have. Within raftctl/v1 fields are only added. Unknown
values are null, times are UTC, durations are milliseconds.

A stored key or value is its exact text, or base64 if it is not UTF-8.
keyEncoding and valueEncoding say which. To read a value that holds JSON:

  raftctl kv get ships/1 --json | jq '.data.value | fromjson'`;

const errors = `An error has a message, facts, what was changed, an optional hint, and a code:

  error: no leader — 1 of 2 voters is reachable, 2 are needed
    n1  127.0.0.1:7401  connection refused
    n3  127.0.0.1:7403  up, this node
    nothing was changed
  hint: start the voters that are missing
  code: E_NO_QUORUM (exit 6)

Documents have the same in errors[]: code, message, facts, changed (no, yes or
unknown), retryable, leaderHint and hint.
Codes are stable, messages are not. -v adds the stack trace.`;

const scripting = `The exit code says why a command failed (raftctl help exit-codes). Stop the
script with "|| exit": "set -e" ignores failures in pipes and conditions.

  raftctl wait leader --timeout 30s || exit
  leader=$(raftctl leader show -q) || exit
  members=$(raftctl member list --json) || exit
  printf '%s\\n' "$members" | jq -r '.data.members[].id'
  raftctl cluster health --require-tolerance 1 -q || exit
  raftctl watch --type leader,config --exec ./on-event.sh

A file argument may be - for stdin, unless the command reads it several times.
In listings, keys and values show a newline as \\n, other control characters
as \\u{1b}, bytes that are not text as \\xff, and a backslash as \\\\.

Commands never prompt if stdin or stdout is not a terminal. They change nothing,
exit with 11 and name the flag to add. A membership change needs confirmation
if a check warns:

  raftctl member change --voters 1,3 --learners 4,5 --yes || exit

A rolling restart, the leader last. At the first failure it exits with 12, and
prints the command that continues:

  raftctl cluster restart --exec 'ssh {name} systemctl restart raftnode' --yes

With five or more voters, add --require-tolerance 1. The cluster then survives
one more failure during the restart.

The same command with the same --request-id is not applied twice. A different
command counts as a new change. So you can retry a write whose result is
unknown (exit 7):

  job="job-$(date +%s)-$$"
  put() { raftctl kv put greeting hello --request-id "$job"; }
  put || { code=$?; [ "$code" -eq 7 ] && put; } || exit "$code"

--timeout limits one request with its retries. A command that sends several,
such as doctor, can take longer.

Parse JSON or YAML (raftctl help output), never the tables.`;
