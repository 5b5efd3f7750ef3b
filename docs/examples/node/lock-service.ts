// Locks that expire, with fencing tokens. POST a command as JSON to any node, or GET the last holder of each lock.
// Usage: node lock-service.js ID HOST:PORT HTTP_PORT [--init for a new cluster | HOST:PORT of a member]
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import { type StateMachine, startNode } from 'raftctl/node';

type Command =
  { op: 'acquire'; name: string; owner: string; ttlMs: number } | { op: 'release'; name: string; token: number };
type Lock = { owner: string; token: number; expiresMs: number };

/** A command returns the lock that it acquired or released, or null. */
const stateMachine: StateMachine<Command, Lock | null, void, Record<string, Lock>> = {
  name: 'locks',
  codec: 'json',
  validate(command) {
    if (typeof command.name !== 'string' || command.name.length > 200) return false;
    if (command.op !== 'acquire') return command.op === 'release';
    return typeof command.owner === 'string' && Number.isSafeInteger(command.ttlMs);
  },
  apply(txn, { payload: command, revision, timeMs }) {
    const locks = txn.table<Lock>('locks');
    const last = locks.get(command.name);
    if (command.op === 'release') {
      if (last === undefined || last.token !== command.token) return null;
      locks.delete(command.name);
      return last;
    }
    const held = last !== undefined && last.expiresMs > timeMs ? last : undefined;
    if (held !== undefined && held.owner !== command.owner) return null;
    // An owner that renews its lock keeps the token.
    const lock = { owner: command.owner, token: held?.token ?? revision, expiresMs: timeMs + command.ttlMs };
    locks.put(command.name, lock);
    return lock;
  },
  read: (view) => Object.fromEntries(view.table<Lock>('locks').entries()),
};

const [id, listen = '', httpPort, ...rest] = process.argv.slice(2);
const bootstrap = rest.includes('--init');
const join = bootstrap ? [] : rest;
const node = await startNode({ id: Number(id), dataDir: `locks-${id}`, listen, join, bootstrap, stateMachine });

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
