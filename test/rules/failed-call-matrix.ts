/**
 * No verdict rests on a call that has failed. Each call of each adapter fails in each way, through proxies before real
 * servers. A healthy cluster must not be called down, nor a broken one healthy, and the server's words must be shown.
 */

import { globSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { orError, RaftctlError } from '../../src/base/errors.js';
import type { Cluster, Target } from '../../src/clusters/model.js';
import { assess } from '../../src/diagnosis/assess.js';
import { waitUntil } from '../wait-until.js';
import { type Fault, startProxy, WORDS } from './faulty-proxy.js';

export interface Subject {
  /** The leader comes first. */
  readonly urls: readonly string[];
  readonly token?: string | undefined;
  open(target: Target): Cluster;
  /** Kills all members but the first. */
  loseQuorum(): Promise<unknown>;
}

/** A fault on some of the members, by their place in `urls`. */
type Cell = Fault & { readonly name: string; readonly on: readonly number[] };

/** Most of a cell's time is a wait for a timeout. */
const CELLS_AT_ONCE = 12;

async function look({ urls, token, open }: Subject, cell?: Cell, onAnswer?: Parameters<typeof startProxy>[2]) {
  using stack = new DisposableStack();
  const proxies = await Promise.all(
    urls.map((url, at) => startProxy(url, cell?.on.includes(at) ? cell : undefined, onAnswer)),
  );
  const endpoints = proxies.map((proxy) => stack.use(proxy).url);
  const cluster = stack.use(open({ endpoints, token, timeoutMs: 4000, dialTimeoutMs: 3000, discover: false }));
  const seen = await orError(cluster.observe({ isFresh: true, isThorough: true }));
  if (seen instanceof RaftctlError) return { quorum: 'unknown', down: [], said: [seen.message, ...seen.facts].join() };
  const { findings } = assess(seen, cluster.advice);
  const said = JSON.stringify([findings, seen.notChecked, seen.members.map(({ error }) => error?.message)]);
  return { quorum: seen.quorum, down: seen.members.filter(({ liveness }) => liveness === 'down'), said };
}

/** The words in quotes in the adapters. They include the names of all fields that are read. */
const readNames = new Set(
  globSync('src/clusters/{hashicorp,vault,nomad,consul}/*.ts').flatMap(
    (file) => readFileSync(file, 'utf8').match(/(?<=')\w+(?=')/g) ?? [],
  ),
);

function namesIn(json: unknown): string[] {
  if (!(json instanceof Object)) return [];
  return Object.entries(json).flatMap(([name, value]) => [...(readNames.has(name) ? [name] : []), ...namesIn(value)]);
}

/** False and 0 are facts, so such a field is empty if it is null. */
const emptied = (value: unknown) =>
  Array.isArray(value) ? [] : typeof value === 'string' ? '' : value instanceof Object ? {} : null;

/** Finds the calls of an observation, and the fields of their answers. */
async function cellsOf(subject: Subject): Promise<Cell[]> {
  const fields = new Map<string, Set<string>>();
  await look(subject, undefined, (path, json) =>
    fields.set(path, new Set([...(fields.get(path) ?? []), ...namesIn(json)])),
  );
  const all = [0, 1, 2];
  return [...fields].sort().flatMap(([path, names]) => {
    const whole = (['reset', 'silent', 'garbage', 'empty', 403, 429, 500] as const).flatMap((failure) =>
      [all, [0]].map((on) => ({ name: `${path}: ${failure} on ${on}`, path, failure, on })),
    );
    const partial = [...names].sort().flatMap((field) =>
      Object.entries({ without: () => undefined, 'with an empty': emptied }).map(([how, change]) => {
        const failure = (json: unknown) =>
          JSON.parse(JSON.stringify(json, (name, value) => (name === field ? change(value) : value)));
        return { name: `${path} ${how} ${field}`, path, failure, on: all };
      }),
    );
    return [...whole, ...partial];
  });
}

/** @returns the cells with a wrong result, each with that result */
async function wrongCells(
  cells: readonly Cell[],
  judge: (cell: Cell) => Promise<unknown>,
  atOnce: number,
): Promise<string[]> {
  const queue = cells.values();
  const wrong: string[] = [];
  const work = async () => {
    for (const cell of queue) {
      const fault = await judge(cell);
      if (fault) wrong.push(`${cell.name}: ${fault}`);
    }
  };
  await Promise.all(Array.from({ length: atOnce }, work));
  return wrong.sort();
}

/** @param partOf selects the cells that are tried */
export function matrix(partOf: (cells: readonly Cell[]) => readonly Cell[], start: () => Promise<Subject>): void {
  test('no failure of a call changes a verdict to its opposite, or goes unmentioned', {
    timeout: 600_000,
  }, async () => {
    const subject = await start();
    await waitUntil(async () => (await look(subject)).quorum === 'proven');
    const cells = await cellsOf(subject);
    expect(cells.length).toBeGreaterThanOrEqual(14);
    const ofHealthy = async (cell: Cell) => {
      const { quorum, down, said } = await look(subject, cell);
      if (quorum === 'lost' || /writes have stopped|peers\.json|recover plan/.test(said)) return `an outage: ${said}`;
      if (down.length > 0) return `${down.map(({ name }) => name)} down`;
      return typeof cell.failure === 'number' && cell.on.length > 1 && !said.includes(WORDS) && `unmentioned: ${said}`;
    };
    expect.soft(await wrongCells(partOf(cells), ofHealthy, CELLS_AT_ONCE)).toEqual([]);

    await subject.loseQuorum();
    await waitUntil(async () => (await look(subject)).quorum !== 'proven');
    const ofBroken = async (cell: Cell) => (await look(subject, cell)).quorum === 'proven' && 'a proven quorum';
    expect(await wrongCells(partOf(await cellsOf(subject)), ofBroken, 4 * CELLS_AT_ONCE)).toEqual([]);
  });
}
