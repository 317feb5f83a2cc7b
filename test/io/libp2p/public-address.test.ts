/** A node advertises the public address of a local interface. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { inOwnNetwork, noOwnNetwork } from './network-namespace.ts';

/** These addresses are neither private nor reserved for documentation. */
const PUBLIC = ['192.0.1.7', '2a00:1450::7'] as const;

test(
  'a node lists its public addresses first among its join addresses [full]',
  { skip: noOwnNetwork },
  () => {
    const [addresses, port] = inOwnNetwork(
      [`${PUBLIC[0]}/24`, `${PUBLIC[1]}/64`],
      `const transport = await makeTransport({ listen: { port: 0, fixed: true } });
     console.log(JSON.stringify([transport.joinAddresses(), transport.port]));
     await stopAll([transport]);`,
    ) as [string[], number];
    assert.deepEqual(addresses.slice(0, 2), [`${PUBLIC[0]}:${port}`, `[${PUBLIC[1]}]:${port}`]);
  },
);
