/** Tests which node the client chooses, and what it reports if none can help. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import test, { type TestContext } from 'node:test';
import { askCapacity } from '../../../src/cli/commands/exec/streaming/capacity.ts';
import { LogReader } from '../../../src/cli/client/following/run-logs.ts';
import { noteSent, withSentFiles } from '../../../src/cli/client/submission/sent-files.ts';
import { withAdvice } from '../../../src/cli/client/writes/write.ts';
import { Client, isOutcomeUnknown, isTransient } from '../../../src/client/client.ts';
import type { Endpoint } from '../../../src/client/connection/endpoints.ts';
import type { Cid } from '../../../src/core/lib/ids.ts';
import type { SkeinError } from '../../../src/errors.ts';
import { Batcher, type Batchable } from '../../../src/tasks/client/batcher.ts';
import { RunReader } from '../../../src/tasks/client/run-reader.ts';
import { RunWaiter } from '../../../src/tasks/client/run-waiter.ts';
import { Semaphore } from '../../../src/tasks/client/semaphore.ts';
import { SharedWork } from '../../../src/tasks/client/shared-work.ts';

type Answer = (request: IncomingMessage, response: ServerResponse) => void;
/** `requests` has the path of each request, with a `!` if that required a quorum. */
type Server = Endpoint & { readonly requests: string[] };

