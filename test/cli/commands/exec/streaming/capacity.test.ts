import assert from 'node:assert/strict';
import test from 'node:test';
import type { LocalFiles } from '../../../../../src/cli/commands/exec/inputs/local-files.ts';
import { measureFit } from '../../../../../src/cli/commands/exec/streaming/capacity.ts';
import type { Client } from '../../../../../src/client/client.ts';

const items = [10, 60, 120].map((size) => ({
  argument: `${size}`,
  file: { file: `${size}`, size },
}));
const local = { files: [], items } as unknown as LocalFiles;
const self = { self: true, name: 'one', state: 'alive', capabilities: { slots: 1 }, diskFree: 100 };
const other = { ...self, self: false, name: 'two' };

for (const [where, nodes, named, excess] of [
  ['on the only node', [self], undefined, 'tight'],
  ['with --node', [self, other], 'one', 'tight'],
  ['if another node can run it', [self, other], undefined, undefined],
  ['if only the quota is small', [{ ...self, diskFree: 1000 }], undefined, undefined],
] as const)
  test(`an item that fits only once goes ${excess ? 'last' : 'in its turn'} ${where}`, async () => {
    const capacity = { bytes: 100, quotaBytes: 1000, slots: 1 };
    const client = { call: () => Promise.resolve({ capacity, nodes }) } as unknown as Client;
    const { large } = (await measureFit(client, local, named))!;
    assert.deepEqual(
      local.items!.map((item) => large.get(item)),
      [undefined, excess, 'oversized'],
    );
  });
