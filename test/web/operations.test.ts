/**
 * Tests that the API page is accurate: the node accepts every example body, and every command can
 * be pasted into a shell.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { testServer } from '../http/support.ts';
import {
  curlOf,
  matchesSearch,
  operationsOf,
  Schemas,
  type ApiDocument,
} from '../../src/web/operations.ts';

const origin = 'http://127.0.0.1:8080';
const curl = 'curl -H "Authorization: Bearer $SKEIN_HTTP_TOKEN"';

async function documented(): Promise<ApiDocument> {
  return (await testServer().request({ url: '/api/v1/openapi.json' })).json<ApiDocument>();
}

test('every example request body in the API reference passes validation [full]', async () => {
  const document = await documented();
  const schemas = new Schemas(document);
  const { request } = testServer();
  let tried = 0;
  for (const operation of operationsOf(document)) {
    if (operation.body?.[0] !== 'application/json') continue;
    tried += 1;
    const { method, path } = operation;
    const answer = await request({
      method,
      url: path.replaceAll(/\{\w+\}/g, 'x'),
      payload: schemas.example(operation.body[1]) as object,
    });
    assert.doesNotMatch(answer.payload, /body is invalid/, `${method} ${path}`);
  }
  assert.ok(tried > 8);
});

test('the API reference builds a curl command for every operation and fills in the run ID', async () => {
  const document = await documented();
  const schemas = new Schemas(document);
  const operations = operationsOf(document);
  const lines = operations.map((one) => curlOf(one, schemas, origin, { run: "it's" }));
  assert.ok(lines.every((line) => !line.includes('{run}') && !line.includes('undefined')));
  const lineOf = (path: string, method: string): string =>
    lines[operations.findIndex((one) => one.path === path && one.method === method)]!;
  assert.equal(lineOf('/api/v1/status', 'GET'), `${curl} '${origin}/api/v1/status'`);
  assert.equal(
    lineOf('/api/v1/runs/{run}:cancel', 'POST'),
    `${curl} -X POST -H 'content-type: application/json' -d '{"reason":"the disk is being replaced"}' '${origin}/api/v1/runs/it'\\''s:cancel'`,
  );
  assert.equal(lineOf('/api/v1/events', 'GET'), `${curl} -N '${origin}/api/v1/events'`);
});

test('the API reference lists fields with their types and supports searching for operations', async () => {
  const document = await documented();
  const schemas = new Schemas(document);
  const operations = operationsOf(document);
  const queue = operations.find(({ path }) => path === '/api/v1/queue')!;
  const fields = schemas.fields(queue.answer![1]);
  assert.deepEqual(
    fields
      .filter(({ name }) => name === 'paused' || name === 'at')
      .map(({ depth, type }) => [depth, type])
      .slice(0, 2),
    [
      [0, 'object or null'],
      [1, 'time or null'],
    ],
  );
  assert.deepEqual(
    operations.filter((one) => matchesSearch(one, 'POST Queue:PAUSE')).map(({ path }) => path),
    ['/api/v1/queue:pause'],
  );
});
