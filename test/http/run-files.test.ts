/** Tests the paths in a run's zip archive, including those for unsafe names. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { blobStoredSchema } from '../../src/http/views/blobs.ts';
import type { Cid } from '../../src/core/lib/ids.ts';
import { fakeSpec } from '../support/fake-node.ts';
import { testServer } from './support.ts';

test("the paths of a run's output files cannot escape their module's directory", async () => {
  const { api, request } = testServer();
  const { runId } = await api.submit(fakeSpec({ 'a/b': [], '..': [], idle: [] }));
  const put = await request({
    method: 'POST',
    url: '/api/v1/blobs',
    headers: { 'content-type': 'application/octet-stream' },
    payload: 'a film',
  });
  const { cid } = blobStoredSchema.parse(put.json());
  const film = { kind: 'file', cid: cid as Cid, name: 'film.mkv', size: 6, count: 1 } as const;
  for (const name of ['a/b', '..']) {
    api.module(runId, name, 'claimed', { attempt: 1 });
    api.module(runId, name, 'succeeded', { files: { '../out': film } });
  }
  const url = `/api/v1/runs/${runId}/files`;
  const { headers, rawPayload } = await request({ url });
  assert.equal(headers['content-type'], 'application/octet-stream');
  assert.equal(headers['content-length'], String(rawPayload.length));
  const [, root = ''] = /filename="(.+)\.zip"/.exec(String(headers['content-disposition'])) ?? [];
  const names = rawPayload
    .toString('latin1')
    .split('PK\u0001\u0002')
    .slice(1)
    .map((record) => record.slice(42, 42 + record.charCodeAt(24)));
  assert.deepEqual(
    names.map((name) => name.replace(`${root}/`, '')),
    ['run.json', 'a_b/.._out/film.mkv', '_../.._out/film.mkv'],
  );
  for (const [query, name] of [
    ['layout=final', root],
    ['layout=final&suffix=results', `${root}-results`],
  ]) {
    const results = await request({ url: `${url}?${query}` });
    assert.ok(String(results.headers['content-disposition']).includes(`"${name}.zip"`));
  }
  assert.equal((await request({ url: `${url}?suffix=../x` })).statusCode, 400);
  const one = await request({ url: `${url}?module=idle` });
  assert.ok(one.rawPayload.includes('run.json') && !one.rawPayload.includes('film.mkv\u0055'));
  assert.equal((await request({ url: `${url}?module=nothing` })).statusCode, 404);
  api.expand(runId, 'idle', 1);
  api.module(runId, 'idle[0]', 'succeeded', { item: { of: 'idle', index: 0, name: 'a b' } });
  assert.equal((await request({ url: `${url}?module=idle%20(a%20b)` })).statusCode, 200);
});
