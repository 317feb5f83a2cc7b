import assert from 'node:assert/strict';
import { generateKeyPairSync, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { after } from 'node:test';
import { issueSelfSigned } from '../../../src/http/tls/self-signed.ts';
import { connect } from '../../../src/tasks/client/connect.ts';

const home = mkdtempSync(join(tmpdir(), 'skein-connect-'));
after(() => rmSync(home, { recursive: true }));

test('says how to start a node if there is none', async () => {
  const skein = connect({ dataDir: home });
  const expected = {
    code: 'API_UNREACHABLE',
    message: /\nStart a node with `npx skein`.*needs no node\.$/,
  };
  await assert.rejects(skein.trigger('report'), expected);
  await assert.rejects(skein.attach('abcd').result(), expected);
});

test('refuses wrong options by the names that the caller wrote', async () => {
  assert.throws(
    () => connect({ url: '' } as never),
    /connect\(\) has no option url; it takes { api,/,
  );
  assert.throws(() => connect('desk' as never), /must be an object/);
  assert.throws(() => connect({ api: 'desk' }), { message: /^api is "desk", but must be a URL/ });
  assert.throws(() => connect({ api: [] }), /api is an empty list/);
  assert.throws(() => connect({ tlsFingerprint: 'ab' }), { message: /^tlsFingerprint is "ab"/ });
  await assert.rejects(
    connect({ dataDir: home }).trigger('a', 1, { key: '' }),
    /The key must be a non-empty string/,
  );
});

test('sends its token only to a server with a trusted certificate', async () => {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const cert = issueSelfSigned(privateKey, ['127.0.0.1'], Date.now());
  const key = privateKey.export({ type: 'pkcs8', format: 'pem' });
  const received: unknown[] = [];
  await using server = createServer({ cert, key }, ({ headers }, response) => {
    received.push(headers.authorization);
    response.end('{"runId":"abcd"}');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const api = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;

  await assert.rejects(connect({ api, token: 'untrusted' }).trigger('a'), /not trusted/);
  const wrongPin = { api, token: 'wrong', tlsFingerprint: 'a'.repeat(64) };
  await assert.rejects(connect(wrongPin).trigger('a'), /does not match/);
  const tlsFingerprint = new X509Certificate(cert).fingerprint256;
  await connect({ api, token: 'pinned', tlsFingerprint }).trigger('a');
  await connect({ api, token: 'issued', ca: Buffer.from(cert) }).trigger('a');
  assert.deepEqual(received, ['Bearer pinned', 'Bearer issued']);
});

test('names the required version of Node.js at the first request', async (t) => {
  const original = Object.getOwnPropertyDescriptor(Promise, 'withResolvers')!;
  t.after(() => void Object.defineProperty(Promise, 'withResolvers', original));
  Reflect.deleteProperty(Promise, 'withResolvers');
  const skein = connect({ dataDir: home });
  const run = skein.attach('abcd');
  for (const request of [
    () => skein.trigger('report'),
    () => skein.submitFile('report.yaml'),
    () => run.result(),
    () => run.progress(),
    () => run.download(home),
    () => run.cancel(),
  ])
    await assert.rejects(request, /needs Node\.js 22\.18 or later/);
});
