/**
 * Tests the client against nodes that refuse requests or disappear, and against servers that are
 * not nodes.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { ClientRequest, createServer, IncomingMessage, type RequestListener } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import test, { type TestContext } from 'node:test';
import { setImmediate, setTimeout as sleep } from 'node:timers/promises';
import { Client, isOutcomeUnknown } from '../../../src/client/client.ts';
import { CLIENT_VERSION, NODE_VERSION_MIN } from '../../../src/client/old-node.ts';
import { VERSION } from '../../../src/version.ts';
import type { Endpoint } from '../../../src/client/connection/endpoints.ts';
import { isSkeinError } from '../../../src/errors.ts';
import { TestBed } from '../harness.ts';

async function serve(t: TestContext, listener: RequestListener): Promise<Endpoint> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.after(() => {
    server.close();
    server.closeAllConnections();
  });
  const url = new URL(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  return { shown: url.href, url };
}

/** Returns a function that finds the client's socket of the latest request. */
function watchSockets(t: TestContext): () => Socket {
  const timeouts = t.mock.method(ClientRequest.prototype, 'setTimeout');
  return () => timeouts.mock.calls.at(-1)!.result!.socket!;
}

/** Makes a socket's idle timeout expire now, so that a test can leave the real one long. */
async function expire(socket: Socket): Promise<void> {
  await once(socket.setTimeout(1), 'timeout');
}

const dead: Endpoint = { shown: 'dead', socketPath: '/nonexistent/node.sock' };
const problem =
  (code: string, status: number): RequestListener =>
  (_request, response) =>
    void response
      .writeHead(status, { 'content-type': 'application/problem+json' })
      .end(JSON.stringify({ code, detail: `${code} here`, status }));
const ok: RequestListener = (_request, response) => void response.end('{"fine":true}');

test('the client fails over to the next endpoint, and prefers it from then on', async (t) => {
  let asked = 0;
  const broken = await serve(t, (request) => {
    asked++;
    request.socket.destroy();
  });
  const fine = await serve(t, ok);
  const client = new Client({ endpoints: () => [dead, broken, fine], retryForMs: 0 });
  assert.deepEqual(await client.request('GET', '/x'), { fine: true });
  assert.deepEqual(await client.request('POST', '/x', { body: { a: 1 } }), { fine: true });
  assert.equal(asked, 1);
});

test("the client waits for Retry-After if its token's rate is exceeded [full]", async (t) => {
  let asked = 0;
  const node = await serve(t, (request, response) => {
    if (asked++ % 2 === 1) return ok(request, response);
    response.setHeader('x-skein-rate-limit', 60).setHeader('retry-after', 1);
    problem('LIMIT_EXCEEDED', 429)(request, response);
  });
  const client = new Client({ endpoints: () => [node], retryForMs: 0 });
  assert.deepEqual(await client.uploadBytes('/api/v1/blobs', new Uint8Array(9)), { fine: true });
  assert.equal(asked, 2);
  await assert.rejects(client.request('GET', '/x', { isOptional: true }), {
    code: 'LIMIT_EXCEEDED',
  });
  asked = 0;
  const stream = Readable.from(['once']);
  await assert.rejects(client.upload('/api/v1/blobs', stream), { code: 'LIMIT_EXCEEDED' });
});

test('the CLI says once on stderr why it waits after a 429 [full]', async (t) => {
  for (const [headers, expected] of [
    [
      { 'x-skein-rate-limit': 60, 'retry-after': '1' },
      /^warning: .*60 requests a minute.*1 ?s.*\n$/,
    ],
    [{}, /^warning: .*too busy.*\n$/],
  ] as const) {
    let left = 2;
    const { shown } = await serve(t, (_request, response) => {
      const refusal = { code: 'LIMIT_EXCEEDED', detail: 'too busy', retryable: true };
      if (left-- > 0) response.writeHead(429, headers).end(JSON.stringify(refusal));
      else response.end('{"tokens":[]}');
    });
    const { stdout, stderr } = await new TestBed(t).run([
      'token',
      'list',
      '--api',
      shown,
      '-o',
      'json',
    ]);
    assert.deepEqual(JSON.parse(stdout), { tokens: [] });
    assert.match(stderr, expected);
  }
});

test('the client retries when a node drops the connection during startup', async (t) => {
  let left = 2;
  const starting = await serve(t, (request, response) =>
    left-- > 0 ? void request.socket.destroy() : ok(request, response),
  );
  assert.deepEqual(await new Client({ endpoints: () => [starting] }).request('GET', '/x'), {
    fine: true,
  });
  left = Infinity;
  await assert.rejects(
    new Client({ endpoints: () => [starting], retryForMs: 10 }).request('GET', '/x'),
    /connection closed, the node may be starting or stopping/,
  );
});

