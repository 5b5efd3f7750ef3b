// A job queue. A job that is not finished in time is handed out again. POST a command as JSON, or GET all jobs.
// Usage: node job-queue.js ID HOST:PORT HTTP_PORT [HOST:PORT of a member]
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import { type StateMachine, startNode } from 'raftctl/node';

type Command = { op: 'add'; task: string } | { op: 'take' } | { op: 'finish'; id: number; token: number };
type Job = { id: number; task: string; token: number; takenUntilMs: number };

const leaseMs = 300_000;

/** A command returns the job that it added, took or finished, or null. */
const stateMachine: StateMachine<Command, Job | null, void, Job[]> = {
  name: 'jobs',
  codec: 'json',
  validate: (command) => (command.op === 'finish' ? Number.isFinite(command.id) : ['add', 'take'].includes(command.op)),
  apply(txn, { payload: command, revision, timeMs }) {
    const jobs = txn.table<Job>('jobs');
    const save = (job: Job) => {
      jobs.put(job.id, job);
      return job;
    };
    if (command.op === 'add') return save({ id: revision, task: command.task, token: revision, takenUntilMs: 0 });
    if (command.op === 'take') {
      for (const [, job] of jobs.entries()) {
        if (job.takenUntilMs <= timeMs) return save({ ...job, token: revision, takenUntilMs: timeMs + leaseMs });
      }
      return null;
    }
    // A worker whose job went to another has an old token.
    const job = jobs.get(command.id);
    if (job === undefined || job.token !== command.token) return null;
    jobs.delete(job.id);
    return job;
  },
  read: (view) => Array.from(view.table<Job>('jobs').entries(), ([, job]) => job),
};

const [id, listen = '', httpPort, ...join] = process.argv.slice(2);
const bootstrap = join.length === 0;
const node = await startNode({ id: Number(id), dataDir: `jobs-${id}`, listen, join, bootstrap, stateMachine });

createServer(async (request, response) => {
  try {
    const call = request.method === 'POST' ? node.propose((await json(request)) as Command) : node.query();
    response.end(JSON.stringify(await call));
  } catch (error) {
    response.writeHead(500).end(String(error));
  }
}).listen(Number(httpPort), '127.0.0.1', () => process.stdout.write('listening\n'));
