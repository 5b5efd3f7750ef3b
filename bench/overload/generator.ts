import { carryOutOrders } from '../order-process.js';
import { Attack, type AttackOrder } from './attack.js';
import { Crowd, type CrowdOrder } from './crowd.js';
import { type FloodOrder, flood } from './flood.js';

// The load generator. It is a separate process, so that it does not disturb the measurement.

/** Ends all crowds and attacks. */
interface LeaveOrder {
  readonly kind: 'leave';
}

/** A command to the generator. */
export type OverloadOrder = FloodOrder | CrowdOrder | AttackOrder | LeaveOrder;

const crowds: Crowd[] = [];
const attacks: Attack[] = [];

async function carryOut(order: OverloadOrder): Promise<object> {
  if (order.kind === 'flood') return flood(order);
  if (order.kind === 'crowd') {
    const crowd = await Crowd.gather(order);
    crowds.push(crowd);
    return crowd.report();
  }
  if (order.kind === 'attack') {
    attacks.push(Attack.start(order));
    return {};
  }
  for (const attack of attacks.splice(0)) attack.stop();
  const reports = crowds.map((crowd) => crowd.report());
  for (const crowd of crowds.splice(0)) crowd.leave();
  const sum = (pick: (report: (typeof reports)[number]) => number) =>
    reports.reduce((total, report) => total + pick(report), 0);
  return { taken: sum(({ taken }) => taken), open: sum(({ open }) => open) };
}

carryOutOrders(carryOut);
