/** Holds the claim for a run, and releases it after Ctrl-C, so that the next run can begin at once. */
import { setTimeout as pause } from 'node:timers/promises';
import { optional } from '../base/errors.js';
import { CLAIM_SECONDS_MAX, type Claim, type Claims, takeClaim } from '../clusters/claim.js';
import { onFatalSignal } from '../output/interrupted.js';

/** Ctrl-C on a terminal also reaches the operator's command, which gets this long to end. */
const workEndMs = 2000;
const releaseMs = 5000;

export interface RunClaim extends Claim {
  /** Runs work that takes a member out of service, and may outlive this process. The claim is kept while it runs. */
  cover<Result>(work: () => Promise<Result>): Promise<Result>;
}

interface Voice {
  /** Is called if the claim cannot be had. */
  warn(message: string): void;
  /** Is called after a signal, just before it ends the process. @param kept says so if the claim is still held */
  interrupted(kept: string | undefined): void;
}

/** A second signal ends the process at once. @throws RaftctlError E_CONFLICT if another run has the claim */
export async function claimRun(claims: Claims | undefined, voice: Voice): Promise<RunClaim> {
  let isHeld = true;
  let working: Promise<unknown> = Promise.resolve();
  /** Never resolves, because it ends the process. The run awaits it, so that it takes no further step. */
  let ending: Promise<void> | undefined;
  const taking = takeClaim(claims, (message) => {
    isHeld = false;
    voice.warn(message);
  });
  const release = async () => (await optional(taking))?.[Symbol.asyncDispose]();
  const end = async (signal: string) => {
    removeHandler();
    const isFree = !isHeld || ((await endsWithin(workEndMs, working)) && (await endsWithin(releaseMs, release())));
    const kept = `its claim keeps other runs out for up to ${CLAIM_SECONDS_MAX} s`;
    voice.interrupted(isFree ? undefined : kept);
    // After a normal exit the shell would assume that Ctrl-C was handled, and continue its script.
    process.kill(process.pid, signal);
    await new Promise(() => {});
  };
  const removeHandler = onFatalSignal((signal) => (ending = end(signal)));
  const claim = await taking.catch((thrown: unknown) => {
    removeHandler();
    throw thrown;
  });
  return {
    confirm: () => ending ?? claim.confirm().finally(() => ending),
    async cover(work) {
      if (ending) await ending;
      const running = work();
      working = running;
      return running.finally(() => ending);
    },
    async [Symbol.asyncDispose]() {
      if (ending === undefined) await release();
      await ending;
      removeHandler();
    },
  };
}

function endsWithin(ms: number, work: Promise<unknown>): Promise<boolean> {
  return Promise.race([Promise.allSettled([work]).then(() => true), pause(ms, false)]);
}
