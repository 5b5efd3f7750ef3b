import { describe, expect, test } from 'vitest';
import type { ChangeMembersResponse } from '../../src/client/index.js';
import { ChangePhase } from '../../src/gen/raftctl/v1/member.js';
import {
  ChangeProgress,
  changeBlock,
  heartbeatLine,
  phaseLine,
} from '../../src/operations/members/joint/change-progress.js';
import { reportFor } from '../../src/operations/members/joint/follow.js';
import { catchingUp, changeId, event, storyOf } from './change-fixture.js';

/** The progress after these events, one per second. */
function watched(...events: readonly ChangeMembersResponse[]): ChangeProgress {
  return events.reduce((progress, next, at) => progress.advance(next, at * 1000), new ChangeProgress(changeId, 0));
}

const terminal = { width: 80, unicode: true };
const quorums = [
  { set: 'incoming', voters: [1, 3, 4], needed: 2, acked: [1], missing: [3, 4] },
  { set: 'outgoing', voters: [1, 2, 3], needed: 2, acked: [1, 2], missing: [3] },
];

describe('a change on a terminal', () => {
  test('shows past phases, the progress of nodes, and coming phases', () => {
    const [planned, added] = storyOf();
    if (planned === undefined || added === undefined) throw new Error('the story has a beginning');
    const progress = watched(planned, added, catchingUp(2408), catchingUp(1204));
    expect(changeBlock(progress, 72_000, terminal).join('\n')).toMatchSnapshot();
  });

  test('shows the acknowledgements of both majorities, and the obstacle', () => {
    const progress = watched(
      event(ChangePhase.JOINT, 'joint', { quorums }),
      event(ChangePhase.STUCK, 'n3 and n4 are not in reach', { quorums }),
    );
    expect(changeBlock(progress, 2000, terminal)).toMatchSnapshot();
  });

  test('does not tick off a phase that an abort has interrupted', () => {
    const progress = watched(catchingUp(1204), event(ChangePhase.ABORTING, ''), event(ChangePhase.ABORTED, ''));
    const rows = changeBlock(progress, 3000, terminal).slice(1);
    expect(rows.map((row) => row.slice(2, 13).trim())).toEqual(['! catch up', '✔ roll back', '✔ aborted']);
  });

  test('shows no coming phases at the end', () => {
    const lines = changeBlock(watched(...storyOf()), 6000, terminal);
    expect(lines.at(-1)).toBe('  ✔ done           done');
    expect(lines.join('\n')).not.toMatch(/[·▸]/);
  });

  test('uses ASCII without a UTF-8 locale, and fits the terminal', () => {
    for (const width of [40, 80]) {
      const lines = changeBlock(watched(...storyOf().slice(0, 3)), 3000, { width, unicode: false });
      expect(Math.max(...lines.map(({ length }) => length))).toBeLessThanOrEqual(width);
      expect(lines.join('')).toMatch(/^[ -~]*$/);
    }
  });

  test('escapes control characters', () => {
    const progress = watched(event(ChangePhase.JOINT, 'evil \u001b[2J'));
    expect(changeBlock(progress, 0, terminal).join()).not.toContain('\u001b');
    expect(phaseLine('joint', 'evil \u001b[2J')).not.toContain('\u001b');
  });
});

