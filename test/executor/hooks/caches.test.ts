/**
 * A dependency cache saved by one module is restored for the next, and a cache error never fails a
 * module.
 */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { SOURCE_VARIABLE } from '../../../src/core/cell/spec/files/source.ts';
import type { Outcome } from '../../../src/core/cell/spec/types.ts';
import type { Cid } from '../../../src/core/lib/ids.ts';
import { unpackCache } from '../../../src/executor/workdir/cache-archive.ts';
import { cacheKeysWith, hashFiles } from '../../../src/executor/node/cache-keys.ts';
import { executorFileStore } from '../../../src/executor/node/executor-file-store.ts';
import { evaluateEnv } from '../../../src/pipeline/expressions/expressions.ts';
import type { ExecutionCache, ExecutionInput } from '../../../src/ports/executor.ts';
import { testBlobs } from '../../support/node-blobs.ts';
import { PRINT_MODE } from '../../support/portable.ts';
import { bench, bundled, command, temporaryFolder, type ExecutionOptions } from '../harness.ts';

interface Kept {
  readonly outcome: Outcome;
  readonly archive: Cid | undefined;
  readonly problem: string;
}

interface Caching {
  /** Runs a command that has one cache. */
  readonly run: (
    script: string,
    cache?: Partial<ExecutionCache>,
    options?: ExecutionOptions,
  ) => Promise<Kept>;
  readonly shelf: ReturnType<typeof executorFileStore>;
  readonly folder: string;
}

function caching(t: TestContext): Caching {
  const folder = temporaryFolder(t);
  const shelf = executorFileStore(testBlobs(join(folder, 'blobs')).store);
  const { run } = bench(t, { files: shelf });
  return {
    shelf,
    folder,
    run: async (script, cache = {}, options = {}) => {
      let archive: Cid | undefined;
      let problem = '';
      const one: ExecutionCache = {
        paths: ['deps'],
        archive: undefined,
        hit: false,
        keep: 'on_success',
        kept: ({ cid }) => {
          archive = cid;
        },
        failed: (why) => {
          problem = why;
        },
        ...cache,
      };
      const outcome = await run(command(script, { ...options, caches: [one] }));
      return { outcome, archive, problem };
    },
  };
}

test('restoring a cache preserves external symlinks, permissions, empty directories and unusual names', async (t) => {
  const { run } = caching(t);
  const { archive, problem } = await run(
    `mkdir -p deps/bin deps/empty "deps/-a b"; echo x > "deps/-a b/é"; chmod 700 deps/bin
    ln -s /usr/bin/env deps/bin/env; ln -s nowhere deps/dead; echo "$SKEIN_CACHE_HIT"`,
  );
  assert.equal(problem, '');
  const { outcome } = await run(
    `echo "$SKEIN_CACHE_HIT"; cat "deps/-a b/é"; readlink deps/bin/env; readlink deps/dead; ${PRINT_MODE} deps/bin; ls deps/empty | wc -l | xargs`,
    { archive, hit: true, keep: undefined },
  );
  assert.equal(outcome.tail, 'true\nx\n/usr/bin/env\nnowhere\n700\n0\n');
});

const ends: readonly (readonly [keep: ExecutionCache['keep'], exit: number, kept: boolean])[] = [
  ['on_success', 0, true],
  ['on_success', 3, false],
  ['on_failure', 0, false],
  ['on_failure', 3, true],
  ['always', 3, true],
  [undefined, 0, false],
];
test("a cache is saved only if the module's outcome is listed in `when` [full]", async (t) => {
  const { run } = caching(t);
  for (const [keep, exit, kept] of ends) {
    const { outcome, archive } = await run(`mkdir deps; exit ${exit}`, { keep });
    assert.equal(outcome.exitCode, exit);
    assert.equal(archive !== undefined, kept, `${keep} ${exit}`);
  }
});

test('a cache includes files that match its patterns, even if they are also outputs [full]', async (t) => {
  const { run } = caching(t);
  const files = { inputs: [], outputs: [{ name: 'o', pattern: 'deps/app' }] };
  const { outcome, archive } = await run(
    'mkdir deps other; echo 1 > deps/app; echo 2 > other/x.lib; echo 3 > other/y',
    { paths: ['deps', '*/*.lib'] },
    { spec: { files } },
  );
  assert.equal(outcome.files?.['o']?.name, 'app');
  const next = await run('cat deps/app other/x.lib; ls other', { archive, keep: undefined });
  assert.equal(next.outcome.tail, '1\n2\nx.lib\n');
});

test('a module with nothing to cache succeeds, and reports why no cache was saved [full]', async (t) => {
  const { run } = caching(t);
  const { outcome, archive, problem } = await run('true');
  assert.equal(outcome.ok, true);
  assert.equal(archive, undefined);
  assert.equal(problem, 'no file matches deps');
});

