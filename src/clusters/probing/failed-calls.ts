/**
 * No answer is dropped: each call of an observation ends as a fact, as a finding with the server's words, or as a check
 * that did not run. A connection notes its failures here, so that an error which no rule expects is still shown.
 */

import type { RaftctlError } from '../../base/errors.js';
import type { Observation } from '../../model/observation.js';

/** The calls of one connection that have failed since its last observation began. */
export class FailedCalls {
  readonly #failures = new Map<string, { readonly call: string; readonly error: RaftctlError }>();

  /** @param call such as `GET /v1/sys/leader` @param error undefined after a success, which outdates a failure */
  note(url: string, call: string, error: RaftctlError | undefined): void {
    if (error === undefined) this.#failures.delete(`${url} ${call}`);
    else this.#failures.set(`${url} ${call}`, { call, error });
  }

  /** Makes an observation, and lists each failure that it does not mention as a check that did not run. */
  async during(observe: () => Promise<Observation>): Promise<Observation> {
    this.#failures.clear();
    const seen = await observe();
    const said = [
      ...[...seen.findings, ...(seen.outage ? [seen.outage] : [])].flatMap(({ what, evidence = [] }) => [
        what,
        ...evidence,
      ]),
      ...seen.members.flatMap(({ error }) => error?.message ?? []),
      ...seen.notChecked.map(({ reason }) => reason),
    ];
    const dropped = [...this.#failures.values()].filter(
      ({ error }) => !said.some((text) => text.includes(error.message)),
    );
    const more = dropped.map(({ call, error }) => ({ check: call, reason: error.message }));
    return { ...seen, notChecked: [...seen.notChecked, ...more] };
  }
}
