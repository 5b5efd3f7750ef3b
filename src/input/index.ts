/**
 * Reads the files that users name, for commands and nodes. A path may also be a pipe, or `-` for standard input.
 *
 *     read-input.ts       opens an input, and reads it up to a limit
 *     formats.ts          names the format of a file from its first bytes
 *     snapshot-input.ts   opens a snapshot, which may be compressed
 *     key-groups.ts       counts the records of a snapshot by type and prefix
 *     sort.ts             sorts more keys than fit into memory
 *     temporary-file.ts   holds copies and sorted runs
 *
 * Import these files directly, so that a command loads only the one that it needs.
 */
export {};
