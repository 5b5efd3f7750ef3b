import type { Command } from '@oclif/core';
import type { Context } from '../../clusters/access/choice.js';
import { clusterVariables } from '../../clusters/access/variables.js';
import { configFiles, type KnownContexts, listContexts } from '../../clusters/choosing/contexts.js';
import { currentFolder, exportedNames, overridingVariable } from '../../clusters/choosing/resolve.js';
import { BaseCommand } from '../command/base-command.js';

/** Base class of the commands that show and change the configuration file. */
export abstract class ContextCommand<C extends typeof Command> extends BaseCommand<C> {
  protected get files() {
    return configFiles(process.env, currentFolder());
  }

  /** The file that is changed: the user's, or that of RAFTCTL_CONFIG. */
  protected get file(): string {
    return this.files.own[0]!;
  }

  /** The contexts, whatever the working directory chooses. */
  protected known(): Promise<KnownContexts> {
    return listContexts({ own: this.files.own });
  }

  /** Warns if commands in this shell and folder would not use this context, or not its credentials. */
  protected async warnOfOverride(name: string): Promise<void> {
    const { env } = process;
    const warn = (message: string) => this.caution({ code: 'W_OVERRIDDEN', message });
    const variable = overridingVariable(name, env);
    const { current } = await listContexts({ ...this.files, own: [] });
    const credentials = exportedNames(env);
    if (variable !== undefined) warn(`${variable} overrides context ${name}; to use the context: unset ${variable}`);
    if (current !== undefined && current !== name && env[clusterVariables.context] !== name)
      warn(`${this.files.folder} overrides context ${name} in this folder: it chooses ${current}`);
    if (variable === undefined && current === undefined && credentials.length > 0)
      warn(`variables override the credentials of context ${name}; to use its own: unset ${credentials.join(' ')}`);
  }
}

/** A context in a document. */
export function contextData(context: Context & { readonly file: string }) {
  const { name, kind = null, endpoints, region = null, clusterId = null, tls, file } = context;
  const { tokenFile = null, user = null, passwordFile = null } = context;
  const {
    mode = null,
    ca = null,
    caFolder = null,
    cert = null,
    key = null,
    serverName = null,
    skipVerify = false,
  } = tls;
  return {
    name,
    kind,
    endpoints,
    region,
    clusterId,
    tls: { mode, ca, caFolder, cert, key, serverName, skipVerify },
    auth: { tokenFile, user, passwordFile },
    protected: context.protected,
    file,
  };
}
