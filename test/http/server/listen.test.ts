/** Tests ports, the Unix socket and event streams on real sockets. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { get, request as httpRequest, type IncomingMessage } from 'node:http';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { once } from 'node:events';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough, Writable } from 'node:stream';
import type { ServerResponse } from 'node:http';
import test, { type TestContext } from 'node:test';
import { fastify } from 'fastify';
import { openEventStream } from '../../../src/http/streams/event-stream.ts';
import { FIRST_REQUEST_MS_MAX, SSE_STREAMS_MAX } from '../../../src/http/limits.ts';
import { listenHttp, newServer, portOf, type ListenInit } from '../../../src/http/server/listen.ts';
import { isSkeinError } from '../../../src/errors.ts';
import { FakeNode, fakeSpec } from '../../support/fake-node.ts';
import { sharedBlobs } from '../../support/node-blobs.ts';
import { testServer } from '../support.ts';

async function listen(t: TestContext, init: Partial<ListenInit> = {}) {
  const api = new FakeNode();
  const listener = await listenHttp({
    api,
    blobs: sharedBlobs(),
    observer: { notify: () => undefined },
    compile: () => fakeSpec(),
    version: '0',
    host: '127.0.0.1',
    port: { port: 0, fixed: false },
    ...init,
  });
  t.after(() => listener.close());
  return { api, listener };
}

async function read(
  url: string | { socketPath: string; path: string; headers?: Record<string, string> },
  headers: Record<string, string> = {},
): Promise<{ status: number; text: string }> {
  const [response] = (await once(
    typeof url === 'string' ? get(url, { headers, agent: false }) : get({ ...url, agent: false }),
    'response',
  )) as [IncomingMessage];
  let text = '';
  for await (const chunk of response.setEncoding('utf8')) text += String(chunk);
  return { status: response.statusCode ?? 0, text };
}

/** Opens a stream and collects its text as it arrives. */
async function open(url: string, headers: Record<string, string> = {}) {
  const request = get(url, { headers, agent: false });
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  let text = '';
  const watchers = new Set<() => void>();
  response.setEncoding('utf8').on('data', (chunk: string) => {
    text += chunk;
    for (const watcher of watchers) watcher();
  });
  // Streams that the test aborts end with an error.
  response.on('error', () => undefined);
  const ended = new Promise((resolve) => response.once('close', resolve));
  const saw = (pattern: RegExp): Promise<void> =>
    new Promise((resolve) => {
      const look = (): void => {
        if (pattern.test(text)) resolve();
      };
      watchers.add(look);
      look();
    });
  return { request, response, ended, saw, text: () => text };
}

async function occupy(t: TestContext): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.after(() => server.close());
  return (server.address() as AddressInfo).port;
}

test('tries the next port if the default is busy, but fails if an explicit port is busy', async (t) => {
  const busy = await occupy(t);
  const { listener } = await listen(t, { port: { port: busy, fixed: false } });
  assert.ok(listener.port > busy && listener.port < busy + 100);
  assert.equal((await read(`${listener.url}/livez`)).status, 200);
  await assert.rejects(
    listen(t, { port: { port: busy, fixed: true } }),
    (error) =>
      isSkeinError(error, 'OPTION_INVALID') &&
      error.message.includes(`--http-port ${busy} cannot be used: another process is using it`),
  );
  await assert.rejects(
    listen(t, { host: '203.0.113.7' }),
    (error) => isSkeinError(error, 'OPTION_INVALID') && error.message.includes('203.0.113.7'),
  );
});

test('checks the Host header and token over TCP, but not over the Unix socket', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'skein-http-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const socketPath = join(folder, 'node.sock');
  const { listener } = await listen(t, {
    socket: { path: socketPath },
    token: 'a-token-of-some-length',
  });
  assert.equal(
    (await read({ socketPath, path: '/api/v1/status', headers: { host: 'anything.example' } }))
      .status,
    200,
  );
  assert.equal((await read(`${listener.url}/api/v1/status`)).status, 401);
  assert.equal(
    (
      await read(`${listener.url}/api/v1/status`, {
        authorization: 'Bearer a-token-of-some-length',
      })
    ).status,
    200,
  );
  assert.equal((await read(`${listener.url}/livez`, { host: 'evil.example' })).status, 403);
});

test('serves HTTP on an already bound socket, and leaves the socket open on close', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'skein-http-'));
  const socketPath = join(folder, 'lock.sock');
  const server = createServer().listen(socketPath);
  await once(server, 'listening');
  t.after(() => {
    server.close();
    rmSync(folder, { recursive: true, force: true });
  });
  const { listener } = await listen(t, { socket: { server } });
  assert.equal((await read({ socketPath, path: '/livez' })).status, 200);
  await listener.close();
  await listener.close();
  assert.equal(server.listening, true);
  assert.equal(server.listenerCount('connection'), 0);
});