test('the client retries after a "no leader" error until a leader is elected or the deadline passes', async (t) => {
  let left = 2;
  const electing = await serve(t, (request, response) =>
    left-- > 0 ? problem('NO_LEADER', 503)(request, response) : ok(request, response),
  );
  assert.deepEqual(await new Client({ endpoints: () => [electing] }).request('GET', '/x'), {
    fine: true,
  });
  const never = await serve(t, problem('NO_QUORUM', 503));
  await assert.rejects(
    new Client({ endpoints: () => [never], retryForMs: 10 }).request('GET', '/x'),
    (error) => isSkeinError(error, 'NO_QUORUM') && error.message === 'NO_QUORUM here',
  );
});

test('writes wait longer than reads while a node has no leader', async (t) => {
  // The read's timeout is due before this answer, so it also fires first on a busy machine.
  const slow = await serve(
    t,
    (request, response) => void setTimeout(() => problem('NO_QUORUM', 503)(request, response), 100),
  );
  const client = new Client({ endpoints: () => [slow], requestMs: 20, retryForMs: 0 });
  await assert.rejects(client.request('GET', '/x'), (error) =>
    isSkeinError(error, 'API_UNREACHABLE'),
  );
  await assert.rejects(client.request('POST', '/x'), (error) => isSkeinError(error, 'NO_QUORUM'));
});

test('the client does not retry a rejected request', async (t) => {
  let asked = 0;
  const refusing = await serve(t, (request, response) => {
    asked++;
    problem('RUN_FINAL', 409)(request, response);
  });
  await assert.rejects(new Client({ endpoints: () => [refusing] }).request('POST', '/x'), (error) =>
    isSkeinError(error, 'RUN_FINAL'),
  );
  assert.equal(asked, 1);
});

test('the client reports an endpoint that is not a Skein node', async (t) => {
  const answers: [RequestListener, RegExp][] = [
    [
      (_request, response) => void response.end('<html>hello'),
      /not a Skein node: its response is not JSON \("<html>hello"\)/,
    ],
    [(_request, response) => void response.writeHead(404).end('<html>'), /not JSON/],
    [
      (_request, response) => void response.writeHead(500).end('{"detail":"boom"}'),
      /status 500: boom/,
    ],
    [(_request, response) => void response.writeHead(500).end('null'), /status 500/],
    [(_request, response) => void response.writeHead(400).end('{"code":"toString"}'), /status 400/],
  ];
  for (const [listener, message] of answers) {
    const endpoint = await serve(t, listener);
    await assert.rejects(
      new Client({ endpoints: () => [endpoint], retryForMs: 0 }).request('GET', '/x'),
      (error) => isSkeinError(error, 'API_UNREACHABLE') && message.test(error.message),
    );
  }
});

test('the client skips a node that times out', async (t) => {
  const latestSocket = watchSockets(t);
  const hanging = await serve(t, () => void latestSocket().setTimeout(1));
  const fine = await serve(t, ok);
  assert.deepEqual(await new Client({ endpoints: () => [hanging, fine] }).request('GET', '/x'), {
    fine: true,
  });
  const mute = await serve(t, () => undefined);
  await assert.rejects(
    new Client({ endpoints: () => [mute], requestMs: 30 }).request('GET', '/x'),
    /the request timed out/,
  );
});

test('the client sends the API token to TCP endpoints', async (t) => {
  const seen: unknown[] = [];
  const endpoint = await serve(t, (request, response) => {
    seen.push(request.headers.authorization);
    ok(request, response);
  });
  await new Client({ endpoints: () => [{ ...endpoint, token: 'abc' }] }).request('GET', '/x');
  await new Client({ endpoints: () => [endpoint] }).request('GET', '/x');
  assert.deepEqual(seen, ['Bearer abc', undefined]);
});

test('reports an interrupted file transfer as a network error [full]', async (t) => {
  const breaking = await serve(t, (_request, response) => {
    response.writeHead(200, { 'content-length': '1000000' }).write('half');
    void setImmediate().then(() => response.destroy());
  });
  const content = await new Client({ endpoints: () => [breaking], reconnectMs: 1000 }).download(
    '/x',
  );
  await assert.rejects(
    content.toArray(),
    (error) =>
      isSkeinError(error, 'API_UNREACHABLE') &&
      error.message.startsWith('The connection broke during a download'),
  );
});

