import { closedLoop, type LoadReport, openLoop } from '../../src/cli/load/index.js';
import { carryOutOrders } from '../order-process.js';
import { callForms, keyOf, valueText } from './calls.js';
import type { LoadOrder } from './orders.js';
import { streamLoad } from './stream-load.js';
import { UnaryChannel } from './unary-channel.js';

// A process that makes load and nothing else.

/** Nodes of raftctl take 128 calls at once on one connection. */
const callsPerConnection = 100;

carryOutOrders(async (order: LoadOrder) =>
  order.kind === 'stream' ? streamLoad(order) : unaryLoad(order, order.kind),
);

async function unaryLoad(order: LoadOrder, kind: Exclude<LoadOrder['kind'], 'stream'>): Promise<LoadReport> {
  const { system, address, inFlight, perSecond, valueBytes, keys } = order;
  const form = callForms[system][kind];
  if (form === undefined) throw new Error(`${system} has no ${kind}`);
  const connections = Math.ceil(inFlight / callsPerConnection);
  const channels = Array.from({ length: connections }, () => new UnaryChannel(address));
  const value = valueText(valueBytes);
  const answerBytesMin = kind === 'write' ? 0 : valueBytes;
  let calls = 0;
  const call = async (caller: number) => {
    const channel = channels[caller % connections];
    const answer = await channel?.call(form.path, form.message(keyOf(calls++ % keys), value));
    if (answer === undefined || answer.length < answerBytesMin) throw new Error('a read without its value');
  };
  try {
    return await (perSecond === undefined
      ? closedLoop(call, order)
      : openLoop(call, { ...order, perSecond, inFlightMax: inFlight }));
  } finally {
    for (const channel of channels) channel.close();
  }
}
