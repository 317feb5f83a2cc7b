/** Goal: concurrent submissions stay within one memory budget, and no client can keep the others from using it. */
import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import test, { type TestContext } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { isSkeinError } from '../../../src/errors.ts';
import { SubmissionBodies } from '../../../src/http/server/submission-bodies.ts';
import { SUBMISSION_WAIT_MS_MAX, UPLOAD_CHECK_MS } from '../../../src/io/submissions/limits.ts';

const MIB = 1024 * 1024;

/** The budget is 4 MiB. Each upload holds its reservation until the test calls `answer`. */
function uploads(t: TestContext) {
  t.mock.timers.enable({ apis: ['setTimeout', 'setInterval'] });
  const bodies = new SubmissionBodies(4 * MIB, 4 * MIB);
  return async (sent: number, declared = sent) => {
    const payload = new PassThrough();
    const { promise, resolve: answer } = Promise.withResolvers<void>();
    const upload = { state: 'pending', payload, answer };
    const content = Buffer.alloc(sent, 'abcdefg');
    bodies
      .receive(payload, declared, (bytes) => {
        upload.state = content.equals(bytes) ? 'received' : 'corrupt';
        return promise;
      })
      .catch((error: unknown) => {
        assert.ok(isSkeinError(error));
        upload.state = error.data['retryable'] === true ? 'retryable' : error.code;
      });
    for (let at = 0; at < sent; at += 50_000) payload.write(content.subarray(at, at + 50_000));
    if (!(declared > sent)) payload.end();
    await turn();
    return upload;
  };
}

test('large request bodies are queued, and small ones bypass the queue', async (t) => {
  const send = uploads(t);
  const all = [await send(3 * MIB), await send(3 * MIB), await send(MIB), await send(10)];
  const states = (): string[] => all.map(({ state }) => state);
  assert.deepEqual(states(), ['received', 'pending', 'received', 'received']);
  assert.ok(all[1]!.payload.writableLength > 2 * MIB, 'a waiting body stays with its sender');
  all[0]!.answer();
  await turn();
  assert.equal(states()[1], 'received');
});

test('a request body that times out in the queue is discarded with a retryable error', async (t) => {
  const send = uploads(t);
  const [first, second] = [await send(3 * MIB), await send(3 * MIB)];
  t.mock.timers.tick(SUBMISSION_WAIT_MS_MAX);
  await turn();
  assert.deepEqual([second.state, second.payload.readableEnded], ['retryable', true]);
  first.answer();
  assert.equal((await send(4 * MIB)).state, 'received');
});

test('a stalled upload keeps its reserved capacity until another upload needs it', async (t) => {
  const send = uploads(t);
  await send(0, 4 * MIB);
  const stalled = await send(MIB, 4 * MIB);
  t.mock.timers.tick(3 * UPLOAD_CHECK_MS);
  const next = await send(2 * MIB);
  assert.deepEqual([stalled.state, next.state], ['pending', 'pending']);
  t.mock.timers.tick(UPLOAD_CHECK_MS);
  await turn();
  assert.deepEqual([stalled.state, next.state], ['retryable', 'received']);
});

test('reserved capacity is released for aborted, oversized and unknown-length request bodies', async (t) => {
  const send = uploads(t);
  const broken = await send(MIB, 4 * MIB);
  broken.payload.destroy();
  const all = [broken, await send(5 * MIB, NaN), await send(2 * MIB, NaN), await send(2 * MIB)];
  assert.deepEqual(
    all.map(({ state }) => state),
    ['REQUEST_INVALID', 'REQUEST_TOO_LARGE', 'received', 'received'],
  );
});
