/** Tests finding the user of a local connection, with real sockets and with fixture tables. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { once } from 'node:events';
import { endianness, tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import {
  listeningUsers,
  PeerUsers,
  trustedUsers,
  type SocketEnds,
} from '../../src/io/peer-user.ts';

const elsewhere =
  process.platform === 'linux' && endianness() === 'LE' ? false : 'needs Linux on x86 or ARM';

async function accepted(t: TestContext, listen: string, dial: string) {
  const server = createServer().listen(0, listen);
  await once(server, 'listening');
  const { port } = server.address() as { port: number };
  const client = connect(port, dial);
  const [[socket]] = (await Promise.all([once(server, 'connection'), once(client, 'connect')])) as [
    [Socket],
    unknown,
  ];
  t.after(() => {
    client.destroy();
    socket.destroy();
    server.close();
  });
  return { client, socket };
}

test(
  'identifies the OS user of a connection over IPv4, IPv6 and IPv4-mapped IPv6',
  { skip: elsewhere },
  async (t) => {
    const users = new PeerUsers();
    for (const [listen, dial] of [
      ['127.0.0.1', '127.0.0.1'],
      ['127.0.0.1', '::ffff:127.0.0.1'],
      ['::', '127.0.0.1'],
      ['::', '::ffff:127.0.0.1'],
      ['::1', '::1'],
    ] as const) {
      const { socket, client } = await accepted(t, listen, dial);
      const both = await Promise.all([users.userOf(socket), users.userOf(client)]);
      assert.deepEqual(both, [process.geteuid?.(), process.geteuid?.()], `${dial} on ${listen}`);
    }
  },
);

test('does not identify a disconnected client as root', { skip: elsewhere }, async (t) => {
  const { client, socket } = await accepted(t, '127.0.0.1', '127.0.0.1');
  client.end('x');
  client.destroy();
  await once(socket, 'readable');
  assert.equal(await new PeerUsers().userOf(socket), undefined);
});

/** Writes socket tables in the kernel's format. */
function tables(t: TestContext, tcp: readonly string[], tcp6: readonly string[] = []) {
  const folder = mkdtempSync(join(tmpdir(), 'skein-tables-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const head =
    '  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode';
  const files = { tcp: join(folder, 'tcp'), tcp6: join(folder, 'tcp6') };
  writeFileSync(files.tcp, [head, ...tcp, ''].join('\n'));
  writeFileSync(files.tcp6, [head, ...tcp6, ''].join('\n'));
  return files;
}

function row(ends: string, state: string, uid: number, inode: number): string {
  return `   1: ${ends} ${state} 00000000:00000000 00:00000000 00000000  ${uid}        0 ${inode} 1 0000000000000000 20 4 30 10 -1`;
}

const ends = (remotePort: number): SocketEnds => ({
  remoteAddress: '127.0.0.1',
  remotePort,
  localAddress: '127.0.0.1',
  localPort: 8080,
});

test(
  'user lookup matches only connected client sockets owned by a process',
  { skip: elsewhere },
  async (t) => {
    const server = '0100007F:1F90';
    const users = new PeerUsers(
      tables(t, [
        row(`${server} 0100007F:0001`, '01', 7, 70),
        row(`0100007F:0002 ${server}`, '02', 7, 70),
        row(`0100007F:0003 ${server}`, '06', 0, 0),
        row(`0100007F:0004 ${server}`, '05', 0, 0),
        row(`0100007F:0005 ${server}`, '05', 7, 70),
        row(`0100007F:0006 ${server}`, '01', 8, 80),
      ]),
    );
    const found = await Promise.all([1, 2, 3, 4, 5, 6, 7].map((port) => users.userOf(ends(port))));
    assert.deepEqual(found, [undefined, undefined, undefined, undefined, 7, 8, undefined]);
  },
);

test(
  'concurrent user lookups share one non-blocking read of a 50,000-entry socket table',
  { skip: elsewhere },
  async (t) => {
    const rows = Array.from({ length: 50_000 }, (_, i) =>
      row(
        `0100007F:${(i + 1).toString(16).toUpperCase().padStart(4, '0')} 0100007F:1F90`,
        '01',
        i,
        1,
      ),
    );
    const users = new PeerUsers(tables(t, rows));
    const asked = Array.from({ length: 500 }, (_, i) => ends(50_000 - i));
    let turns = 0;
    const timer = setInterval(() => turns++, 1);
    const found = await Promise.all(asked.map((socket) => users.userOf(socket)));
    clearInterval(timer);
    assert.deepEqual(
      found,
      asked.map(({ remotePort = 0 }) => remotePort - 1),
    );
    // A scan that never yields would allow at most one turn. The exact number depends on the host's
    // load.
    assert.ok(turns > 2, `the loop had ${turns} turns`);
  },
);

test(
  'finds the user who owns a port only if a socket is listening on it',
  { skip: elsewhere },
  async (t) => {
    const { socket, client } = await accepted(t, '127.0.0.1', '127.0.0.1');
    assert.deepEqual(listeningUsers(socket.localPort ?? 0), [process.geteuid?.()]);
    assert.deepEqual(listeningUsers(client.localPort ?? 0), []);
  },
);

test('user lookup returns nothing if the socket tables are unavailable', async () => {
  const users = new PeerUsers({ tcp: '/nonexistent/tcp', tcp6: '/nonexistent/tcp6' });
  assert.equal(await users.userOf(ends(1)), undefined);
  assert.equal(await users.userOf({} as SocketEnds), undefined);
});

test(
  'a node that trusts any OS users also trusts the user it runs as',
  { skip: elsewhere },
  async () => {
    const trusted = await trustedUsers();
    assert.ok(trusted.size === 0 || trusted.has(process.geteuid?.() ?? -1));
  },
);
