/** The output of `kv usage`. */

import { formatShare } from '../../base/units.js';
import { formatBytes, formatDuration } from '../../base/words.js';
import { type Figures, figuresOf, totalBytes } from '../../clusters/keys/usage/figures.js';
import type { StoredUsage } from '../../clusters/keys/usage/measure.js';
import type { PrefixRow } from '../../clusters/keys/usage/prefix-tree.js';
import type { Usage } from '../../clusters/keys/usage/tally.js';
import type { CensusResult, EncryptionCount } from '../../kubernetes/census.js';
import type { Remains } from '../../kubernetes/remains.js';
import { barMarks, stackedBar } from '../../output/bars.js';
import { factsText } from '../../output/style.js';
import { fitSentence, type TableOptions, usualWidth } from '../../output/table.js';
import { encodeBytes } from './payload.js';
import { leaseText, storedText } from './values.js';

/** The file that holds the keys. A figure that is not known is null. */
export interface Database {
  /** The member, or the snapshot file. */
  readonly name: string;
  readonly bytes: number;
  readonly inUseBytes: number | null;
  readonly quotaBytes: number | null;
}

export interface Origin {
  readonly source: 'cluster' | 'snapshot';
  readonly prefix: string;
  readonly database: Database | null;
  /** Whether an operator must compact the history. */
  readonly needsMaintenance: boolean;
}

export interface Layout extends TableOptions {
  readonly isUtf8: boolean;
}

const barColumns = 16;
/** A key or all history is named as the cause if it has this share of the data. */
const causeShare = 0.25;
/** Less history is not worth a verdict. */
const causeBytesMin = 1024 * 1024;
const nameColumnsMin = 20;
/** JSON has all. */
const namespacesShown = 10;

/** The report on the stored keys. */
export function storedOutput(usage: StoredUsage, origin: Origin, layout: Layout) {
  const { total, revision, oldestRevision, isPartial } = usage;
  const { source, prefix, database } = origin;
  const data = {
    ...{ source, prefix, revision, oldestRevision, database },
    ...{ historyEstimated: source === 'cluster', partial: isPartial, total },
    prefixes: usage.prefixes.map((row) => ({ ...rowData(row), ...figuresOf(row) })),
    largest: usage.largest.map(({ name, liveBytes }) => ({ ...keyData(name), liveBytes })),
    mostRewritten: usage.rewritten.map(({ name, keys, liveBytes, oldRevisions, historyBytes }) => ({
      ...keyData(name),
      ...{ deleted: keys === 0, liveBytes, oldRevisions, historyBytes },
    })),
    leased: { keys: usage.leased.keys, liveBytes: usage.leased.liveBytes },
    leases: usage.leases.map(({ name, keys, liveBytes, common }) => ({
      ...{ id: leaseText(name), keys, liveBytes },
      ...prefixData(common),
    })),
    ...(usage.kubernetes && { kubernetes: kubernetesData(usage.kubernetes, usage.remains, source) }),
  };
  return { data, text: () => storedReport(usage, origin, layout), names: prefixNames(usage) };
}

/** A cluster does not tell the values in its history. */
function kubernetesData(
  { namespaces, secrets, encryption }: CensusResult,
  remains: Remains | undefined,
  source: Origin['source'],
) {
  const known = <Count extends { oldRevisions: number }>({ oldRevisions, ...count }: Count) => ({
    ...count,
    oldRevisions: source === 'cluster' ? null : oldRevisions,
  });
  return {
    namespaces,
    secrets: secrets.map(known),
    encryption: encryption.map(known),
    plainInFreePages: remains ?? null,
  };
}

