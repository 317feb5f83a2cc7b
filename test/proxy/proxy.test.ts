/** Outgoing HTTP through a proxy. All names resolve in this process, and only to loopback. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { generateKeyPairSync, X509Certificate } from 'node:crypto';
import dns from 'node:dns';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { syncBuiltinESMExports } from 'node:module';
import net, { type AddressInfo } from 'node:net';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import test, { type TestContext } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { Client } from '../../src/client/client.ts';
import { knockWebSocket } from '../../src/io/diagnosis/knock-websocket.ts';
import { issueSelfSigned } from '../../src/http/tls/self-signed.ts';
import { webSocketAcceptor } from '../../src/io/libp2p/websocket/sockets.ts';
import { Collector } from '../../src/io/tracing/collector.ts';
import { withCheckout } from '../../src/pipeline/git/remote-checkout.ts';
import { routeTo } from '../../src/proxy/route.ts';
import { proxyFor } from '../../src/proxy/settings.ts';
import { errorOf } from '../features/notifications/io/support.ts';

/** Only `lan.test` resolves, so other names are reachable only through the proxy. */
const resolve = (name: string): Promise<dns.LookupAddress[]> =>
  name === 'lan.test' || name === '127.0.0.1'
    ? Promise.resolve([{ address: '127.0.0.1', family: 4 }])
    : Promise.reject(Object.assign(new Error(name), { code: 'ENOTFOUND' }));

const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
const cert = issueSelfSigned(privateKey, ['far.test'], Date.now());
const LOGIN = `Basic ${btoa('me:hush@')}`;
let proxied: string[] = [];

const answer: http.RequestListener = (request, reply) =>
  void text(request).then(() => {
    reply.writeHead(request.url!.includes('/moved') ? 301 : 200).end('{}');
  });
const plain = http.createServer(answer);
const secure = https.createServer(
  { cert, key: privateKey.export({ type: 'pkcs8', format: 'pem' }) },
  answer,
);
const proxy = http.createServer((request, reply) => {
  proxied.push(request.url!);
  if (request.headers['proxy-authorization'] === LOGIN) answer(request, reply);
  else reply.writeHead(407, { 'proxy-authenticate': 'Basic realm="lab"' }).end();
});
proxy.on('connect', ({ url = '', headers, socket }: http.IncomingMessage) => {
  proxied.push(url);
  if (headers['proxy-authorization'] !== LOGIN) return void socket.end('HTTP/1.1 407 No\r\n\r\n');
  socket.write('HTTP/1.1 200 OK\r\n\r\n');
  if (url.endsWith(':9000')) webSocketAcceptor((opened) => opened.close())(socket);
  else (url.endsWith(':443') ? secure : plain).emit('connection', socket);
});
for (const server of [plain, proxy]) await once(server.listen(0, '127.0.0.1').unref(), 'listening');
const portOf = (server: http.Server): number => (server.address() as AddressInfo).port;

function setProxy(password: string): void {
  const url = `http://me:${password}@127.0.0.1:${portOf(proxy)}`;
  Object.assign(process.env, { HTTP_PROXY: url, https_proxy: url });
}

/** Sets the proxy and the resolver for one test only, because test files share a process. */
function useProxy(t: TestContext): void {
  const saved = { ...process.env };
  const clearVariables = (): void => {
    for (const name of Object.keys(process.env))
      if (/_proxy$|^OTEL_/i.test(name)) delete process.env[name];
  };
  t.after(() => {
    clearVariables();
    Object.assign(process.env, saved);
    t.mock.restoreAll();
    syncBuiltinESMExports();
  });
  t.mock.method(dns.promises, 'lookup', resolve);
  t.mock.method(
    dns,
    'lookup',
    (name: string, _options: unknown, done: (...results: unknown[]) => void) => {
      resolve(name).then((all) => done(null, all), done);
    },
  );
  syncBuiltinESMExports();
  clearVariables();
  setProxy('hush%40');
  proxied = [];
}

