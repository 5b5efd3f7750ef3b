import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Parser } from '@oclif/core';
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from 'vitest';
import { checkNodeVariables, nodeFlags, settingsArguments, unparsedSetting } from '../../src/cli/node/start-flags.js';

let folder: string;
let file: string;
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'raftctl-settings-'));
  file = join(folder, 'node.yaml');
});
afterAll(() => rmSync(folder, { recursive: true }));

function settings(text: string, argv: string[] = []): Promise<string[]> {
  writeFileSync(file, text);
  return settingsArguments(file, argv);
}

const whole = `
id: 3
data-dir: /var/lib/raftctl
listen: 10.0.0.3:7400
join: [10.0.0.1:7400, 10.0.0.2:7400]
tick: 50ms
insecure: true
reflection: false
`;

describe('a settings file', () => {
  test('is read by the rules of the command line', async () => {
    const { flags } = await Parser.parse(await settings(whole), { flags: nodeFlags });
    expect(flags).toMatchObject({
      id: 3,
      'data-dir': '/var/lib/raftctl',
      listen: '10.0.0.3:7400',
      join: ['10.0.0.1:7400', '10.0.0.2:7400'],
      tick: 50,
      insecure: true,
    });
    expect(flags.reflection ?? false).toBe(false);
  });

  test('is overridden by flags, in any spelling', async () => {
    const argv = ['--id', '4', '--listen=127.0.0.1:1', '--no-insecure'];
    expect(await settings(whole, argv)).toEqual([
      '--data-dir=/var/lib/raftctl',
      '--join=10.0.0.1:7400,10.0.0.2:7400',
      '--tick=50ms',
    ]);
  });

  test('keeps the text of a value that looks like a number', async () => {
    expect(await settings('data-dir: 001')).toEqual(['--data-dir=001']);
  });

  test('may be empty', async () => {
    expect(await settings('# nothing\n')).toEqual([]);
  });

  test.each([
    ['a setting that is none', 'heartbeat: 1', /there is no setting "heartbeat"/],
    ['another settings file', 'config: other.yaml', /there is no setting "config"/],
    ['a nested value', 'tick: {ms: 1}', /"tick" must be a string/],
    ['no value', 'tick:', /"tick" must be a string/],
    ['a home folder', 'data-dir: ~/raft', /begins with ~/],
    ['a word for a switch', 'insecure: no', /must be true or false/],
    ['false for a duration', 'history: false', /"history" must be a string/],
    ['an empty list', 'join: []', /"join" must be a string/],
    ['a list of settings', '- id', /"name: value" lines/],
    ['one name twice', 'id: 1\nid: 2', /unique/],
    ['a bomb of aliases', 'id: &a [1, 1]\njoin: [*a, *a]', /alias/i],
  ])('is refused with %s', async (_, text, sentence) => {
    await expect(settings(text)).rejects.toMatchObject({ code: 'E_USAGE', message: expect.stringMatching(sentence) });
  });

  test('is named in the error if it is missing', async () => {
    const missing = join(folder, 'none.yaml');
    await expect(settingsArguments(missing, [])).rejects.toMatchObject({
      code: 'E_USAGE',
      message: expect.stringContaining(missing),
    });
  });
});

describe('the variables of a node', () => {
  afterEach(() => void vi.unstubAllEnvs());

  test('override the file unless they are empty, and flags override them', async () => {
    const variables = { ID: '4', DATA_DIR: '/data', INSECURE: 'false', REFLECTION: 'TRUE', TICK: '', JOIN: 'a:1,b:2' };
    for (const [name, value] of Object.entries(variables)) vi.stubEnv(`RAFTCTL_NODE_${name}`, value);
    const { flags } = await Parser.parse([...(await settings(whole, ['--id=5'])), '--id=5'], { flags: nodeFlags });
    expect(flags).toMatchObject({
      id: 5,
      'data-dir': '/data',
      insecure: false,
      reflection: true,
      tick: 50,
      join: ['a:1', 'b:2'],
    });
  });

  test('name the settings file, which is not that of the client', () => {
    vi.stubEnv('RAFTCTL_CONFIG', 'client.yaml');
    expect(unparsedSetting('config', [])).toBeUndefined();
    vi.stubEnv('RAFTCTL_NODE_CONFIG', 'node.yaml');
    expect(unparsedSetting('config', [])).toBe('node.yaml');
    expect(unparsedSetting('config', ['--config=id=1.yaml'])).toBe('id=1.yaml');
  });

  test.each(['PORT', 'PORT_7400_TCP', 'PORT_7400_TCP_ADDR', 'SERVICE_HOST', 'SERVICE_PORT', 'SERVICE_PORT_GRPC'])(
    'do not clash with the %s that Kubernetes sets for a service',
    (suffix) => {
      expect(Object.values(nodeFlags).filter(({ env }) => env?.endsWith(`_${suffix}`))).toEqual([]);
      const env = { [`RAFTCTL_NODE_${suffix}`]: 'x', [`RAFTCTL_NODE_METRICS_${suffix}`]: 'x' };
      expect(() => checkNodeVariables(env)).not.toThrow();
    },
  );

  test('are refused with a wrong name, or an unclear switch', () => {
    expect(() => checkNodeVariables({ RAFTCTL_NODE_CLIENT_TOKEN: 'tokens' })).toThrow(
      expect.objectContaining({ code: 'E_USAGE', hint: 'did you mean RAFTCTL_NODE_CLIENT_TOKENS?' }),
    );
    expect(() => checkNodeVariables({ RAFTCTL_NODE_INSECURE: 'on' })).toThrowErrorMatchingSnapshot();
  });
});
