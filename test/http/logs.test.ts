/**
 * Tests logs and progress over HTTP: plain text, resumable events, clients that disconnect, and
 * unavailable logs.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import test, { type TestContext } from 'node:test';
import { SkeinError } from '../../src/errors.ts';
import { SSE_STREAMS_MAX } from '../../src/http/limits.ts';
import { listenHttp } from '../../src/http/server/listen.ts';
import {
  logHitsSchema,
  type LogEventJson,
  logEventSchema,
  runProgressSchema,
} from '../../src/http/views/events.ts';
import { problemSchema } from '../../src/http/views/common.ts';
import type { LogEvent, LogOptions } from '../../src/runtime/api.ts';
import { FakeNode, fakeSpec } from '../support/fake-node.ts';
import { sharedBlobs } from '../support/node-blobs.ts';
import { testServer } from './support.ts';

const log = '/api/v1/runs/7f01/modules/split/log';
const asEvents = { accept: 'text/event-stream' };

function execution(fence: number, attempt: number): LogEvent {
  return {
    type: 'execution',
    fence,
    attempt,
    node: 'node1',
    nodeId: 'id1' as never,
    running: true,
  };
}

function output(fence: number, attempt: number, offset: number, bytes: Uint8Array): LogEvent {
  return { type: 'output', fence, attempt, offset, next: offset + bytes.byteLength, bytes };
}

const printed: readonly LogEvent[] = [
  { type: 'lost', fence: 7, attempt: 1, node: 'node3', why: 'node' },
  execution(8, 1),
  output(8, 1, 0, Buffer.from('ü\u001b[31m\n')),
  output(8, 1, 8, Buffer.of(0xff, 0x00, 0x0a)),
  { type: 'idle' },
  execution(16, 2),
  output(16, 2, 0, Buffer.from('event: final\ndata: {}\n\n')),
];

interface Event {
  readonly id: string;
  readonly event: string;
  readonly data: LogEventJson;
}

function eventsOf(text: string): Event[] {
  return text
    .split('\n\n')
    .filter((block) => block.includes('event: '))
    .map((block) => {
      const field = (name: string): string =>
        new RegExp(`^${name}: (.*)$`, 'm').exec(block)?.[1] ?? '';
      return {
        id: field('id'),
        event: field('event'),
        data: logEventSchema.parse(JSON.parse(field('data'))),
      };
    });
}

async function withRun(): Promise<ReturnType<typeof testServer>> {
  const server = testServer();
  await server.api.submit(fakeSpec({ split: [] }));
  server.api.printed.set('split', printed);
  return server;
}

async function listen(
  t: TestContext,
  log: (options: LogOptions) => AsyncIterable<LogEvent>,
): Promise<{
  api: FakeNode;
  url: string;
  saw: (url: string, headers?: Record<string, string>) => Promise<IncomingMessage>;
}> {
  const api = new FakeNode();
  api.log = (_run, _module, options) => log(options ?? {}) as AsyncGenerator<LogEvent, void, void>;
  const listener = await listenHttp({
    api,
    blobs: sharedBlobs(),
    observer: { notify: () => undefined },
    compile: () => fakeSpec(),
    version: '0',
    host: '127.0.0.1',
    port: { port: 0, fixed: false },
  });
  t.after(() => listener.close());
  const saw = async (
    path: string,
    headers: Record<string, string> = {},
  ): Promise<IncomingMessage> => {
    const request = get(`${listener.url}${path}`, { headers, agent: false });
    request.on('error', () => undefined);
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    return response;
  };
  return { api, url: listener.url, saw };
}

async function textOf(response: IncomingMessage): Promise<string> {
  let text = '';
  for await (const chunk of response.setEncoding('utf8')) text += String(chunk);
  return text;
}

test('a raw module log contains exactly the bytes that the module printed', async () => {
  const { request } = await withRun();
  const answer = await request({ url: log });
  assert.deepEqual(
    [answer.statusCode, answer.headers['content-type'], answer.headers['x-content-type-options']],
    [200, 'text/plain; charset=utf-8', 'nosniff'],
  );
  assert.ok(
    answer.rawPayload.equals(
      Buffer.concat([
        Buffer.from('ü\u001b[31m\n'),
        Buffer.of(0xff, 0x00, 0x0a),
        Buffer.from('event: final\ndata: {}\n\n'),
      ]),
    ),
  );
  assert.equal((await request({ url: `${log}?attempt=2` })).payload, 'event: final\ndata: {}\n\n');
});

test('module output cannot inject events, and each log event has a resume ID', async () => {
  const { request } = await withRun();
  const answer = await request({ url: log, headers: asEvents });
  assert.equal(answer.headers['content-type'], 'text/event-stream; charset=utf-8');
  const events = eventsOf(answer.payload);
  assert.deepEqual(
    events.map(({ id, event }) => [event, id]),
    [
      ['lost', '8.0'],
      ['execution', '8.0'],
      ['output', '8.8'],
      ['output', '8.11'],
      ['idle', ''],
      ['execution', '16.0'],
      ['output', '16.23'],
      ['final', ''],
    ],
  );
  const outputs = events.flatMap(({ data }) =>
    data.type === 'output' ? [data.text ?? data.base64] : [],
  );
  assert.deepEqual(outputs, [
    'ü\u001b[31m\n',
    Buffer.of(0xff, 0x00, 0x0a).toString('base64'),
    'event: final\ndata: {}\n\n',
  ]);
  assert.deepEqual(events.at(-1)?.data, { type: 'end', phase: 'ready', final: true });
});

test('a log stream resumes from any event ID without duplicates', async () => {
  const { request } = await withRun();
  const all = eventsOf((await request({ url: log, headers: asEvents })).payload);
  for (const [at, { id }] of all.entries()) {
    if (id === '') continue;
    const rest = eventsOf(
      (await request({ url: log, headers: { ...asEvents, 'last-event-id': id } })).payload,
    );
    assert.deepEqual(
      rest.filter(({ data }) => data.type === 'output'),
      all.slice(at + 1).filter(({ data }) => data.type === 'output'),
      id,
    );
  }
  // Clients that have seen no event send these IDs.
  for (const id of ['', '0'])
    assert.equal(
      eventsOf((await request({ url: log, headers: { ...asEvents, 'last-event-id': id } })).payload)
        .length,
      all.length,
    );
});

for (const [url, headers, status, detail] of [
  [log.replace('split', 'splat'), {}, 404, /no module called "splat"/],
  [log.replace('7f01', 'zzz'), asEvents, 404, /No run has the id "zzz"/],
  [`${log}?attempt=0`, {}, 400, /\$\.attempt/],
  [`${log}?follow=yes`, {}, 400, /\$\.follow/],
  [`${log}?sinse=1`, {}, 400, /\$/],
  [
    log,
    { 'last-event-id': '8' },
    400,
    /Last-Event-ID header.*must be the ID of an event of this stream/,
  ],
  [log, { 'last-event-id': '8.1e3' }, 400, /Last-Event-ID/],
] as const) {
  test(`${url.slice(12)} ${JSON.stringify(headers)} returns an error response, not a broken stream`, async () => {
    const { request } = await withRun();
    const answer = await request({ url, headers });
    assert.equal(answer.statusCode, status);
    assert.match(problemSchema.parse(answer.json()).detail, detail);
  });
}

test('log streaming stops when the client disconnects, in both raw and server-sent event formats', async (t) => {
  for (const headers of [{}, asEvents]) {
    let ended = (): void => undefined;
    const over = new Promise<void>((resolve) => (ended = resolve));
    let given: LogOptions = {};
    const { saw } = await listen(t, async function* (options) {
      given = options;
      try {
        yield output(8, 1, 0, Buffer.from('first'));
        await new Promise((resolve) => options.signal?.addEventListener('abort', resolve));
      } finally {
        ended();
      }
    });
    const response = await saw(`${log}?follow=true&attempt=3`, headers);
    await once(response, 'data');
    assert.deepEqual([given.follow, given.attempt, given.after], [true, 3, undefined]);
    response.destroy();
    await over;
  }
});

test('the log stream of a queued run opens before its first event', async (t) => {
  const { api, saw } = await listen(t, () => assert.fail('no module has started'));
  const { runId } = await api.submit(fakeSpec({ split: [] }));
  const response = await saw(`/api/v1/runs/${runId}/log?follow=true`, asEvents);
  api.finish(runId, 'cancelled');
  assert.match(await textOf(response), /^event: final$/m);
});

test('a read error is not presented as the end of the log', async (t) => {
  const { saw } = await listen(t, async function* () {
    yield output(8, 1, 0, Buffer.from('first'));
    throw new SkeinError('BLOB_NOT_FOUND', 'no node has it');
  });
  await assert.rejects(textOf(await saw(log)), /aborted/);
  const events = eventsOf(await textOf(await saw(log, asEvents)));
  assert.deepEqual(
    events.map(({ event }) => event),
    ['output'],
  );
});

test('log streaming applies backpressure when the client is slow', async (t) => {
  let given = 0;
  const piece = Buffer.alloc(100_000, 'x');
  const { saw } = await listen(t, async function* () {
    for (; given < 1000; given++) yield output(8, 1, given * piece.length, piece);
  });
  for (const headers of [{}, asEvents]) {
    given = 0;
    const response = await saw(log, headers);
    // The client reads nothing, and the data in flight fits in the two socket buffers.
    for (
      let before = -1;
      before !== given;
      await new Promise((resolve) => setTimeout(resolve, 100))
    )
      before = given;
    assert.ok(given < 200, String(given));
    response.destroy();
  }
});

test('rejects new log streams when too many are open', async (t) => {
  const { saw } = await listen(t, async function* ({ signal }) {
    yield output(8, 1, 0, Buffer.from('first'));
    await new Promise((resolve) => signal?.addEventListener('abort', resolve));
  });
  const open = await Promise.all(Array.from({ length: SSE_STREAMS_MAX }, () => saw(log, asEvents)));
  const refused = await saw(log, asEvents);
  assert.equal(refused.statusCode, 429);
  assert.match(
    problemSchema.parse(JSON.parse(await textOf(refused))).detail,
    new RegExp(`maximum of ${SSE_STREAMS_MAX} open event streams`),
  );
  for (const response of open) response.destroy();
});

test('the progress endpoint matches its schema, and returns 404 for an unknown run', async () => {
  const { api, request } = await withRun();
  api.progressNow = {
    etaMs: 250_000,
    modules: [
      { module: 'split', fraction: 0.42, message: 'packing', etaMs: null, filesAt: 0, beganAt: 0 },
    ],
  };
  const answer = await request({ url: '/api/v1/runs/7f01/progress' });
  assert.deepEqual(
    runProgressSchema.parse(answer.json()).modules,
    api.progressNow.modules.map((module) => ({ ...module, filesAt: null, beganAt: null })),
  );
  assert.equal((await request({ url: '/api/v1/runs/zzz/progress' })).statusCode, 404);
});

test('query parameters select a log range, and `tail` is ignored when a client reconnects', async (t) => {
  const given: LogOptions[] = [];
  const { saw } = await listen(t, async function* (options) {
    given.push(options);
    yield output(8, 1, 0, Buffer.from('first'));
  });
  await textOf(await saw(`${log}?after=8.100&tail=5&follow=true`, asEvents));
  await textOf(
    await saw(`${log}?after=8.100&tail=5&follow=true`, { ...asEvents, 'last-event-id': '8.200' }),
  );
  await textOf(await saw(`${log}?before=8.100&tail=5`));
  assert.deepEqual(
    given.map(({ after, before, tail, follow }) => ({ after, before, tail, follow })),
    [
      { after: { fence: 8, offset: 100 }, before: undefined, tail: 5, follow: true },
      { after: { fence: 8, offset: 200 }, before: undefined, tail: undefined, follow: true },
      { after: undefined, before: { fence: 8, offset: 100 }, tail: 5, follow: false },
    ],
  );
  assert.equal((await saw(`${log}?before=8.100&follow=true`)).statusCode, 400);
});

test('searches the whole log for text', async () => {
  const { request } = await withRun();
  const { statusCode, payload } = await request({ url: `${log}/hits?text=EVENT` });
  assert.deepEqual(
    [statusCode, logHitsSchema.parse(JSON.parse(payload))],
    [200, { count: 1, lines: 1, places: ['16.0'] }],
  );
  assert.equal((await request({ url: `${log}/hits?text=a%0Ab` })).statusCode, 400);
});

test('the combined run log streams whole lines labelled with their module', async () => {
  const { api, request } = testServer();
  const { runId } = await api.submit(fakeSpec({ split: [], join: ['split'], idle: [] }));
  api.printed.set('split', [
    execution(8, 1),
    output(8, 1, 0, Buffer.from('one\ntw')),
    output(8, 1, 6, Buffer.from('o\nthree')),
  ]);
  api.printed.set('join', [execution(9, 1), output(9, 1, 0, Buffer.from('\u001b[1mjoined\n'))]);
  const url = `/api/v1/runs/${runId}/log`;
  const followed = request({ url: `${url}?follow=true` });
  const asEventsToo = request({ url: `${url}?follow=true`, headers: asEvents });
  await new Promise((resolve) => setImmediate(resolve));
  for (const name of ['split', 'join']) {
    api.module(runId, name, 'claimed', { attempt: 1 });
    api.now += 1000;
    api.module(runId, name, 'succeeded', { tail: 'something' });
  }
  api.finish(runId, 'succeeded');
  const expected = ['join | \u001b[1mjoined', 'split | one', 'split | three', 'split | two'];
  assert.deepEqual((await followed).payload.trimEnd().split('\n').toSorted(), expected);
  assert.equal(
    (await request({ url })).payload,
    'split | one\nsplit | two\nsplit | three\njoin | \u001b[1mjoined\n',
  );
  const events = (await asEventsToo).payload.split('\n\n').filter((part) => part.includes('data:'));
  assert.match(events.at(-1)!, /^event: final\ndata: \{"runId"/);
  assert.ok(events.some((event) => event.includes('{"module":"join","type":"output"')));
  assert.equal((await request({ url: '/api/v1/runs/zzz/log' })).statusCode, 404);
});
