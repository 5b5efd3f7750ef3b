import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import * as os from 'node:os';
import { join } from 'node:path';
import ts from 'typescript';
import { describe, expect, test } from 'vitest';
import * as fileStorage from '../../src/library/file-storage/index.js';
import * as storageTests from '../../src/library/storage-tests/index.js';
import * as core from '../../src/raft/index.js';
import { checkout } from '../harness/environment.js';

/** The code blocks of the tutorial form one program. It must compile strictly, and its assertions must hold. */

const text = fs.readFileSync(join(checkout, 'docs/library/tutorial.md'), 'utf8');
const file = join(checkout, 'docs/tutorial.ts');

/** Extracts the TypeScript blocks of a page. Keeps their line numbers, so that errors point into the page. */
function programOf(page: string): string {
  let inside = false;
  const lines = page.split('\n').map((line) => {
    if (line.startsWith('```')) {
      inside = line === '```ts';
      return '';
    }
    return inside ? line : '';
  });
  return lines.join('\n');
}

/** Compiles a program in memory with the project's settings, and returns the errors. */
function diagnosticsOf(program: string): string[] {
  const config = ts.readConfigFile(join(checkout, 'tsconfig.json'), ts.sys.readFile);
  const { options } = ts.parseJsonConfigFileContent(config.config, ts.sys, checkout);
  const settings = { ...options, noEmit: true, incremental: false, composite: false, declaration: false };
  delete settings.tsBuildInfoFile;
  const host = ts.createCompilerHost(settings);
  const { getSourceFile, fileExists } = host;
  host.fileExists = (path) => path === file || fileExists(path);
  host.getSourceFile = (path, languageVersion, ...rest) =>
    path === file
      ? ts.createSourceFile(path, program, languageVersion, true)
      : getSourceFile(path, languageVersion, ...rest);
  const compiled = ts.createProgram([file], settings, host);
  return ts.getPreEmitDiagnostics(compiled).map(({ start = 0, file: where, messageText }) => {
    const line = where === undefined ? 0 : where.getLineAndCharacterOfPosition(start).line + 1;
    return `${where?.fileName ?? ''}:${line} ${ts.flattenDiagnosticMessageText(messageText, ' ')}`;
  });
}

/** Runs a program that imports the core and assertions. */
function run(program: string): Promise<void> {
  const { outputText } = ts.transpileModule(program, {
    compilerOptions: { module: ts.ModuleKind.CommonJS, target: ts.ScriptTarget.ES2025, esModuleInterop: true },
  });
  const modules: Record<string, unknown> = {
    'raftctl/raft': core,
    'raftctl/raft/file-storage': fileStorage,
    'raftctl/raft/storage-tests': storageTests,
    'node:fs': fs,
    'node:os': os,
    'node:assert/strict': Object.assign(assert, { __esModule: true, default: assert }),
  };
  const load = (name: string) => {
    if (modules[name] === undefined) throw new Error(`the tutorial imports ${name}`);
    return modules[name];
  };
  return new Function('require', 'exports', `return (async () => {${outputText}})()`)(load, {});
}

describe('the tutorial', () => {
  const program = programOf(text);

  test('has a program', () => {
    expect(text.match(/^```ts$/gm)?.length).toBeGreaterThan(10);
    expect(program.match(/^\s*assert/gm)?.length).toBeGreaterThan(20);
  });

  test('compiles', () => expect(diagnosticsOf(program)).toEqual([]), 120_000);

  test('passes its assertions', () => run(program));

  test('imports only the public API', () => {
    expect([...program.matchAll(/from '([^']+)'/g)].map((match) => match[1])).toEqual([
      'node:assert/strict',
      'node:fs',
      'node:os',
      'raftctl/raft',
      'raftctl/raft/file-storage',
      'raftctl/raft/storage-tests',
    ]);
  });
});

describe('the tutorial check itself', () => {
  test('a page without TypeScript gives an empty program', () =>
    expect(programOf('# Page\n\n```sh\nnpm test\n```\n').trim()).toBe(''));

  test('an error names the line of the page', () => {
    const program = programOf('# Page\n\n```ts\nexport const text: string = 1;\n```\n');
    expect(diagnosticsOf(program)).toEqual([expect.stringContaining(`${file}:4 `)]);
  }, 120_000);

  test('an assertion that does not hold fails', async () => {
    const program = "import assert from 'node:assert/strict';\nassert.equal(1, 2);\n";
    await expect(run(program)).rejects.toThrow(assert.AssertionError);
  });
});
