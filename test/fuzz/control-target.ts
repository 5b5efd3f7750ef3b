import { Chance } from './chance.js';
import { classify } from './classify.js';
import { type Budget, FuzzFailure, Outcomes, type TargetReport } from './fuzzing.js';
import { hostileBytes } from './hostile-messages.js';
import { allMethods, type Method } from './protos.js';
import { RunningNode } from './running-node.js';
import { WireClient, type WireEnd } from './wire-client.js';

/** Number of concurrent calls. */
const concurrency = 16;
/** Inputs between two health checks of the node. */
const checkEvery = 480;
/** Call deadlines. Most calls return at once, but watches run until the deadline. */
const timeoutsMs = [20, 100, 400] as const;

/** Sends hostile messages, corrupt encodings and noise to every gRPC method of a real node. */
export async function fuzzControl(seed: number, budget: Budget): Promise<TargetReport> {
  const methods = allMethods();
  return await fuzzNode(seed, budget, async (client, chance) => {
    const [first, ...others] = methods;
    if (first === undefined) throw new Error('there is no method');
    const method = chance.pick([first, ...others]);
    return classify(method.path, await callHostile(client, method, chance));
  });
}

function callHostile(client: WireClient, { path, descriptor }: Method, chance: Chance): Promise<WireEnd> {
  const { methodKind, input } = descriptor;
  const isOne = methodKind === 'unary' || methodKind === 'server_streaming';
  return client.call({
    path,
    messages: chance.list(isOne ? 1 : chance.int(0, 4), () => hostileBytes(input, chance)),
    timeoutMs: chance.pick(timeoutsMs),
    hangUpAfterAnswer: chance.oneIn(2),
    neverEnds: chance.oneIn(10),
  });
}

/**
 * Sends one input per seed to a node, and checks the node's health periodically.
 * @param play sends one input and classifies the result
 */
export async function fuzzNode(
  seed: number,
  budget: Budget,
  play: (client: WireClient, chance: Chance, node: RunningNode) => Promise<string>,
): Promise<TargetReport> {
  const node = await RunningNode.start();
  const outcomes = new Outcomes();
  try {
    let batch: number[] = [];
    const playBatch = async () => {
      // Cancelling during a response loses part of the flow-control window, so each batch gets a new connection.
      const client = await WireClient.connect(node.address);
      const results = await Promise.all(batch.map((one) => play(client, new Chance(one), node)));
      client.close();
      results.forEach((outcome, at) => {
        if (outcome.startsWith('BAD')) throw new FuzzFailure(`${outcome}; ${node.defect ?? ''}`, batch[at] ?? seed);
        outcomes.add(outcome);
      });
      if (node.defect !== undefined) throw new FuzzFailure(node.defect, batch[0] ?? seed, batch.length);
      batch = [];
    };
    for (const one of budget.seeds(seed)) {
      batch.push(one);
      if (batch.length === concurrency) await playBatch();
      if (outcomes.inputs > 0 && batch.length === 0 && outcomes.inputs % checkEvery === 0)
        await checkHealth(node, seed, outcomes);
    }
    await playBatch();
    await checkHealth(node, seed, outcomes);
  } finally {
    await node.close();
  }
  return outcomes;
}

async function checkHealth(node: RunningNode, seed: number, { inputs }: Outcomes): Promise<void> {
  try {
    await node.expectServing();
    await node.expectNoGrowth();
  } catch (thrown) {
    throw new FuzzFailure(`the node stopped serving: ${String(thrown)}`, seed, inputs);
  }
  if (node.defect !== undefined) throw new FuzzFailure(node.defect, seed, inputs);
}
