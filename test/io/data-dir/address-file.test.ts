import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import type { CellId, NodeId } from '../../../src/core/lib/ids.ts';
import { AddressFile } from '../../../src/io/data-dir/address-file.ts';
import { formatKey } from '../../../src/io/key/cluster-key.ts';
import { Keyring } from '../../../src/io/key/keyring.ts';

const peers = [
  { node: 'tower' as NodeId, addresses: ['/ip4/192.0.2.6/tcp/9000'], cell: 'c' as CellId },
];
const key = (byte: number): string => formatKey(Buffer.alloc(32, byte));

async function saved(t: TestContext) {
  const directory = mkdtempSync(join(tmpdir(), 'skein-addresses-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const keyring = Keyring.create(directory, key(1), '');
  const warnings: string[] = [];
  const open = (name = 'home') =>
    new AddressFile(keyring, name, { notify: ({ message }) => void warnings.push(message) });
  const file = open();
  assert.deepEqual([file.load(), warnings], [[], []]);
  file.save(peers, assert.ifError);
  await file.idle();
  return { keyring, open, warnings };
}

test('the address book survives key rotations, but not a move to another cluster', async (t) => {
  const { keyring, open } = await saved(t);
  const rotate = (byte: number) =>
    keyring.commit({
      key: key(byte),
      requestKey: `${byte}`,
      coordinator: '',
      nodes: [],
      leftOut: [],
    });
  assert.deepEqual(open('office').load(), []);
  rotate(2);
  rotate(3);
  assert.deepEqual(open().load(), peers);
  keyring.replace(key(4), '');
  assert.deepEqual(open().load(), []);
  rotate(5);
  assert.deepEqual(open().load(), []);
});

test('a damaged address book is ignored with a warning', async (t) => {
  const { keyring, open, warnings } = await saved(t);
  for (const text of ['', '\0\0\0', '{"peers":[', 'null', '{"peers":[1]}']) {
    writeFileSync(join(keyring.dataDir, 'peers.json'), text);
    assert.deepEqual(open().load(), []);
    assert.match(warnings.pop() ?? '', /peers\.json, which is damaged/);
  }
});
