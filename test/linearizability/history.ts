/** An operation on a register. Each key of the hash table counts as one register. */
export type Call =
  | { readonly f: 'read' }
  | { readonly f: 'write'; readonly value: string }
  | { readonly f: 'delete' }
  /** Writes `to` if the value is `from`. Null means absent. */
  | { readonly f: 'cas'; readonly from: string | null; readonly to: string };

/** The result of a call. */
export interface Answer {
  /** For a read: the value, or null if absent. */
  readonly value?: string | null;
  /** For a write: the previous value, or null if absent. */
  readonly prev?: string | null;
  /** For a cas: whether it wrote. */
  readonly swapped?: boolean;
  /** The register's version after the call, or 0 if absent. All registers share one sequence of versions. */
  readonly version: number;
  /** The log index of the command. For a read, the applied index. */
  readonly index: number;
}

interface Step {
  /** A client with one call in flight at most. After an unknown outcome it continues under a new number. */
  readonly process: number;
  readonly key: string;
  /** Any clock that all steps share. */
  readonly time: number;
}

/**
 * One step of a history, in Jepsen's format. An `invoke` is followed by `ok`, by `fail` if the call had no effect, or
 * by `info` if the outcome is unknown.
 */
export type HistoryStep =
  | (Step & { readonly type: 'invoke' } & Call)
  | (Step & { readonly type: 'ok'; readonly f: Call['f'] } & Answer)
  | (Step & { readonly type: 'fail' | 'info'; readonly f: Call['f'] });

/** One step as a line of JSON, which other checkers read as well. */
export function historyLine(step: HistoryStep): string {
  return `${JSON.stringify(step)}\n`;
}

/** A call with its answer, as an interval. */
export interface Operation {
  readonly process: number;
  readonly call: Call;
  readonly calledAt: number;
  /** Infinity if the outcome is unknown: the call may take effect at any later time, or never. */
  readonly returnedAt: number;
  /** Undefined if the outcome is unknown. */
  readonly answer: Answer | undefined;
}

/**
 * Groups the operations by key, in call order. Drops failed calls and unanswered reads, which constrain nothing. Time
 * is the position in the history, so no two steps are simultaneous.
 * @throws Error if a process has two calls in flight, or a result without a call
 */
export function operationsByKey(steps: readonly HistoryStep[]): Map<string, Operation[]> {
  const open = new Map<number, { call: Call; key: string; calledAt: number }>();
  const found: { readonly key: string; readonly operation: Operation }[] = [];
  const end = (process: number, answer: Answer | undefined, returnedAt: number) => {
    const begun = open.get(process);
    if (begun === undefined) throw new Error(`process ${process} has an answer, but asked nothing`);
    open.delete(process);
    if (answer === undefined && begun.call.f === 'read') return;
    found.push({
      key: begun.key,
      operation: { process, call: begun.call, calledAt: begun.calledAt, returnedAt, answer },
    });
  };
  for (const [at, step] of steps.entries()) {
    const { process } = step;
    if (step.type === 'invoke') {
      if (open.has(process)) throw new Error(`process ${process} asks before it has its answer`);
      open.set(process, { call: step, key: step.key, calledAt: at });
    } else if (step.type === 'ok') end(process, step, at);
    else if (step.type === 'info') end(process, undefined, Number.POSITIVE_INFINITY);
    else open.delete(process);
  }
  for (const process of [...open.keys()]) end(process, undefined, Number.POSITIVE_INFINITY);
  const byKey = new Map<string, Operation[]>();
  for (const { key, operation } of found.sort((a, b) => a.operation.calledAt - b.operation.calledAt)) {
    byKey.set(key, [...(byKey.get(key) ?? []), operation]);
  }
  return byKey;
}
