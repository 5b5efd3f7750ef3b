/**
 * Reads the files that users name, for commands and nodes. A path may also be a pipe, or `-` for standard input.
 *
 *     read-input.ts       opens an input, and reads it up to a limit
 *     formats.ts          names the format of a file from its first bytes
 *     snapshot-input.ts   opens a snapshot, which may be compressed
 *
 * Import these files directly, so that a command loads only the one that it needs.
 */
export {};
