/** Nodes that have only link-local addresses can connect to each other. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { inOwnNetwork, noOwnNetwork } from './network-namespace.ts';

test(
  'announces link-local addresses, and dials them with or without an interface name [full]',
  { skip: noOwnNetwork },
  () => {
    const [told, met] = inOwnNetwork(
      ['fe80::77/64'],
      `const listen = { port: 0, fixed: true };
       const asked = await makeTransport({ listen });
       const only = await makeTransport({ listen: { ...listen, hosts: ['fe80::77%wan'] } });
       const ways = ['[fe80::77]:' + asked.port, '[fe80::77%wan]:' + asked.port, '[fe80::77]:' + only.port];
       const askers = await Promise.all(ways.map((way) => makeTransport({ bootstrap: [way] })));
       const all = [asked, only, ...askers];
       for (const transport of all) transport.start(silence);
       const met = () => [asked, asked, only].map(({ self }, i) => askers[i].isConnected(self));
       await until(() => met().every(Boolean), 'they meet').catch(() => undefined);
       console.log(JSON.stringify([[asked, only].map((one) => one.joinAddresses()[0].replace(/:\\d+$/, '')), met()]));
       await stopAll(all);`,
    ) as [string[], boolean[]];
    assert.match(told[0]!, /^\[fe80::/);
    assert.equal(told[1], '[fe80::77]');
    assert.deepEqual(met, [true, true, true]);
  },
);
