/** What the commands report on a host whose SKEIN_KEY is still the key from before a rotation. */
import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import { formatKey } from '../../../../src/io/key/cluster-key.ts';
import { Keyring } from '../../../../src/io/key/keyring.ts';
import { TestBed } from '../../harness.ts';

test('after key rotation, `key show` prints the new key and `doctor` does not recommend the old one [full]', async (t) => {
  const [retired, current] = [1, 2].map((byte) => formatKey(new Uint8Array(32).fill(byte)));
  const bed = new TestBed(t);
  const dataDir = join(bed.home, 'data/skein/0');
  mkdirSync(dataDir, { recursive: true });
  const rotation = { key: current!, requestKey: 'r', coordinator: 'other', nodes: [], leftOut: [] };
  Keyring.create(dataDir, retired!, '').commit(rotation);
  const env = { SKEIN_KEY: retired!, SKEIN_MDNS: 'false', SKEIN_P2P_PORT: '0' };
  assert.ok((await bed.run(['key', 'show'], { env })).stdout.startsWith(`SKEIN_KEY=${current!} `));
  const { stdout } = await bed.run(['doctor'], { env });
  assert.match(stdout, /rotated out/);
  assert.doesNotMatch(stdout, /key accept/);
});
