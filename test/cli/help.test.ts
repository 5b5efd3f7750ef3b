import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { PassThrough } from 'node:stream';
import { fileURLToPath } from 'node:url';
import { afterEach, describe, expect, test, vi } from 'vitest';
import Help from '../../commands/help.js';
import { ExitCode } from '../../src/base/error-codes.js';
import { verbMethods } from '../../src/cli/command/verb-methods.js';
import RaftctlHelp from '../../src/cli/help/help.js';
import { exitMeanings, helpTopics } from '../../src/cli/help/topics.js';
import { findContext } from '../../src/clusters/choosing/contexts.js';
import { endOnFailure } from '../../src/output/stdout.js';
import { bareConfig, documentOf, runCommand } from './run-command.js';

afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

describe('raftctl help', () => {
  test.each(Object.keys(helpTopics))('explains the topic %s, in 80 columns', async (topic) => {
    const { stdout, exitCode } = await runCommand(Help, 'help', [topic]);
    expect(exitCode).toBe(0);
    expect(stdout.length).toBeGreaterThan(200);
    expect(Math.max(...stdout.split('\n').map(({ length }) => length))).toBeLessThanOrEqual(80);
  });

  test('has a first page that fits 80 by 24, and names only commands that exist', async () => {
    const { stdout } = await runCommand(Help, 'help', []);
    const lines = stdout.split('\n');
    expect(lines.length).toBeLessThan(24);
    expect(Math.max(...lines.map(({ length }) => length))).toBeLessThanOrEqual(80);
    const cells = stdout
      .split('\n\n')[1]!
      .split('\n')
      .flatMap((line) => line.split(/ {2,}/).slice(1));
    const named = cells.flatMap((cell) => cell.replaceAll(' | ', `|${cell.split(' ')[0]} `).split('|'));
    const known = Object.keys(verbMethods);
    expect(named.filter((name) => !known.some((verb) => `${verb} `.startsWith(`${name} `)))).toEqual([]);
    expect(named).toEqual(expect.arrayContaining(['propose', 'progress', 'snapshot drill', 'kv put']));
  });

  test('lists the topics with --all', async () => {
    const { stdout } = await runCommand(Help, 'help', ['--all']);
    for (const topic of Object.keys(helpTopics)) expect(stdout).toContain(`  ${topic}  `);
  });

  test('gives the exit codes of the manual, each with its number', async () => {
    const { stdout } = await runCommand(Help, 'help', ['exit-codes']);
    const manual = readFileSync(fileURLToPath(new URL('../../docs/errors.md', import.meta.url)), 'utf8');
    for (const [name, meaning] of Object.entries(exitMeanings)) {
      const code = ExitCode[name as keyof typeof ExitCode];
      expect(stdout).toMatch(new RegExp(`^  ${code} +${meaning}$`, 'm'));
      expect(manual).toMatch(new RegExp(`^\\| ${code} \\| [a-z-]+ \\| ${meaning} \\|$`, 'm'));
    }
  });

  test('names every option and every variable', async () => {
    expect((await runCommand(Help, 'help', ['options'])).stdout).toMatch(/-e, --endpoints HOST:PORT,…/);
    expect((await runCommand(Help, 'help', ['environment'])).stdout).toMatch(/RAFTCTL_TIMEOUT +sets --timeout/);
  });

  test('shows a configuration file that can be read', async () => {
    const file = join(mkdtempSync(join(tmpdir(), 'raftctl-help-')), 'config.yaml');
    const { stdout } = await runCommand(Help, 'help', ['config-file']);
    writeFileSync(file, stdout.split('\n\n')[1]!.replace(/^ {2}/gm, ''));
    expect(await findContext(undefined, { own: [file] })).toMatchObject({ name: 'prod', protected: true });
    rmSync(dirname(file), { recursive: true });
  });

  test('refuses an unknown subject with a suggestion, in text and in JSON', async () => {
    const text = await runCommand(Help, 'help', ['exit-code']);
    expect(text).toMatchObject({ stdout: '', exitCode: 2 });
    expect(text.stderr).toMatchSnapshot();
    const json = await runCommand(Help, 'help', ['nosuch', '--json']);
    expect(json.exitCode).toBe(2);
    expect(documentOf(json)).toMatchObject({ kind: 'Help', ok: false, errors: [{ code: 'E_USAGE' }] });
  });

  test('is a document too', async () => {
    const { data } = documentOf(await runCommand(Help, 'help', ['errors', '--json']));
    expect(data).toEqual({ subject: 'errors', text: helpTopics['errors']?.text() });
  });

  test('treats --help of an unknown command as an unknown command', async () => {
    const written: string[] = [];
    vi.spyOn(process.stderr, 'write').mockImplementation((chunk) => written.push(String(chunk)) > 0);
    await expect(new RaftctlHelp(await bareConfig()).showHelp(['frobnicate', '--help'])).rejects.toMatchObject({
      oclif: { exit: 2 },
    });
    expect(written.join('')).toMatchSnapshot();
  });
});

describe('a result that cannot be written', () => {
  function failing(code: string): string[] {
    const stdout = new PassThrough();
    const sentences: string[] = [];
    endOnFailure(stdout, [], (sentence) => sentences.push(sentence));
    stdout.emit('error', Object.assign(new Error(`${code}: write`), { code }));
    return sentences;
  }

  test('ends the command with one sentence', () => {
    expect(failing('ENOSPC')).toMatchSnapshot();
    expect(failing('EIO')).toMatchSnapshot();
  });

  test('is not a failure if the pipe was closed', () => {
    expect(failing('EPIPE')).toEqual([]);
  });
});
