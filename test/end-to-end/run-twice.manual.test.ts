import { expect, test } from 'vitest';
import { afterThisTest } from '../clean-up.js';
import type { CommandRun } from '../cli/run-command.js';
import { describeWith } from '../clusters/describe-with.js';
import { startEtcd } from '../clusters/etcd/cluster.js';
import { ExampleShell, endless } from '../help/example-shell.js';
import { situationOf } from '../help/situations.js';
import { etcdPlaybook, playbooks, type Row } from './playbooks.js';

/** The exit codes for something that is not found, invalid, not as expected, refused, or in conflict. */
const refusals = [1, 2, 5, 9, 10];
const timeoutMs = 300_000;

type Run = (script: string) => Promise<Pick<CommandRun, 'stdout' | 'stderr'> & { exitCode: number | null }>;

/** Runs a row twice, and compares the states. @param runFirst for a first run that needs help to end */
async function runTwice(run: Run, stateScript: string, [line, second, before]: Row, runFirst = run): Promise<void> {
  const expectExit = async (script: string, wanted = [0], runner = run) => {
    const { exitCode, stdout, stderr } = await runner(script);
    expect(wanted, `${script}\n${stdout}${stderr}`).toContain(exitCode);
    expect(stderr, script).not.toContain('E_INTERNAL');
    return stdout;
  };
  const stateAfter = async (...args: Parameters<typeof expectExit>) => {
    await expectExit(...args);
    return expectExit(stateScript);
  };
  const script = `raftctl ${line}`;
  const start = await stateAfter(before ?? ':');
  /** Runs the row, and compares `changed` in its document. Some rows are no plain command with one document. */
  const stateAfterRow = async (changed: boolean, wanted = [0], runner = run) => {
    const hasDocument = second !== 'no-trace' && !/[|>]|^(node start|playground|bench)/.test(line);
    const stdout = await expectExit(hasDocument ? `${script} --json` : script, wanted, runner);
    if (hasDocument && !line.endsWith('--overwrite')) expect(JSON.parse(stdout).changed ?? false, script).toBe(changed);
    return expectExit(stateScript);
  };
  const once = await stateAfterRow(true, [0], runFirst);
  if (second === 'no-trace') expect(once, script).toBe(start);
  else expect(once, `the state must show the effect of ${script}`).not.toBe(start);

  const twice = await stateAfterRow(second === 'again', second === 'refuses' ? refusals : [0]);
  if (second !== 'again') return expect(twice, script).toBe(once);
  expect(twice, script).not.toBe(once);
  const withId = await stateAfter(`${script} --request-id job-42`);
  expect(withId, script).not.toBe(twice);
  expect(await stateAfter(`${script} --request-id job-42`), `${script} with one request id`).toBe(withId);
}

test.for(playbooks)('each command is safe to run twice: $name', { timeout: timeoutMs }, async (playbook) => {
  const { rows, state, example = `raftctl ${rows[0]?.[0]}` } = playbook;
  const shell = await ExampleShell.open();
  afterThisTest(() => shell.close());
  await situationOf(example)(shell);
  const run: Run = (script) => shell.start(script).ended;
  /** An endless command has done its work once the state shows it. */
  const leaveRunning: Run = async (script) => {
    const start = await shell.run(state);
    const { stop } = shell.start(script);
    afterThisTest(async () => void (await stop()));
    await expect.poll(() => shell.run(state)).not.toBe(start);
    return { exitCode: 0, stdout: '', stderr: '' };
  };
  for (const row of rows) await runTwice(run, state, row, endless.test(`raftctl ${row[0]}`) ? leaveRunning : run);
});

describeWith('etcd', 'on etcd', () => {
  test('each command is safe to run twice', { timeout: timeoutMs }, async () => {
    const etcd = await startEtcd();
    const run: Run = (script) => etcd.shell(script);
    const leader = 'etcdctl endpoint status | grep ", true, false" | cut -d, -f2';
    await runTwice(run, leader, ['leader transfer infra2 --yes', 'same', 'raftctl leader transfer infra1 --yes']);

    for (const [words, ...rest] of etcdPlaybook.rows) {
      const name = /INFRA\d/.exec(words)?.[0].toLowerCase();
      const line = name ? words.replace(name.toUpperCase(), (await etcd.reserve(name)).peerUrl) : words;
      const joins = name !== undefined && words.includes(`${name}=`);
      const withStart: Run = async (script) => (await Promise.all([run(script), joins && etcd.join(name)]))[0];
      await runTwice(run, etcdPlaybook.state, [line, ...rest], withStart);
    }
  });
});
