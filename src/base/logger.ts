/** The structured fields of a log line. */
export type LogFields = Readonly<Record<string, unknown>>;

/** A structured logger: one short message, with the facts as fields. */
export interface Logger {
  /** Details for developers. */
  debug(message: string, fields?: LogFields): void;
  /** A normal event, such as an election. */
  info(message: string, fields?: LogFields): void;
  /** A problem that may pass. */
  warn(message: string, fields?: LogFields): void;
  /** A failure that needs an operator. */
  error(message: string, fields?: LogFields): void;
  /** Lines that were dropped so far because they could not be written. */
  readonly droppedLines?: number;
}

const nothing = () => {};

/** Discards all lines. */
export const silentLogger: Logger = { debug: nothing, info: nothing, warn: nothing, error: nothing };