/** The report on the writes of a period. The tally has each write as an old revision. */
export function writesOutput(usage: Usage, prefix: string, periodMs: number, layout: Layout) {
  const written = ({ oldRevisions, historyBytes }: Figures) => ({ writes: oldRevisions, bytes: historyBytes });
  const data = {
    ...{ prefix, periodMs, partial: usage.isPartial, total: written(usage.total) },
    prefixes: usage.prefixes.map((row) => ({ ...rowData(row), ...written(row) })),
    mostWritten: usage.rewritten.map((key) => ({ ...keyData(key.name), ...written(key) })),
  };
  return { data, text: () => writesReport(usage, periodMs, layout), names: prefixNames(usage) };
}

function storedReport(usage: StoredUsage, origin: Origin, layout: Layout): string {
  const { total, leased } = usage;
  const { namespaces = [], encryption = [] } = usage.kubernetes ?? {};
  const isLive = origin.source === 'cluster';
  const history = ({ historyBytes }: Figures) =>
    historyBytes === 0 ? '-' : `${isLive ? '~' : ''}${formatBytes(historyBytes)}`;
  const live = ({ keys, liveBytes }: Figures) => (keys === 0 ? '-' : formatBytes(liveBytes));
  const keys = (figures: Figures) => digits(figures.keys);
  const { full, shaded } = barMarks(layout.isUtf8);
  const bar = ({ liveBytes, historyBytes }: Figures) => barOf([liveBytes, historyBytes], totalBytes(total), layout);
  const legend = `${full} live ${shaded} history`;
  // A long report scrolls away from its top, so the totals and the main table come last.
  return paragraphs([
    table(
      { 'OLD REVISIONS': ({ oldRevisions }) => digits(oldRevisions), HISTORY: history },
      ['MOST REWRITTEN', (key) => `${nameText(key.name)}${key.keys === 0 ? ' (deleted)' : ''}`],
      usage.rewritten,
      layout,
    ),
    table({ LIVE: live }, ['LARGEST', ({ name }) => nameText(name)], usage.largest, layout),
    table(
      { KEYS: keys, LIVE: live, LEASE: ({ name }) => leaseText(name) },
      [`PREFIX (${amount(leased.keys, 'key')} with a lease)`, ({ common }) => nameText(common) || '-'],
      usage.leases,
      layout,
    ),
    table(
      { KEYS: keys, LIVE: live, HISTORY: history },
      [
        namespaces.length > namespacesShown ? `NAMESPACE (the largest of ${digits(namespaces.length)})` : 'NAMESPACE',
        ({ namespace }) => storedText(namespace ?? '(none)'),
      ],
      namespaces.slice(0, namespacesShown),
      layout,
    ),
    table<EncryptionCount>(
      {
        OBJECTS: (count) => digits(count.objects),
        ...(!isLive && { 'OLD REVISIONS': (count) => digits(count.oldRevisions) }),
        RESOURCE: ({ resource }) => storedText(resource),
      },
      ['ENCRYPTION KEY', ({ encryptionKey }) => storedText(encryptionKey ?? '(not encrypted)')],
      encryption,
      layout,
    ),
    sentences(encryption.length > 0 ? encryptionLimits(usage, origin) : [], layout),
    sentences([...(isLive ? liveLimits : []), ...partialNote(usage)], layout),
    factsText(summary(usage, origin)),
    sentences(verdict(usage, origin), layout),
    treeTable({ KEYS: keys, LIVE: live, HISTORY: history, [legend]: bar }, usage.prefixes, layout),
  ]);
}

const liveLimits = [
  '~ A cluster tells neither the size of old revisions nor its deleted keys. Each old revision is taken to be as large as the current one.',
  'For exact figures: raftctl snapshot save FILE, then raftctl kv usage --snapshot FILE',
];

/** Says where the table of encryption keys has not looked. */
function encryptionLimits({ remains }: StoredUsage, { source, prefix }: Origin): string[] {
  return [
    prefix !== '' && 'Objects outside the prefix may need other keys. Before you remove a key, count without --prefix.',
    source === 'cluster' && 'Old revisions and free pages may still hold plain Secrets. Only a snapshot shows them.',
    remains !== undefined &&
      'In free pages, a Secret is found by its beginning or its end. If both are overwritten, only a defragmentation removes the rest.',
  ].filter((line) => line !== false);
}

