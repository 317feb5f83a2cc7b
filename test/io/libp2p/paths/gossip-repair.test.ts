import assert from 'node:assert/strict';
import test from 'node:test';
import { until } from '../../../e2e/support/until.ts';
import { router } from '../router.ts';
import { makeTransport, silence, stopAll } from '../support.ts';

test('gossip continues in both directions after the connection that carried it is lost [full]', async (t) => {
  const inviter = await makeTransport();
  const ways = [await router(t, inviter.port), await router(t, inviter.port)];
  const joiner = await makeTransport({ bootstrap: ways.map(({ port }) => `127.0.0.1:${port}`) });
  const pair = [inviter, joiner];
  t.after(() => stopAll(pair));
  const received = new Set<string>();
  for (const one of pair)
    one.start({ ...silence, gossip: (from, bytes) => received.add(`${from} ${bytes[0]}`) });
  let round = 0;
  const beaconBytes = 3000;
  const timer = setInterval(() => {
    for (const one of pair) one.publish(new Uint8Array(beaconBytes).fill(round));
  }, 200);
  t.after(() => clearInterval(timer));
  const exchange = (): Promise<boolean> => {
    round += 1;
    return until(`round ${round}`, () =>
      pair.every(({ self }) => received.has(`${self} ${round}`)),
    );
  };
  await exchange();
  const carrier = ways.find(({ sizes }) => sizes.some((size) => size >= beaconBytes));
  assert.ok(carrier);
  // The joiner notices at once, and the inviter only when its ping times out.
  carrier.forget();
  await exchange();
});
