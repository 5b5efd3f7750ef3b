import { expect, test } from 'vitest';
import { RaftctlError } from '../../src/base/errors.js';
import { eventLine } from '../../src/cli/status/events.js';
import { SeenEvents } from '../../src/cli/status/seen-events.js';
import { assess } from '../../src/diagnosis/assess.js';
import { advice, cluster, idOf } from '../diagnosis/neutral-cluster.js';
import { historyOf } from '../logs/recorded.js';

const down = { liveness: 'down', seenBy: 'port', error: new RaftctlError('E_CONN_REFUSED', 'refused') } as const;
const led = (name: string, term: number) => ({ leader: { id: idOf(name), term } });
const lost = { leader: undefined, quorum: 'lost' } as const;

test('watch tells each change once, and history --logs reads both of its formats', async () => {
  const looks = [
    cluster({}, led('a', 2)),
    cluster({ b: { vitals: { spanMs: 4000, flushMs: 400, flushes: 9 } } }, led('a', 2)),
    cluster({ a: down }, { ...led('b', 3), alarms: ['NOSPACE'] }),
    cluster({ a: down, c: down }, lost),
    cluster({ a: down, c: down }, lost),
    cluster({ d: { role: 'learner' } }, led('b', 4)),
    cluster({ d: { role: 'learner' } }, led('b', 4)),
  ];
  const seen = new SeenEvents();
  const events = looks.flatMap((look, at) =>
    seen.next(assess(look, advice), Date.parse('2027-01-08T03:00:00Z') + at * 10_000),
  );
  expect(events.map(eventLine).join('\n')).toMatchSnapshot();
  const [ofText, ofJson] = await Promise.all(
    [eventLine, JSON.stringify].map((format) => historyOf({ watch: events.map((event) => format(event)) })),
  );
  expect(ofJson).toEqual(ofText);
  expect(ofText?.summary).toMatchObject({ withoutLeaderMs: 20_000, elections: 3, first: { type: 'slow', node: 'b' } });
});