test("a run's event stream sends past events, live events and the final state, and can be resumed", async (t) => {
  const { api, listener } = await listen(t);
  const { runId } = await api.submit(fakeSpec({ a: [] }));
  const stream = await open(`${listener.url}/api/v1/runs/7f/events?after=0`);
  assert.equal(stream.response.headers['content-type'], 'text/event-stream; charset=utf-8');
  await stream.saw(/id: 1\nevent: run\ndata: \{.*"phase":"queued"/);
  api.play(runId);
  await stream.ended;
  const ids = [...stream.text().matchAll(/^id: (\d+)$/gm)].map(([, id]) => Number(id));
  assert.deepEqual(ids, [1, 2, 3, 4, 5]);
  assert.match(stream.text(), /event: final\ndata: \{.*"moduleList"/);
  assert.equal(api.watcherCount, 0);
  const resumed = await open(`${listener.url}/api/v1/runs/7f/events`, { 'last-event-id': '3' });
  await resumed.ended;
  assert.deepEqual(
    [...resumed.text().matchAll(/^id: (\d+)$/gm)].map(([, id]) => Number(id)),
    [4, 5],
  );
});

test("`Prefer: events=final` omits a run's events before its end", async (t) => {
  const { api, listener } = await listen(t);
  api.play((await api.submit(fakeSpec({ a: [] }))).runId);
  const namesWith = async (prefer: string): Promise<string[]> => {
    const stream = await open(`${listener.url}/api/v1/runs/7f/events?after=0`, { prefer });
    await stream.ended;
    return Array.from(stream.text().matchAll(/^event: (\w+)$/gm), ([, name]) => name!);
  };
  assert.deepEqual(await namesWith('wait=5, events=final'), ['run', 'final']);
  assert.ok((await namesWith('return=minimal')).includes('module'));
});

test('`valuesOf` adds output values only to events of runs with the given name', async (t) => {
  const { api, listener } = await listen(t);
  const spec = fakeSpec({ a: [] });
  api.play((await api.submit(spec)).runId);
  const phasesWithValues = async (query: string): Promise<string[]> => {
    const stream = await open(`${listener.url}/api/v1/events?after=0${query}`);
    await stream.saw(/id: 5\n/);
    stream.request.destroy();
    return [...stream.text().matchAll(/"phase":"(\w+)".*"values":\{/g)].map(([, phase]) => phase!);
  };
  assert.deepEqual(await phasesWithValues(`&valuesOf=${spec.name}`), ['succeeded']);
  assert.deepEqual(await phasesWithValues('&valuesOf=other'), []);
  assert.deepEqual(await phasesWithValues(''), []);
});

test('the event stream limits concurrent clients and cleans up after disconnected ones', async (t) => {
  const { api, listener } = await listen(t);
  const stream = await open(`${listener.url}/api/v1/events`);
  assert.equal(api.watcherCount, 1);
  const gone = new Promise<void>((resolve) => {
    const unwatch = api.watch('', undefined, () => undefined);
    const look = (): void =>
      void (api.watcherCount === 1 ? resolve(unwatch()) : setImmediate(look));
    look();
  });
  stream.request.destroy();
  await gone;
  const all = await Promise.all(
    Array.from({ length: SSE_STREAMS_MAX }, () => open(`${listener.url}/api/v1/events`)),
  );
  assert.equal((await read(`${listener.url}/api/v1/events`)).status, 429);
  for (const one of all) one.request.destroy();
});

test('closing the server ends open event streams', async (t) => {
  const { listener } = await listen(t);
  const stream = await open(`${listener.url}/api/v1/events`);
  await listener.close();
  await stream.ended;
  await assert.rejects(read(`${listener.url}/livez`));
});

test('a slow event stream client is disconnected when its buffer is full', () => {
  let written = 0;
  const never = new Writable({
    highWaterMark: 1,
    write: (chunk: Buffer) => void (written += chunk.length),
  });
  const response = Object.assign(never, { writeHead: () => never }) as unknown as ServerResponse;
  const reasons: string[] = [];
  const stream = openEventStream({
    response,
    onClose: (reason) => reasons.push(reason),
    bufferBytesMax: 10_000,
  });
  for (let i = 0; i < 1000 && reasons.length === 0; i++)
    stream.send('run', { text: 'x'.repeat(100) }, i);
  assert.deepEqual(reasons, ['slow']);
  assert.ok(never.destroyed);
  assert.ok(written < 10_000);
  stream.send('run', {});
});

test('an event stream client is disconnected if it reads nothing for a whole keep-alive interval', async () => {
  const stuck = new Writable({ highWaterMark: 1, write: () => undefined });
  const response = Object.assign(stuck, { writeHead: () => stuck }) as unknown as ServerResponse;
  const hold = setTimeout(() => undefined, 5000);
  const reason = await new Promise(
    (resolve) => void openEventStream({ response, onClose: resolve, heartbeatMs: 2 }),
  );
  clearTimeout(hold);
  assert.equal(reason, 'slow');
});

test('an idle event stream sends keep-alive comments', async () => {
  const through = new PassThrough();
  const response = Object.assign(through, {
    writeHead: () => through,
  }) as unknown as ServerResponse;
  const stream = openEventStream({ response, onClose: () => undefined, heartbeatMs: 1 });
  // The heartbeat timer is unreferenced, so another timer must keep the process alive.
  const hold = setTimeout(() => undefined, 5000);
  let text = '';
  for await (const chunk of through) {
    text += String(chunk);
    if (text.includes(': alive\n\n')) break;
  }
  clearTimeout(hold);
  stream.end();
});

test('an unfinished request body does not block other requests', async (t) => {
  const { listener } = await listen(t);
  const slow = httpRequest(`${listener.url}/api/v1/runs`, {
    method: 'POST',
    agent: false,
    headers: { 'content-type': 'application/json', 'content-length': '100' },
  });
  slow.on('error', () => undefined);
  slow.write('{');
  assert.equal((await read(`${listener.url}/livez`)).status, 200);
  slow.destroy();
});

/** Opens a connection and sends the text. If that is a complete request, waits for the start of the response. */
async function rawConnection(t: TestContext, port: number, text: string): Promise<Socket> {
  const socket = connect(port, '127.0.0.1').on('error', () => undefined);
  t.after(() => socket.destroy());
  await once(socket, 'connect');
  socket.write(text);
  if (text.endsWith('\r\n\r\n')) await once(socket, 'data');
  return socket.resume();
}

const head = (path: string): string => `GET ${path} HTTP/1.1\r\nHost: localhost\r\n`;

test('the server evicts unauthenticated connections but keeps an authenticated one open', async (t) => {
  const { listener } = await listen(t, { token: 'secret', connectionsMax: 4 });
  const status = `${head('/api/v1/status')}Authorization: Bearer secret\r\n\r\n`;
  const owner = await rawConnection(t, listener.port, status);
  for (const text of ['', head('/'), `${head('/api/v1/status')}\r\n`, `${head('/livez')}\r\n`]) {
    const first = await rawConnection(t, listener.port, text);
    const evicted = new Promise((resolve) => first.once('close', resolve));
    for (let count = 0; count < 6; count++) await rawConnection(t, listener.port, text);
    const answer = await read(`${listener.url}/api/v1/status`, { authorization: 'Bearer secret' });
    assert.equal(answer.status, 200, text);
    await evicted;
    owner.write(status);
    assert.match(String(await once(owner, 'data')), /^HTTP\/1.1 200/);
  }
});

test('a connection that sends no complete request is closed', async (t) => {
  const { listener } = await listen(t);
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const silent = await rawConnection(t, listener.port, head('/'));
  const active = await rawConnection(t, listener.port, `${head('/livez')}\r\n`);
  t.mock.timers.tick(FIRST_REQUEST_MS_MAX);
  t.mock.timers.reset();
  await once(silent, 'close');
  active.write(`${head('/livez')}\r\n`);
  assert.match(String(await once(active, 'data')), /^HTTP\/1.1 200/);
});

test('the keep-alive timeout exceeds that of typical clients and proxies', async (t) => {
  const { listener } = await listen(t);
  const { headers } = await fetch(`${listener.url}/livez`);
  assert.ok(Number(/timeout=(\d+)/.exec(headers.get('keep-alive') ?? '')?.[1]) > 60);
});

test('a request that arrives before the node has started is answered afterwards', async (t) => {
  const started = Promise.withResolvers<void>();
  const app = fastify().get('/', () => 'answered');
  await app.ready();
  const routing = t.mock.method(app, 'routing');
  const server = newServer(app, started.promise).listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  const answer = read(`http://127.0.0.1:${portOf(server)}/`);
  await once(server, 'request');
  assert.equal(routing.mock.callCount(), 0);
  started.resolve();
  assert.deepEqual(await answer, { status: 200, text: 'answered' });
});

test('an upload that the client abandons is not logged as a failure of the node', async (t) => {
  const { app, notes } = testServer();
  t.after(() => app.close());
  const started = Promise.withResolvers<void>();
  const answered = Promise.withResolvers<void>();
  app.addHook('preHandler', async () => started.resolve());
  app.addHook('onSend', async () => answered.resolve());
  await app.listen({ host: '127.0.0.1', port: 0 });
  const client = connect((app.server.address() as AddressInfo).port, '127.0.0.1');
  client.write(
    'POST /api/v1/blobs HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/octet-stream\r\nContent-Length: 100\r\n\r\nhalf',
  );
  await started.promise;
  client.destroy();
  await answered.promise;
  assert.deepEqual(notes, []);
});
