import { EventEmitter } from 'node:events';
import { describe, expect, test } from 'vitest';
import { RaftctlError } from '../../src/base/errors.js';
import { toEventData } from '../../src/cli/status/events.js';
import { FullScreen } from '../../src/cli/top/full-screen.js';
import { topScreen } from '../../src/cli/top/screen.js';
import { emptyState, press, seeCluster, seeEvent, type TopState } from '../../src/cli/top/state.js';
import { toEvent } from '../../src/client/library/records.js';
import { assessNodes } from '../../src/clusters/raftctl/diagnosis/advice.js';
import { EventType, HistoryEvent } from '../../src/gen/raftctl/v1/history.js';
import { plainStyle } from '../../src/output/style.js';
import { oneDown, steady } from './views.js';

const now = new Date(2026, 8, 15, 10, 22, 31);
const size = { width: 100, height: 14, unicode: true, style: plainStyle };

function pressed(state: TopState, keys: string): TopState {
  return [...keys].reduce((before, key) => press(before, key, now) ?? before, state);
}

function event(seq: number, text: string, fields: Partial<HistoryEvent> = {}) {
  const atMs = Date.UTC(2026, 8, 15, 10, 20, seq);
  return toEventData(toEvent(HistoryEvent.fromPartial({ seq, text, atMs, type: EventType.HEALTH, ...fields })));
}

describe('a frame of top', () => {
  const state = seeEvent(
    seeEvent(
      seeCluster(emptyState, assessNodes(oneDown(), { now }), now),
      event(1, 'node 1 was elected', { type: EventType.LEADER }),
    ),
    event(2, 'node 3 is out of reach'),
  );

  test('fills the screen with header, nodes, events and keys', () => {
    expect(topScreen(state, now, size)).toMatchSnapshot();
  });

  test('names the member that an update has changed', () => {
    const updated = seeEvent(state, event(3, 'priority none -> 1', { type: EventType.MEMBER, node: 2 }));
    expect(topScreen(updated, now, size).join('\n')).toContain('member    node 2 priority none -> 1');
  });

  test('drops columns on a narrow terminal, but never name, lag or flags', () => {
    const cluster = assessNodes(oneDown(), { now });
    const vitals = { spanMs: 4000, rttMs: 1, flushMs: 2, applyMs: 1, cpuShare: 0.1 };
    const seen = { ...cluster.seen, members: cluster.seen.members.map((member) => ({ ...member, vitals })) };
    const heads = (width: number) =>
      topScreen(seeCluster(emptyState, { ...cluster, seen }, now), now, { ...size, width })[2]
        ?.trim()
        .split(/ +/);
    const always = ['ID', 'NAME', 'ROLE', 'STATE', 'LAG'];
    expect(heads(120)).toEqual([...always, 'MATCH', 'INFL', 'RTT', 'FSYNC', 'APPLY', 'CPU', 'DB', 'FLAGS']);
    expect(heads(80)).toEqual([...always, 'RTT', 'FSYNC', 'CPU', 'FLAGS']);
    expect(heads(50)).toEqual([...always, 'FLAGS']);
  });

  test('has as many lines as the screen, and none is wider', () => {
    for (const [width, height] of [
      [80, 24],
      [40, 6],
      [20, 3],
      [200, 60],
      [10, 50],
      [1, 1],
    ] as const) {
      const lines = topScreen(state, now, { ...size, width, height });
      expect(lines).toHaveLength(height);
      expect(Math.max(...lines.map(({ length }) => length))).toBeLessThanOrEqual(width);
    }
  });

  test('uses only ASCII on a terminal without Unicode', () => {
    const text = topScreen(state, now, { ...size, height: 40, unicode: false }).join('\n');
    expect(text).toMatch(/^[\n\x20-\x7e]*$/);
    expect(text).toContain(' 0      _ ');
  });

  test('reports a cluster that is not found yet, or was lost', () => {
    expect(topScreen(emptyState, now, size)[0]).toContain('looking for the cluster');
    const lost = seeCluster(state, new RaftctlError('E_CONN_REFUSED', 'nobody answers'));
    expect(topScreen(lost, now, size).join('\n')).toContain('! nobody answers');
    expect(topScreen(lost, now, size).join('\n')).not.toMatch(/leader n1|quorum/);
    expect(topScreen(seeCluster(lost, assessNodes(steady(), { now })), now, size).join('\n')).not.toContain(
      'nobody answers',
    );
  });

  test('escapes control characters in events', () => {
    const evil = seeEvent(state, event(3, '\u001b[2Jgone'));
    expect(topScreen(evil, now, size).join('\n')).not.toContain('\u001b');
  });
});

