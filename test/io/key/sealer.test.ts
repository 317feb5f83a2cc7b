import assert from 'node:assert/strict';
import { randomBytes, webcrypto } from 'node:crypto';
import test from 'node:test';
import { SimSealer } from '../../../sim/ports/sealer.ts';
import { KeyringSealer } from '../../../src/io/key/sealer.ts';
import type { Sealer } from '../../../src/ports/sealer.ts';
import { SECRET_BYTES_MAX, secretValue } from '../../../src/records/automation/secret.ts';
import { openText, resealText, sealText } from '../../../src/runtime/secrets/sealed-text.ts';

const [first, second] = [0, 1].map(() => randomBytes(32).toString('base64url')) as [string, string];
const place = { table: 'secrets', key: 'A' };

/** @param keys The last one is current. */
function real(...keys: string[]): Sealer {
  return new KeyringSealer({
    key: keys.at(-1)!,
    earlierKeys: keys.slice(0, -1),
    pending: undefined,
  });
}

function simulated(...keys: string[]): Sealer {
  const sealer = new SimSealer();
  sealer.keys.splice(0, 1, ...keys);
  return sealer;
}

for (const sealerOf of [real, simulated])
  test(`a secret can be decrypted only with the right key and table row (${sealerOf.name})`, () => {
    const text = 'pass.wörd\n😀';
    const sealed = sealText(sealerOf(first), place, text);
    assert.equal(openText(sealerOf(first, second), place, sealed), text);
    assert.equal(openText(sealerOf(second), place, sealed), undefined);
    assert.equal(openText(sealerOf(first), { ...place, key: 'B' }, sealed), undefined);
    const resealed = resealText(sealerOf(first, second), place, sealed)!;
    assert.equal(openText(sealerOf(second), place, resealed), text);
    assert.ok(resealed > sealed, 'a merge must prefer the resealed copy');
  });

test('encryption detects tampering, uses fresh nonces and supports the maximum secret size', () => {
  const sealer = real(first);
  const sealed = sealer.seal('value', 'label');
  assert.notEqual(sealer.seal('value', 'label'), sealed);
  const bytes = Buffer.from(sealed, 'base64url');
  for (const at of bytes.keys())
    for (const damaged of [bytes.subarray(0, at), Buffer.from(bytes.with(at, bytes[at]! ^ 1))])
      assert.equal(sealer.open(damaged.toString('base64url'), 'label', sealer.keyId()), undefined);
  const largest = sealText(sealer, place, 'x'.repeat(SECRET_BYTES_MAX));
  assert.ok(largest.length <= (secretValue.fields['sealed'] as { max: number }).max);
});

test('Web Crypto can decrypt a stored value using AES-256-GCM and an HKDF-derived key', async () => {
  const { subtle } = webcrypto;
  const bytes = Buffer.from(real(first).seal('value', 'secrets/A'), 'base64url');
  const material = Buffer.from(first, 'base64url');
  const info = Buffer.from('skein sealed text v1');
  const key = await subtle.deriveKey(
    { name: 'HKDF', hash: 'SHA-256', salt: new Uint8Array(0), info },
    await subtle.importKey('raw', material, 'HKDF', false, ['deriveKey']),
    { name: 'AES-GCM', length: 256 },
    false,
    ['decrypt'],
  );
  const cipher = { name: 'AES-GCM', iv: bytes.subarray(0, 12) };
  const additionalData = Buffer.from('secrets/A');
  const plain = await subtle.decrypt({ ...cipher, additionalData }, key, bytes.subarray(12));
  assert.equal(Buffer.from(plain).toString(), 'value');
});

test('a node can decrypt a secret with the new key of a pending rotation', () => {
  const pending = { key: second, requestKey: '', coordinator: '', nodes: [], leftOut: [] };
  const sealer = new KeyringSealer({ key: first, earlierKeys: [], pending });
  assert.equal(openText(sealer, place, sealText(real(second), place, 'value')), 'value');
  assert.deepEqual(sealer.earlierKeyIds(), []);
});
