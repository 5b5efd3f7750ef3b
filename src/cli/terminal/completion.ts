import { readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Interfaces } from '@oclif/core';
import { Config } from '@oclif/core/config';
import { shellWord } from '../../base/shell-word.js';

/** The generated script that each shell loads. */
const scripts = {
  bash: 'functions/bash/raftctl.bash',
  zsh: 'zsh_setup',
  powershell: 'functions/powershell/raftctl.ps1',
} as const;

type Shell = keyof typeof scripts;

export const shells = Object.keys(scripts) as Shell[];

const generator = '@oclif/plugin-autocomplete';

/** The line that loads the completion functions of this program into a shell. */
export function loadingLine(shell: Shell, config: Interfaces.Config): string {
  const file = join(config.cacheDir, 'autocomplete', scripts[shell]);
  if (shell === 'powershell') return `. '${file.replaceAll("'", "''")}'`;
  // With the generated function alone, bash no longer completes file names.
  return `source ${shellWord(file)}${shell === 'bash' ? '; complete -o default -F _raftctl_autocomplete raftctl' : ''}`;
}

/** Writes the completion functions to the cache, unless they are up to date. This runs for every new terminal. */
export async function writeFunctions({ root, pjson, version, cacheDir }: Interfaces.Config): Promise<void> {
  const { mtimeMs, size } = await stat(join(root, 'oclif.manifest.json'));
  const commands = `${version} ${mtimeMs} ${size}`;
  const writtenFor = join(cacheDir, 'autocomplete/functions/written-for');
  if ((await readFile(writtenFor, 'utf8').catch(() => '')) === commands) return;
  const config = await Config.load({ root, pjson, pluginAdditions: { core: [generator] } });
  // Do not complete the generator's own commands.
  for (const command of config.plugins.get(generator)?.commands ?? []) command.hidden = true;
  await config.runCommand('autocomplete:create');
  await writeFile(writtenFor, commands);
}