const clientOf = (urls: string[], fingerprints: string[] = []): Client =>
  new Client({
    endpoints: () => urls.map((url) => ({ shown: url, url: new URL(url) })),
    fingerprints,
  });
const trace = (url: string): ReturnType<Collector['send']> =>
  new Collector({ url, resource: {}, ratio: 1 }).send([]);

test('notifications, traces, WebSockets and the CLI use the proxy', async (t) => {
  useProxy(t);
  assert.equal(await errorOf('http://far.test/hook?a=1'), 'delivered');
  assert.equal(await trace('http://far.test:4318/v1/traces'), undefined);
  assert.equal(await knockWebSocket('ws://far.test:9000'), undefined);
  assert.deepEqual(await clientOf(['http://far.test:8080']).request('GET', '/'), {});
  assert.deepEqual(proxied, [
    'http://far.test/hook?a=1',
    'http://far.test:4318/v1/traces',
    'far.test:9000',
    'far.test:8080',
  ]);
});

test('TLS certificates and certificate pins are verified through a proxy tunnel', async (t) => {
  useProxy(t);
  assert.match(await errorOf('https://far.test/'), /not trusted.*through the proxy/);
  await assert.rejects(clientOf(['https://far.test']).request('GET', '/'), /not trusted/);
  await clientOf(['https://far.test'], [new X509Certificate(cert).fingerprint256]).request(
    'GET',
    '/',
  );
  const dir = mkdtempSync(join(tmpdir(), 'skein-proxy-'));
  t.after(() => rmSync(dir, { recursive: true }));
  writeFileSync((process.env['OTEL_EXPORTER_OTLP_CERTIFICATE'] = join(dir, 'ca.pem')), cert);
  assert.equal(await trace('https://far.test/'), undefined);
  assert.match((await trace('https://other.test/'))!.reason, /ALTNAME/);
});

test('connections to loopback and LAN servers bypass the proxy', async (t) => {
  useProxy(t);
  for (const host of ['127.0.0.1', 'lan.test']) {
    const url = `http://${host}:${portOf(plain)}`;
    assert.equal(await errorOf(url), 'delivered');
    assert.equal(await trace(url), undefined);
    await clientOf([url]).request('GET', '/');
  }
  assert.deepEqual(proxied, []);
});

test('proxy errors are retryable, and name the proxy without its password', async (t) => {
  useProxy(t);
  setProxy('hush-wrong');
  const traced = await trace('http://far.test/');
  assert.equal(traced?.isFinal, false);
  assert.match(await errorOf('http://far.test/'), /^retry/);
  for (const error of [
    traced.reason,
    await errorOf('http://far.test/hush'),
    await errorOf('https://far.test/hush'),
    String(await knockWebSocket('wss://far.test')),
    await clientOf(['http://far.test']).request('GET', '/').then(String, String),
  ]) {
    assert.match(error, /^(?=.*\b407\b).*the proxy http:\/\/127\.0\.0\.1:\d+ /);
    assert.doesNotMatch(error, /hush/);
  }
  await clientOf(['http://far.test', `http://lan.test:${portOf(plain)}`]).request('GET', '/');
  setProxy('12/hush');
  assert.match(await errorOf('https://far.test/'), /the proxy in https_proxy is not of the form/);
});

/** Returns what each kind of client reports for a host, with and without TLS. */
async function errorsFor(host: string): Promise<string[]> {
  const errors: string[] = [];
  for (const tls of ['', 's'])
    errors.push(
      await errorOf(`http${tls}://${host}/`),
      String(await knockWebSocket(`ws${tls}://${host}`)),
      await clientOf([`http${tls}://${host}`])
        .request('GET', '/')
        .then(String, String),
    );
  return [...errors, (await trace(`https://${host}/`))!.reason];
}

