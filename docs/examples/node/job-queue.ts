// A job queue. A job that is not finished in time is handed out again. POST a command as JSON, or GET all jobs.
// Usage: node job-queue.js ID HOST:PORT HTTP_PORT [--init for a new cluster | HOST:PORT of a member]
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import { type StateMachine, startNode } from 'raftctl/node';

type Command = { op: 'add'; task: string } | { op: 'take' } | { op: 'finish'; id: number; token: number };
type Job = { id: number; task: string; token: number; dueMs: number };

const leaseMs = 300_000;
/** Sorts by time, so that `take` reads only one job. */
const dueKey = ({ dueMs, id }: Job) => [dueMs, id].map((part) => `${part}`.padStart(16, '0')).join();

/** A command returns the job that it added, took or finished, or null. */
const stateMachine: StateMachine<Command, Job | null, void, Job[]> = {
  name: 'jobs',
  codec: 'json',
  validate: (command) => (command.op === 'finish' ? Number.isFinite(command.id) : ['add', 'take'].includes(command.op)),
  apply(txn, { payload: command, revision, timeMs }) {
    const [jobs, due] = [txn.table<Job>('jobs'), txn.table<number>('due')];
    const save = (job: Job) => {
      jobs.put(job.id, job);
      due.put(dueKey(job), job.id);
      return job;
    };
    if (command.op === 'add') return save({ id: revision, task: command.task, token: revision, dueMs: timeMs });
    if (command.op === 'take') {
      const [first] = due.entries();
      const job = first && jobs.get(first[1]);
      if (job === undefined || job.dueMs > timeMs) return null;
      due.delete(dueKey(job));
      return save({ ...job, token: revision, dueMs: timeMs + leaseMs });
    }
    // A worker whose job went to another has an old token.
    const job = jobs.get(command.id);
    if (job === undefined || job.token !== command.token) return null;
    jobs.delete(job.id);
    due.delete(dueKey(job));
    return job;
  },
  read: (view) => Array.from(view.table<Job>('jobs').entries(), ([, job]) => job),
};

const [id, listen = '', httpPort, ...rest] = process.argv.slice(2);
const bootstrap = rest.includes('--init');
const join = bootstrap ? [] : rest;
const node = await startNode({ id: Number(id), dataDir: `jobs-${id}`, listen, join, bootstrap, stateMachine });

createServer(async (request, response) => {
  try {
    const isPost = request.method === 'POST';
    if (isPost && !(Number(request.headers['content-length']) <= 1e6)) throw new Error('give a length of at most 1 MB');
    const call = isPost ? node.propose((await json(request)) as Command) : node.query();
    response.end(JSON.stringify(await call));
  } catch (error) {
    response.writeHead(500).end(String(error));
  }
}).listen(Number(httpPort), '127.0.0.1', () => process.stdout.write('listening\n'));
