import type { WhenToPromote } from '../../input/values.js';

/** How a change is made, under the names of the flags. A command has only some of them. */
export type ChangeOptions = {
  readonly [Name in keyof Values]?: Values[Name] | undefined;
};

interface Values {
  'dry-run': boolean;
  yes: boolean;
  'require-tolerance': number;
  'accept-risk': string[];
  'if-config-index': number;
  'max-lag': number;
  stall: number;
  'leader-after': string;
  reason: string;
  'request-id': string;
  wait: boolean;
  'wait-timeout': number;
  'promote-when': WhenToPromote;
  'max-rounds': number;
  'keep-spare': boolean;
  'explicit-leave': boolean;
  'keep-old-as-learner': boolean;
  timeout: number;
}
