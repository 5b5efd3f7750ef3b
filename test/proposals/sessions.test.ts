import { describe, expect, it } from 'vitest';
import { Sessions } from '../../src/proposals/sessions.js';

const hello = () => Buffer.from('hello');

describe('the numbers of a client’s proposals', () => {
  it('increase by one, and report the lowest pending one', () => {
    const sessions = new Sessions('ship');
    const first = sessions.open(hello);
    expect(first).toEqual({ clientId: expect.stringMatching(/^ship~/), sequence: 1, lowestPending: 1 });
    sessions.done(first, true);
    const [second, third] = [sessions.open(hello), sessions.open(hello)];
    expect([second, third].map(({ sequence, lowestPending }) => [sequence, lowestPending])).toEqual([
      [2, 2],
      [3, 2],
    ]);
    sessions.done(second, true);
    expect(sessions.open(hello)).toMatchObject({ sequence: 4, lowestPending: 3 });
  });

  it('report 1 as pending until one is applied, so that the session does not look expired', () => {
    const sessions = new Sessions('ship');
    sessions.done(sessions.open(hello), false);
    sessions.done(sessions.open(hello), false);
    const third = sessions.open(hello);
    expect(third).toMatchObject({ sequence: 3, lowestPending: 1 });
    sessions.done(third, true);
    expect(sessions.open(hello)).toMatchObject({ sequence: 4, lowestPending: 4 });
  });
});

describe('the name of a session', () => {
  const nameOf = (id: string, ...contents: string[]) =>
    contents.map((content) => new Sessions(id).open(() => Buffer.from(content)).clientId);

  it('depends on the client id and the first proposal', () => {
    const [first, again, other] = nameOf('job-1', 'put a 1', 'put a 1', 'put b 2');
    expect(again).toBe(first);
    expect(new Set([first, other, ...nameOf('job-2', 'put a 1')]).size).toBe(3);
  });

  it('does not change with later proposals', () => {
    const sessions = new Sessions('job-1');
    const [first, second] = [sessions.open(hello), sessions.open(() => Buffer.from('more'))];
    expect(second).toEqual({ ...first, sequence: 2 });
  });

  it('has at most 64 bytes, and starts with as much of the id as fits', () => {
    const uuid = '0192f3a1-7e5c-7cc0-98c4-3f1f6a3b2c1d';
    expect(nameOf(uuid, 'a')[0]).toMatch(new RegExp(`^${uuid}~[-_\\w]{22}$`));
    const [long, longer] = ['x', 'y'].flatMap((end) => nameOf(`${'é'.repeat(31)}${end}`, 'a'));
    expect(long).toMatch(/^é{20}~/);
    expect(longer).not.toBe(long);
    expect(Buffer.byteLength(long ?? '')).toBeLessThanOrEqual(64);
  });
});

describe('an expired session', () => {
  const expire = (sessions: Sessions) => {
    sessions.done(sessions.open(hello), true);
    const refused = sessions.open(hello);
    return { isRenewed: sessions.onExpired(refused), isSame: sessions.open(hello).clientId === refused.clientId };
  };

  it('is replaced, and no second run is suggested afterwards', () => {
    const sessions = new Sessions();
    expect(expire(sessions)).toEqual({ isRenewed: true, isSame: false });
    expect(sessions.requestId).toBeUndefined();
  });

  it('stays if the caller chose the id, because a faster run may have applied the proposal', () => {
    expect(expire(new Sessions('ship'))).toEqual({ isRenewed: false, isSame: true });
  });
});

it('each stream has its own session, and a second run finds that of the first stream', () => {
  const sessions = new Sessions();
  const [one, two] = [sessions.lend(), sessions.lend()];
  expect(one.open(hello)).toEqual(new Sessions(sessions.clientId).lend().open(hello));
  expect(new Set([sessions, one, two]).size).toBe(3);
  sessions.giveBack(two);
  expect(sessions.lend()).toBe(two);
});
