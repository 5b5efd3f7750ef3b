import { afterEach, describe, expect, test, vi } from 'vitest';
import KvGet from '../../commands/kv/get.js';
import Watch from '../../commands/watch.js';
import { commandNotFound as hook } from '../../src/cli/program.js';
import { documentOf, runCommand } from './run-command.js';

/** Calls the hook as oclif does, and captures its output. */
async function ask(id: string, argv: readonly string[]): Promise<{ stdout: string; stderr: string; exitCode: number }> {
  const written = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'] as const) {
    vi.spyOn(process[name], 'write').mockImplementation((chunk) => {
      written[name] += chunk;
      return true;
    });
  }
  let exitCode = 0;
  const context = {
    exit: (code = 0) => {
      exitCode = code;
    },
  };
  const commands = ['status', 'member:list', 'member:change'].map((name) => ({ id: name, args: {}, flags: {} }));
  await hook.call(context as never, { id, argv, config: { commands } } as never);
  return { ...written, exitCode };
}

afterEach(() => vi.restoreAllMocks());

describe('a command that does not exist', () => {
  test('is a usage error, with a suggestion', async () => {
    const { stdout, stderr, exitCode } = await ask('member:lst', []);
    expect([stdout, exitCode]).toEqual(['', 2]);
    expect(stderr).toBe(
      'error: there is no command "member lst"\nhint: did you mean: raftctl member list\ncode: E_USAGE (exit 2)\n',
    );
  });

  test.each(['defrag', 'compaction'])('%s leads to the command for etcd', async (word) => {
    expect((await ask(word, [])).stderr).toContain('for etcd: raftctl cluster maintain --help');
    vi.stubEnv('ETCDCTL_ENDPOINTS', 'a:2379');
    const { stderr } = await ask(word, []).finally(() => vi.unstubAllEnvs());
    expect(stderr).toContain('hint: did you mean: raftctl cluster maintain --help\n');
  });

  test("etcdctl's alarm list leads to status", async () => {
    expect((await ask('alarm:list', [])).stderr).toContain('hint: did you mean: raftctl status\n');
  });

  test('has its document in JSON mode', async () => {
    const run = await ask('frobnicate', ['--json']);
    expect(documentOf(run)).toMatchObject({ ok: false, exitCode: 2, errors: [{ code: 'E_USAGE' }] });
  });

  test('gets another message than an option before the command', async () => {
    expect((await ask('--voters', ['1'])).stderr).toContain('expected a command, not --voters');
  });
});

test("etcdctl's ways to read and watch keys lead to our commands", async () => {
  expect((await runCommand(KvGet, 'kv:get', ['ships/', '--prefix'])).stderr).toContain('raftctl kv list --help');
  expect((await runCommand(Watch, 'watch', ['ships/1'])).stderr).toContain('raftctl kv watch --help');
});
