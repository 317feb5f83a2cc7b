/**
 * Bundles that are stored as blobs are copied once for pooled processes, and evicted when there are
 * too many.
 */
import assert from 'node:assert/strict';
import { chmodSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import type { FilesRef } from '../../../../src/core/cell/spec/types.ts';
import type { Cid } from '../../../../src/core/lib/ids.ts';
import { wholeFile } from '../../../../src/io/blobs/layout.ts';
import { executorFileStore } from '../../../../src/executor/node/executor-file-store.ts';
import { BUNDLES_BYTES_MAX, BUNDLES_MAX } from '../../../../src/executor/shared/limits.ts';
import { SentBundles } from '../../../../src/executor/drivers/function/sent-bundles.ts';
import { VERIFIED_MS } from '../../../../src/ports/blobs.ts';
import type { Execution } from '../../../../src/ports/executor.ts';
import { testBlobs, type TestBlobs } from '../../../support/node-blobs.ts';
import { bench, bundled, execution, temporaryFolder, type Bench } from '../../harness.ts';

const TABLE_LENGTH = 6 * 1024 * 1024;
const source = (
  tag: string,
): string => `const table = ${JSON.stringify(tag.repeat(TABLE_LENGTH / tag.length))};
import { chmodSync, writeFileSync } from 'node:fs';
export const length = () => ({ length: table.length, first: table.slice(0, ${tag.length}) });
export const pid = () => ({ pid: process.pid });
export const spoil = () => {
  chmodSync(new URL(import.meta.url), 0o600);
  writeFileSync(new URL(import.meta.url), 'nonsense');
};
`;

interface Lab extends TestBlobs, Bench {
  readonly put: (text: string) => Promise<FilesRef>;
  readonly calls: (blob: FilesRef, name: string) => Execution;
}

function lab(t: TestContext): Lab {
  const blobs = testBlobs(join(temporaryFolder(t), 'blobs'));
  return {
    ...blobs,
    ...bench(t, { files: executorFileStore(blobs.store) }),
    put: async (text) => ({
      kind: 'file',
      name: 'steps.ts',
      count: 1,
      ...(await blobs.node.putBytes(Buffer.from(text))),
    }),
    calls: (blob, name) =>
      execution(
        { type: 'bundle', bundle: blob.cid, export: name, sourceName: './steps.ts' },
        { bundle: (asked) => (asked === blob.cid ? blob : undefined) },
      ),
  };
}

test('functions from a large and a small code bundle can run concurrently [full]', async (t) => {
  const { run, put, calls } = lab(t);
  const blob = await put(source('a'));
  const small = run(bundled('export const one = () => ({ n: 1 });', 'one'));
  const outcomes = await Promise.all(Array.from({ length: 20 }, () => run(calls(blob, 'length'))));
  for (const { error, values } of outcomes)
    assert.deepEqual([error, values], [null, { length: TABLE_LENGTH, first: 'a' }]);
  assert.deepEqual((await small).values, { n: 1 });
  const again = await Promise.all(Array.from({ length: 2 }, () => run(calls(blob, 'pid'))));
  assert.ok(
    again.every(({ ok }) => ok),
    'its processes stay for what comes next',
  );
});

test('a function that overwrites its own code file does not change the stored blob', async (t) => {
  const { run, put, calls, store, node } = lab(t);
  const blob = await put(source('b'));
  assert.equal((await run(calls(blob, 'spoil'))).error, null);
  assert.equal(readFileSync(store.fileOf(wholeFile(blob.cid))).byteLength, blob.size);
  assert.ok(await node.verify(blob.cid));
});

test('a module is requeued if its code bundle is missing, and runs once the bundle is restored [full]', async (t) => {
  const { run, put, calls, store, notes } = lab(t);
  const blob = await put(source('c'));
  rmSync(store.fileOf(wholeFile(blob.cid)));
  const outcome = await run(calls(blob, 'length'));
  assert.deepEqual(
    [outcome.error?.code, outcome.error?.message],
    ['NODE_EXHAUSTED', 'the bundle of ./steps.ts could not be written'],
  );
  assert.ok(
    notes.some(
      ({ event, message }) => event === 'bundle-not-written' || message.includes('ENOENT'),
    ),
  );
  await put(source('c'));
  assert.equal((await run(calls(blob, 'length'))).error, null);
});

test('a code bundle that was modified on disk is not run', async (t) => {
  const { run, put, calls, store } = lab(t);
  const blob = await put('export const one = () => ({ n: 1 });');
  const file = store.fileOf(wholeFile(blob.cid));
  chmodSync(file, 0o600);
  writeFileSync(file, 'export const one = () => ({ n: 2 });');
  const { error, values } = await run(calls(blob, 'one'));
  assert.deepEqual([error?.code, values], ['NODE_EXHAUSTED', {}]);
});

test('reports an error if a run lacks its code bundle or the node has no blob store [full]', async (t) => {
  const { run } = bench(t);
  const blob: FilesRef = { kind: 'file', cid: 'bafyx' as Cid, name: 'steps.ts', size: 5, count: 1 };
  const without = await run(
    execution(
      { type: 'bundle', bundle: blob.cid, export: 'f', sourceName: './steps.ts' },
      { bundle: () => blob },
    ),
  );
  assert.match(without.error?.message ?? '', /has no blob store/);
  const unknown = await run(
    execution({ type: 'bundle', bundle: 'f00', export: 'f', sourceName: './steps.ts' }),
  );
  assert.equal(unknown.error?.message, 'the run does not contain bundle f00 for ./steps.ts');
});

test('copying a code bundle leaves no temporary file behind [full]', async (t) => {
  const { run, put, calls, workDir } = lab(t);
  const blob = await put(source('d'));
  await run(calls(blob, 'length'));
  const files = readdirSync(workDir).flatMap((name) => readdirSync(join(workDir, name)));
  assert.deepEqual(
    files.filter((name) => name.includes('.mjs')),
    [`${blob.cid}.mjs`],
  );
});

// ── Eviction ──

function sent(used: readonly string[] = []): {
  readonly bundles: SentBundles;
  readonly said: string[];
  readonly ensure: (name: string, bytes?: number) => void;
} {
  const said: string[] = [];
  const bundles = new SentBundles({
    send: ({ hash, file, drop }) =>
      said.push(
        `${drop === true ? 'drop' : 'bundle'} ${hash}${file === undefined ? '' : ` ${file}`}`,
      ),
    pathOf: (cid) => `/blobs/${cid}`,
    inUse: () => new Set(used),
  });
  return {
    bundles,
    said,
    ensure: (name, size) =>
      bundles.ensure(
        name,
        size === undefined ? 'text' : { kind: 'file', cid: name as Cid, name, size, count: 1 },
        './steps.ts',
      ),
  };
}

test('sends each code bundle once, and resends it only if it goes missing', () => {
  const { bundles, said, ensure } = sent();
  for (const name of ['a', 'b', 'a']) ensure(name, name === 'b' ? 7 : undefined);
  assert.deepEqual(said, ['bundle a', 'bundle b /blobs/b']);
  bundles.forget('a');
  ensure('a');
  bundles.clear();
  ensure('b');
  assert.deepEqual(said.slice(2), ['bundle a', 'bundle b']);
});

test('replaces an old copy of a code bundle, even if it is in constant use', (t) => {
  let now = 0;
  t.mock.method(performance, 'now', () => now);
  const { said, ensure } = sent(['a']);
  const counts = [0, VERIFIED_MS - 1, VERIFIED_MS, VERIFIED_MS + 1].map((time) => {
    now = time;
    ensure('a', 7);
    return said.length;
  });
  assert.deepEqual(counts, [1, 1, 2, 2]);
});

test('evicts the least recently used code bundles when the count or size limit is exceeded', () => {
  const many = sent();
  for (let at = 0; at < BUNDLES_MAX; at++) many.ensure(`n${at}`);
  many.ensure('n0');
  many.ensure('new');
  assert.deepEqual(
    many.said.filter((word) => word.startsWith('drop')),
    ['drop n1'],
  );
  const large = sent();
  for (const name of ['a', 'b', 'c']) large.ensure(name, BUNDLES_BYTES_MAX / 4);
  large.ensure('a');
  large.ensure('d', BUNDLES_BYTES_MAX / 2);
  assert.deepEqual(
    large.said.filter((word) => word.startsWith('drop')),
    ['drop b'],
  );
});

test('a code bundle in use is not evicted, even if the cache exceeds its limit', () => {
  const { said, ensure } = sent(['a', 'b']);
  ensure('a', BUNDLES_BYTES_MAX / 2);
  ensure('b', BUNDLES_BYTES_MAX / 2);
  ensure('c', BUNDLES_BYTES_MAX / 2);
  ensure('d', BUNDLES_BYTES_MAX / 2);
  assert.deepEqual(
    said.filter((word) => word.startsWith('drop')),
    ['drop c'],
  );
});
