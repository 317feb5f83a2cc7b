/** The routes of HTTP workers. test/e2e/api/http-workers.e2e.ts covers files and failures. */
import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import type { ServerResponse } from 'node:http';
import test from 'node:test';
import { OPEN_POLLS_MAX } from '../../../../src/http/limits.ts';
import { storeOutputs } from '../../../../src/features/http-workers/http/outputs.ts';
import { OpenPolls } from '../../../../src/features/http-workers/http/polls.ts';
import type { ClaimJson } from '../../../../src/features/http-workers/http/schemas.ts';
import { compileRun } from '../../../../src/pipeline/compile/compile.ts';
import { loadPipeline } from '../../../../src/pipeline/load.ts';
import type { Claim, Done } from '../../../../src/features/http-workers/runtime/api.ts';
import { sharedBlobs } from '../../../support/node-blobs.ts';
import { accessCluster, createToken, OWNER } from '../../../http/auth/access-cluster.ts';

test('a token cannot be used for a worker or claim that belongs to another token', async () => {
  const call = accessCluster('workers', 1).servers[0]!;
  const [ann, bob] = [
    await createToken(call, 'ann', 'worker'),
    await createToken(call, 'bob', 'worker'),
  ];
  const text =
    'modules: { a: { worker: w, with: [1], timeout: 0, outputs: { o: { path: o, optional: true } } } }';
  const spec = await compileRun(await loadPipeline({ text }));
  await call(OWNER, 'POST /api/v1/runs', { payload: { spec } });
  const payload = { workerId: 'one' };
  // Virtual time passes quickly while the server works.
  const registration = { ...payload, silenceMs: 3_600_000 };
  await call(ann, 'POST /api/v1/workers', { payload: registration });
  const claim = (await call(ann, 'POST /api/v1/claims', { payload })).json<ClaimJson>();
  assert.deepEqual(claim.with, [1]);
  const base = `claims/${claim.claimId}`;
  const requests: [string, object?][] = [
    ['POST workers', registration],
    ['POST nodes', registration],
    ['POST workers/one/heartbeat'],
    ['POST nodes/one/heartbeat'],
    ['POST claims', { ...payload, waitMs: 0 }],
    [`POST ${base}:progress`],
    [`GET ${base}/inputs/a/b`],
    [`PUT ${base}/outputs/o`, Buffer.from('x')],
    [`POST ${base}:fail`, { message: 'no' }],
    [`POST ${base}:complete`],
    ['DELETE workers/one'],
  ];
  const statuses = async (token: string): Promise<number[]> => {
    const all = [];
    for (const [route, body] of requests)
      all.push(
        (await call(token, route.replace(' ', ' /api/v1/'), body && { payload: body })).statusCode,
      );
    return all;
  };
  assert.deepEqual(new Set(await statuses(bob)), new Set([403]));
  const upload = await call(ann, `PUT /api/v1/${base}/outputs/o`, { payload: Buffer.from('x') });
  const other = await call(ann, `PUT /api/v1/${base}/outputs/o`, { payload: Buffer.from('y') });
  const { cid } = other.json<{ cid: string }>();
  for (const file of [
    { path: 'o', cid },
    { ...upload.json<object>(), cid },
  ]) {
    const refused = await call(ann, `POST /api/v1/${base}:complete`, {
      payload: { files: [file] },
    });
    assert.match(refused.body, /was not uploaded for this claim/);
  }
  assert.deepEqual(await statuses(ann), [200, 200, 200, 200, 204, 200, 404, 200, 200, 409, 200]);
  const { entries } = (await call(OWNER, 'GET /api/v1/audit?by=ann')).json<{
    entries: { action: string; target: string }[];
  }>();
  assert.deepEqual(
    new Set(entries.map(({ action, target }) => `${action} ${target}`)),
    new Set(['workers.register one', 'workers.remove one']),
  );
});

