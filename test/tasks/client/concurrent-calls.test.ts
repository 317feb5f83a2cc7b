/** What the client does with calls that overlap or follow each other closely. The node is a mock. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import test from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { BatchedJob } from '../../../src/http/submissions/job-batch.ts';
import { connect } from '../../../src/tasks/client/connect.ts';
import { Connection } from '../../../src/tasks/client/connection.ts';
import { httpClientFor } from '../../../src/tasks/client/http-client.ts';
import type { ConnectOptions } from '../../../src/tasks/client/types.ts';

async function listen(server: Server): Promise<ConnectOptions> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return { api: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, token: 'test' };
}

test('the last call with a `debounce` key is accepted last, and the others do not wait', async () => {
  const inputs: unknown[] = [];
  const othersArrived = Promise.withResolvers<void>();
  const accept = async (body: BatchedJob & { jobs?: BatchedJob[] }): Promise<string> => {
    const { jobs = [body] } = body;
    if (body.params?.input === '0') await othersArrived.promise;
    if (inputs.push(...jobs.map(({ params }) => params?.input)) >= 8) othersArrived.resolve();
    const accepted = { runId: 'abcd' };
    return JSON.stringify({ ...accepted, jobs: jobs.map(() => ({ accepted })) });
  };
  await using server = createServer((request, response) => {
    void json(request).then(async (body) => response.end(await accept(body as BatchedJob)));
  });
  const skein = connect(await listen(server));
  const options = { delay: '1h', debounce: 'page' };
  await Promise.all(Array.from({ length: 10 }, (_, n) => skein.trigger('index', n, options)));
  assert.deepEqual(inputs.slice(-2), ['0', '9']);
});

test('the jobs of a batch that a busy node has refused are sent in another, with their keys', async () => {
  const batches: string[][] = [];
  const accepted = { runId: 'abcd' };
  const refused = { status: 429, code: 'LIMIT_EXCEEDED', retryable: true };
  await using server = createServer((request, response) => {
    void json(request).then((body) => {
      const { jobs = [] } = body as { jobs?: BatchedJob[] };
      if (jobs.length > 0) batches.push(jobs.map(({ requestKey }) => requestKey));
      const answers = jobs.map((_, position) => (position < 10 ? { accepted } : { refused }));
      response.end(JSON.stringify({ ...accepted, jobs: answers }));
    });
  });
  const skein = connect(await listen(server));
  await Promise.all(Array.from({ length: 24 }, (_, n) => skein.trigger('mail', n)));
  assert.equal(batches[0]!.length, 20);
  assert.deepEqual(batches.slice(1), [batches[0]!.slice(10)]);
});

test('consecutive runs are polled quickly if the node refuses streams', async () => {
  let polls = 0;
  await using server = createServer(({ url }, response) => {
    if (url!.includes('/events')) response.writeHead(429).end('{"code":"LIMIT_EXCEEDED"}');
    else
      response.end(
        JSON.stringify({ run: { runId: 'abcd', phase: polls++ > 0 ? 'failed' : 'running' } }),
      );
  });
  const { waiter } = new Connection(httpClientFor(await listen(server)));
  await waiter.starting('echo', true, () => sleep(1));
  await waiter.starting('echo', true, () => sleep(1));
  // A run that relies on the shared stream is polled again only after 5 s.
  assert.deepEqual(await waiter.wait({ id: 'abcd' }, AbortSignal.timeout(4900)), {
    phase: 'failed',
  });
});