function partialNote({ isPartial }: Usage): string[] {
  return isPartial ? ['There are too many names to follow all, so the figures of a row may be too low.'] : [];
}

function summary({ total, revision, oldestRevision }: StoredUsage, { source, prefix, database }: Origin) {
  const isLive = source === 'cluster';
  const facts: [string, string][] = [];
  if (database !== null) {
    const { name, bytes, quotaBytes } = database;
    const quota = quotaBytes === null ? '' : ` of ${formatBytes(quotaBytes)}`;
    facts.push(
      isLive ? ['database', `${formatBytes(bytes)}${quota} on ${name}`] : ['file', `${formatBytes(bytes)}, ${name}`],
    );
  }
  if (prefix !== '') facts.push(['prefix', storedText(prefix)]);
  const old = `${isLive && total.historyBytes > 0 ? '~' : ''}${formatBytes(total.historyBytes)}`;
  facts.push(
    ['live', `${formatBytes(total.liveBytes)} in ${amount(total.keys, 'key')}, at revision ${revision}`],
    ['history', `${old} in ${amount(total.oldRevisions, 'old revision')}, since revision ${oldestRevision}`],
  );
  if (database === null || prefix !== '') return facts;
  const { bytes, inUseBytes } = database;
  if (inUseBytes !== null) facts.push(['free', `${formatBytes(Math.max(0, bytes - inUseBytes))} in unused pages`]);
  const otherBytes = (inUseBytes ?? bytes) - totalBytes(total);
  const other = isLive ? 'deleted keys, larger old values, and overhead' : 'unused pages and overhead';
  if (otherBytes > 0) facts.push(['other', `${formatBytes(otherBytes)}: ${other}`]);
  return facts;
}

/** Names the cause, if the history is one. */
function verdict({ total, rewritten: [first] }: Usage, { source, needsMaintenance }: Origin): string[] {
  const isCause = ({ historyBytes }: Figures) =>
    historyBytes >= Math.max(causeBytesMin, causeShare * totalBytes(total));
  if (!isCause(total)) return [];
  const size = ({ historyBytes }: Figures) =>
    `${source === 'cluster' ? 'About ' : ''}${formatBytes(historyBytes)}, ${formatShare(historyBytes / totalBytes(total))} of the data, are old revisions`;
  return [
    first && isCause(first) ? `${size(first)} of one key: ${nameText(first.name)}` : `${size(total)}.`,
    ...(needsMaintenance ? ['To free them: raftctl cluster maintain'] : []),
  ];
}

function writesReport(usage: Usage, periodMs: number, layout: Layout): string {
  const { total } = usage;
  const perSecond = (count: number) => (count * 1000) / periodMs;
  const rate = (count: number) => perSecond(count).toLocaleString('en', { maximumSignificantDigits: 3 });
  const columns: Columns<Figures> = {
    WRITES: ({ oldRevisions }) => digits(oldRevisions),
    'PER SECOND': ({ oldRevisions }) => rate(oldRevisions),
    BYTES: ({ historyBytes }) => formatBytes(historyBytes),
  };
  const bar = ({ historyBytes }: Figures) => barOf([historyBytes], total.historyBytes, layout);
  const whole = `${amount(total.oldRevisions, 'write')} in ${formatDuration(periodMs)}`;
  const hourly = formatBytes(perSecond(total.historyBytes) * 3600);
  return paragraphs([
    total.oldRevisions === 0 ? whole : `${whole}: ${formatBytes(total.historyBytes)}, which makes ${hourly} an hour`,
    treeTable({ ...columns, ['SHARE'.padEnd(barColumns)]: bar }, usage.prefixes, layout),
    table(columns, ['MOST WRITTEN', ({ name }) => nameText(name)], usage.rewritten, layout),
    sentences(partialNote(usage), layout),
  ]);
}

