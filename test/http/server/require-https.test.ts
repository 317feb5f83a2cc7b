/** A node with a certificate accepts no credential over plain HTTP from other hosts. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { testServer } from '../support.ts';

const headers = { authorization: 'Bearer secret' };
const elsewhere = { remoteAddress: '192.0.2.7' };

test('a token or a login from another host is refused over plain HTTP', async () => {
  const { request } = testServer({ token: 'secret', hasCertificate: true });
  const login = { method: 'POST', url: '/api/v1/session', payload: { token: 'secret' } } as const;
  for (const sent of [{ url: '/api/v1/status', headers }, { url: '/metrics', headers }, login]) {
    const refused = await request({ ...sent, ...elsewhere });
    assert.equal(refused.statusCode, 403, sent.url);
    assert.match(refused.body, /no token over plain HTTP.*https:/);
  }
  for (const sent of [{ url: '/api/v1/status', headers }, login])
    assert.equal((await request(sent)).statusCode, 200, sent.url);
});

test('over plain HTTP, other hosts still get health checks, and browsers are redirected', async () => {
  const { request } = testServer({ token: 'secret', hasCertificate: true });
  assert.equal((await request({ url: '/livez', ...elsewhere })).statusCode, 200);
  const page = await request({ url: '/runs?phase=failed', ...elsewhere });
  assert.equal(page.headers.location, 'https://localhost:8080/runs?phase=failed');
});

test('a node without a certificate accepts a token over plain HTTP', async () => {
  const { request } = testServer({ token: 'secret' });
  assert.equal((await request({ url: '/api/v1/status', headers, ...elsewhere })).statusCode, 200);
});
