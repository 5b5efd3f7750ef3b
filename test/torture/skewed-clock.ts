import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type Random, randomInt } from '../../src/base/random.js';

/** Works from the sources and from `dist`. */
const source = fileURLToPath(new URL('skewed-clock.c', import.meta.url)).replace('/dist/test/', '/test/');
/** Maximum error of a node's wall clock. */
const offsetSecondsMax = 3600;

/** Gives single processes a skewed clock. */
export class SkewedClocks {
  private constructor(private readonly library: string) {}

  /** Compiles the shim. Returns the reason if that is not possible on this machine. */
  static make(folder: string): SkewedClocks | string {
    if (process.platform !== 'linux') return `clocks are set on Linux only, this is ${process.platform}`;
    const library = join(folder, 'skewed-clock.so');
    const flags = ['-std=c23', '-O2', '-shared', '-fPIC', '-o', library, source, '-ldl'];
    const { status, stderr, error } = spawnSync('cc', flags, { encoding: 'utf8' });
    return status === 0 ? new SkewedClocks(library) : `cc: ${error?.message ?? stderr.trim()}`;
  }

  /** Returns shell commands that set a clock rate from 0.5 to 2, and an offset of up to an hour. */
  setup(random: Random): string {
    const rate = 2 ** (random() * 2 - 1);
    const offset = randomInt(random, -offsetSecondsMax, offsetSecondsMax + 1);
    return `export LD_PRELOAD=${this.library} SKEWED_CLOCK_RATE=${rate.toFixed(3)} SKEWED_CLOCK_OFFSET_S=${offset}`;
  }
}
