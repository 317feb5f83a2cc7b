/** Requests that can never succeed get a client error that gives the reason. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { Problems } from '../../../src/pipeline/text/problems.ts';
import { readText } from '../../../src/pipeline/text/input.ts';
import { accessCluster, OWNER } from '../auth/access-cluster.ts';
import { sharedBlobs } from '../../support/node-blobs.ts';
import { compileTextWith } from '../../../src/io/submissions/compile-text.ts';

function poster() {
  const call = accessCluster('refusals', 1).servers[0]!;
  return (path: string, payload: string) =>
    call(OWNER, `POST ${path}`, { payload, headers: { 'content-type': 'application/json' } });
}

test('rejects deeply nested JSON unless it is in an ignored field', async () => {
  const post = poster();
  for (const depth of [3000, 7000, 100_000]) {
    const deep = `{"a":${'['.repeat(depth)}${']'.repeat(depth)}}`;
    for (const [path, payload] of [
      ['/jobs', `{"scenario":"x","parameters":${deep}}`],
      ['/api/v1/runs', `{"spec":{"name":"x","modules":[],"params":${deep}}}`],
    ] as const) {
      const { statusCode, body } = await post(path, payload);
      assert.ok(
        statusCode === 400 || statusCode === 422,
        `${payload.slice(0, 20)} ${depth}: ${body}`,
      );
    }
    assert.equal((await post('/jobs', `{"scenario":"x","unknown":${deep}}`)).statusCode, 201);
  }
});

test('the error for an oversized body states the limit', async () => {
  const { statusCode, body } = await poster()('/jobs', ' '.repeat(20 * 2 ** 20));
  assert.equal(statusCode, 413);
  assert.match(body, /the limit is [\d.]+ [KM]i?B/);
});

test('a run with too many `wait` modules is rejected with a non-retryable error', async () => {
  const modules = Array.from({ length: 257 }, (_, at) => `  m${at}: { wait: { event: go } }\n`);
  const compile = compileTextWith(sharedBlobs());
  const spec = await compile(`modules:\n${modules.join('')}`, 'waits.yaml', {});
  const { statusCode, body } = await poster()('/api/v1/runs', JSON.stringify({ spec }));
  assert.equal(statusCode, 422, body);
  assert.match(body, /at most 256 modules/);
});

test('parses a long single-line list about as fast as a multiline list', () => {
  const [many, one] = [',\n ', ',  '].map((separator) => {
    const text = `[${Array.from({ length: 10_000 }, () => 'x'.repeat(100)).join(separator)}]`;
    const before = process.cpuUsage();
    readText(text, new Problems('list.yaml', text));
    return process.cpuUsage(before).user;
  }) as [number, number];
  assert.ok(one < 3 * many, `${one} µs against ${many} µs`);
});