test('an event stream that disconnects after a long idle period gets the full reconnection timeout [full]', async (t) => {
  t.mock.timers.enable({ apis: ['Date'] });
  let left = 0;
  const quiet = await serve(t, (request, response) => {
    if (left++ === 1) return void request.socket.destroy();
    response.writeHead(200, { 'content-type': 'text/event-stream' });
    if (left === 1) t.mock.timers.tick(1200);
    response.end(left === 1 ? '' : 'event: final\ndata: c\n\n');
  });
  const client = new Client({ endpoints: () => [quiet], reconnectMs: 1000 });
  const data: string[] = [];
  for await (const event of client.events('/events', 0, new AbortController().signal))
    data.push(event.data);
  assert.deepEqual([data, left], [['c'], 3]);
});

test('a broken event stream resumes on another node from the last event ID', async (t) => {
  const asked: unknown[] = [];
  const answer =
    (text: string, breaks: boolean): RequestListener =>
    (request, response) => {
      asked.push(request.headers['last-event-id']);
      response.writeHead(200, { 'content-type': 'text/event-stream' }).write(text);
      if (breaks) void setImmediate().then(() => response.destroy());
      else response.end();
    };
  const first = await serve(
    t,
    answer('id: 1\nevent: module\ndata: a\n\nid: 2\nevent: module\ndata: half', true),
  );
  const second = await serve(
    t,
    answer('id: 2\nevent: module\ndata: b\n\nevent: final\ndata: c\n\n', false),
  );
  let calls = 0;
  const client = new Client({ endpoints: () => (calls++ === 0 ? [first] : [dead, second]) });
  const data: string[] = [];
  for await (const event of client.events('/events', 0, new AbortController().signal))
    data.push(event.data);
  assert.deepEqual(data, ['a', 'b', 'c']);
  assert.deepEqual(asked, ['0', '1']);
});

test('an event stream reconnects when its node falls silent', async (t) => {
  const timeouts = t.mock.method(IncomingMessage.prototype, 'setTimeout');
  const node = await serve(t, (request, response) => {
    response.writeHead(200, { 'content-type': 'text/event-stream' });
    if (request.headers['last-event-id'] === '0')
      response.write('id: 1\nevent: module\ndata: a\n\n');
    else response.end('event: final\ndata: b\n\n');
  });
  const client = new Client({ endpoints: () => [node] });
  const data: string[] = [];
  for await (const event of client.events('/events', 0, new AbortController().signal)) {
    data.push(event.data);
    // Shorten the timeout that the client has set.
    if (event.data === 'a') timeouts.mock.calls[0]!.result!.socket.setTimeout(1);
  }
  assert.deepEqual(data, ['a', 'b']);
});

test('an event stream fails if no node is reachable before the timeout', async () => {
  const client = new Client({ endpoints: () => [dead], reconnectMs: 10 });
  await assert.rejects(
    async () => {
      for await (const event of client.events('/events', 0, new AbortController().signal))
        assert.fail(event.data);
    },
    (error) => isSkeinError(error, 'API_UNREACHABLE'),
  );
});

test('a download times out on a stalled node, but not on a slow reader [full]', async (t) => {
  const bytes = Buffer.alloc(8 * 1024 * 1024, 'x');
  const node = await serve(t, (_request, response) => void response.writeHead(200).end(bytes));
  const latestSocket = watchSockets(t);
  const slow = await new Client({ endpoints: () => [node] }).download('/x');
  const socket = latestSocket();
  let read = 0;
  for await (const piece of slow as AsyncIterable<Buffer>) {
    if (read === 0) {
      while (!socket.isPaused()) await setImmediate();
      for (let times = 0; times < 2; times++) await expire(socket);
      assert.equal(socket.destroyed, false);
    }
    read += piece.length;
  }
  assert.equal(read, bytes.length);
  const silent = await serve(
    t,
    (_request, response) => void response.writeHead(200, { 'content-length': '10' }).write('half'),
  );
  await assert.rejects(
    new Client({ endpoints: () => [silent], requestMs: 1000, reconnectMs: 1500 })
      .download('/x')
      .then((file) => file.toArray()),
    /The connection broke during a download \(the request timed out\)/,
  );
});

