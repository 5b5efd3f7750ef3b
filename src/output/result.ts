/** The result of a command, and its warnings. */

import type { MemberId } from '../model/observation.js';

/** The result of a command, in every output format. */
export interface Output {
  /** `data` of the JSON or YAML document. */
  readonly data: unknown;
  /** Whether the command has changed something, if `data` does not say so. */
  readonly changed?: boolean;
  /** Text for people, without the final newline. A function is called only if the text is printed. */
  readonly text: string | (() => string | Promise<string>);
  /** Lines of `-o name`, such as `member/3`. `-q` prints the part after the slash. */
  readonly names?: readonly string[];
  /** Instead of `names`: files, which `-o name` and `-q` both print in full. */
  readonly paths?: readonly string[];
  /** Instead of `names` for `-q`: the one result of the command, such as a hash. */
  readonly value?: string | undefined;
  /** Instead of `text`, also for `-q`: stored data, which is written unchanged. */
  readonly content?: string | Uint8Array;
}

/** A problem that does not fail the command. */
export interface Warning {
  readonly code: string;
  readonly message: string;
  readonly nodes?: readonly MemberId[];
}
