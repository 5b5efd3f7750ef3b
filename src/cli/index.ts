/**
 * The command line: it parses arguments, calls the client, and prints results and errors.
 *
 *     argv ─► flags ─► command.execute() ─► Output ─► text, names, or a JSON or YAML document
 *                           └► client
 *
 * Each command is one file in `commands/`, and imports its helpers from the folder of its topic here.
 * gRPC, chalk, cli-table3, modern-tar and yaml are loaded with `await import()`: a command pays only for what it uses.
 * No rule of the cluster is enforced here: the server decides.
 *
 * Read next: `command/base-command.ts`, `command/cluster-command.ts` and `results.ts`.
 */
export type { Envelope } from './command/documents.js';