describe('keys', () => {
  const state = seeCluster(emptyState, assessNodes(oneDown(), { now }), now);
  const shown = (keys: string) =>
    topScreen(pressed(state, keys), now, size).flatMap((line) => /^[ >] *(\d+) {2}n\d/.exec(line)?.[1] ?? []);

  test('s cycles through the sort orders, f through the filters', () => {
    expect(shown('')).toEqual(['1', '2', '3', '4']);
    expect(shown('s')).toEqual(['3', '1', '2', '4']);
    expect(shown('sss')).toEqual(shown(''));
    expect(shown('f')).toEqual(['1', '2', '3']);
    expect(shown('ff')).toEqual(['3']);
  });

  test('p freezes the screen until it is pressed again, and loses nothing', () => {
    const paused = pressed(state, 'p');
    const later = new Date(now.getTime() + 4000);
    const movedOn = seeEvent(seeCluster(paused, assessNodes(steady(), { now }), later), event(1, 'node 3 is back'));
    expect(topScreen(movedOn, later, size)).toEqual(topScreen(paused, now, size));
    expect(topScreen(movedOn, later, size)[0]).toMatch(/degraded.*PAUSED 10:22:31$/);
    const resumed = topScreen(pressed(movedOn, 'p'), later, size).join('\n');
    expect(resumed).toMatch(/healthy[\s\S]*n3 down for at least 4.0s[\s\S]*node 3 is back/);
  });

  test('? shows all keys on the smallest terminal, and the footer names it', () => {
    const small = { ...size, width: 80, height: 24 };
    expect(topScreen(state, now, small).at(-1)).toMatch(/^\? keys {2}q quit/);
    expect(topScreen(pressed(state, '?'), now, small)).toMatchSnapshot();
    expect(topScreen(pressed(state, '??'), now, small)).toEqual(topScreen(state, now, small));
  });

  test('a table that does not fit follows the selection', () => {
    const rows = (keys: string) => topScreen(pressed(state, keys), now, { ...size, height: 11 }).slice(3, 5);
    expect(rows('')).toEqual([expect.stringMatching(/^> 1 /), ' nodes 1 to 1 of 4; up and down scroll']);
    expect(rows('jjj')).toEqual([expect.stringMatching(/^> 4 /), ' nodes 4 to 4 of 4; up and down scroll']);
  });

  test('e shows only events, c the configuration', () => {
    expect(topScreen(pressed(state, 'e'), now, size).join('\n')).not.toContain('FLAGS');
    expect(topScreen(pressed(state, 'c'), now, size).join('\n')).toContain('voters 1,2,3   learners 4');
  });

  const below = (keys: readonly string[]) => {
    const after = keys.reduce((before, key) => press(before, key) ?? before, state);
    const lines = topScreen(after, now, { ...size, height: 24 });
    return { mark: lines.find((line) => line.startsWith('>')), text: lines.join('\n') };
  };

  test('up and down select a node, and sorting keeps the selection', () => {
    expect(below([]).mark).toMatch(/^> 1 /);
    expect(below(['down', 'j']).mark).toMatch(/^> 3 /);
    expect(below(['down', 'down', 'down', 'down', 'down', 'up']).mark).toMatch(/^> 3 /);
    expect(below(['up', 'k']).mark).toMatch(/^> 1 /);
    expect(below(['down', 's']).mark).toMatch(/^> 2 /);
    // If the selected node is filtered out, the first one is selected.
    expect(below(['down', 'f', 'f']).mark).toMatch(/^> 3 /);
  });

  test('enter toggles the details of the selected node', () => {
    const { text } = below(['down', 'enter']);
    expect(text).toContain('node     2  n2  10.0.0.2:7400');
    expect(text).toContain('load     fsync p99 11ms   apply p99 0.3ms   cpu 18%');
    expect(text).toContain('tracker  replicate   match 2000   next 2001   lag 0');
    expect(text).not.toContain('events  ');
    expect(below(['down', 'down', 'enter']).text).toContain('error    10.0.0.3:7400 refused the connection');
    for (const keys of [
      ['enter', 'enter'],
      ['enter', 'escape'],
      ['enter', 'e', 'e'],
    ]) {
      expect(below(keys).text).not.toContain('tracker');
    }
  });

  test('w simulates the failure of the selected node', () => {
    expect(below(['down', 'w']).text).toContain(
      'what if n2 were down: WRITES STOP\n  now   quorum 2/3 live 1   writes NO',
    );
    expect(below(['down', 'down', 'w']).text).toContain(
      'what if n3 stays down: Writes continue; the next failure stops them',
    );
    expect(below(['down', 'down', 'down', 'w']).text).toContain(
      'what if n4 were down: Writes continue; the next failure stops them',
    );
    expect(below(['w', 'enter']).text).not.toContain('what if n');
  });

  test('q and Ctrl-C end it; any other key does nothing', () => {
    expect(press(state, 'q')).toBeUndefined();
    expect(press(state, '\u0003')).toBeUndefined();
    expect(press(state, 'x')).toBe(state);
  });
});

