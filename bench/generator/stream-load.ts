import { type LoadReport, MeasuredWindow } from '../../src/cli/load/index.js';
import { createClient } from '../../src/client/index.js';
import type { LoadOrder } from './orders.js';

/** Sends proposals over the client library's stream, with a full window. */
export async function streamLoad(order: LoadOrder): Promise<LoadReport> {
  const client = createClient({ endpoints: [order.address], timeoutMs: 30_000 });
  const window = new MeasuredWindow(order);
  const payload = Buffer.alloc(order.valueBytes, 0x78);
  const begunMs = new Map<number, number>();
  function* proposals(): Generator<Uint8Array> {
    for (let position = 0; window.isOpen; position++) {
      begunMs.set(position, performance.now());
      yield payload;
    }
  }
  try {
    for await (const outcome of client.proposeStream(proposals(), { raw: true })) {
      const nowMs = performance.now();
      const latencyMs = nowMs - (begunMs.get(outcome.position) ?? nowMs);
      begunMs.delete(outcome.position);
      if (!window.includes(nowMs)) continue;
      if (outcome.ok) {
        window.answered();
        window.took(latencyMs);
      } else {
        window.failed(outcome.error);
      }
    }
    return await window.report();
  } finally {
    client.close();
  }
}
