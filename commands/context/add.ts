import { Args, Flags } from '@oclif/core';
import { RaftctlError, usageError } from '../../src/base/errors.js';
import type { WarningCode } from '../../src/base/warning-codes.js';
import { connectionFlags, fileFlag, flagType, inGroup, nameFlag } from '../../src/cli/command/flags.js';
import { ContextCommand, contextData } from '../../src/cli/context/context-command.js';
import { editConfig, setContext } from '../../src/cli/context/edit.js';
import { newContext } from '../../src/cli/context/new-context.js';
import type { ChangeResult } from '../../src/cli/results.js';
import { type FiledContext, toContext } from '../../src/clusters/choosing/contexts.js';
import { escapeControl, factsText } from '../../src/output/style.js';

const { endpoints, kind, cacert, cert, key, 'tls-server-name': serverName, insecure } = connectionFlags;

export default class ContextAdd extends ContextCommand<typeof ContextAdd> {
  static override summary = 'save a cluster and your credentials under a name';
  static override description = [
    'Saves the flags that you give, and the variables that are set: RAFTCTL_*, or those of etcd, Vault, OpenBao, Nomad or Consul. It checks the files, and does not change the current context.',
    'A context holds only the path of a secret, so VAULT_TOKEN needs --token-file. Flags override variables. With -e, the variables of a product count only if they name one of the endpoints, since they may be for another cluster.',
    '--from reads the manifest of kubeadm, or server/db/etcd/config of k3s or RKE2. Without -e, it asks that member for the others, and saves all. The file of contexts and its fields: raftctl help config-file.',
  ].join('\n\n');
  static override examples = [
    'raftctl context add test -e 10.0.0.1:7400,10.0.0.2:7400',
    'RAFTCTL_ENDPOINTS=10.0.0.3:7400 raftctl context add staging',
    'raftctl context add lab -e 10.0.0.2:7400 --protected --overwrite',
  ];
  static override args = { name: Args.string({ description: 'name of the context', required: true }) };
  static override flags = inGroup('CONTEXT', {
    endpoints,
    from: fileFlag({ description: 'settings of etcd on a control-plane host', exclusive: ['kind'] }),
    kind,
    'token-file': fileFlag({ description: 'file with your token' }),
    cacert,
    cert,
    key,
    user: flagType('NAME', parseUser)({ description: 'user of etcd, or for HTTP basic authentication' }),
    'password-file': fileFlag({ description: 'file with the password of that user' }),
    overwrite: Flags.boolean({ description: 'replace a context of this name' }),
    protected: Flags.boolean({ description: 'a member change or restart needs --reason' }),
    'cluster-id': nameFlag({ description: 'refuse any other cluster', helpValue: 'ID' }),
    'tls-server-name': serverName,
    insecure,
  });
  static override kind = 'Context';
  static override readonly writesFiles = true;

  async execute(): Promise<ChangeResult<'Context'>> {
    const { name } = this.args;
    const { file, argv, flags: typed } = this;
    if (!/^[A-Za-z0-9][\w.@-]{0,62}$/.test(name))
      throw usageError('a name has up to 63 letters, digits and the signs . _ @ -, and begins with a letter or digit');
    const warn = (code: WarningCode, message: string) => this.caution({ code, message });
    const { contexts: known } = await this.known();
    const { fields, source, ownUrls } = await newContext({ name, typed, argv, env: process.env, known, warn });
    const checked = () =>
      toContext(name, fields, file, (_, why) => {
        throw usageError(why);
      });
    if (ownUrls !== undefined) {
      const { otherMembers } = await import('../../src/cli/context/other-members.js');
      fields.endpoints = [...new Set([...(fields.endpoints ?? []), ...(await otherMembers(checked(), ownUrls, warn))])];
    }
    const context = checked();
    const { result: action, written } = await editConfig(file, async (config) => {
      const old = (await this.known()).contexts.find((one) => one.name === name);
      if (JSON.stringify(old) === JSON.stringify(context)) return 'unchanged';
      if (old !== undefined) this.#checkReplacement(old, context);
      setContext(config, name, fields);
      return old === undefined ? 'added' : 'replaced';
    });
    const { tls, auth, endpoints: urls = [], ...more } = fields;
    const facts = Object.entries({ endpoints: `${urls.join(', ')} (from ${source})`, ...more, ...tls, ...auth });
    const outcome = action === 'unchanged' ? `context ${name} is already in` : `${action} context ${name} in`;
    const lines = [
      escapeControl(`${outcome} ${file}`),
      factsText(facts.map(([field, value]) => [field, String(value)])),
      `to try it: raftctl status --context ${name}`,
      `to make it the default: raftctl context use ${name}`,
    ];
    return {
      data: { ...contextData(context), action },
      changed: action !== 'unchanged',
      written,
      text: lines.join('\n'),
      names: [`context/${name}`],
    };
  }

  #checkReplacement(old: FiledContext, context: FiledContext): void {
    if (!this.flags.overwrite) {
      throw new RaftctlError('E_CONFLICT', `context ${old.name} already exists in ${old.file}`, {
        facts: [`its endpoints: ${old.endpoints.join(', ')}`],
        hint: 'choose another name, or add --overwrite',
      });
    }
    const lost = [
      old.protected && !context.protected && 'protected',
      old.clusterId && !context.clusterId && `clusterId ${old.clusterId}`,
      old.tls.mode === 'required' && 'tls.mode required',
    ].filter(Boolean);
    if (lost.length > 0)
      this.caution({ code: 'W_GUARD_LOST', message: `the old context also had: ${lost.join(', ')}` });
  }
}

/** etcdctl takes `NAME:PASSWORD`. The error must not show it. */
function parseUser(text: string): string {
  if (text.includes(':')) throw usageError('give only the name, and the password with --password-file');
  return text;
}