test('an upload waits for a slow source, but times out if the node stops reading or never responds [full]', async (t) => {
  const latestSocket = watchSockets(t);
  const begun = Promise.withResolvers<void>();
  const echo = await serve(t, (request, response) => {
    let length = 0;
    request
      .once('data', () => begun.resolve())
      .on('data', (chunk: Buffer) => (length += chunk.length))
      .on('end', () => response.end(JSON.stringify({ length })));
  });
  async function* slowly(pause: () => Promise<void>): AsyncGenerator<Buffer> {
    yield Buffer.from('one');
    await pause();
    yield Buffer.from('two');
  }
  const stalling = slowly(async () => {
    await begun.promise;
    for (let times = 0; times < 2; times++) await expire(latestSocket());
  });
  const patient = new Client({ endpoints: () => [echo] });
  assert.deepEqual(await patient.upload('/api/v1/blobs', Readable.from(stalling)), { length: 6 });
  const upload = (node: Endpoint, bytes: Readable): Promise<unknown> =>
    new Client({ endpoints: () => [node], writeMs: 500 }).upload('/api/v1/blobs', bytes);
  const deaf = await serve(t, (request) => void request.pause());
  const mute = await serve(t, (request) => void request.resume());
  for (const node of [deaf, mute])
    await assert.rejects(
      upload(node, Readable.from([Buffer.alloc(32 * 1024 * 1024)])),
      /The connection broke during an upload \(the request timed out\)/,
    );
  // The real timeout must expire during the pause, and again after the last byte.
  const late = slowly(() => sleep(1500));
  await assert.rejects(upload(mute, Readable.from(late)), /the request timed out/);
});

test('a write can have a longer timeout of its own', async (t) => {
  const slow = await serve(t, (_request, response) => {
    setTimeout(() => response.setHeader('content-type', 'application/json').end('{}'), 200);
  });
  const client = new Client({ endpoints: () => [slow], writeMs: 20, retryForMs: 0 });
  await assert.rejects(client.request('POST', '/api/v1/slow'), /the request timed out/);
  assert.deepEqual(await client.request('POST', '/api/v1/slow', { writeMs: 60_000 }), {});
});

test('a request is retried after HTTP 429 only if the node marks it as retryable', async (t) => {
  const refusals = [{ retryable: true }, {}];
  const busy = await serve(t, (_request, response) => {
    const detail = `${refusals.length} left`;
    response
      .writeHead(429)
      .end(JSON.stringify({ code: 'LIMIT_EXCEEDED', detail, ...refusals.shift() }));
  });
  await assert.rejects(
    new Client({ endpoints: () => [busy], retryForMs: 0 }).request('POST', '/x'),
    /1 left/,
  );
});

test('does not retry a blob removal on another node if the first response is lost', async (t) => {
  const broken = await serve(t, (request) => void request.socket.destroy());
  let asked = 0;
  const second = await serve(t, (request, response) => {
    asked++;
    ok(request, response);
  });
  await assert.rejects(new Client({ endpoints: () => [broken, second] }).remove('/x'));
  assert.equal(asked, 0);
  await new Client({ endpoints: () => [dead, second] }).remove('/x');
  assert.equal(asked, 1);
});

test('a write does not use the fallback endpoint once another node has been reached', async (t) => {
  const received: unknown[] = [];
  const local = await serve(t, (request, response) => {
    received.push(request.url);
    ok(request, response);
  });
  let named = await serve(t, (request) => void request.socket.destroy());
  const newClient = (): Client =>
    new Client({ endpoints: () => [named, { ...local, isFallback: true }], retryForMs: 0 });
  await assert.rejects(
    newClient().request('POST', '/maybe-delivered'),
    /may be in another cluster/,
  );
  named = await serve(t, problem('UNAUTHORIZED', 401));
  const begun = newClient();
  await assert.rejects(begun.request('GET', '/refused'), /UNAUTHORIZED here/);
  named = dead;
  await begun.request('GET', '/read');
  await assert.rejects(begun.request('POST', '/later'), /may be in another cluster/);
  await newClient().request('POST', '/first');
  assert.deepEqual(received, ['/read', '/first']);
});

test('a failed write has an unknown outcome if any node may have recorded it', async (t) => {
  const body = JSON.stringify({ code: 'NO_QUORUM', detail: 'waiting', unrecorded: true });
  const waiting = await serve(t, (_request, response) => void response.writeHead(503).end(body));
  const broken = await serve(t, (request) => void request.socket.destroy());
  const isInDoubt = (...endpoints: Endpoint[]): Promise<unknown> =>
    new Client({ endpoints: () => endpoints, retryForMs: 0 })
      .request('POST', '/x')
      .catch(isOutcomeUnknown);
  assert.equal(await isInDoubt(dead, waiting), false);
  assert.equal(await isInDoubt(broken, waiting), true);
  assert.equal(await isInDoubt(await serve(t, problem('NO_QUORUM', 503))), true);
});

