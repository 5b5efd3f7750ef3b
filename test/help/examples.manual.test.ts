import { afterAll, expect, onTestFinished, test } from 'vitest';
import { hasPrograms } from '../harness/environment.js';
import { ExampleShell, endless } from './example-shell.js';
import { examples, inOneLine } from './examples.js';
import { preparations, type Situation, situationOf } from './situations.js';

const hasJq = hasPrograms('jq');

/** Exit codes that the help promises for an example. All others must exit with 0. */
const promisedExits: readonly (readonly [RegExp, readonly number[]])[] = [
  [/member plan .*--detailed-exitcode/, [13]],
  [/abort --no-wait/, [0, 8]],
  // The verdict depends on the speed of this machine.
  [/raftctl check /, [0, 5]],
];

/** After these commands the nodes are not in their situation any more, unless it was a dry run. */
const changesNodes =
  /raftctl (member (add|apply|change (-|abort|leave|revert)|demote|promote|remove|replace)|node (reset|start|unfence)|cluster bootstrap|playground|check perf|recover apply|snapshot restore apply|\w+ cas)|--cooldown|--cacert|--priority|--exec/;

const cases = [...examples].map((script) => {
  const line = inOneLine(script);
  return { script, line, situation: situationOf(line), isChanging: changesNodes.test(line) && !/--dry-run/.test(line) };
});
// Examples share their nodes as long as none of them changes anything.
const order = cases.map(({ situation }) => situation);
cases.sort((a, b) => order.indexOf(a.situation) - order.indexOf(b.situation) || +a.isChanging - +b.isChanging);

let shell: ExampleShell;
let reusable: Situation | undefined;
const closing: Promise<void>[] = [];
afterAll(() => Promise.all([...closing, shell?.close()]));

for (const { script, line, situation, isChanging } of cases) {
  test.skipIf(line.includes('| jq') && !hasJq)(line, async () => {
    await enter(situation);
    for (const [pattern, preparation] of preparations) if (pattern.test(line)) await shell.run(preparation);
    await (endless.test(line) ? expectOutput(script) : expectPromisedExit(script, line));
    if (!isChanging) reusable = situation;
  });
}

async function enter(situation: Situation): Promise<void> {
  const isReused = reusable === situation;
  reusable = undefined;
  if (isReused) return shell.clean();
  closing.push(shell?.close());
  shell = await ExampleShell.open();
  await situation(shell);
}

function start(script: string) {
  const running = shell.start(script);
  onTestFinished(async () => void (await running.stop()));
  return running;
}

async function expectPromisedExit(script: string, line: string): Promise<void> {
  const { exitCode, stdout, stderr } = await start(script).ended;
  expect(promisedExits.find(([pattern]) => pattern.test(line))?.[1] ?? [0], stdout + stderr).toContain(exitCode);
  expect(stderr).not.toContain('jq: error');
  // jq prints null for a field that does not exist.
  if (line.includes('| jq')) expect(stdout).not.toMatch(/^null$/m);
}

/** An endless command must print something, or call its hook, and keep running. */
async function expectOutput(script: string): Promise<void> {
  const running = start(script);
  const wanted = script.includes('--exec') ? /logged/ : /\S/;
  const isDone = () => !running.isRunning() || wanted.test(running.stdout());
  // The command does not tell when it starts to listen, so the events are repeated.
  if (/raftctl (watch|kv watch|audit tail)/.test(script)) while (!isDone()) await causeEvents(script);
  await expect.poll(isDone).toBe(true);
  const wasRunning = running.isRunning();
  const { stdout, stderr } = await running.stop();
  expect(wasRunning, stdout + stderr).toBe(true);
}

async function causeEvents(script: string): Promise<unknown> {
  if (script.includes('kv watch')) return shell.run('raftctl kv put ships/1 Kon-Tiki');
  if (script.includes('audit tail')) return shell.run('raftctl member update 3 --zone "z$RANDOM"');
  if (!/watch --type health/.test(script)) return shell.run('raftctl leader transfer');
  const history = () => shell.run('raftctl history --type health');
  // A leader records two events of a node, and then one a minute. So each round needs a new term.
  await shell.run('raftctl leader transfer 2 && raftctl leader transfer 1');
  for (const act of [() => shell.cluster.stop(3), () => shell.startNodes([3])]) {
    const before = await history();
    await act();
    await expect.poll(history).not.toBe(before);
  }
  return shell.run('raftctl wait node=3:caught-up');
}
