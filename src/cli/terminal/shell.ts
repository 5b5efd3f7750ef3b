import { readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Config, type Interfaces } from '@oclif/core';

/** What a shell reads when it starts, of what the generator writes. */
const scripts = {
  bash: 'functions/bash/raftctl.bash',
  zsh: 'zsh_setup',
  powershell: 'functions/powershell/raftctl.ps1',
} as const;

type Shell = keyof typeof scripts;

export const shells = Object.keys(scripts) as Shell[];

/** The package that knows the shells. It is loaded here alone. */
const generator = '@oclif/plugin-autocomplete';

/** The line that loads the completion functions of this program into a shell. */
export function loadingLine(shell: Shell, config: Interfaces.Config): string {
  const file = join(config.cacheDir, 'autocomplete', scripts[shell]);
  return shell === 'powershell' ? `. '${file.replaceAll("'", "''")}'` : `source ${shellWord(file)}`;
}

/** Writes the functions to the cache directory, unless those of these very commands are there: a new terminal should not wait for them. */
export async function writeFunctions({ root, pjson, version, cacheDir }: Interfaces.Config): Promise<void> {
  const { mtimeMs, size } = await stat(join(root, 'oclif.manifest.json'));
  const commands = `${version} ${mtimeMs} ${size}`;
  const writtenFor = join(cacheDir, 'autocomplete/functions/written-for');
  if ((await readFile(writtenFor, 'utf8').catch(() => '')) === commands) return;
  const config = await Config.load({ root, pjson, pluginAdditions: { core: [generator] } });
  // What it brings is not offered to anybody.
  for (const command of config.plugins.get(generator)?.commands ?? []) command.hidden = true;
  await config.runCommand('autocomplete:create');
  await writeFile(writtenFor, commands);
}

/** A text as a POSIX shell takes it for one word. */
export function shellWord(text: string): string {
  return /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}