async function serve(t: TestContext, answer: Answer): Promise<Server> {
  const requests: string[] = [];
  const server = createServer((request, response) => {
    requests.push(`${request.url}${requiresQuorum(request) ? '!' : ''}`);
    answer(request, response);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.after(() => server.close().closeAllConnections());
  const url = new URL(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  return { shown: url.href, url, requests };
}

const requiresQuorum = ({ headers }: IncomingMessage): boolean =>
  headers['x-skein-quorum'] === 'required';
const says =
  (json: unknown, status = 200): Answer =>
  (_request, response) =>
    void response.writeHead(status).end(JSON.stringify(json));
const proxy =
  (status: number): Answer =>
  (_request, response) =>
    void response.writeHead(status, { 'content-type': 'text/html' }).end('<html>');
const cutOff =
  (otherwise: Answer): Answer =>
  (request, response) => {
    if (!requiresQuorum(request)) return otherwise(request, response);
    response.setHeader('x-skein-quorum', 'lost');
    says({ code: 'NO_QUORUM', unrecorded: true }, 503)(request, response);
  };
/** Gives these answers in turn, and then repeats the last one. */
const inTurn =
  (...answers: Answer[]): Answer =>
  (request, response) =>
    (answers.length > 1 ? answers.shift()! : answers[0]!)(request, response);
const dead: Endpoint = { shown: 'dead', socketPath: '/nonexistent/node.sock' };
const keyed = { headers: { 'idempotency-key': 'key' } };
const clientOf = (...endpoints: Endpoint[]): Client =>
  new Client({ endpoints: () => endpoints, retryForMs: 0 });

test('prefers the majority, and does not ask a node that is cut off again', async (t) => {
  const minority = await serve(t, cutOff(says('minority')));
  const client = clientOf(minority, await serve(t, says('majority')));
  assert.equal(await client.request('POST', '/a', keyed), 'majority');
  assert.equal(await client.request('GET', '/b'), 'majority');
  assert.deepEqual(minority.requests, ['/a!']);
});

test('uses a minority that is its only endpoint, or the only one that responds', async (t) => {
  const minority = await serve(t, cutOff(says('minority')));
  const fallback = { ...(await serve(t, says('another cluster'))), isFallback: true } as const;
  assert.equal(await clientOf(minority, fallback).request('POST', '/a', keyed), 'minority');
  assert.equal(await clientOf(minority, dead, fallback).request('GET', '/b'), 'minority');
  assert.deepEqual([minority.requests, fallback.requests], [['/a', '/b!', '/b'], []]);
});

test('looks for a run on the minority if the majority does not know it', async (t) => {
  const minority = await serve(t, cutOff(says('found')));
  const majority = await serve(t, says({ code: 'RUN_NOT_FOUND' }, 404));
  assert.equal(await clientOf(minority, majority).request('GET', '/run'), 'found');
  await assert.rejects(clientOf(majority, minority).request('GET', '/typo'), {
    code: 'RUN_NOT_FOUND',
  });
  assert.deepEqual(minority.requests, ['/run!', '/run']);
});

test('a write stays with a node that may have recorded it without a quorum', async (t) => {
  let answer = says({ code: 'NO_QUORUM' }, 503);
  const losing = await serve(t, (request, response) => {
    answer(request, response);
    answer = cutOff(says('minority'));
  });
  const other = await serve(t, says('majority'));
  const client = new Client({ endpoints: () => [losing, other] });
  assert.equal(await client.request('POST', '/a', keyed), 'minority');
  assert.deepEqual([losing.requests, other.requests], [['/a!', '/a'], []]);
});

test('a write that moves to the majority takes its files along', async (t) => {
  const minority = await serve(t, cutOff(says('content')));
  let stored: string | undefined;
  const majority = await serve(t, (request, response) => {
    void text(request).then((body) => {
      if (request.url === '/api/v1/blobs') stored = body;
      if (request.url === '/api/v1/blobs:missing') response.end(body);
      else if (stored === undefined) says({ code: 'BLOB_NOT_FOUND' }, 404)(request, response);
      else response.end(stored);
    });
  });
  const client = clientOf(minority, majority);
  noteSent(client, { cid: 'bafk' as Cid });
  assert.equal(await withSentFiles(client, () => client.request('POST', '/a', keyed)), 'content');
  assert.deepEqual(minority.requests, ['/a!', '/api/v1/blobs/bafk/content']);
});

test('a stream that can be read only once goes whole to the node that can take it', async (t) => {
  const node = await serve(t, (request, response) => {
    if (request.method === 'GET') says({ code: 'BLOB_NOT_FOUND' }, 404)(request, response);
    else void text(request).then((body) => says(body)(request, response));
  });
  const client = clientOf(await serve(t, proxy(502)), await serve(t, cutOff(says(''))), node);
  assert.equal(await client.upload('/api/v1/blobs', Readable.from(['a', 'b'])), 'ab');
});

test("reports a proxy's status and address, and whether the write may have arrived", async (t) => {
  for (const [status, isUnknown] of [
    [404, false],
    [500, true],
    [502, true],
    [504, true],
  ] as const) {
    const front = await serve(t, proxy(status));
    const client = clientOf(front, dead);
    const error = (await client
      .request('POST', '/a', keyed)
      .catch((e: unknown) => e)) as SkeinError;
    assert.match(error.message, new RegExp(`${front.shown}: [^;]*${status}; dead: nothing`));
    assert.equal(isOutcomeUnknown(error), isUnknown);
    assert.doesNotMatch(String((withAdvice(error, '') as SkeinError).data['hint']), /Start a node/);
    assert.equal(client.hasReachedNode, false);
  }
});

test('repeats a write with its key after any 5xx of a proxy', async (t) => {
  const echoKey: Answer = (request, response) =>
    says(request.headers['idempotency-key'])(request, response);
  const front = await serve(t, inTurn(proxy(500), proxy(521), proxy(530), echoKey));
  assert.equal(await new Client({ endpoints: () => [front] }).request('POST', '/a', keyed), 'key');
});

test("waits out a proxy's 404 only at an address where a node has responded", async (t) => {
  const front = await serve(t, inTurn(proxy(404), says(1), proxy(404), says(2), proxy(403)));
  let endpoint = front;
  const client = new Client({ endpoints: () => [endpoint] });
  await assert.rejects(client.request('GET', '/a'), /not a Skein node.*404/);
  assert.equal(await client.request('GET', '/b'), 1);
  assert.equal(await client.request('POST', '/c', keyed), 2);
  await assert.rejects(client.request('GET', '/d'), /not a Skein node.*403/);
  assert.deepEqual(front.requests, ['/a', '/b', '/c', '/c', '/d']);
  endpoint = await serve(t, proxy(404));
  await assert.rejects(client.request('GET', '/e'), /not a Skein node.*404/);
  assert.deepEqual(endpoint.requests, ['/e']);
});

/** Sends two jobs in one batch, and returns what became of each. */
async function sendBatch(client: Client): Promise<string[]> {
  const batcher = new Batcher(new Semaphore(1));
  const job: Batchable = {
    task: 'mail',
    job: {},
    send: (jobs, call) =>
      client.call('POST /api/v1/triggers/{trigger}:batch', {
        ...call,
        trigger: 'mail',
        body: { jobs },
      }),
  };
  const outcomes = await Promise.all(['a', 'b'].map((key) => batcher.add(job, key)));
  return outcomes.map(({ key, kind }) => `${key} ${kind}`);
}

for (const status of [403, 404])
  test(`does without a newer route that a proxy refuses with ${status}`, async (t) => {
    const front = await serve(t, inTurn(says('a node'), proxy(status)));
    const client = new Client({ endpoints: () => [front] });
    await client.request('GET', '/a');
    assert.equal(await askCapacity(client, 1), undefined);
    assert.deepEqual(await sendBatch(client), ['a alone', 'b alone']);
    assert.equal(front.requests.length, 3);
  });

test("does not take an outage or a node's own 403 for a missing route", async (t) => {
  const down = clientOf(await serve(t, proxy(521)));
  await assert.rejects(askCapacity(down, 1), /the proxy answered 521/);
  assert.deepEqual(await sendBatch(down), ['a failed', 'b failed']);
  const node = await serve(t, says({ code: 'UNAUTHORISED' }, 403));
  await assert.rejects(askCapacity(clientOf(node), 1), { code: 'UNAUTHORISED' });
});

test("a batch that a node may have recorded without a quorum waits out a proxy's 404", async (t) => {
  const accepted = says({ jobs: [{ accepted: {} }, { accepted: {} }] });
  const losing = await serve(t, inTurn(says({ code: 'NO_QUORUM' }, 503), proxy(404), accepted));
  const other = await serve(t, says('majority'));
  const client = new Client({ endpoints: () => [losing, other] });
  assert.deepEqual(await sendBatch(client), ['a accepted', 'b accepted']);
});

test("an upload that exceeds a proxy's limit tries the next endpoint, but is not retried", async (t) => {
  const limited = await serve(t, proxy(413));
  const upload = (...endpoints: Endpoint[]): Promise<unknown> =>
    clientOf(...endpoints).uploadBytes('/api/v1/blobs', new Uint8Array(9));
  assert.equal(await upload(limited, await serve(t, says('stored'))), 'stored');
  await assert.rejects(upload(limited, dead), (error: SkeinError) => {
    assert.match(`${error.message} ${String(error.data['hint'])}`, /413.*client_max_body_size/);
    return error.message.includes(limited.shown) && !isTransient(error);
  });
  assert.equal(limited.requests.length, 2);
});

test('a broken upload resumes on the node that has its first bytes', async (t) => {
  const first = await serve(t, (request, response) => {
    if (request.method === 'GET')
      says({ received: 2, finishing: false, stored: null })(request, response);
    else if (request.url!.endsWith('offset=0')) request.socket.destroy();
    else void text(request).then((body) => says(body)(request, response));
  });
  const client = clientOf(first, await serve(t, says('from the start')));
  const open = (offset: number): Readable => Readable.from(['abcd'.slice(offset)]);
  assert.equal(await client.uploadFile('/api/v1/blobs', open), 'cd');
});

test('a signal ends the retries of every kind of call', async (t) => {
  const calls: ((client: Client, signal: AbortSignal) => Promise<unknown>)[] = [
    (client, signal) => client.request('GET', '/a', { signal }),
    (client, signal) => client.uploadBytes('/api/v1/blobs', new Uint8Array(1), undefined, signal),
    (client, signal) =>
      client.uploadFile('/api/v1/blobs', () => Readable.from([]), undefined, signal),
    (client, signal) => client.download('/a', { signal }),
    (client, signal) => client.subscribe('/a', { signal }).next(),
    (client, signal) => client.request('POST', '/a', { signalUntilSent: signal }),
  ];
  const node = await serve(t, (request, response) => {
    response.setHeader('x-skein-rate-limit', 1).setHeader('retry-after', 200);
    says({ code: 'LIMIT_EXCEEDED' }, 429)(request, response);
  });
  for (const call of calls) {
    const stop = new AbortController();
    const warn = (): void => void setImmediate(() => stop.abort(new Error('stopped')));
    await assert.rejects(
      call(new Client({ endpoints: () => [node], warn }), stop.signal),
      /stopped/,
    );
  }
});

test('an interrupted write that may have arrived is completed, so that it can be undone', async (t) => {
  const stop = new AbortController();
  const slow = await serve(t, (request, response) => {
    stop.abort();
    proxy(504)(request, response);
  });
  const client = clientOf(slow, await serve(t, says('run')));
  const call = { ...keyed, signalUntilSent: stop.signal };
  assert.equal(await client.request('POST', '/a', call), 'run');
  await assert.rejects(client.request('POST', '/b', call), { name: 'AbortError' });
});

test('a shared upload ends only when all its callers have aborted', async () => {
  const work = new SharedWork();
  const callers = [new AbortController(), new AbortController()];
  const upload = work.signal;
  const ends = callers.map(({ signal }) => work.join(() => once(upload, 'abort'), signal));
  callers[0]!.abort();
  assert.equal(upload.aborted, false);
  callers[1]!.abort();
  await Promise.all(ends);
  assert.equal(await work.join(async () => work.signal.aborted, undefined), false);
});

test('a wait polls the run if a proxy ends its event stream early', async (t) => {
  const front = await serve(t, (request, response) => {
    if (!request.url!.includes('/events'))
      return says({ run: { phase: 'succeeded' } })(request, response);
    // The second stream fails for good, so that a client that only reconnects does not hang.
    response.writeHead(front.requests.length === 1 ? 200 : 400).end();
  });
  const client = clientOf(front);
  const run = { id: 'run', name: 'name', isLarge: false };
  const { phase } = await new RunWaiter(client, new RunReader(client)).wait(run, t.signal);
  assert.deepEqual([phase, front.requests.length], ['succeeded', 2]);
});

test('a log announces each attempt once, although a reconnect repeats some', async (t) => {
  const events = (...fences: number[]): string =>
    fences.map((fence) => `data: ${JSON.stringify({ type: 'execution', fence })}\n\n`).join('');
  const answers = [events(1, 2), `${events(1, 2, 3)}event: final\ndata: {"type":"end"}\n\n`];
  const node = await serve(t, (_request, response) => void response.end(answers.shift()));
  const fences: number[] = [];
  await new LogReader(clientOf(node), 'run', { follow: true, signal: t.signal }).read(
    'module',
    (_module, event) => void (event.type === 'execution' && fences.push(event.fence)),
  );
  assert.deepEqual(fences, [1, 2, 3]);
});
