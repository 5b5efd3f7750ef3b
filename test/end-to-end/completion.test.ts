import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { temporaryFolder } from './binary.js';
import { runShell } from './shell.js';

const folder = temporaryFolder();
afterAll(() => folder.remove());
const home = join(folder.path, "O'Brien's home");
mkdirSync(home);

/** Returns the completions that a new bash offers after these words. */
async function offered(...words: readonly string[]): Promise<string[]> {
  const script = `
    eval "$(raftctl completion bash)"
    COMP_WORDS=(raftctl ${words.join(' ')}); COMP_CWORD=$(( \${#COMP_WORDS[@]} - 1 )); cur=\${COMP_WORDS[-1]}
    _raftctl_autocomplete
    echo "\${COMPREPLY[@]}"`;
  const { stdout, stderr, exitCode } = await runShell(script, home);
  expect({ exitCode, stderr }).toEqual({ exitCode: 0, stderr: '' });
  return stdout.trim().split(' ');
}

test('a shell completes groups, commands and flags, even after the completion cache is deleted', async () => {
  const groups = await offered('""');
  expect(groups).toEqual(expect.arrayContaining(['status', 'member', 'kv']));
  expect(groups).not.toContain('autocomplete');
  expect(await offered('member', '""')).toEqual(expect.arrayContaining(['change', 'list']));
  rmSync(join(home, '.cache/raftctl/autocomplete/functions'), { recursive: true });
  expect(await offered('status', '--wa')).toEqual(['--watch']);
});

test('bash still completes file names', async () => {
  const { stdout } = await runShell('eval "$(raftctl completion bash)"; complete -p raftctl', home);
  expect(stdout).toContain('-o default');
});
