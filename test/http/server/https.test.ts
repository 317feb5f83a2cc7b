/** Tests HTTPS on real sockets: certificates, the shared port, and the command line's client. */
import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { X509Certificate, generateKeyPairSync, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { copyFileSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { connect, type AddressInfo, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import test, { type TestContext } from 'node:test';
import { connect as connectTls, createServer } from 'node:tls';
import { promisify } from 'node:util';
import { Client } from '../../../src/client/client.ts';
import { pinnedFingerprints } from '../../../src/client/connection/tls.ts';
import { FIRST_REQUEST_MS_MAX } from '../../../src/http/limits.ts';
import { listenHttp, type ListenInit } from '../../../src/http/server/listen.ts';
import { loadNodeCertificate } from '../../../src/http/tls/node-certificate.ts';
import { issueSelfSigned } from '../../../src/http/tls/self-signed.ts';
import { PeerUsers } from '../../../src/io/peer-user.ts';
import { defaultOptions, type NodeOptions } from '../../../src/options.ts';
import type { Note } from '../../../src/ports/observer.ts';
import { FakeNode, fakeSpec } from '../../support/fake-node.ts';
import { sharedBlobs } from '../../support/node-blobs.ts';

const TOKEN = 'a-token-of-sufficient-length';
const BEARER = `Authorization: Bearer ${TOKEN}`;
const STATUS = '/api/v1/status';
const run = promisify(execFile);

function missing(...programs: readonly string[]): string | false {
  const absent = programs.find((program) => spawnSync(program, ['--version']).error !== undefined);
  return absent !== undefined && `${absent} is not installed`;
}

function certificateIn(t: TestContext, options: Partial<NodeOptions> = { tlsSelfSigned: true }) {
  const dir = mkdtempSync(join(tmpdir(), 'skein-https-'));
  t.after(() => rmSync(dir, { recursive: true, force: true }));
  const notes: Note[] = [];
  const observer = { notify: (note: Note) => void notes.push(note) };
  const load = () => loadNodeCertificate({ ...defaultOptions(), ...options }, dir, observer)!;
  const files = load();
  const pin = files.current().leaf.fingerprint256;
  return { dir, cert: join(dir, 'tls.crt'), key: join(dir, 'tls.key'), files, pin, load, notes };
}

async function listen(t: TestContext, init: Partial<ListenInit> = {}) {
  const own = certificateIn(t);
  const listener = await listenHttp({
    api: new FakeNode(),
    blobs: sharedBlobs(),
    observer: { notify: () => undefined },
    compile: () => fakeSpec(),
    version: '0',
    host: '127.0.0.1',
    port: { port: 0, fixed: false },
    token: TOKEN,
    certificate: own.files,
    ...init,
  });
  t.after(() => listener.close());
  return { ...own, listener, port: listener.port, url: `https://127.0.0.1:${listener.port}` };
}

function clientOf(urls: readonly string[], ...fingerprints: readonly string[]): Client {
  const endpoints = urls.map((url) => ({ shown: url, url: new URL(url), token: TOKEN }));
  return new Client({ endpoints: () => endpoints, fingerprints });
}

async function open(t: TestContext, port: number, kind: 'tls' | 'tcp'): Promise<Socket> {
  const where = { host: '127.0.0.1', port };
  const socket =
    kind === 'tls' ? connectTls({ ...where, rejectUnauthorized: false }) : connect(where);
  t.after(() => socket.destroy());
  await once(socket, kind === 'tls' ? 'secureConnect' : 'connect');
  return socket.on('error', () => undefined);
}

function closed(socket: Socket): Promise<unknown> {
  return new Promise((resolve) => socket.resume().once('close', resolve));
}

/** Sends a request, and returns the beginning of the response. */
async function ask(socket: Socket, path: string, headers: readonly string[] = [], body = '') {
  const host = headers.some((line) => line.startsWith('Host')) ? [] : ['Host: localhost'];
  const json = ['Content-Type: application/json', `Content-Length: ${body.length}`];
  const start = body === '' ? [`GET ${path} HTTP/1.1`] : [`POST ${path} HTTP/1.1`, ...json];
  socket.write([...start, ...host, ...headers, '', body].join('\r\n'));
  return String(await once(socket, 'data'));
}

test('a self-signed certificate is generated once, and a damaged one is not replaced', (t) => {
  const { cert, key, pin, load } = certificateIn(t);
  assert.equal(load().current().leaf.fingerprint256, pin);
  if (process.platform !== 'win32') assert.equal(statSync(key).mode & 0o777, 0o600);
  writeFileSync(cert, 'damaged');
  assert.throws(load, /tls\.crt does not contain a certificate/);
  rmSync(cert);
  assert.notEqual(load().current().leaf.fingerprint256, pin);
});

test('a self-signed certificate has the given names and addresses', () => {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const addresses = [
    '10.0.0.200',
    '::1',
    'fd00::',
    'fe80::a:1',
    '1:2:3:4:5:6:7:8',
    '::ffff:1.2.3.4',
  ];
  const now = Date.UTC(2026, 0, 2);
  const leaf = new X509Certificate(issueSelfSigned(privateKey, ['a.test', ...addresses], now));
  for (const address of addresses) assert.equal(leaf.checkIP(address), address);
  assert.deepEqual([leaf.checkHost('a.test'), leaf.checkHost('b.test')], ['a.test', undefined]);
  assert.deepEqual([leaf.verify(leaf.publicKey), leaf.ca], [true, false]);
  assert.match(`${leaf.validFrom} - ${leaf.validTo}`, /^Jan +1 .* 2026 GMT - .* 2055 GMT$/);
});

test('rejects invalid TLS files and settings, and reports an expired certificate', (t) => {
  const { dir, cert, key } = certificateIn(t);
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const file = (name: string, text: string | Buffer): string => {
    writeFileSync(join(dir, name), text, { mode: 0o600 });
    return join(dir, name);
  };
  const pem = { type: 'pkcs8', format: 'pem' } as const;
  const other = file('other', privateKey.export(pem));
  const locked = file(
    'locked',
    privateKey.export({ ...pem, cipher: 'aes-128-cbc', passphrase: 'p' }),
  );
  const cut = file('cut', `${readFileSync(cert, 'utf8')}-----BEGIN CERTIFICATE-----\nAAAA\n`);
  const cases: [Partial<NodeOptions>, RegExp][] = [
    [{ tlsCert: cert }, /must be set together/],
    [{ tlsKey: key }, /must be set together/],
    [{ tlsCert: cert, tlsKey: key, tlsSelfSigned: true }, /cannot be combined/],
    [{ tlsCert: join(dir, 'absent'), tlsKey: key }, /absent cannot be read/],
    [{ tlsCert: dir, tlsKey: key }, /is not a regular file/],
    [{ tlsCert: key, tlsKey: cert }, /does not contain a certificate/],
    [{ tlsCert: cert, tlsKey: cert }, /does not contain a private key/],
    [{ tlsCert: cert, tlsKey: other }, /does not belong to/],
    [{ tlsCert: cert, tlsKey: locked }, /passphrase/],
    [{ tlsCert: cut, tlsKey: key }, /cannot be used/],
  ];
  for (const [options, message] of cases)
    assert.throws(() => certificateIn(t, options), { code: 'OPTION_INVALID', message });
  const expired = file('expired', issueSelfSigned(privateKey, ['a.test'], Date.UTC(1990, 0)));
  const { notes } = certificateIn(t, { tlsCert: expired, tlsKey: other });
  assert.match(notes[0]!.message, /expired on .* 2019/);
});

test(
  'curl, OpenSSL and Python accept the certificate, and plain HTTP works on the same port',
  { skip: missing('curl', 'openssl', 'python3') },
  async (t) => {
    const { cert, pin, port, url, listener } = await listen(t);
    assert.deepEqual(listener.https, { url, fingerprint: pin });
    for (const base of [url, `https://localhost:${port}`, listener.url])
      await run('curl', ['-fsS', '--noproxy', '*', '--cacert', cert, '-H', BEARER, base + STATUS]);
    const printed = await run('openssl', [
      'x509',
      '-in',
      cert,
      '-noout',
      '-fingerprint',
      '-sha256',
    ]);
    assert.deepEqual(pinnedFingerprints([printed.stdout], {}), [pin]);
    await run('openssl', [
      'verify',
      '-x509_strict',
      '-purpose',
      'sslserver',
      '-CAfile',
      cert,
      cert,
    ]);
    const script = `import http.client, ssl, sys
context = ssl.create_default_context(cafile=sys.argv[1])
context.verify_flags |= ssl.VERIFY_X509_STRICT
connection = http.client.HTTPSConnection("127.0.0.1", ${port}, context=context)
connection.request("GET", "/livez")
print(connection.getresponse().status)`;
    assert.equal((await run('python3', ['-c', script, cert])).stdout.trim(), '200');
  },
);

test('a client with a pinned certificate transfers files and skips nodes that do not match', async (t) => {
  const [{ url, pin }, other] = [await listen(t), await listen(t)];
  const client = clientOf([other.url, url], pin);
  const bytes = randomBytes(1_000_000);
  const { cid } = await client.upload('/api/v1/blobs', Readable.from([bytes]));
  assert.ok(bytes.equals(await buffer(await client.download(`/api/v1/blobs/${cid}/content`))));
});

test('the client sends nothing to a server that it does not trust', async (t) => {
  const [{ files, pin }, expected] = [certificateIn(t), certificateIn(t)];
  let received = 0;
  const server = createServer(files.current().pem, (socket) => {
    socket.on('error', () => undefined).on('data', ({ length }: Buffer) => (received += length));
  }).listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const cases: [Client, string][] = [
    [clientOf([`https://${address}`], expected.pin), `does not match the pinned .* is ${pin}`],
    [clientOf([`https://${address}`]), `not trusted: it is self-signed.* is ${pin}`],
    [clientOf([`http://${address}`], pin), 'uses plain HTTP'],
  ];
  for (const [client, message] of cases) {
    const error = { code: 'API_UNREACHABLE', message: new RegExp(message) };
    await assert.rejects(client.request('POST', '/api/v1/runs', { body: {} }), error);
    await assert.rejects(client.upload('/api/v1/blobs', Readable.from(['data'])), error);
  }
  await once(server.close(), 'close');
  assert.equal(received, 0);
});

test('reports that a node without a certificate does not accept HTTPS', async (t) => {
  const { url } = await listen(t, { certificate: undefined });
  await assert.rejects(clientOf([url]).request('GET', STATUS), /does not accept HTTPS/);
});

test('reads certificate fingerprints from the command line or the environment, and rejects malformed ones', () => {
  const [a, b] = ['AB', '0C'].map((byte) => Array.from({ length: 32 }, () => byte).join(':'));
  const env = { SKEIN_TLS_FINGERPRINT: `sha256:${'ab'.repeat(32)}, ${b}` };
  assert.deepEqual(pinnedFingerprints(undefined, env), [a, b]);
  assert.deepEqual(pinnedFingerprints([b!], env), [b]);
  for (const text of ['', 'AB:CD', 'x'.repeat(64)])
    assert.throws(() => pinnedFingerprints([text], env), { code: 'OPTION_INVALID' });
});

test('a renewed certificate is not loaded until its key is also replaced', async (t) => {
  const [{ url, cert, key, pin, notes }, renewed] = [await listen(t), certificateIn(t)];
  copyFileSync(renewed.cert, cert);
  await clientOf([url], pin).request('GET', STATUS);
  await clientOf([url], pin).request('GET', STATUS);
  copyFileSync(renewed.key, key);
  await clientOf([url], renewed.pin).request('GET', STATUS);
  assert.deepEqual(
    notes.map(({ event }) => event),
    ['tls-certificate', 'tls-reloaded'],
  );
});

test('the token, Host and Origin are checked over TLS', async (t) => {
  const { files } = certificateIn(t, { tlsSelfSigned: true, httpAllowHost: ['certified.test'] });
  const { port } = await listen(t, { certificate: files });
  const status = async (...headers: string[]) => ask(await open(t, port, 'tls'), STATUS, headers);
  assert.match(await status(), /^HTTP\/1.1 401/);
  assert.match(await status(BEARER, 'Host: certified.test'), /^HTTP\/1.1 200/);
  assert.match(await status(BEARER, 'Host: other.test'), /is not a name of this node/);
  assert.match(await status(BEARER, 'Origin: https://localhost'), /^HTTP\/1.1 200/);
  assert.match(await status(BEARER, 'Origin: https://other.test'), /Cross-origin/);
  assert.match(await status(BEARER, 'Origin: http://localhost'), /Cross-origin/);
});

test('the session cookie is Secure only over TLS', async (t) => {
  const { port } = await listen(t);
  for (const kind of ['tls', 'tcp'] as const) {
    const body = JSON.stringify({ token: TOKEN });
    const response = await ask(await open(t, port, kind), '/api/v1/session', [], body);
    const [header = '', cookie] = /set-cookie: ([^;]+).*/.exec(response) ?? [];
    assert.equal(/: __Host-.*; Secure/.test(header), kind === 'tls', header);
    assert.match(await ask(await open(t, port, kind), STATUS, [`Cookie: ${cookie}`]), /^\S+ 200/);
  }
});

test(
  'the local user is recognised over TLS',
  { skip: process.platform !== 'linux' && 'needs Linux' },
  async (t) => {
    const users = new PeerUsers();
    const { port } = await listen(t, {
      isTrusted: async (socket) => (await users.userOf(socket)) === process.geteuid?.(),
    });
    assert.match(await ask(await open(t, port, 'tls'), STATUS), /^HTTP\/1.1 200/);
  },
);

test('the first-request timeout closes idle connections and stalled handshakes', async (t) => {
  const { port } = await listen(t);
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const idle = [await open(t, port, 'tcp'), await open(t, port, 'tcp'), await open(t, port, 'tls')];
  idle[0]!.write(Buffer.of(22));
  const active = await open(t, port, 'tls');
  await ask(active, '/livez');
  t.mock.timers.tick(FIRST_REQUEST_MS_MAX);
  t.mock.timers.reset();
  await Promise.all(idle.map(closed));
  assert.match(await ask(active, '/livez'), /^HTTP\/1.1 200/);
});

test('a server at its connection limit evicts anonymous TLS connections and keeps authenticated ones', async (t) => {
  const { port } = await listen(t, { connectionsMax: 2 });
  const [known, anonymous] = [await open(t, port, 'tls'), await open(t, port, 'tls')];
  await ask(known, '/api/v1/runs', [BEARER]);
  await ask(anonymous, '/livez');
  const evicted = closed(anonymous);
  await open(t, port, 'tcp');
  await evicted;
  // A connection that the server has closed no longer counts.
  const gone = closed(known);
  assert.match(await ask(known, '/api/v1/runs', [BEARER, 'Connection: close']), /^HTTP\/1.1 200/);
  await gone;
  const [first, second] = [await open(t, port, 'tls'), await open(t, port, 'tls')];
  for (const socket of [first, second]) assert.match(await ask(socket, '/livez'), /^HTTP\/1.1 200/);
});

test('the server drops failed TLS handshakes and shuts down without waiting for idle connections', async (t) => {
  const { port, listener } = await listen(t);
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const [silent, broken] = [await open(t, port, 'tcp'), await open(t, port, 'tcp')];
  broken.write(Buffer.alloc(100, 22));
  await closed(broken);
  await Promise.all([listener.close(), closed(silent)]);
});
