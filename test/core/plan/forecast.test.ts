/** Tests the forecast's verdicts for given estimates. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { Forecast, type Objection } from '../../../src/core/plan/batches/forecast.ts';
import type { NodeForecast } from '../../../src/core/plan/batches/node-forecast.ts';
import type { Demand } from '../../../src/core/plan/demand.ts';

/** A node that finishes a typical item every second, and needs `sumMs` for the judged one. */
function nodeWith(nodeId: string, sumMs: number, returnMs: number): NodeForecast {
  return {
    capacity: { record: { nodeId } },
    resultBytes: 0,
    estimate: () => ({ sumMs, moveMs: 0, returnMs }),
    counter: () => (byMs: number) => Math.floor(byMs / 1000),
  } as unknown as NodeForecast;
}

/** The batch ends after 10 s, in which the sender's uplink cannot carry one typical item. */
function objectionsWith(senderReturnMs: number): (Objection | undefined)[] {
  const links = { of: () => ({ up: { busyMs: 0, bytesPerMs: 1 } }) };
  const demand = { links, sender: 'sender', resultBytes: 0 } as unknown as Demand;
  const forecast = new Forecast({
    nodes: [nodeWith('sender', 9000, senderReturnMs), nodeWith('other', 5000, 0)],
    waiting: { count: 10, typical: demand, fileBytes: 20_000 },
    claimsMs: new Map(),
    isWorkKnown: true,
  });
  return Array.from(forecast.judge(demand, 0).values(), ({ objection }) => objection);
}

test('a full uplink keeps an item on its sender, unless a slow transfer would make it late there', () => {
  assert.deepEqual(objectionsWith(0), [undefined, 'link']);
  assert.deepEqual(objectionsWith(4000), ['late', undefined]);
});
