/**
 * A function with files gets its input paths and a working directory, which is deleted afterwards.
 */
import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import test, { type TestContext } from 'node:test';
import { gunzipSync } from 'node:zlib';
import type { BlobFile, ModuleFiles, Outcome } from '../../../../src/core/cell/spec/types.ts';
import { importFile } from '../../../../src/io/blobs/import-file.ts';
import { executorFileStore } from '../../../../src/executor/node/executor-file-store.ts';
import type { ExecutionInput } from '../../../../src/ports/executor.ts';
import { testBlobs, type TestBlobs } from '../../../support/node-blobs.ts';
import { bench, bundled, until, type Bench } from '../../harness.ts';

const source = `
import { createWriteStream, promises, readFileSync, writeFileSync, mkdirSync, existsSync } from 'node:fs';
import { createGzip } from 'node:zlib';
import { Readable } from 'node:stream';
import { execSync } from 'node:child_process';
const home = process.cwd();
export const upper = ({ inputs, workDir }) => {
  writeFileSync('upper.txt', readFileSync(inputs.SRC, 'utf8').toUpperCase());
  mkdirSync('many'); for (const i of [1, 2, 3]) writeFileSync('many/' + i, String(i));
  return { inFolder: process.cwd() === workDir, env: process.env.SRC === inputs.SRC, shell: execSync('cat "$ALL/d/x"').toString() };
};
export const plain = ({ inputs, workDir }) => ({ home: process.cwd() === home, workDir, inputs, src: process.env.SRC ?? null });
export const none = () => {};
const lines = Array.from({ length: 100_000 }, (_, at) => 'line ' + at + '\\n');
export const hasty = () => {
  const stream = createWriteStream('stream');
  for (const line of lines) stream.write(line);
  stream.end();
  Readable.from([lines.join('')]).pipe(createGzip()).pipe(createWriteStream('packed'));
  void promises.writeFile('promise', lines.join(''));
};
/** Its process waits by this clock, and the tests not as long. */
const hurry = () => {
  const now = performance.now.bind(performance);
  performance.now = () => 10 * now();
};
export const slow = () => {
  hurry();
  const stream = createWriteStream('pieces');
  let left = 5;
  const next = () => {
    // Nothing else gets its turn.
    for (const end = Date.now() + 300; Date.now() < end; );
    stream.write('piece;');
    if (--left > 0) setTimeout(next, 1);
    else stream.end();
  };
  stream.once('open', next);
};
export const restless = () => {
  hurry();
  const look = () => void promises.readdir('/').then(look);
  look();
  writeFileSync('upper.txt', 'whole');
};
export const throws = () => { writeFileSync('upper.txt', ''); throw new Error('no luck'); };
export const crashes = () => {
  mkdirSync('many'); for (let i = 0; i < 300; i++) writeFileSync('many/' + i, String(i));
  setTimeout(() => { throw new Error('no luck'); });
  return new Promise(() => {});
};
export const hang = () => new Promise(() => setInterval(() => {}, 1000));
`;

interface Lab extends TestBlobs, Bench {
  readonly execute: (
    name: string,
    files?: Partial<ModuleFiles>,
    inputs?: readonly ExecutionInput[],
    timeoutMs?: number,
  ) => Promise<Outcome>;
  readonly put: (path: string, bytes: string) => Promise<BlobFile>;
  /** Returns the execution directories that still exist. */
  readonly left: () => string[];
}

