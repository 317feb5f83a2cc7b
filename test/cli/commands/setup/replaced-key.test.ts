/** The commands and the manual's steps for replacing a cluster key. */
import assert from 'node:assert/strict';
import crypto from 'node:crypto';
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import { runInNewContext } from 'node:vm';
import { hasAcceptedKey } from '../../../../src/io/key/accepted-key.ts';
import { formatKey, parseKey } from '../../../../src/io/key/cluster-key.ts';
import { Keyring } from '../../../../src/io/key/keyring.ts';
import { TestBed } from '../../harness.ts';

test('`key accept` reports that the current key is already in use, and cancels a pending key change', async (t) => {
  const [current, other] = [1, 2].map((byte) => formatKey(new Uint8Array(32).fill(byte)));
  const bed = new TestBed(t);
  const dataDir = join(bed.home, 'data/skein/0');
  mkdirSync(dataDir, { recursive: true });
  Keyring.create(dataDir, current!, '');
  const accept = async (key: string): Promise<string> =>
    (await bed.run(['key', 'accept'], { env: { SKEIN_KEY: key } })).stdout;
  assert.match(await accept(other!), /switches to this key/);
  assert.match(await accept(current!), /already uses this key/);
  assert.equal(hasAcceptedKey(dataDir), false);
});

test('the command shown in the manual generates a valid cluster key', () => {
  const page = readFileSync(new URL('../../../../docs/reference/cli/key.md', import.meta.url));
  const [, code] = /## Replace the key[^#]*node -p "(.+)"/.exec(page.toString())!;
  assert.equal(parseKey(runInNewContext(code!, { crypto }) as string, 'the output').length, 32);
});
