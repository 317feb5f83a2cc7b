/** Tests API authorisation: DNS rebinding, cross-origin requests and tokens. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { hostName, isAllowedHost } from '../../../src/http/auth/guard.ts';
import { fakeSpec } from '../../support/fake-node.ts';
import { testServer } from '../support.ts';

const url = '/api/v1/status';

test('rejects an unknown Host header to prevent DNS rebinding', async () => {
  const { request, api } = testServer({ allowedHosts: ['build-box'] });
  for (const host of [
    'evil.example',
    'evil.example:8080',
    'localhost.evil.example',
    '127.0.0.1.evil.example',
    'user@localhost',
    'a b',
  ]) {
    const answer = await request({
      method: 'POST',
      url: '/api/v1/runs',
      payload: { spec: fakeSpec() },
      headers: { host },
    });
    assert.equal(answer.statusCode, 403, host);
    assert.equal(answer.json<{ code: string }>().code, 'UNAUTHORISED');
  }
  assert.equal(api.submitted.length, 0);
  for (const host of [
    'localhost',
    'localhost:8080',
    '127.0.0.1:8080',
    '[::1]:8080',
    '192.168.1.5:8080',
    'BUILD-box:8080',
    'node.localhost',
  ]) {
    assert.equal((await request({ url, headers: { host } })).statusCode, 200, host);
  }
});

test('requests to a local domain name such as server.lan require a token', async () => {
  const { request } = testServer({
    allowedHosts: ['Server', 'nas.local', '127.0.0.1'],
    token: 'secret',
    isTrusted: async () => true,
  });
  const statuses = (host: string): Promise<number[]> =>
    Promise.all(
      [{ host }, { host, authorization: 'Bearer secret' }].map(
        async (headers) => (await request({ url, headers })).statusCode,
      ),
    );
  for (const host of ['server.local:8080', 'SERVER.lan', 'server.home.arpa', 'nas.lan'])
    assert.deepEqual(await statuses(host), [401, 200], host);
  for (const host of ['server', 'nas.local'])
    assert.deepEqual(await statuses(host), [200, 200], host);
  for (const host of [
    'other.local',
    'server.example',
    'server.local.example',
    'a.server.lan',
    '127.lan',
  ])
    assert.deepEqual(await statuses(host), [403, 403], host);
});

test('a browser that uses an unknown host name gets a page explaining the fix', async () => {
  const { request } = testServer();
  const open = (host: string) =>
    request({ url: '/', headers: { host, accept: 'text/html,application/xhtml+xml' } });
  const page = await open('ci.example:8080');
  assert.deepEqual(
    [page.statusCode, page.headers['content-type']],
    [403, 'text/html; charset=utf-8'],
  );
  assert.match(page.body, /--http-allow-host ci\.example</);
  assert.match(String((await open('<b>')).headers['content-type']), /json/);
});

test('a request without a Host header can reach routes that need no token', async () => {
  const { app } = testServer({ token: 'a-token-of-some-length' });
  const status = async (path: string): Promise<number> =>
    (await app.inject({ url: path, headers: { host: '' } })).statusCode;
  assert.equal(await status('/readyz'), 200);
  assert.equal(await status(url), 401);
});

test('rejects cross-origin requests and accepts same-origin ones', async () => {
  const { request } = testServer();
  for (const origin of [
    'http://evil.example',
    'https://localhost.evil.example',
    'null',
    'http://localhost:3000',
    'file://localhost:8080',
    'garbage',
  ]) {
    assert.equal((await request({ url, headers: { origin } })).statusCode, 403, origin);
  }
  assert.equal(
    (await request({ url, headers: { origin: 'http://localhost:8080' } })).statusCode,
    200,
  );
});

test('health endpoints are protected against DNS rebinding but need no token', async () => {
  const { request } = testServer({ token: 'a-token-of-some-length' });
  assert.equal(
    (await request({ url: '/livez', headers: { host: 'evil.example' } })).statusCode,
    403,
  );
  assert.equal((await request({ url: '/livez' })).statusCode, 200);
  assert.equal((await request({ url: '/readyz?verbose' })).statusCode, 200);
});

test('returns 401 for a missing or wrong token', async () => {
  const { request } = testServer({ token: 'a-token-of-some-length' });
  for (const authorization of [
    '',
    'Bearer',
    'Bearer wrong',
    'Basic a-token-of-some-length',
    'Bearer a-token-of-some-length2',
  ]) {
    const answer = await request({ url, headers: authorization === '' ? {} : { authorization } });
    assert.equal(answer.statusCode, 401, authorization);
    assert.equal(answer.headers['www-authenticate'], 'Bearer');
    assert.doesNotMatch(answer.payload, /a-token-of-some-length/);
  }
  assert.equal(
    (await request({ url, headers: { authorization: 'Bearer a-token-of-some-length' } }))
      .statusCode,
    200,
  );
});

test('access checks also apply to unknown paths', async () => {
  const { request } = testServer();
  assert.equal(
    (await request({ url: '/nope', headers: { host: 'evil.example' } })).statusCode,
    403,
  );
});

test('the Host header check accepts only allowed host names', () => {
  assert.equal(hostName('LOCALHOST:1'), 'localhost');
  assert.equal(hostName('[FE80::1]'), 'fe80::1');
  for (const none of [undefined, '', 'a:b:c', ':80']) assert.equal(hostName(none), undefined);
  assert.equal(hostName('localhost:123456'), undefined);
  assert.equal(isAllowedHost('fe80::1', []), true);
  assert.equal(isAllowedHost('localhost.', []), false);
});

test('health checks reveal the data directory only to authenticated clients', async () => {
  const { api, request } = testServer({ token: 'secret' });
  const advice = 'type: skein log recover /data/ada';
  api.cluster = { ...api.cluster, advice, node: { ...api.cluster.node, phase: 'damaged' } };
  const url = '/readyz?verbose';
  const anonymous = await request({ url });
  assert.equal(anonymous.statusCode, 503);
  assert.doesNotMatch(anonymous.payload, /\/data/);
  const owner = await request({ url, headers: { authorization: 'Bearer secret' } });
  assert.match(owner.payload, /\/data\/ada/);
});
