/** Tests that an invitation survives copying, and that a damaged one is refused. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import {
  decodeInvitation,
  encodeInvitation,
} from '../../../../src/cli/commands/setup/invitation.ts';
import { TestBed } from '../../harness.ts';

const invitation = {
  key: Buffer.alloc(32, 7).toString('base64url'),
  clusterName: 'birds',
  profile: 'wifi',
  addresses: ['127.0.0.1:9000', '[::1]:9000'],
};
const word = encodeInvitation(invitation);

test('parses an invitation on its own, in a whole command line, or wrapped across lines', () => {
  const wrapped = `$ skein join ${word.slice(0, 50)}\r\n  ${word.slice(50)}\n`;
  for (const text of [word, `skein join ${word}\n`, wrapped])
    assert.deepEqual(decodeInvitation(text), invitation);
});

test('detects a truncated or mistyped invitation', () => {
  for (let at = 0; at < word.length; at++) {
    const [before, after] = [word.slice(0, at), word.slice(at + 1)];
    const other = word[at] === 'A' ? 'B' : 'A';
    for (const text of [before, before + after, before + other + after, `${before}!${after}`])
      assert.throws(() => decodeInvitation(text), { code: 'OPTION_INVALID' }, text);
  }
});

test('`skein join` rejects a damaged invitation without printing or saving it', async (t) => {
  const bed = new TestBed(t);
  const cut = word.slice(0, -3);
  for (const result of [
    await bed.run(['join', cut]),
    await bed.run(['join', '-'], { stdin: cut }),
  ]) {
    assert.equal(result.code, 2);
    assert.match(result.stderr, /incomplete or mistyped/);
    assert.ok(!result.stderr.includes(cut.slice(7, 20)));
  }
  assert.match((await bed.run(['join'])).stderr, /No invitation was given/);
  assert.equal(existsSync(join(bed.home, 'config')), false);
});

test('`skein invite` requires a running node [full]', async (t) => {
  const { code, stdout, stderr } = await new TestBed(t).run(['invite']);
  assert.deepEqual([code, stdout], [3, '']);
  assert.match(stderr, /Start a node/);
});
