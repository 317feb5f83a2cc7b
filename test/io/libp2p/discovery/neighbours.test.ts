/** Tests how nodes with another cluster key are recognised, listed and forgotten. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect, createServer, type AddressInfo } from 'node:net';
import test from 'node:test';
import { neighbourChecks } from '../../../../src/cli/doctor/neighbour-checks.ts';
import { Neighbours } from '../../../../src/io/libp2p/discovery/neighbours.ts';
import { NEIGHBOUR_KEPT_MS, NEIGHBOURS_MAX } from '../../../../src/io/libp2p/limits.ts';
import type { Note } from '../../../../src/ports/observer.ts';
import { makeTransport, pskOf, silence, stopAll, until } from '../support.ts';

const at = (host: string, port = 9000): string => `/ip4/${host}/tcp/${port}`;

test('both nodes list a neighbour with another key, until it joins', async (t) => {
  const member = await makeTransport();
  const address = `127.0.0.1:${member.port}`;
  const outsider = await makeTransport({ psk: pskOf(2), bootstrap: [address] });
  const invited = await makeTransport({ bootstrap: [address] });
  t.after(() => stopAll([member, outsider, invited]));
  member.start(silence);
  outsider.start(silence);
  await until(() => outsider.neighbours().length > 0, 'the mismatch is noticed');
  assert.deepEqual(outsider.neighbours(), [{ address, source: 'bootstrap' }]);
  assert.deepEqual(member.neighbours(), [{ address: '127.0.0.1', source: 'inbound' }]);
  assert.deepEqual(member.peers(), []);
  await stopAll([outsider]);
  invited.start(silence);
  await until(() => member.neighbours().length === 0, 'the neighbour is forgotten');
});

test('another program that connects is not a neighbour', async (t) => {
  const member = await makeTransport();
  t.after(() => stopAll([member]));
  member.start(silence);
  // A node begins with 52 bytes.
  const starts = [
    '',
    'GET / HTTP/1.1\r\nHost: '.padEnd(52, 'x'),
    Buffer.alloc(52, 255),
    randomBytes(24),
    randomBytes(517),
  ];
  for (const start of starts) {
    const socket = connect(member.port, '127.0.0.1').on('error', () => undefined);
    await new Promise((resolve) => socket.resume().end(start).on('close', resolve));
  }
  assert.deepEqual(member.neighbours(), []);
});

test('another program at a bootstrap address is not a neighbour', async (t) => {
  const server = createServer((socket) => {
    socket.on('error', () => undefined).write('SSH-2.0-OpenSSH_9.2p1 Debian-2+deb12u3\r\n');
    socket.on('data', () => socket.end());
  }).listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  const notes: Note[] = [];
  const { port } = server.address() as AddressInfo;
  const node = await makeTransport({ bootstrap: [`127.0.0.1:${port}`] }, notes);
  t.after(() => stopAll([node]));
  node.start(silence);
  await until(() => notes.some(({ event }) => event === 'dial-failed'), 'the dial fails');
  assert.deepEqual(node.neighbours(), []);
});

test('a neighbour with several addresses is listed once, and forgotten as a whole', () => {
  const neighbours = new Neighbours({ now: () => 0 });
  for (const host of ['192.0.2.2', '192.0.2.1']) {
    neighbours.noteDialled(at(host), 'peer');
    neighbours.noteInbound(at(host, 50_000));
  }
  assert.deepEqual(neighbours.list([]), [{ address: '192.0.2.1:9000', source: 'discovered' }]);
  neighbours.noteJoined('peer', []);
  assert.deepEqual(neighbours.list([]), []);
});

test('the list of neighbours is bounded, keeps the bootstrap node first, and expires', () => {
  let now = 0;
  const neighbours = new Neighbours({ now: () => now });
  const bootstrap = at('198.51.100.1');
  neighbours.noteDialled(bootstrap, '');
  for (let host = 1; host < 255; host++) neighbours.noteInbound(at(`192.0.2.${host}`));
  const list = neighbours.list([bootstrap]);
  assert.deepEqual([list.length, list[0]?.source], [NEIGHBOURS_MAX, 'bootstrap']);
  now = NEIGHBOUR_KEPT_MS;
  assert.deepEqual(neighbours.list([bootstrap]), []);
});

test('`doctor` warns once about each neighbour, and does not fail', async (t) => {
  const other = await makeTransport();
  t.after(() => stopAll([other]));
  other.start(silence);
  const checks = await neighbourChecks({
    reported: [{ address: '192.0.2.1', source: 'inbound' }],
    bootstrap: [],
    discovered: [other.addresses(), other.addresses()],
    checked: [],
    ownIds: [],
    psk: pskOf(2),
  });
  assert.deepEqual(
    checks.map(({ status, cause, peer }) => `${status} ${cause} ${peer}`),
    ['warn key 192.0.2.1', `warn key 127.0.0.1:${other.port}`],
  );
  for (const { advice } of checks) assert.match(advice!, /skein invite/);
});