test('discards a partially restored cache, leaving only the source files [full]', async (t) => {
  const { run, shelf, folder } = caching(t);
  const put = async (name: string, text: Uint8Array | string): Promise<Cid> => {
    writeFileSync(join(folder, name), text);
    return (await shelf.takeFiles([join(folder, name)]))[0]!.cid;
  };
  const { archive } = await run(
    'mkdir deps; for i in 1 2 3 4; do head -c 300000 /dev/urandom > deps/$i; done',
  );
  const whole = readFileSync(shelf.pathOf(archive!));
  const broken = await put('broken', whole.subarray(0, whole.length / 2));
  const source = { path: 'own', cid: await put('own', 'mine\n'), size: 5, executable: false };
  const { outcome, problem } = await run(
    'echo "$SKEIN_CACHE_HIT"; ls; cat own',
    { archive: broken, hit: true, keep: undefined },
    {
      inputs: [{ variable: SOURCE_VARIABLE, single: false, files: [source] }],
      spec: { files: { inputs: [{ variable: SOURCE_VARIABLE, param: 'source/' }], outputs: [] } },
    },
  );
  assert.equal(outcome.tail, 'false\nown\nmine\n');
  assert.match(problem, /^the archive could not be unpacked: /);
});

test('an existing cache archive is replaced only if it cannot be unpacked [full]', async (t) => {
  const { run, shelf, folder } = caching(t);
  writeFileSync(join(folder, 'broken'), 'no archive');
  const [broken] = await shelf.takeFiles([join(folder, 'broken')]);
  const script = 'mkdir -p deps; echo x >> deps/a; cat deps/a';
  const anew = await run(script, { archive: broken!.cid, hit: true });
  assert.match(anew.problem, /^the archive could not be unpacked: /);
  assert.ok(anew.archive !== undefined);
  const next = await run(script, { archive: anew.archive, hit: true });
  assert.deepEqual([next.outcome.tail, next.archive], ['x\nx\n', undefined]);
});

test('unpacking a cache succeeds even if tar exits before reading all its input', async (t) => {
  const folder = temporaryFolder(t);
  writeFileSync(join(folder, 'tar'), '#!/bin/sh\nexit 0\n', { mode: 0o755 });
  writeFileSync(join(folder, 'padded'), Buffer.alloc(4 * 1024 * 1024));
  const { PATH } = process.env;
  process.env['PATH'] = folder;
  t.after(() => void (process.env['PATH'] = PATH));
  await assert.doesNotReject(unpackCache(folder, join(folder, 'padded'), t.signal));
});

test('saves and restores caches for functions [full]', async (t) => {
  const { folder } = caching(t);
  const { run } = bench(t, { files: executorFileStore(testBlobs(join(folder, 'others')).store) });
  const source = `import { existsSync, mkdirSync } from 'node:fs'; import { join } from 'node:path';
    export const go = (context) => { const d = join(context.workDir, 'deps'); const was = existsSync(d); mkdirSync(d, { recursive: true }); return { was }; };`;
  let archive: Cid | undefined;
  const cache = (): ExecutionCache => ({
    paths: ['deps'],
    archive,
    hit: archive !== undefined,
    keep: archive === undefined ? 'on_success' : undefined,
    kept: ({ cid }) => {
      archive = cid;
    },
    failed: (why) => assert.fail(why),
  });
  assert.deepEqual((await run(bundled(source, 'go', { caches: [cache()] }))).values, {
    was: false,
  });
  assert.deepEqual((await run(bundled(source, 'go', { caches: [cache()] }))).values, { was: true });
});

test('cache keys can depend on parameters, environment variables and file hashes', () => {
  const file = (path: string, cid: string): ExecutionInput['files'][number] => ({
    path,
    cid: cid as Cid,
    size: 1,
    executable: false,
  });
  const files = [
    file('package-lock.json', 'x'),
    file('web/package-lock.json', 'y'),
    file('a', 'z'),
  ];
  const inputs = [{ variable: SOURCE_VARIABLE, single: false, files }];
  const key =
    "npm-${{ env.KIND }}-${{ params.v }}-${{ hashFiles('none') || 'default' }}-${{ hashFiles('a') && 'a' }}";
  const cache = { restoreKeys: ['npm-'], paths: ['a'], policy: 'pull', when: 'always' } as const;
  const execution = command('true', {
    inputs,
    params: { v: 3 },
    env: { KIND: '${{ params.v }}x' },
    spec: { caches: [{ key, ...cache }] },
  });
  assert.deepEqual(cacheKeysWith(evaluateEnv, 'a')(execution), [['npm-3x-3-default-a', 'npm-']]);
  for (const unmatched of ["npm-${{ hashFiles('none') }}", "${{ hashFiles('none') }}"]) {
    const spec = { ...execution.spec, caches: [{ key: unmatched, ...cache }] };
    assert.deepEqual(cacheKeysWith(evaluateEnv, 'a')({ ...execution, spec }), [
      { whySkipped: "hashFiles('none') matched no source files" },
    ]);
  }
  const ofItem = {
    ...execution,
    item: { index: 0, value: '{"n":7}', file: null },
    spec: {
      ...execution.spec,
      caches: [{ ...execution.spec.caches![0]!, key: '${{ fromJSON(item).n }}' }],
    },
  };
  assert.deepEqual(cacheKeysWith(evaluateEnv, 'a')(ofItem), [['7', 'npm-']]);
  const hash = (...patterns: readonly string[]): string => hashFiles(execution, patterns);
  assert.match(hash('package-lock.json'), /^[0-9a-f]{64}$/);
  assert.equal(hash('./package-lock.json'), hash('package-lock.json'));
  assert.notEqual(hash('**/package-lock.json'), hash('package-lock.json'));
  assert.equal(hash('**/package-lock.json', '!web/**'), hash('package-lock.json'));
  assert.equal(hash('Package-lock.json'), '');
});
