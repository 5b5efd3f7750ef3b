/** The footer of `top`, and the page that `?` shows. */
import { fitParts } from '../../output/table.js';
import { chartsOf, incidentMarks, quorumMark } from './charts.js';
import { type Line, line } from './line.js';
import type { TopState } from './state.js';

const termWidth = 13;

/** The keys. If they do not fit, the least important ones are left out. */
export function footerLine({ paused, panel, sort, filter, minutes }: TopState, width: number): Line {
  const keys = [
    ...['? keys', 'q quit', paused ? 'p resume' : 'p pause', ...(panel ? ['esc back'] : [])],
    ...[
      `s sort ${sort}`,
      `f filter ${filter}`,
      `t time ${minutes}m`,
      'enter node',
      'e events',
      'w what-if',
      'c config',
    ],
  ];
  const [shown = ''] = fitParts(keys, width, '  ', '').split('\n');
  return shown.split(/(?<= {2})/).flatMap((part): Line => {
    const keyEnd = part.indexOf(' ');
    return [
      [part.slice(0, keyEnd), 'bold'],
      [part.slice(keyEnd), 'dim'],
    ];
  });
}

/** The keys, and how to read the charts. It fits 80 x 24. */
export function keysPage({ timeline }: TopState, unicode: boolean): Line[] {
  const entry = (term: string, text: string): Line => [[`  ${term.padEnd(termWidth)}`, 'bold'], [text]];
  return [
    line('keys', 'dim'),
    entry('up down k j', 'select a node'),
    entry('enter', 'the details of that node'),
    entry('w', 'what if that node fails'),
    entry('s', 'sort by id, lag or role'),
    entry('f', 'show all nodes, the voters, or those in trouble'),
    entry('t', 'chart the last 5, 30 or 1 minutes'),
    entry('e  c', 'all elections, outages and events; the configuration'),
    entry('p space', 'pause the screen; top keeps recording'),
    entry('esc  q', 'close a panel; quit'),
    line('charts, which are blank while a figure is not known', 'dim'),
    ...chartsOf(timeline).map(({ name, about }) => entry(name, about)),
    line('quorum', 'dim'),
    entry(quorumMark(unicode), 'a majority confirmed the leader'),
    entry(incidentMarks.election[0], 'an election'),
    entry(incidentMarks['no-quorum'][0], 'the cluster had no quorum'),
    entry(incidentMarks.unreachable[0], 'this client could not reach the cluster'),
    entry(incidentMarks.unknown[0], 'this client could not tell whether there was a quorum'),
  ];
}