function lab(t: TestContext): Lab {
  const folder = mkdtempSync(join(tmpdir(), 'skein-calls-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const blobs = testBlobs(join(folder, 'blobs'));
  const made = bench(t, { files: executorFileStore(blobs.store) });
  return {
    ...blobs,
    ...made,
    execute: (name, files = {}, inputs = [], timeoutMs = 0) =>
      made.run(
        bundled(source, name, {
          spec: { files: { inputs: [], outputs: [], ...files }, timeoutMs },
          inputs,
        }),
      ),
    put: async (path, bytes) => ({
      path,
      executable: false,
      ...(await importFile(blobs.store, Readable.from([Buffer.from(bytes)]))),
    }),
    left: () =>
      readdirSync(made.workDir).flatMap((name) =>
        readdirSync(join(made.workDir, name)).filter((inside) => /^[xt]\d/.test(inside)),
      ),
  };
}

const outputs = [
  { name: 'upper', pattern: 'upper.txt' },
  { name: 'many', pattern: 'many/*' },
];

test('a function receives its inputs, and its outputs become blobs', async (t) => {
  const one = lab(t);
  const inputs: ExecutionInput[] = [
    { variable: 'SRC', single: true, files: [await one.put('a b.txt', 'some text')] },
    { variable: 'ALL', single: false, files: [await one.put('d/x', 'deep')] },
  ];
  const outcome = await one.execute('upper', { outputs }, inputs);
  assert.equal(outcome.error, null);
  assert.deepEqual(outcome.values, { inFolder: true, env: true, shell: 'deep' });
  assert.deepEqual(
    [outcome.files?.['upper']?.name, outcome.files?.['many']?.count],
    ['upper.txt', 3],
  );
  const { content } = await one.node.open(outcome.files?.['upper']?.cid ?? '');
  assert.equal(Buffer.concat(await content.toArray()).toString(), 'SOME TEXT');
  assert.ok(await until(() => one.left().length === 0), one.left().join());
});

test('output files are complete even if a function does not await its writes [full]', async (t) => {
  const one = lab(t);
  const { error, files } = await one.execute('hasty', {
    outputs: ['stream', 'promise', 'packed'].map((name) => ({ name, pattern: name })),
  });
  assert.equal(error, null);
  const read = async (name: string): Promise<Buffer> =>
    Buffer.concat(await (await one.node.open(files?.[name]?.cid ?? '')).content.toArray());
  const whole = Array.from({ length: 100_000 }, (_, at) => `line ${at}\n`).join('');
  assert.ok(
    (await read('stream')).toString() === whole && (await read('promise')).toString() === whole,
  );
  assert.ok(gunzipSync(await read('packed')).toString() === whole);
});

test("output collection waits for a function's slow writes [full]", async (t) => {
  const one = lab(t);
  const { error, files } = await one.execute('slow', {
    outputs: [{ name: 'pieces', pattern: 'pieces' }],
  });
  assert.deepEqual([error, files?.['pieces']?.size], [null, 'piece;'.length * 5]);
});

test('a function finishes even if it leaves a background task polling other files [full]', async (t) => {
  const one = lab(t);
  const outputs = [{ name: 'upper', pattern: 'upper.txt' }];
  assert.equal((await one.execute('restless', { outputs })).error, null);
  assert.equal(
    (
      await one.execute(
        'upper',
        {},
        [
          { variable: 'SRC', single: true, files: [await one.put('a', 'x')] },
          { variable: 'ALL', single: false, files: [await one.put('d/x', 'deep')] },
        ],
        5000,
      )
    ).error,
    null,
  );
});

test('a function without input or output files gets no working directory, even in a reused process [full]', async (t) => {
  const one = lab(t);
  const src = { variable: 'SRC', single: true, files: [await one.put('a', 'x')] };
  const other = { variable: 'ALL', single: false, files: [await one.put('d/x', 'deep')] };
  assert.equal(
    (await one.execute('upper', {}, [src, other])).error,
    null,
    'inputs alone are files too',
  );
  assert.deepEqual((await one.execute('plain')).values, {
    home: true,
    workDir: '',
    inputs: {},
    src: null,
  });
});

test("a function's files are cleaned up if it throws or omits an output [full]", async (t) => {
  const one = lab(t);
  assert.deepEqual((await one.execute('none', { outputs })).error, {
    code: 'MODULE_OUTPUT',
    message: 'output "upper": no file matches "upper.txt"',
  });
  const thrown = await one.execute('throws', { outputs });
  assert.equal(thrown.error?.code, 'MODULE_THREW');
  assert.equal(thrown.files, undefined);
  assert.ok(await until(() => one.left().length === 0), one.left().join());
  assert.equal(one.node.list().length, 0);
});

test('cleans up the files of a stopped function [full]', async (t) => {
  const one = lab(t);
  const outcome = await one.execute(
    'hang',
    { outputs },
    [{ variable: 'SRC', single: true, files: [await one.put('a', 'x')] }],
    300,
  );
  assert.equal(outcome.error?.code, 'MODULE_TIMEOUT');
  assert.ok(await until(() => one.left().length === 0), one.left().join());
});

test("reports an error if a function's input file cannot be staged [full]", async (t) => {
  const one = lab(t);
  const gone: BlobFile = {
    ...(await one.put('a', 'x')),
    cid: 'bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy' as BlobFile['cid'],
  };
  const outcome = await one.execute('plain', {}, [
    { variable: 'SRC', single: true, files: [gone] },
  ]);
  assert.equal(outcome.error?.code, 'INPUT_MISSING');
  assert.ok(await until(() => one.left().length === 0), one.left().join());
});

test('a function that crashes its process fails with its own error, and keeps its outputs [full]', async (t) => {
  const { run } = lab(t);
  const files = { inputs: [], outputs: [{ name: 'o', pattern: 'many' }] };
  const spec = { files, outputsOnFailure: true as const };
  const outcome = await run(bundled(source, 'crashes', { spec }));
  assert.deepEqual(
    [outcome.error?.code, outcome.error?.message.includes('no luck'), outcome.files?.['o']?.count],
    ['MODULE_THREW', true, 300],
  );
});
