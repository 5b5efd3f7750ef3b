/** A timeline says only what its lines show. The judge is a client, which wrote to the real products while they logged. */
import { readdirSync } from 'node:fs';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { contradictions, omissions } from './judge.js';
import { type Files, historyOf, witnessed, witnessedFolder } from './recorded.js';

/** For each recording. The campaigns take many more. */
const runs = Number(process.env['LOG_CUTS'] ?? 25);
/** A cut takes about 25 ms on an idle machine. */
const timeout = 120_000 + runs * 250;
const place = fc.integer({ min: 0, max: 1000 }).map((thousandth) => thousandth / 1000);

/** Each log is split at some places, and any of its parts may be missing. */
const cuts = fc.array(
  fc.record({
    places: fc.array(place, { maxLength: 3 }),
    isKept: fc.array(fc.constantFrom(true, true, false), { minLength: 4, maxLength: 4 }),
  }),
  { minLength: 3, maxLength: 3 },
);

const rotations: readonly ((member: string, part: number) => string)[] = [
  (member, part) => `${member}.log.${4 - part}`,
  (member, part) => `${member}/server-179951875${part}000000000.log`,
  (member, part) => `${member}/server.log-2027010${part + 1}`,
];

/** The failures of other processes on the same host. */
const foreign = [
  ...['etcd-backup', 'vault-agent', 'consul-template', 'nomad-autoscaler'].flatMap((name) => [
    `systemd[1]: ${name}.service: Main process exited, code=exited, status=1/FAILURE`,
    `${name}[90]: panic: nil map`,
    `${name}[91]: Error reading the configuration`,
  ]),
  'server[92]: panic: nil map',
];

/** The default format of `journalctl` on a machine in India, which names neither the zone nor the year. */
function inJournal(lines: readonly string[], host: string, foreignEvery: number): string[] {
  const timeOf = (line: string) => /\d{4}-\d\d-\d\dT[\d:.]+/.exec(line)?.[0];
  let last = lines.map(timeOf).find(Boolean);
  let pid = 700;
  return lines.flatMap((line, at) => {
    // This error is the first line of a new process.
    if (line.startsWith('Error initializing')) pid++;
    // A failed start prints its error with the log that it has held back, and not when the previous process ends.
    const isFailedStart = /^(?:==> )?Error (?:initializing|starting)/.test(line);
    last = (isFailedStart ? lines.slice(at).map(timeOf).find(Boolean) : timeOf(line)) ?? last;
    const local = new Date(Date.parse(`${last}Z`) + 5.5 * 3_600_000);
    const head = `${local.toUTCString().replace(/.*, (\d+) (\w+) \d+ (\S+).*/, '$2 $1 $3')} ${host}`;
    const others = at % foreignEvery === 0 ? [foreign[(at / foreignEvery) % foreign.length]] : [];
    return [`server[${pid}]: ${line}`, ...others].map((text) => `${head} ${text}`);
  });
}

describe.each(readdirSync(witnessedFolder))('the incidents of %s', (recording) => {
  const { files, notes } = witnessed(recording);
  /** The text of etcd 3.4 has no zone at all. */
  const hasZones = recording !== 'etcd-3.4-text';

  test('are all told, and each row names lines of its time', async () => {
    const history = await historyOf(files);
    expect([...contradictions(history, notes), ...omissions(history, notes)]).toEqual([]);
    for (const { ts, detail, sources } of [
      ...history.events,
      ...history.otherWarnings.map((row) => ({ ...row, detail: '' })),
    ]) {
      const [line] = sources.map((source) => files[source.file]?.[source.line - 1]);
      if (/failed to start|panicked/.test(detail)) expect(line).toMatch(/flag|rror|panic/);
      else expect(line, detail).toContain(ts!.slice(11, 19));
    }
  });

  test('are never contradicted, however the logs are cut, rotated, dropped or read', { timeout }, async () => {
    const zones = fc.constantFrom('UTC', ...(hasZones ? ['America/Los_Angeles', 'Pacific/Auckland'] : []));
    const property = fc.asyncProperty(
      cuts,
      fc.constantFrom(...rotations),
      zones,
      fc.boolean(),
      fc.integer({ min: 5, max: 500 }),
      async (chosen, nameOf, zone, isJournal, foreignEvery) => {
        const parts = Object.entries(files).flatMap(([member, plain], at) => {
          const { places, isKept } = chosen[at]!;
          const lines = isJournal && hasZones ? inJournal(plain, member, foreignEvery) : plain;
          const ends = [0, ...places.toSorted(), 1].map((share) => Math.round(share * lines.length));
          return ends
            .slice(1)
            .flatMap((end, part) =>
              isKept[part] ? [[nameOf(member, part), lines.slice(ends[part], end)] as const] : [],
            );
        });
        const given: Files = Object.fromEntries(parts);
        fc.pre(parts.some(([, lines]) => lines.some((line) => /\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d\./.test(line))));
        expect(contradictions(await historyOf(given, { zone }), notes)).toEqual([]);
      },
    );
    await fc.assert(property, { numRuns: runs, endOnFailure: true });
  });
});
