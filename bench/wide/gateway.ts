import { Agent, request } from 'node:http';
import { json } from 'node:stream/consumers';

const agent = new Agent({ keepAlive: true });

/** Calls etcd's JSON gateway, such as `kv/put`. The type of the answer is not checked. */
export function post<Answer>(address: string, method: string, body: object): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const call = request(`http://${address}/v3/${method}`, { method: 'POST', agent, timeout: 30_000 }, (response) => {
      json(response).then((answer) => {
        if (response.statusCode === 200) resolve(answer as Answer);
        else reject(new Error(`${method}: ${JSON.stringify(answer)}`));
      }, reject);
    });
    call.on('timeout', () => call.destroy(new Error(`${method} timed out`)));
    call.on('error', reject).end(JSON.stringify(body));
  });
}