describe('the terminal', () => {
  class FakeTerminal extends EventEmitter {
    readonly columns = 90;
    readonly rows = 30;
    written = '';
    raw = false;
    write(text: string): void {
      this.written += text;
    }
    setRawMode(raw: boolean): void {
      this.raw = raw;
    }
    setEncoding(): void {}
    resume(): void {}
    pause(): void {}
  }

  function opened() {
    const terminal = new FakeTerminal();
    const seen: string[] = [];
    const screen = new FullScreen(
      terminal as never,
      terminal as never,
      (key) => seen.push(key),
      () => seen.push('resize'),
    );
    return { terminal, seen, screen };
  }

  test('is restored once, even if it is closed twice', () => {
    const { terminal, screen } = opened();
    expect(terminal.raw).toBe(true);
    screen.draw(['one', 'two']);
    screen.close();
    screen.close();
    screen.draw(['late']);
    expect(terminal.raw).toBe(false);
    expect(terminal.written).toBe(
      '\u001b[?1049h\u001b[?25l\u001b[?7l\u001b[H\u001b[Kone\r\n\u001b[Ktwo\u001b[?7h\u001b[?25h\u001b[?1049l',
    );
    expect(terminal.listenerCount('data') + terminal.listenerCount('resize')).toBe(0);
  });

  test('reports keys and resizes', () => {
    const { terminal, seen, screen } = opened();
    terminal.emit('data', 'sq');
    terminal.emit('resize');
    expect(seen).toEqual(['s', 'q', 'resize']);
    expect(screen.size).toEqual({ width: 90, height: 30 });
    screen.close();
  });

  test('reports special keys by name, in both encodings', () => {
    const { terminal, seen, screen } = opened();
    terminal.emit('data', '\u001b[Aj\u001bOB\r\u001b[Cw');
    terminal.emit('data', '\u001b');
    expect(seen).toEqual(['up', 'j', 'down', 'enter', '\u001b[C', 'w', 'escape']);
    screen.close();
  });

  test('is restored when the process exits', () => {
    const before = process.listenerCount('exit');
    const { screen } = opened();
    expect(process.listenerCount('exit')).toBe(before + 1);
    screen.close();
    expect(process.listenerCount('exit')).toBe(before);
  });
});
