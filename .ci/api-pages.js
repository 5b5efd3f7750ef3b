#!/usr/bin/env node
// Writes the reference of the package's entries to dist/api. With --check, it writes nothing. It fails on an export
// without a comment, on a broken link, and on a type that is used but not exported.
import { readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { Application } from 'typedoc';

process.chdir(`${import.meta.dirname}/..`);

const { name, exports } = JSON.parse(readFileSync('package.json', 'utf8'));
const entries = Object.keys(exports).filter((entry) => exports[entry].types);

const app = await Application.bootstrap({
  entryPoints: entries.map((entry) => exports[entry].types.replace(/dist\/(.*)\.d/, '$1')),
  readme: 'none',
  disableSources: true,
  excludeExternals: true,
  sortEntryPoints: false,
  // The build has checked the types.
  skipErrorChecking: true,
  validation: { notExported: true, notDocumented: true, invalidLink: true },
  // The first two only define other types. The rest are inner parts of `Raft`, which programs do not use.
  intentionallyNotExported: [
    'errorCodes',
    'MessageFns',
    'PendingRead',
    'ForwardedReads',
    'ReadOnly',
    'TermLimit',
    'AwaitedChanges',
  ],
  // The generated codecs cannot have comments, so test/release/library.long.test.ts checks the variables.
  requiredToBeDocumented: ['Class', 'Interface', 'TypeAlias', 'Enum', 'Function', 'Method', 'Accessor'],
});
const project = await app.convert();
if (project !== undefined) {
  // Name the modules as programs import them.
  for (const [at, entry] of entries.entries()) project.children[at].name = posix.join(name, entry);
  app.validate(project);
  if (!process.argv.includes('--check')) await app.generateDocs(project, 'dist/api');
}
if (project === undefined || app.logger.hasErrors() || app.logger.hasWarnings()) process.exitCode = 1;
