/** The p2p port admits a TLS connection only with a secret that is expected, and only once. */
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect, createServer, type Socket, type AddressInfo } from 'node:net';
import test, { type TestContext } from 'node:test';
import { createServer as createTlsServer } from 'node:tls';
import { BlobChannel } from '../../../../src/io/libp2p/blob-stream/channel.ts';
import { encodeSignal, type StreamKey } from '../../../../src/io/libp2p/blob-stream/signals.ts';
import { StreamSockets } from '../../../../src/io/libp2p/blob-stream/sockets.ts';
import { DIAL_TIMEOUT_MS, INBOUND_PENDING_MAX } from '../../../../src/io/libp2p/limits.ts';
import { shareServer } from '../../../../src/io/libp2p/shared-port.ts';
import { makeTransport, silence, stopAll, until } from '../support.ts';

const host = '127.0.0.1';
const ignored = { opened: () => undefined, closed: () => undefined };
const hasOpenSsl = String(spawnSync('openssl', ['version']).stdout).startsWith('OpenSSL 3');

function newKey(): { id: string; secret: Buffer } {
  return { id: randomBytes(16).toString('hex'), secret: randomBytes(32) };
}

/** Opens a port that is waiting for a stream. Connections that are not TLS get an echo. */
async function listen(t: TestContext) {
  const sockets = new StreamSockets();
  sockets.expect(newKey(), ignored);
  const server = createServer((socket) => socket.pipe(socket)).listen(0, host);
  t.after(shareServer(server, [sockets]));
  t.after(() => void server.close());
  await once(server, 'listening');
  return { sockets, server, port: (server.address() as AddressInfo).port };
}

function opens(port: number, key: StreamKey): Promise<boolean> {
  return new Promise((resolve) => {
    new StreamSockets().dial({ host, port }, key, {
      opened: () => resolve(true),
      closed: () => resolve(false),
    });
  });
}

test('a wrong, unknown, withdrawn or used key opens no stream [full]', async (t) => {
  const { sockets, port } = await listen(t);
  const [key, withdrawn] = [newKey(), newKey()];
  let admitted = 0;
  sockets.expect(key, { ...ignored, opened: () => admitted++ });
  sockets.expect(withdrawn, ignored)();
  for (const wrong of [{ ...newKey(), id: key.id }, newKey(), withdrawn])
    assert.equal(await opens(port, wrong), false);
  assert.equal(await opens(port, key), true);
  await until(() => admitted === 1, 'the stream was admitted');
  assert.equal(await opens(port, key), false);
});

test(
  'a server with a certificate instead of the secret gets no stream [full]',
  { skip: !hasOpenSsl && 'OpenSSL 3 is not installed' },
  async (t) => {
    const command = `req -x509 -newkey ed25519 -nodes -subj /CN=${host} -keyout -`;
    const pem = spawnSync('openssl', command.split(' ')).stdout;
    const server = createTlsServer({ key: pem, cert: pem }).listen(0, host);
    t.after(() => void server.close());
    await once(server, 'listening');
    const { port } = server.address() as AddressInfo;
    const outcome = Promise.withResolvers<string>();
    const events = { opened: () => outcome.resolve('opened'), closed: outcome.resolve };
    t.after(new StreamSockets().dial({ host, port }, newKey(), events));
    assert.equal(await outcome.promise, 'DEPTH_ZERO_SELF_SIGNED_CERT');
  },
);

test('other connections keep their first bytes while a stream is expected [full]', async (t) => {
  const { port } = await listen(t);
  const socket = connect(port, host).end('a random nonce');
  assert.equal((await socket.toArray()).join(''), 'a random nonce');
});

test('unauthenticated sockets are limited in number and time [full]', async (t) => {
  const { server, port } = await listen(t);
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const accepted: Socket[] = [];
  while (accepted.length <= INBOUND_PENDING_MAX) {
    const client = connect(port, host)
      .on('error', () => undefined)
      .resume();
    // A few clients begin a TLS handshake, and the others stay silent.
    if (accepted.length < 4) client.write(Buffer.of(0x16, 3, 1, 1, 0, 1));
    accepted.push(...((await once(server, 'connection')) as [Socket]));
  }
  assert.equal(accepted.filter(({ destroyed }) => !destroyed).length, INBOUND_PENDING_MAX);
  t.mock.timers.tick(DIAL_TIMEOUT_MS);
  assert.ok(accepted.every(({ destroyed }) => destroyed));
});

test(
  '`openssl s_client` sends a message with an offered secret [full]',
  { skip: !hasOpenSsl && 'OpenSSL 3 is not installed' },
  async (t) => {
    const [sender, receiver] = [await makeTransport(), await makeTransport()];
    t.after(() => stopAll([sender, receiver]));
    const received: string[] = [];
    sender.start(silence);
    receiver.start({
      ...silence,
      message: (from, _channel, bytes) =>
        received.push(`${from}: ${Buffer.from(bytes).toString()}`),
    });
    sender.learn(receiver.self, receiver.addresses());
    await until(() => sender.isConnected(receiver.self), 'connected');
    const key = newKey();
    const signals = t.mock.method(BlobChannel.prototype, 'receive');
    sender.send(receiver.self, 'blob', encodeSignal({ type: 'offer', ...key }));
    await until(() => signals.mock.callCount() > 0, 'the offer arrived');

    const command = `s_client -brief -connect ${host}:${receiver.port} -psk_identity ${key.id} -psk ${key.secret.toString('hex')}`;
    const client = spawn('openssl', command.split(' '));
    t.after(() => void client.kill());
    const report = client.stderr.toArray();
    const answered = once(client.stdout, 'data');
    client.stdin.write('\x00\x00\x00\x03hel\x01\x00\x00\x02lo\x02\x00\x00\x00');
    assert.deepEqual(await answered, [Buffer.of(0)]);
    assert.deepEqual(received, [`${sender.self}: hello`]);
    // A segment of an unknown type closes the stream, which ends the client.
    client.stdin.write('\x09\x00\x00\x00');
    assert.match((await report).join(''), /TLSv1\.3\nCiphersuite: TLS_AES_128_GCM_SHA256/);
    assert.ok(receiver.isConnected(sender.self));
  },
);