test('reads share a connection, and each write opens its own', async (t) => {
  const sockets = new Set<unknown>();
  const node = await serve(t, (request, response) => {
    sockets.add(request.socket);
    ok(request, response);
  });
  const client = new Client({ endpoints: () => [node] });
  for (let left = 20; left > 0; left--) await client.request('GET', '/x');
  await (await client.download('/api/v1/blobs:read', { body: { cids: [] } })).toArray();
  await client.request('GET', '/x');
  assert.equal(sockets.size, 1);
  await client.request('POST', '/x');
  await client.request('POST', '/x');
  assert.equal(sockets.size, 3);
});

test('local nodes are looked up again only when the connection to the last one is lost', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'skein-client-'));
  t.after(() => rm(directory, { recursive: true, force: true }));
  const socketPath = join(process.platform === 'win32' ? '\\\\.\\pipe' : '', directory, 's');
  const local = createServer(ok).listen(socketPath);
  await once(local, 'listening');
  const stop = (): void => local.close().closeAllConnections();
  t.after(stop);
  const endpoints = t.mock.fn((): Endpoint[] => [{ shown: 'local', socketPath }]);
  const client = new Client({ endpoints });
  for (let i = 0; i < 5; i++) {
    await client.request('GET', '/x');
    await setImmediate();
  }
  assert.equal(endpoints.mock.callCount(), 1);
  const other = await serve(t, (_request, response) => void response.end('"other"'));
  endpoints.mock.mockImplementation(() => [other]);
  stop();
  assert.equal(await client.request('GET', '/x'), 'other');
});

test('a read is repeated on a new connection if the node has closed the idle one', async (t) => {
  const used = new Set<unknown>();
  const node = await serve(t, (request, response) => {
    if (used.has(request.socket)) return void request.socket.destroy();
    used.add(request.socket);
    ok(request, response);
  });
  const client = new Client({ endpoints: () => [node] });
  for (let left = 3; left > 0; left--)
    assert.equal(String(await (await client.download('/x')).toArray()), '{"fine":true}');
});

for (const [version, expected] of [
  ['0.6.0', { code: 'VERSION_MISMATCH', message: /desk runs Skein 0\.6\.0, .* needs 0\.7\.0/ }],
  ['0.7.0', { code: 'REQUEST_INVALID' }],
  ['0.10.0', { code: 'REQUEST_INVALID' }],
] as const)
  test(`an unknown route of a node of ${version} is reported as ${expected.code}`, async (t) => {
    const paths: string[] = [];
    const node = await serve(t, (request, response) => {
      paths.push(request.url!);
      if (request.url === '/api/v1/queue')
        return problem('REQUEST_INVALID', 404)(request, response);
      response.end(JSON.stringify({ nodes: [{ name: 'desk', self: true, version }] }));
    });
    const client = new Client({ endpoints: () => [node] });
    await client.call('GET /api/v1/status');
    await assert.rejects(
      client.patiently(() => client.call('GET /api/v1/queue')),
      expected,
    );
    assert.deepEqual(paths, ['/api/v1/status', '/api/v1/queue', '/api/v1/nodes']);
  });

test('the clients know their own version, and the previous release', () => {
  const python = new URL('../../../clients/python/src/skein/_old_node.py', import.meta.url);
  assert.equal(CLIENT_VERSION, VERSION);
  assert.deepEqual(readFileSync(python, 'utf8').match(/\d+\.\d+\.\d+/g), [
    VERSION,
    NODE_VERSION_MIN,
  ]);
});

test('downloads wait only once for a node that stays away, and not for one that never responded', async (t) => {
  t.mock.timers.enable({ apis: ['Date'] });
  let node = dead;
  const endpoints = t.mock.fn(() => {
    t.mock.timers.tick(31_000);
    return [node];
  });
  const client = new Client({ endpoints });
  const countAttempts = async (): Promise<number> => {
    endpoints.mock.resetCalls();
    await assert.rejects(client.download('/x'), { code: 'API_UNREACHABLE' });
    return endpoints.mock.callCount();
  };
  assert.equal(await countAttempts(), 1);
  for (const outage of ['first outage', 'second outage']) {
    node = await serve(t, ok);
    await client.request('GET', '/x');
    node = dead;
    assert.deepEqual([await countAttempts(), await countAttempts()], [2, 1], outage);
  }
});
