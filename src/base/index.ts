/**
 * Definitions that several parts of the product share. This folder does no I/O and imports no other folder.
 *
 *     error-codes, errors                  operating errors; docs/errors.md explains each code
 *     assert                               programmer errors, which stop the node
 *     address, kv-limits, majority         rules that client and server must apply alike
 *     certificate-identity, permissions    identities, roles, and the role that each method requires
 *     fair-share, quiet-log, file-access   protection against untrusted callers and local users
 *     peer-facts, readiness                features, data directory, lost entries and readiness of a node
 *     limits, words, shell-word            thresholds and wording that nodes, planners and commands share
 *     pasted-text                          characters that a paste puts into a file
 *     logger, random                       injected dependencies
 *     poll, until-aborted                  helpers for waiting
 *
 * Import the files directly, so that a command loads only what it uses.
 */
export {};
