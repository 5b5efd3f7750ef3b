import { Readable } from 'node:stream';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import MemberChange from '../../commands/member/change.js';
import { RaftctlError } from '../../src/base/errors.js';
import { type ChangeMembersRequest, ChangePhase, CheckStatus } from '../../src/gen/raftctl/v1/member.js';
import { canAsk, confirmName } from '../../src/output/confirm.js';
import { type FakeNode, startTrio } from '../client/fake-node.js';
import { event, plan, storyOf, telling } from './change-fixture.js';
import { runCommand } from './run-command.js';

const streams = ['stdin', 'stdout', 'stderr'] as const;
const { stdin: ownStdin, stdout, stderr } = process;
const wereTerminals = [stdout.isTTY, stderr.isTTY];

function setStdin(value: Readable): void {
  Object.defineProperty(process, 'stdin', { value, configurable: true });
}

/** Makes these streams look like terminals, and feeds the answer to stdin. */
function sitAt(terminals: readonly (typeof streams)[number][], typed = ''): void {
  setStdin(Readable.from([typed]));
  for (const name of streams) Object.assign(process[name], { isTTY: terminals.includes(name) });
}

beforeEach(() => {
  vi.stubEnv('CI', undefined);
});
afterEach(() => {
  setStdin(ownStdin);
  Object.assign(stdout, { isTTY: wereTerminals[0] });
  Object.assign(stderr, { isTTY: wereTerminals[1] });
  vi.unstubAllEnvs();
});

describe('a question', () => {
  test.each([
    [streams, undefined, true],
    [['stdin', 'stderr'], undefined, false],
    [['stdout', 'stderr'], undefined, false],
    [['stdin', 'stdout'], undefined, false],
    [streams, 'true', false],
  ] as const)('is asked only if all streams are a terminal: %j, CI=%s', (terminals, ci, asks) => {
    vi.stubEnv('CI', ci);
    sitAt(terminals);
    expect(canAsk()).toBe(asks);
  });

  test('for a name is answered by --confirm in a script', async () => {
    sitAt(['stdin']);
    await expect(confirmName('prod', 'go on', undefined)).rejects.toMatchObject({ hint: 'add --confirm prod' });
    await expect(confirmName('prod', 'go on', 'test')).rejects.toMatchObject({ code: 'E_NOT_CONFIRMED' });
    await confirmName('prod', 'go on', 'prod');
  });
});

describe('a membership change with a warning', () => {
  let nodes: FakeNode[];
  beforeEach(async () => {
    nodes = await startTrio();
    for (const node of nodes) {
      node.onStream('changeMembers', ({ dryRun, refuseWarnings }: ChangeMembersRequest) => {
        const planned = event(ChangePhase.PLANNED, 'planned', { plan });
        if (dryRun) return telling(planned);
        return refuseWarnings
          ? telling(planned, new RaftctlError('E_NOT_CONFIRMED', 'a check warns'))
          : telling(...storyOf());
      });
    }
  });
  afterEach(() => {
    for (const node of nodes) node.stop();
  });
  const change = (...flags: string[]) =>
    runCommand(MemberChange, 'member:change', ['--voters', '1,3,4', '-e', nodes[0]?.address ?? '', ...flags]);

  test.each([[[]], [['-q']], [['--json']]])('is refused in a script, also with %j', async (flags) => {
    sitAt(['stdin', 'stderr']);
    expect((await change(...flags)).exitCode).toBe(11);
    expect((await change(...flags, '--yes')).exitCode).toBe(0);
  });

  test('does not prompt if another check refuses it anyway', async () => {
    const failed = { id: 'no-change-in-flight', status: CheckStatus.FAIL, message: 'change C1 is running' };
    const planned = event(ChangePhase.PLANNED, 'planned', { plan: { ...plan, checks: [...plan.checks, failed] } });
    nodes[0]?.onStream('changeMembers', ({ dryRun }: ChangeMembersRequest) =>
      telling(dryRun ? planned : new RaftctlError('E_CHANGE_RUNNING', failed.message)),
    );
    sitAt(streams, 'n\n');
    expect(await change()).toMatchObject({ exitCode: 10, stderr: expect.not.stringContaining('[y/N]') });
  });

  test('suggests a better target on the cluster that was named', async () => {
    const instead = '--voters 1,3,4,5 --learners none';
    nodes[0]?.onStream('changeMembers', () =>
      telling(event(ChangePhase.PLANNED, 'planned', { plan: { ...plan, instead } })),
    );
    sitAt(streams, 'n\n');
    expect((await change()).stderr).toContain(`raftctl member change ${instead} -e ${nodes[0]?.address}\n`);
  });

  test('adds the typed endpoint to the commands in its progress', async () => {
    const ready = event(ChangePhase.READY, 'waiting: raftctl member promote 4');
    nodes[0]?.onStream('changeMembers', () => telling(event(ChangePhase.PLANNED, 'planned', { plan }), ready));
    sitAt([]);
    const { stderr } = await change('--yes', '--promote-when', 'manual');
    expect(stderr).toContain(`waiting: raftctl member promote 4 -e ${nodes[0]?.address}\n`);
  });

  test('shows the plan and prompts on a terminal, also with -q', async () => {
    sitAt(streams, 'n\n');
    const no = await change('-q');
    expect(no).toMatchObject({ exitCode: 11, stderr: expect.stringContaining('disk-traffic') });
    expect(no.stderr).toMatch(
      /Remove n2, add the voter n4, and add the learner n5,\s+on\s+cluster\s+[0-9a-f]+\? \[y\/N\]/,
    );
    sitAt(streams, 'yes\n');
    expect((await change()).exitCode).toBe(0);
  });
});

test('a terminal whose input has ended is not asked', async () => {
  sitAt(streams, 'a transaction');
  await process.stdin.toArray();
  await expect(confirmName('prod', 'restore', undefined)).rejects.toMatchObject({ hint: 'add --confirm prod' });
});
