/** Real shells, with real presses of TAB. */

import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { binary, ending, killAtExit, temporaryFolder } from '../harness/binary.js';
import { cleanEnvironment, hasPrograms } from '../harness/environment.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';
import { raftctl } from '../harness/raftctl.js';

const folder = temporaryFolder();
afterAll(() => folder.remove());
const home = join(folder.path, "O'Brien's home");
for (const name of ['bin', 'raftctl', 'backups']) mkdirSync(join(home, name), { recursive: true });
writeFileSync(join(home, 'back up.snap'), '');

const oddName = `odd $(touch ran) \`touch ran\` *;'"\\!:=~`;
const contexts = { prod: {}, 'eu:west=1': {}, [oddName]: {} };
writeFileSync(join(home, 'raftctl/config.yaml'), JSON.stringify({ contexts }));

// Every command but those of completion only records its arguments.
const program = `#!/bin/sh
case $1 in completion | __complete) exec '${process.execPath}' '${binary}' "$@" ;; esac
(IFS='|'; printf '%s\\n' "$*") >> typed`;
writeFileSync(join(home, 'bin/raftctl'), program, { mode: 0o755 });

/** The keys after `raftctl`, and the arguments that the command then gets. */
const presses = [
  ['mem\trem\t--dry\t', 'member|remove|--dry-run'],
  ['--context pr\t-e a:1 status --output=j\t-q', '--context|prod|-e|a:1|status|--output=json|-q'],
  ['--context eu:w\tstatus', '--context|eu:west=1|status'],
  ['--context o\tstatus', `--context|${oddName}|status`],
  ['wait tol\t1 node=1:c\t', 'wait|tolerance=1|node=1:caught-up'],
  ['history --type leader,con\t', 'history|--type|leader,config'],
  ['snapshot save back\\ \t--cacert=back\\ \t', 'snapshot|save|back up.snap|--cacert=back up.snap'],
  ['kv get backu\t', 'kv|get|backu'],
];

const shells = {
  bash: { start: 'bash --norc', setUp: 'eval "$(raftctl completion bash)"' },
  zsh: { start: 'zsh -f', setUp: 'raftctl completion zsh >> ~/.zshrc; source ~/.zshrc' },
  fish: { start: 'fish --no-config', setUp: 'raftctl completion fish | source' },
};

for (const [name, { start, setUp }] of Object.entries(shells)) {
  test.runIf(hasPrograms(name))(
    `${name} completes commands, flags, values and files, and odd names stay text`,
    async () => {
      writeFileSync(join(home, 'typed'), '');
      const env = {
        ...cleanEnvironment(home),
        PATH: `${home}/bin:${process.env['PATH']}`,
        XDG_CONFIG_HOME: home,
        TERM: 'dumb',
      };
      const terminal = spawn('script', ['-qec', start, '/dev/null'], {
        cwd: home,
        env,
        stdio: ['pipe', 'ignore', 'ignore'],
      });
      killAtExit(terminal);
      onTestFinished(() => void terminal.kill());
      terminal.stdin.write([setUp, ...presses.map(([keys]) => `raftctl ${keys}`), 'exit\n'].join('\n'));
      await ending(terminal);
      expect(readFileSync(join(home, 'typed'), 'utf8').trimEnd().split('\n')).toEqual(presses.map(([, args]) => args));
      expect(readdirSync(home)).not.toContain('ran');
    },
  );
}

test('members come from the cluster of the command line, also while one is down', async () => {
  const cluster = await InProcessCluster.start({ ids: [1, 2, 3], voters: [1, 2, 3] });
  onTestFinished(() => cluster.close());
  await cluster.stop(3);
  const line = `raftctl -e ${cluster.endpoints([3, 1])} member remove 2 `;
  // On a busy machine, one press may pass the time limit.
  const press = () => raftctl(['__complete', 'fish', line], home).then(({ stdout }) => stdout);
  await expect.poll(press).toBe('words\n1\tn1, voter\n3\tn3, voter\n');
});

const silence = { stdout: 'words\n', stderr: '', exitCode: 0 };

test('completion ends quietly if a server accepts and never answers, whatever timeouts are typed', async () => {
  const server = createServer((socket) => socket.on('error', () => {}).resume());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;
  const line = `raftctl -e 127.0.0.1:${port} --timeout 1h --dial-timeout 1h member remove `;
  expect(await raftctl(['__complete', 'fish', line], home)).toMatchObject(silence);
});

test('completion ends quietly if a thread blocks, as in the lookup of a host name', async () => {
  // Nothing ever writes to this pipe, so opening it blocks.
  expect(spawnSync('mkfifo', ['-m', '600', join(home, 'ca.pem')]).status).toBe(0);
  const line = 'raftctl -e 127.0.0.1:1 --cacert ca.pem member remove ';
  expect(await raftctl(['__complete', 'fish', line], home)).toMatchObject(silence);
});