type Columns<Item> = Readonly<Record<string, (item: Item) => string>>;
type NameColumn<Item> = readonly [head: string, cell: (item: Item, columns: number) => string];

/** Figures are aligned to the right. The name comes last, so that a long one moves nothing. It is cut to the terminal. */
function table<Item>(columns: Columns<Item>, [head, nameOf]: NameColumn<Item>, items: readonly Item[], layout: Layout) {
  if (items.length === 0) return '';
  const rows = [Object.keys(columns), ...items.map((item) => Object.values(columns).map((cellOf) => cellOf(item)))];
  const widths = rows[0]!.map((_, at) => rows.reduce((width, row) => Math.max(width, row[at]!.length), 0));
  const starts = rows.map((row) => row.map((cell, at) => `${cell.padStart(widths[at]!)}  `).join(''));
  const room = Math.max(nameColumnsMin, (layout.width ?? Infinity) - starts[0]!.length);
  const names = [head, ...items.map((item) => nameOf(item, room))];
  const lines = starts.map((start, at) => start + cutToFit(names[at]!, room));
  return lines.slice(layout.headers ? 0 : 1).join('\n');
}

/** Keeps the end too, because that tells keys apart. */
function cutToFit(text: string, columns: number): string {
  if (text.length <= columns) return text;
  const start = Math.floor((columns - 3) / 3);
  return `${text.slice(0, start)}...${text.slice(start + 3 - columns)}`.toWellFormed();
}

function treeTable(columns: Columns<Figures>, rows: readonly PrefixRow[], layout: Layout): string {
  const label = (row: PrefixRow, room: number) => {
    const { name, level, isRest } = row;
    const indent = '  '.repeat(level);
    if (isRest) return `${indent}${rows.length === 1 ? '(all keys)' : '(other)'}`;
    const whole = indent + nameText(name);
    const parent = whole.length > room && rows.slice(0, rows.indexOf(row)).findLast((earlier) => earlier.level < level);
    if (!parent) return whole;
    // The row above shows the start, and the words after it say more than the last ones.
    const own = `${indent}...${nameText(name.slice(parent.name.length))}`;
    return own.length <= room ? own : `${own.slice(0, room - 3).toWellFormed()}...`;
  };
  return table(columns, ['PREFIX', label], rows, layout);
}

/** Draws two amounts one after the other, as shares of the whole. */
function barOf([first, second = 0]: readonly [number, number?], whole: number, { isUtf8 }: Layout): string {
  return stackedBar(first / whole, second / whole, barColumns, isUtf8);
}

const paragraphs = (parts: readonly string[]) => parts.filter((part) => part !== '').join('\n\n');
const sentences = (lines: readonly string[], { width = usualWidth }: Layout) =>
  lines.map((line) => fitSentence(line, width, '  ')).join('\n');
const digits = (count: number) => count.toLocaleString('en');
const amount = (count: number, noun: string) => `${digits(count)} ${noun}${count === 1 ? '' : 's'}`;

function nameText(name: string): string {
  const bytes = Buffer.from(name, 'latin1');
  const { data, dataEncoding } = encodeBytes(bytes);
  return storedText(dataEncoding === 'utf8' ? data : bytes);
}

function keyData(name: string) {
  const { data: key, dataEncoding: keyEncoding } = encodeBytes(Buffer.from(name, 'latin1'));
  return { key, keyEncoding };
}

function prefixData(name: string) {
  const { key: prefix, keyEncoding: prefixEncoding } = keyData(name);
  return { prefix, prefixEncoding };
}

function rowData({ name, level, isRest }: PrefixRow) {
  return { ...prefixData(name), level, rest: isRest };
}

function prefixNames({ prefixes }: Usage): string[] {
  return prefixes.flatMap(({ name, isRest }) => (isRest ? [] : `prefix/${nameText(name)}`));
}
