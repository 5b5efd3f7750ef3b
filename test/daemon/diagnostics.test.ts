import { describe, expect, test, vi } from 'vitest';
import { failureFields } from '../../src/base/errors.js';
import { silentLogger } from '../../src/base/logger.js';
import { checkOptions } from '../../src/daemon/daemon-options.js';
import { describeSettings, LogTail } from '../../src/daemon/diagnostics.js';

describe('the tail of the log', () => {
  test('keeps the last 1000 lines, and cuts long ones', () => {
    const tail = new LogTail(silentLogger);
    for (let n = 1; n <= 1200; n++) tail.info('line', { n });
    tail.warn('x'.repeat(5000));
    expect(tail.lines()).toHaveLength(1000);
    expect(tail.lines()[0]).toMatch(/ INFO {2}line n=202$/);
    expect(tail.lines().at(-1)).toHaveLength(1024);
  });

  test('passes debug lines and exceptions on, but does not keep their text', () => {
    const output = { ...silentLogger, debug: vi.fn(), error: vi.fn() };
    const tail = new LogTail(output);
    const failure = failureFields(new Error('cannot parse "secret"'));
    tail.debug('call refused', { error: 'secret' });
    tail.error('failed', failure);
    expect(output.debug).toHaveBeenCalledOnce();
    expect(output.error).toHaveBeenCalledWith('failed', failure);
    expect(tail.lines()).toEqual([expect.stringMatching(/ ERROR failed code=E_INTERNAL details="only on stderr"$/)]);
  });

  test('reports the lines that its output has dropped', () => {
    expect(new LogTail({ ...silentLogger, droppedLines: 3 }).droppedLines).toBe(3);
  });
});

describe('the settings', () => {
  test('include defaults, and say only whether there are credentials', () => {
    const tls = { cert: 'secret.crt', key: 'secret.key', ca: 'secret.ca' };
    const options = checkOptions({ id: 1, dataDir: 'd', listen: '127.0.0.1:1', tls, clientTokens: 'secret' });
    expect(describeSettings(options)).toMatchObject({ tickMs: '100', tls: 'true', clientTokens: 'true' });
    expect(JSON.stringify(describeSettings(options))).not.toContain('secret');
  });
});