test('a retried request to remove a worker has no effect after the worker registers again', async () => {
  const call = accessCluster('worker-removal', 1).servers[0]!;
  const payload = { workerId: 'one' };
  const register = (): Promise<unknown> =>
    call(OWNER, 'POST /api/v1/workers', { payload: { ...payload, silenceMs: 3_600_000 } });
  const remove = async (key: string): Promise<number> => {
    const headers = { 'idempotency-key': key };
    return (await call(OWNER, 'DELETE /api/v1/workers/one', { headers })).statusCode;
  };
  await register();
  assert.deepEqual([await remove('a'), await remove('a'), await remove('b')], [200, 200, 404]);

  await register();
  const text = 'modules: { a: { worker: w, timeout: 0 } }';
  const spec = await compileRun(await loadPipeline({ text }));
  await call(OWNER, 'POST /api/v1/runs', { payload: { spec } });
  await call(OWNER, 'POST /api/v1/claims', { payload });
  assert.equal(await remove('a'), 200);
  const worker = await call(OWNER, 'GET /api/v1/workers/one');
  assert.equal(worker.json<{ claims: unknown[] }>().claims.length, 1);
  assert.deepEqual([await remove('b'), await remove('c')], [200, 404]);
});

test('worker routes accept JSON sent with common default content types [full]', async () => {
  const call = accessCluster('worker-content-types', 1).servers[0]!;
  const register = (type: string): ReturnType<typeof call> =>
    call(OWNER, 'POST /api/v1/workers', {
      payload: '{"workerId": "one"}',
      headers: { 'content-type': type },
    });
  for (const type of [
    'application/x-www-form-urlencoded',
    'text/plain;charset=UTF-8',
    'application/octet-stream',
  ])
    assert.equal((await register(type)).statusCode, 200, type);
  const refused = await register('application/xml');
  assert.equal(refused.statusCode, 415);
  assert.match(refused.json<{ hint: string }>().hint, /Content-Type header: application\/json/);
  const bytes = await call(OWNER, 'POST /api/v1/tokens', {
    payload: '{"name": "ci", "role": "viewer"}',
    headers: { 'content-type': 'application/octet-stream' },
  });
  assert.equal(bytes.statusCode, 415);
  assert.match(bytes.body, /must be JSON, with content-type application\/json/);
});

test('worker long polls are limited, and end when the client disconnects or the server closes', async () => {
  const polls = new OpenPolls();
  const open = () => {
    const response = new EventEmitter();
    const state = { abandoned: 0, done: (() => undefined) as Done<Claim | null> };
    const poll = (_request: unknown, done: Done<Claim | null>) => {
      state.done = done;
      return { abandon: () => void state.abandoned++ };
    };
    const result = polls.wait({ poll }, { worker: 'w', waitMs: 1 }, response as ServerResponse);
    return { response, state, result };
  };
  for (const [isAnswered, isWritten, abandoned] of [
    [false, false, 1],
    [true, false, 1],
    [true, true, 0],
  ] as const) {
    const { response, state, result } = open();
    if (isAnswered) state.done(undefined, {} as Claim);
    if (isWritten) response.emit('finish');
    response.emit('close');
    assert.equal((await result) !== null, isAnswered);
    assert.equal(state.abandoned, abandoned);
  }
  const held = Array.from({ length: OPEN_POLLS_MAX }, open);
  await assert.rejects(open().result, { code: 'LIMIT_EXCEEDED' });
  polls.close();
  await Promise.all(
    [...held, open()].map(({ result }) => assert.rejects(result, { code: 'NODE_STOPPING' })),
  );
  assert.ok(held.every(({ state }) => state.abandoned === 1));
});

test('uploaded files are matched to outputs in the same way as local files', async () => {
  const blobs = sharedBlobs();
  const { cid } = await blobs.putBytes(Buffer.from('abc'));
  const stored = async (pattern: string, ...paths: string[]): Promise<string> => {
    const uploads = paths.map((path) => ({ path, cid, executable: false }));
    const { o } = await storeOutputs([{ name: 'o', pattern }], uploads, blobs, true);
    return `${o!.kind} ${o!.name} ${o!.count} ${o!.size}`;
  };
  assert.equal(await stored('./out/a.txt', 'out/a.txt', 'out/a.txt'), 'file a.txt 1 3');
  assert.equal(await stored('out', 'out/.hidden', 'out/b/c'), 'tree  2 6');
  assert.equal(await stored('./out/*.txt', 'out/a.txt'), 'tree  1 3');
  assert.equal(await stored('pages/[id]/*.js', 'pages/[id]/a.js'), 'tree  1 3');
  await assert.rejects(stored('out', 'out/a', 'outer'), /"outer" belongs to no output/);
  await assert.rejects(stored('.', '../a'), /belongs to no output/);
  await assert.rejects(stored('out', 'out/a', 'out/a/b'), { code: 'BLOB_INVALID' });
  await assert.rejects(stored('out'), /which the output o requires/);
});
