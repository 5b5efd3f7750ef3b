import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'vitest';
import { parseTranscript, renderTranscript } from '../../transcripts/datadriven.js';
import type { Terminal } from './terminal.js';

/*
 * A transcript has the format of test/transcripts/datadriven.ts. Its steps are:
 *
 *   raftctl ARGUMENT…      prints stdout, then stderr after `! `, then the exit code unless it is 0
 *   eventually raftctl …   repeats a command that changes nothing, until it prints the expected text
 *   given                  runs the lines below it, which must succeed, and prints nothing
 *   write FILE             writes the lines below it to a file
 *
 * REWRITE=1 writes the printed text into the files. Read the difference before you commit it.
 */

const isRewrite = process.env['REWRITE'] === '1';
/** A rewrite cannot know the text to wait for. It gives the cluster some time, and takes the last text. */
const eventuallyMsMax = isRewrite ? 4000 : 20_000;

/** The paths of the transcripts in a folder beside this file. */
export function transcriptsOf(folder: string): string[] {
  const path = join(import.meta.dirname, folder);
  return readdirSync(path).map((name) => join(path, name));
}

/** Runs the steps of a transcript, and compares or rewrites the file. */
export async function play(path: string, terminal: Terminal): Promise<void> {
  const text = readFileSync(path, 'utf8');
  const transcript = parseTranscript(text);
  const lines = text.split('\n');
  const outputs: string[] = [];
  for (const { line, input, expected } of transcript.directives) {
    const step = lines[line - 1] ?? '';
    const output = await runStep(terminal, step, input, expected);
    if (!isRewrite) expect.soft(output, `${path}:${line}: ${step}`).toBe(expected);
    outputs.push(output);
  }
  if (isRewrite) writeFileSync(path, renderTranscript(transcript, outputs));
}

async function runStep(terminal: Terminal, step: string, input: string, expected: string): Promise<string> {
  const [verb, rest = ''] = step.split(/ (.*)/);
  switch (verb) {
    case 'given':
      for (const line of input.split('\n')) await terminal.prepare(line);
      return '';
    case 'write':
      writeFileSync(join(terminal.folder, rest), `${terminal.expand(input)}\n`);
      return '';
    case 'eventually':
      for (const deadline = Date.now() + eventuallyMsMax; ; await pause(50)) {
        const output = await terminal.show(rest);
        if (output === expected || Date.now() > deadline) return output;
      }
    default:
      return terminal.show(step);
  }
}