test('nothing connects directly when the proxy refuses, or Node.js cannot use it', async (t) => {
  useProxy(t);
  // The route is chosen for an outside address, but a direct connection would reach this server.
  const outside = net.createServer((socket) => socket.destroy());
  const reached = t.mock.fn();
  await once(outside.on('connection', reached).listen(0, '127.0.0.1').unref(), 'listening');
  t.after(() => outside.close());
  t.mock.method(dns.promises, 'lookup', () => Promise.resolve([{ address: '203.0.113.5' }]));
  syncBuiltinESMExports();
  const host = `lan.test:${(outside.address() as AddressInfo).port}`;

  setProxy('100%wrong');
  for (const error of await errorsFor(host)) assert.match(error, /the proxy .* 407/);

  setProxy('hush%40');
  const flags = process.allowedNodeEnvironmentFlags;
  Object.assign(process, { allowedNodeEnvironmentFlags: new Set() });
  t.after(() => Object.assign(process, { allowedNodeEnvironmentFlags: flags }));
  for (const error of await errorsFor(host)) assert.match(error, /needs Node\.js 22\.21/);
  assert.equal(reached.mock.callCount(), 0);
});

test('a server is reached directly only if all its addresses are private', async (t) => {
  useProxy(t);
  const lookup = t.mock.method(dns.promises, 'lookup');
  const isDirect = async (addresses: string): Promise<boolean> => {
    const found = addresses.split(' ').map((address) => ({ address, family: net.isIP(address) }));
    lookup.mock.mockImplementation((() => Promise.resolve(found)) as never);
    syncBuiltinESMExports();
    return (await routeTo(new URL('https://some.test'))).proxy === undefined;
  };
  for (const addresses of ['10.1.2.3', '172.31.0.1 fd00::1', '192.168.0.9', '100.64.0.1', '::1'])
    assert.ok(await isDirect(addresses), addresses);
  for (const addresses of ['203.0.113.5', '172.32.0.1', '10.1.2.3 2001:db8::1'])
    assert.ok(!(await isDirect(addresses)), addresses);
});

test('a name in .local is direct even if it resolves slowly', async (t) => {
  useProxy(t);
  t.mock.method(dns.promises, 'lookup', () => delay(1100, [{ address: '192.168.0.9', family: 4 }]));
  syncBuiltinESMExports();
  const routes = ['nas.local', 'some.test'].map((host) => routeTo(new URL(`http://${host}`)));
  assert.deepEqual(
    (await Promise.all(routes)).map(({ proxy }) => proxy === undefined),
    [true, false],
  );
});

test('NO_PROXY accepts domains, ports and IP ranges, and the local host is never proxied', (t) => {
  useProxy(t);
  process.env['NO_PROXY'] =
    'A.test, .b.test *.c.test,d.test:81,192.0.2.0/25,[2001:db8::1]:80,::/999,';
  const isExempt = (host: string): boolean => proxyFor(new URL(`http://${host}`)) === undefined;
  const listed = 'a.test x.a.test. b.test x.c.test d.test:81 192.0.2.127 [2001:db8::1]';
  const own = `x.localhost 127.1 [::1] [::ffff:127.0.0.1] [fe80::1] ${hostname()}`;
  for (const host of `${listed} ${own}`.split(' ')) assert.ok(isExempt(host), host);
  for (const host of ['xa.test', 'd.test', '192.0.2.128', '[2001:db8::1]:81', '127.0.0.1.test'])
    assert.ok(!isExempt(host), host);
  process.env['no_proxy'] = '*';
  assert.ok(isExempt('xa.test'));
});

const noGit = spawnSync('git', ['--version']).status !== 0 && 'needs git';

test(
  'git follows the proxy settings, and a redirect error suggests adding the .git suffix',
  { skip: noGit },
  async (t) => {
    useProxy(t);
    const fetched = (url: string): Promise<void> =>
      withCheckout({ url, ref: 'HEAD', depth: 1, credentials: 'token' }, () => Promise.resolve());
    await assert.rejects(
      fetched('http://far.test/moved'),
      /301 through the proxy.*ends with \.git/,
    );
    proxied = [];
    process.env['http_proxy'] = process.env['HTTP_PROXY'];
    await assert.rejects(fetched(`http://127.0.0.1:${portOf(plain)}/moved.git`), /final URL\)/);
    assert.deepEqual(proxied, []);
  },
);