describe('a change without a terminal', () => {
  test('prints a heartbeat, with the time since the last progress', () => {
    const progress = watched(catchingUp(2408), catchingUp(1204));
    expect(heartbeatLine(progress, 5000)).toMatchSnapshot();
    expect(heartbeatLine(progress, 41_000)).toMatchSnapshot();
    expect(heartbeatLine(progress.advance(catchingUp(1100), 41_000), 41_000)).not.toContain('no progress');
  });

  test('replaces the outdated figures while no leader reports, as a terminal does', () => {
    const progress = watched(catchingUp(1204));
    progress.lose('no leader');
    const notice = 'no contact with a leader, but the change may continue';
    for (const text of [heartbeatLine(progress, 41_000), changeBlock(progress, 41_000, terminal).join('\n')]) {
      expect(text).toContain(notice);
      expect(text).not.toContain('lag 1204');
    }
    expect(heartbeatLine(progress.advance(catchingUp(1100), 42_000), 42_000)).toContain('lag 1100');
  });

  test('counts the snapshot that the leader is writing as progress', () => {
    const writing = (mebibytes: number) => {
      const four = { id: 4, match: 0, lag: 2000, state: 'probe', snapshotBytesWritten: mebibytes * 1024 ** 2 };
      return event(ChangePhase.CATCHING_UP, 'waiting for 4', { catchUp: [four] });
    };
    const progress = watched(writing(10)).advance(writing(700), 41_000);
    expect(heartbeatLine(progress, 41_000)).toMatchSnapshot();
  });

  test('prints one line for each phase after the plan', () => {
    const written: string[] = [];
    const report = reportFor(changeId, { quiet: false, verbose: false }, { write: (text) => written.push(text) }, {});
    for (const told of storyOf()) report.see(told);
    report.end();
    expect(written.join('')).toMatchSnapshot();
  });
});

describe('the report', () => {
  function written(
    isTTY: boolean,
    env: NodeJS.ProcessEnv,
    { quiet = false, format = 'table', events = storyOf(), columns = 80 } = {},
  ): string {
    const parts: string[] = [];
    const report = reportFor(
      changeId,
      { quiet, format, verbose: env['DEBUG'] !== undefined },
      { isTTY, columns, write: (text) => parts.push(text) },
      env,
    );
    for (const told of events) report.see(told);
    report.end();
    return parts.join('');
  }

  test('is redrawn only on a terminal, and keeps its last state', () => {
    const block = written(true, { LANG: 'C.UTF-8' });
    expect(block).toContain('\u001b[');
    expect(block.slice(block.lastIndexOf('\u001b[0J'))).toContain('✔ done');
    expect(written(true, { LC_ALL: 'C', LANG: 'C.UTF-8' })).toMatch(/\+ done/);
  });

  test('is 80 columns wide on a terminal that reports no width', () => {
    const lineCount = (columns: number) => written(true, {}, { columns }).split('\n').length;
    expect(lineCount(0)).toBe(lineCount(80));
  });

  test.each([
    ['in CI', { CI: 'true' }],
    ['on a dumb terminal', { TERM: 'dumb' }],
    ['between other lines', { DEBUG: '1' }],
  ])('is not drawn %s', (_, env) => {
    expect(written(true, env)).not.toContain('\u001b');
  });

  test('leaves nothing on the screen if the plan is refused, and never says that the change continues', () => {
    const text = written(true, {}, { events: storyOf().slice(0, 1) });
    expect(text.split('\u001b[0J').at(-1)).toBe('');
    expect(text).not.toContain('continues');
  });

  test('offers Ctrl-C only while the command waits', () => {
    const frames = written(true, {}, { events: storyOf().slice(0, 2) }).split('\u001b[0J');
    expect(frames.slice(-2).map((frame) => frame.includes('Ctrl-C'))).toEqual([true, false]);
    expect(frames.at(-1)).toContain('learner 4 is added');
  });

  test('keeps a long command whole, and erases all its rows', () => {
    const command = `raftctl member promote 4 --context ${'x'.repeat(60)}`;
    const events = [event(ChangePhase.READY, `waiting: ${command}`)];
    const [, first = '', last = ''] = written(true, {}, { events }).split('\u001b[0J');
    expect(last).toContain(command);
    const lineCount = first.split('\n').length - 1;
    expect(first).toContain(`\u001b[${lineCount + 1}A`);
  });

  test('erases no line of ndjson', () => {
    expect(written(true, {}, { format: 'ndjson' })).not.toContain('\u001b');
  });

  test('prints nothing with -q', () => {
    expect(written(true, {}, { quiet: true })).toBe('');
  });
});
