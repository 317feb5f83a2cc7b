/** WebSocket addresses, a port that serves both transports, and relayed connections. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import test, { type TestContext } from 'node:test';
import { realClock } from '../../../src/io/clock.ts';
import { bareAddress } from '../../../src/io/libp2p/addresses.ts';
import { joinAddresses } from '../../../src/io/libp2p/paths/ranking.ts';
import { CIPHER_CHUNK_BYTES, RELAY_AFTER_MS } from '../../../src/io/libp2p/limits.ts';
import type { Libp2pTransport, Libp2pTransportInit } from '../../../src/io/libp2p/transport.ts';
import { parseAddress } from '../../../src/options/values.ts';
import { makeTransport, pskOf, redial, silence, stopAll, until } from './support.ts';

const WEBSOCKET = { listen: { hosts: ['127.0.0.1'], port: 0, fixed: true, webSocket: true } };

async function started(
  t: TestContext,
  init: Partial<Libp2pTransportInit>,
  received: number[] = [],
): Promise<Libp2pTransport> {
  const transport = await makeTransport(init);
  t.after(() => stopAll([transport]));
  transport.start({ ...silence, message: (_from, _channel, bytes) => received.push(bytes.length) });
  return transport;
}

/** Returns an address at which nothing listens any more. */
async function closedAddress(): Promise<string> {
  const transport = await makeTransport();
  await stopAll([transport]);
  return `127.0.0.1:${transport.port}`;
}

test('a WebSocket URL survives the conversion to a multiaddr and back', () => {
  for (const url of ['wss://a.example', 'ws://10.0.0.1:9000', 'wss://[::1]:8443/a/b%20c/'])
    assert.deepEqual(joinAddresses([bareAddress(parseAddress(url, 'x'))!]), [url]);
  for (const url of ['wss://', 'wss://a?b', 'wss://a/#b', 'ws://a:0', 'ws://a:99999'])
    assert.throws(() => parseAddress(url, 'x'), { code: 'OPTION_INVALID' }, url);
  assert.throws(() => parseAddress('wss://me:secret@a', 'x'), /"wss:\/\/…@a"/);
});

test('a node cannot announce a WebSocket address unless it accepts WebSocket connections', async () => {
  await assert.rejects(makeTransport({ announce: ['wss://a.example'] }), /--transport websocket/);
});

test('a WebSocket port also accepts TCP, and needs the cluster key [full]', async (t) => {
  const hub = await started(t, WEBSOCKET);
  const url = `ws://127.0.0.1:${hub.port}`;
  await started(t, { bootstrap: [url], psk: pskOf(2) });
  const socket = new WebSocket(url);
  await once(socket, 'open');
  socket.send(new Uint8Array(CIPHER_CHUNK_BYTES + 1));
  await once(socket, 'close');
  const a = await started(t, { bootstrap: [url] });
  const b = await started(t, { bootstrap: [`127.0.0.1:${hub.port}`] });
  await until(() => hub.isConnected(a.self) && hub.isConnected(b.self), 'both are connected');
  assert.deepEqual(
    [hub.linkKindOf?.(a.self), hub.linkKindOf?.(b.self), hub.peers().length],
    ['websocket', 'tcp', 2],
  );
});

test('peers that cannot dial each other use a relay and fail over to another relay [full]', async (t) => {
  const first = await started(t, {});
  const init = { announce: [await closedAddress()], bootstrap: first.joinAddresses() };
  const received: number[] = [];
  const [a, b] = [await started(t, init), await started(t, init, received)];
  const isRelayed = (): boolean =>
    a.linkKindOf?.(b.self) === 'relay' && b.linkKindOf?.(a.self) === 'relay';
  a.learn(b.self, b.addresses());
  await until(isRelayed, 'the peers are connected');
  const sizes = [3_000_000, 0, 1, 3_000_000];
  for (const size of sizes) assert.ok(a.send(b.self, 'blob', new Uint8Array(size)));
  await until(() => received.length === sizes.length, 'the messages arrive');
  assert.deepEqual(received, sizes);

  await stopAll([first]);
  await until(() => !a.isConnected(b.self) && !b.isConnected(a.self), 'the connection ends');
  // The peer's address refuses connections, but that does not show that its process has exited.
  assert.equal(await redial(a, b.self, b.bootId), 'unreachable');
  const second = await started(t, {});
  for (const one of [a, b]) one.learn(second.self, second.addresses());
  await until(isRelayed, 'the peers are connected again');

  await stopAll([b]);
  await until(() => !a.isConnected(b.self), 'the peer is down');
});

test('a relayed peer is dialled directly as soon as its address is known [full]', async (t) => {
  const relay = await started(t, {});
  const init = { announce: [await closedAddress()], bootstrap: relay.joinAddresses() };
  const [a, b] = [await started(t, init), await started(t, init)];
  a.learn(b.self, b.addresses());
  await until(() => a.linkKindOf?.(b.self) === 'relay', 'the peers are connected');
  a.learn(b.self, [`/ip4/127.0.0.1/tcp/${b.port}`]);
  // The periodic attempt would come after `until` has given up.
  await until(() => a.linkKindOf?.(b.self) === 'tcp', 'the connection is direct');
});

test('the relay fallback timer stops when a socket connects and restarts if the handshake fails [full]', async (t) => {
  const clock = realClock();
  const waits: { isCancelled: boolean }[] = [];
  const setTimer: typeof clock.setTimer = (ms, callback) => {
    if (ms !== RELAY_AFTER_MS) return clock.setTimer(ms, callback);
    const wait = { isCancelled: false };
    waits.push(wait);
    return { cancel: () => void (wait.isCancelled = true) };
  };
  const [a, b] = [await started(t, { clock: { ...clock, setTimer } }), await started(t, {})];
  // Each of the peer's two addresses accepts a connection, and never answers.
  const sockets: Socket[] = [];
  const addresses = [];
  while (addresses.length < 2) {
    const server = createServer((socket) => sockets.push(socket.on('error', () => undefined)));
    t.after(() => server.close());
    await once(server.listen(0, '127.0.0.1'), 'listening');
    addresses.push(`/ip4/127.0.0.1/tcp/${(server.address() as AddressInfo).port}`);
  }
  t.after(() => sockets.forEach((socket) => socket.destroy()));
  a.learn(b.self, addresses);
  for (const count of [1, 2]) {
    await until(() => (sockets[count - 1]?.bytesRead ?? 0) > 0, 'a handshake begins');
    assert.deepEqual(
      waits.slice(0, count).map(({ isCancelled }) => isCancelled),
      Array.from({ length: count }, () => true),
    );
    sockets[count - 1]!.resetAndDestroy();
  }
});
