import { spawnSync } from 'node:child_process';
import { rmSync, statfsSync } from 'node:fs';
import { join } from 'node:path';

/** Large enough for the data of a run, small enough to be filled in a moment. */
const diskMiB = 96;

/**
 * A loop-mounted file system for one node. Flushes are real, and it can be filled. The caller must remove it, because a
 * mount outlives the process.
 */
export class SmallDisk {
  readonly path: string;
  readonly #image: string;
  readonly #filler: string;

  private constructor(folder: string, name: string) {
    this.path = join(folder, name);
    this.#image = join(folder, `${name}.img`);
    this.#filler = join(this.path, 'filler');
  }

  /** Mounts a disk on an empty folder. Returns the reason if that is not possible on this machine. */
  static make(folder: string, name: string): SmallDisk | string {
    if (process.platform !== 'linux') return `small disks are made on Linux only, this is ${process.platform}`;
    const disk = new SmallDisk(folder, name);
    const image = disk.#image;
    for (const [program, ...args] of [
      ['truncate', '-s', `${diskMiB}M`, image],
      // Reserve no blocks for root, because the test may run as root.
      ['mkfs.ext4', '-q', '-m', '0', image],
      ['mount', '-o', 'loop', image, disk.path],
    ] as const) {
      const { status, stderr, error } = spawnSync(program, args, { encoding: 'utf8' });
      if (status === 0) continue;
      rmSync(image, { force: true });
      return `${program}: ${error?.message ?? stderr.trim()}`;
    }
    process.on('exit', disk.#unmount);
    return disk;
  }

  /** Fills the disk until only `leftBytes` are free. */
  fill(leftBytes: number): void {
    const found = statfsSync(this.path);
    const bytes = found.bavail * found.frsize - leftBytes;
    if (bytes <= 0) return;
    // If the node writes meanwhile, this fails, but still takes all remaining space.
    spawnSync('fallocate', ['-l', String(bytes), this.#filler]);
  }

  empty(): void {
    rmSync(this.#filler, { force: true });
  }

  /** Unmounts and deletes the disk. No file on it may be open. */
  remove(): void {
    process.off('exit', this.#unmount);
    this.#unmount();
    rmSync(this.#image, { force: true });
    rmSync(this.path, { recursive: true, force: true });
  }

  readonly #unmount = () => void spawnSync('umount', [this.path]);
}
