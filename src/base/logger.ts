/** The structured fields of a log line. */
export type LogFields = Readonly<Record<string, unknown>>;

/** A structured logger: one short message, with the facts as fields. */
export interface Logger {
  debug(message: string, fields?: LogFields): void;
  info(message: string, fields?: LogFields): void;
  warn(message: string, fields?: LogFields): void;
  error(message: string, fields?: LogFields): void;
  /** Lines that were dropped so far because they could not be written. */
  readonly droppedLines?: number;
}

const nothing = () => {};

/** Discards all lines. */
export const silentLogger: Logger = { debug: nothing, info: nothing, warn: nothing, error: nothing };
