import assert from 'node:assert/strict';
import test from 'node:test';
import { FakeNode, fakeSpec } from '../../support/fake-node.ts';
import { testServer } from '../support.ts';

const headers = { 'x-skein-quorum': 'required' };

test('a node without the majority refuses only what requires a quorum and concerns the cluster', async () => {
  const api = Object.assign(new FakeNode(), { lacksMajority: () => true });
  const { request } = testServer({ api });
  const submission = { method: 'POST', url: '/api/v1/runs', body: { spec: fakeSpec() } } as const;
  const refused = await request({ ...submission, headers });
  assert.deepEqual([refused.statusCode, refused.headers['x-skein-quorum']], [503, 'lost']);
  assert.partialDeepStrictEqual(refused.json(), { code: 'NO_QUORUM', unrecorded: true });
  assert.equal(api.submitted.length, 0);
  assert.equal((await request(submission)).statusCode, 202);
  for (const url of ['/api/v1/status', '/livez']) {
    const served = await request({ url, headers });
    assert.deepEqual([served.statusCode, served.headers['x-skein-quorum']], [200, 'lost']);
  }
});

test('a node that loses the majority ends only the streams that require a quorum [full]', async (t) => {
  let isLost = false;
  const api = Object.assign(new FakeNode(), { lacksMajority: () => isLost });
  const { app } = testServer({ api });
  t.after(() => app.close());
  const url = `${await app.listen({ host: '127.0.0.1', port: 0 })}/api/v1/events`;
  const [strict, plain] = [await fetch(url, { headers }), await fetch(url)];
  isLost = true;
  await strict.text();
  assert.deepEqual([strict.status, plain.status, api.watcherCount], [200, 200, 1]);
});
