import assert from 'node:assert/strict';
import test from 'node:test';
import type { Cid } from '../../../src/core/lib/ids.ts';
import { SkeinError } from '../../../src/errors.ts';
import { libraryApi } from '../../../src/io/submissions/library-api.ts';
import type { RuntimeNodeApi } from '../../../src/runtime/node-api.ts';
import { module, spec } from '../../core/cell/support/cells.ts';

test('a program cannot start a run again after its file on a share has changed', async () => {
  const share = { name: 'lab', path: 'a' };
  const input = { kind: 'file', cid: 'old', name: 'a', size: 1, count: 1, share } as const;
  const run = { ...spec([module('a')]), params: { input } };
  const keys: string[] = [];
  const start = async (_run: unknown, options: { requestKey: string }) =>
    keys.push(options.requestKey);
  const node = {
    submit: start,
    rerun: start,
    spec: async () => run,
    summary: async () => ({ shortId: 'r', phase: 'failed' }),
    hasRequestKey: async (key: string) => keys.includes(key),
  };
  let cid = 'old';
  const api = libraryApi(node as unknown as RuntimeNodeApi, {
    list: async () => [{ ...input, cid: cid as Cid }],
    read: () => assert.fail('nothing is read'),
  });
  for (cid of ['old', 'new']) {
    await api.submit(run, { requestKey: 'a' });
    await api.rerun('r', { requestKey: 'b' });
  }
  await assert.rejects(api.submit(run, { requestKey: 'c' }), /share:lab\/a has changed/);
  await assert.rejects(api.rerun('r', { requestKey: 'c' }), /share:lab\/a has changed/);
  assert.deepEqual(keys, ['a', 'b', 'a', 'b']);
});

test('a program waits for a busy cluster, unless it aborts', async () => {
  let refusals = 1;
  const submit = async (): Promise<string> => {
    if (refusals-- > 0) throw new SkeinError('LIMIT_EXCEEDED', 'busy', { retryable: true });
    return 'accepted';
  };
  const api = libraryApi({ submit } as unknown as RuntimeNodeApi);
  assert.equal(await api.submit(spec([module('a')])), 'accepted');
  refusals = Infinity;
  const signal = AbortSignal.timeout(1);
  await assert.rejects(api.submit(spec([module('a')]), { signal }), { name: 'TimeoutError' });
});
