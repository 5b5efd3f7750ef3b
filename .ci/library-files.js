#!/usr/bin/env node
// Keeps the files of dist/src that no export reaches out of the package. The program runs from dist/bundle.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, normalize } from 'node:path';
import ts from 'typescript';

process.chdir(`${import.meta.dirname}/..`);

const { exports } = JSON.parse(readFileSync('package.json', 'utf8'));
const entries = Object.values(exports).flatMap((entry) => (entry.types ? [entry.types, entry.default] : []));
const reached = new Set(entries.map(normalize));
// The loop also visits the files that it adds.
for (const file of reached) {
  for (const { fileName } of ts.preProcessFile(readFileSync(file, 'utf8')).importedFiles) {
    if (!fileName.startsWith('.')) continue;
    reached.add(join(dirname(file), file.endsWith('.d.ts') ? fileName.replace(/\.js$/, '.d.ts') : fileName));
  }
}

const unreached = readdirSync('dist/src', { recursive: true }).filter(
  (file) => /\.(js|ts|map)$/.test(file) && !reached.has(join('dist/src', file)),
);
writeFileSync('dist/src/.npmignore', unreached.map((file) => `/${file}\n`).join(''));
