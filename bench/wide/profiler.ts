import { renameSync, writeFileSync } from 'node:fs';
import { Session } from 'node:inspector/promises';
import { join } from 'node:path';
import { isMainThread } from 'node:worker_threads';

// Loaded into the processes that `--profile` watches. SIGUSR2 starts and ends a CPU profile of the main thread.
// The file PID.cpuprofile appears at the end. PID.started exists in between.

const folder = process.env['WIDE_PROFILES'];
if (folder !== undefined && isMainThread) {
  const file = join(folder, String(process.pid));
  let session: Session | undefined;
  process.on('SIGUSR2', async () => {
    if (session === undefined) {
      session = new Session();
      session.connect();
      await session.post('Profiler.enable');
      await session.post('Profiler.start');
      writeFileSync(`${file}.started`, '');
      return;
    }
    const { profile } = await session.post('Profiler.stop');
    session.disconnect();
    session = undefined;
    writeFileSync(`${file}.started`, JSON.stringify(profile));
    renameSync(`${file}.started`, `${file}.cpuprofile`);
  });
}
