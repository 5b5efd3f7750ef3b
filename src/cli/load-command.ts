import type { Command } from '@oclif/core';
import type { LoadReport } from '../load/index.js';
import { ClusterCommand } from './command/cluster-command.js';
import { clientsFor, KvLoad, type KvLoadSettings } from './measure/load.js';
import { tidyWhenInterrupted } from './terminal/interrupted.js';

/** A load that was put on, and what of it is still there. */
export interface FinishedLoad {
  readonly report: LoadReport;
  /** Under which its keys are, where they were to be kept or could not be removed. */
  readonly leftBehind: string | null;
}

/** What the commands have in common that put load on a cluster: they tidy up behind themselves, whatever ends them. */
export abstract class LoadCommand<C extends typeof Command> extends ClusterCommand<C> {
  /** @param stop ends the load early, as Ctrl-C does @param keep leaves what was written */
  protected async putLoadOn(
    settings: KvLoadSettings,
    {
      durationMs,
      stop,
      keep = false,
    }: { readonly durationMs: number; readonly stop?: AbortSignal; readonly keep?: boolean },
  ): Promise<FinishedLoad> {
    const load = new KvLoad(await this.connectMany(clientsFor(settings.callers)), settings);
    let leftBehind: string | null = keep ? load.prefix : null;
    const work = async (interrupted: AbortSignal) => {
      try {
        await load.prepare();
        return await load.run(durationMs, stop === undefined ? interrupted : AbortSignal.any([interrupted, stop]));
      } finally {
        const reason = keep ? undefined : await load.clear();
        if (reason !== undefined) {
          leftBehind = load.prefix;
          const message = `the keys below ${load.prefix} could not be removed: ${reason}`;
          this.caution({ code: 'W_LEFT_BEHIND', message });
        }
      }
    };
    const report = await tidyWhenInterrupted(work, () => leftBehind);
    return { report, leftBehind };
  }
}
