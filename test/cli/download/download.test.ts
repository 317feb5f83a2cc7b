/**
 * Tests that `skein runs download` puts each file at the right path, and that errors name the file.
 */
import assert from 'node:assert/strict';
import {
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import test, { type TestContext } from 'node:test';
import { Client } from '../../../src/client/client.ts';
import { SkeinError } from '../../../src/errors.ts';
import { PACKED_BYTES_MAX } from '../../../src/io/blobs/pack.ts';
import type { FilesRef } from '../../../src/core/cell/spec/types.ts';
import { FakeNode, fakeSpec } from '../../support/fake-node.ts';
import { sharedBlobs } from '../../support/node-blobs.ts';
import { TestBed, type CliResult } from '../harness.ts';

async function left(text: string, kind: 'file' | 'program' = 'file'): Promise<FilesRef> {
  const { cid, size } = await sharedBlobs().put(Readable.from([Buffer.from(text)]));
  return { kind, cid, name: 'file.txt', size, count: 1 };
}

/** Each module's artifact contains the module's name. */
async function finished(t: TestContext, ...modules: string[]): Promise<TestBed> {
  const bed = new TestBed(t);
  const { api } = await bed.serve(new FakeNode());
  const { runId } = await api.submit(
    fakeSpec(Object.fromEntries(modules.map((name) => [name, []]))),
  );
  for (const name of modules)
    api.module(runId, name, 'succeeded', {
      files: { out: await left(name, name === 'tool' ? 'program' : 'file') },
    });
  api.finish(runId, 'succeeded');
  return bed;
}

test('downloads the artifacts of one item by display name, or of all items in a module', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve(new FakeNode());
  await api.submit(fakeSpec({ count: [], other: [] }));
  api.expand('7f01', 'count', 2);
  const files = { out: await left('words') };
  for (const index of [0, 1])
    api.module('7f01', `count[${index}]`, 'succeeded', {
      item: { of: 'count', index, name: `part-0${index}` },
      files,
    });
  const got = async (module: string): Promise<string[]> => {
    const out = `got-${module}`;
    const args = ['runs', 'download', '7f01', '--module', module, '--out', out];
    const { code, stderr } = await bed.run(args);
    assert.equal(code, 0, stderr);
    return readdirSync(join(bed.home, out), { recursive: true, encoding: 'utf8' })
      .filter((name) => name.endsWith('file.txt'))
      .toSorted();
  };
  assert.deepEqual(await got('count (part-01)'), ['count/1/out/file.txt']);
  assert.deepEqual(await got('count[0]'), ['count/0/out/file.txt']);
  assert.deepEqual(await got('count'), ['count/0/out/file.txt', 'count/1/out/file.txt']);
  const none = await bed.run(['runs', 'download', '7f01', '--module', 'count (part-02)']);
  assert.match(none.stderr, /MODULE_NOT_FOUND: .*"count \(part-02\)"/);
});

test('modules with colliding names get separate download directories that never overwrite run.json', async (t) => {
  const bed = await finished(t, 'a/b', 'a_b', 'run.json', 'tool', '@x:y');
  const { code, stdout, stderr } = await bed.run(['runs', 'download', '7f01', '--out', 'got']);
  assert.equal(code, 0, stderr);
  assert.match(stdout, /^Downloaded 5 files \(22 B\) and run\.json to /);
  const got = join(bed.home, 'got');
  assert.deepEqual(readdirSync(got).toSorted(), [
    '@x:y',
    'a_b',
    'a_b~2',
    'run.json',
    'run.json~2',
    'tool',
  ]);
  for (const [folder, name] of [
    ['a_b', 'a/b'],
    ['a_b~2', 'a_b'],
    ['run.json~2', 'run.json'],
    ['tool', 'tool'],
  ] as const)
    assert.equal(readFileSync(join(got, folder, 'out', 'file.txt'), 'utf8'), name);
  assert.deepEqual(
    [
      statSync(join(got, 'tool/out/file.txt')).mode & 0o111,
      statSync(join(got, 'a_b/out/file.txt')).mode & 0o111,
    ],
    [0o111 & ~process.umask(), 0],
  );
  assert.equal(
    (JSON.parse(readFileSync(join(got, 'run.json'), 'utf8')) as { phase: string }).phase,
    'succeeded',
  );
  // The directory is the same as before, although the other module was not requested.
  assert.equal(
    (await bed.run(['runs', 'download', '7f01', '--out', 'one', '--module', 'a_b'])).code,
    0,
  );
  assert.deepEqual(readdirSync(join(bed.home, 'one')).toSorted(), ['a_b~2', 'run.json']);
});

test('a download that cannot write a file names it, exits with code 2 and leaves no partial file', async (t) => {
  const bed = await finished(t, 'a');
  writeFileSync(join(bed.home, 'file'), '');
  mkdirSync(join(bed.home, 'got', 'run.json'), { recursive: true });
  for (const [out, says] of [
    ['file', /^error OPTION_INVALID: .*file exists and is not a directory/],
    ['file/below', /file exists and is not a directory/],
    ['got', /got.run\.json is a directory/],
  ] as const) {
    const { code, stdout, stderr } = await bed.run(['runs', 'download', '7f01', '--out', out]);
    assert.deepEqual([code, stdout], [2, ''], stderr);
    assert.match(stderr, says);
  }
  assert.deepEqual(readdirSync(join(bed.home, 'got')), ['run.json']);
});

test(
  'a download fails instead of retrying forever if its directory cannot be created',
  { skip: process.platform !== 'linux' && 'needs /proc' },
  async (t) => {
    const bed = await finished(t, 'a');
    const { code, stderr } = await bed.run([
      'runs',
      'download',
      '7f01',
      '--out',
      '/proc/skein/results',
    ]);
    assert.deepEqual(
      [code, /\/proc\/skein could not be written: ENOENT/.test(stderr)],
      [2, true],
      stderr,
    );
  },
);

test('a download handles maximum-length file names, and keeps progress on one line', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve(new FakeNode());
  const { runId } = await api.submit(fakeSpec({ a: [] }));
  const [long, odd] = ['n'.repeat(255), 'red\u001b[31m\nline'];
  const bytes = Buffer.alloc(PACKED_BYTES_MAX + 1, 'x');
  const { cid, size } = await sharedBlobs().put(Readable.from([bytes]));
  api.module(runId, 'a', 'succeeded', {
    files: {
      small: { ...(await left('short')), name: long },
      large: { kind: 'file', cid, size, name: long, count: 1 },
      odd: { kind: 'file', cid, size, name: odd, count: 1 },
    },
  });
  api.finish(runId, 'succeeded');
  let asked = 0;
  t.mock.method(sharedBlobs(), 'fetch', (text: string) =>
    Promise.resolve({ ...sharedBlobs().progress(text), whole: asked++ > 1 }),
  );
  const { code, stderr } = await bed.run(['runs', 'download', '7f01', '--out', 'got']);
  assert.equal(code, 0, stderr);
  for (const [output, length] of [
    ['small', 5],
    ['large', size],
  ] as const)
    assert.equal(statSync(join(bed.home, 'got', 'a', output, long)).size, length);
  assert.equal(statSync(join(bed.home, 'got', 'a', 'odd', odd)).size, size);
  assert.ok(
    !stderr.includes('\u001b') &&
      stderr
        .trim()
        .split('\n')
        .every((each) => each.includes(': fetched ')),
    stderr,
  );
});

test('falls back to individual downloads when a batch fails', async (t) => {
  const bed = await finished(t, 'a', 'b', 'c');
  t.mock.method(sharedBlobs(), 'readPack', () =>
    Promise.reject(new SkeinError('NODE_STOPPING', 'the node stops')),
  );
  const { code, stdout, stderr } = await bed.run(['runs', 'download', '7f01', '--out', 'got']);
  assert.equal(code, 0, stderr);
  assert.match(stdout, /^Downloaded 3 files/);
  for (const name of ['a', 'b', 'c'])
    assert.equal(readFileSync(join(bed.home, 'got', name, 'out', 'file.txt'), 'utf8'), name);
});

test('rejects an invalid destination before downloading, and treats - as stdout', async (t) => {
  const bed = new TestBed(t);
  await bed.serve(new FakeNode());
  const { cid } = await left('text');
  mkdirSync(join(bed.home, 'folder'));
  const fetched = t.mock.method(sharedBlobs(), 'fetch');
  for (const [out, says] of [
    ['folder', /folder is a directory; give the path of a file/],
    ['none/file', /file could not be written: .*none is not a directory/],
  ] as const) {
    const { code, stderr } = await bed.run(['blob', 'get', cid, '--out', out]);
    assert.equal(code, 2, stderr);
    assert.match(stderr, says);
  }
  assert.equal(fetched.mock.callCount(), 0);
  const { code, stdout } = await bed.run(['blob', 'get', cid, '--out', '-']);
  assert.deepEqual([code, stdout, readdirSync(bed.home).includes('-')], [0, 'text', false]);
});

test(
  'a download does not replace a destination that is not a regular file',
  { skip: process.platform === 'win32' ? 'needs Unix sockets' : false },
  async (t) => {
    const bed = new TestBed(t);
    await bed.serve(new FakeNode());
    const { cid } = await left('text');
    const socket = createServer().listen(join(bed.home, 'socket'));
    t.after(() => socket.close());
    await once(socket, 'listening');
    const { code, stderr } = await bed.run(['blob', 'get', cid, '--out', 'socket']);
    assert.equal(code, 2, stderr);
    assert.match(stderr, /^error OPTION_INVALID: .*socket exists and is not a regular file/);
    assert.ok(statSync(join(bed.home, 'socket')).isSocket());
  },
);

test('`blob verify` continues if a listed blob is removed', async (t) => {
  const bed = new TestBed(t);
  await bed.serve(new FakeNode());
  const [gone, damaged] = [(await left('gone')).cid, (await left('damaged')).cid];
  const listed = sharedBlobs().list();
  t.mock.method(sharedBlobs(), 'verify', (cid: string) =>
    cid === gone
      ? Promise.reject(new SkeinError('BLOB_NOT_FOUND', `${cid} is not on this node`))
      : Promise.resolve(cid !== damaged),
  );
  const all = await bed.run(['blob', 'verify']);
  assert.deepEqual(
    [all.code, all.stdout],
    [1, `${listed.length - 2} of ${listed.length - 1} blobs are intact\n`],
  );
  assert.equal(all.stderr, `${damaged} was corrupt and has been removed from this node\n`);
  assert.match((await bed.run(['blob', 'verify', gone])).stderr, /^error BLOB_NOT_FOUND/);
});

/**
 * Creates a run whose module has the same file, too large for a batch, as each of these outputs.
 */
async function leftLarge(
  t: TestContext,
  ...outputs: string[]
): Promise<{
  readonly bed: TestBed;
  readonly bytes: Buffer;
  readonly cid: string;
  readonly size: number;
}> {
  const bed = new TestBed(t);
  const { api } = await bed.serve(new FakeNode());
  const { runId } = await api.submit(fakeSpec({ a: [] }));
  const bytes = Buffer.alloc(PACKED_BYTES_MAX + 1, 'x');
  const { cid, size } = await sharedBlobs().put(Readable.from([bytes]));
  const ref: FilesRef = { kind: 'file', cid, size, name: 'large', count: 1 };
  api.module(runId, 'a', 'succeeded', {
    files: Object.fromEntries(outputs.map((output) => [output, ref])),
  });
  api.finish(runId, 'succeeded');
  return { bed, bytes, cid, size };
}

function endless(first: Uint8Array): Readable {
  const readable = new Readable({ read: () => undefined });
  readable.push(first);
  return readable;
}

test('Ctrl-C aborts the download and removes partial files', async (t) => {
  const { bed, bytes, cid } = await leftLarge(t, 'large');
  // The last byte is never sent.
  t.mock.method(sharedBlobs(), 'read', () => endless(bytes.subarray(1)));
  const out = join(bed.home, 'got');
  const partsIn = (folder: string): string[] =>
    readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((name) =>
      name.endsWith('.part'),
    );
  mkdirSync(out);
  for (const [signal, argv] of [
    ['SIGINT', ['blob', 'get', cid, '--out', 'got/file']],
    ['SIGINT', ['runs', 'download', '7f01', '--out', 'got']],
    ['SIGTERM', ['runs', 'download', '7f01', '--out', 'got']],
  ] as const) {
    const running = bed.start(argv);
    const state = { over: false };
    void running.done.then(() => (state.over = true));
    // A temporary file for run.json may exist briefly.
    const below = argv[0] === 'runs' ? 'a' : '';
    while (!partsIn(out).some((name) => name.startsWith(below)) && !state.over)
      await new Promise((resolve) => setTimeout(resolve, 5));
    running.signal(signal);
    assert.equal((await running.done).code, 130, argv.join(' '));
    assert.deepEqual(partsIn(out), []);
  }
  assert.deepEqual(readdirSync(out).toSorted(), ['a', 'run.json']);
});

test('one write error aborts the remaining downloads', async (t) => {
  const { bed, bytes } = await leftLarge(t, 'blocked', 'endless');
  let opened = 0;
  t.mock.method(sharedBlobs(), 'read', () =>
    opened++ === 0 ? endless(bytes.subarray(1)) : Readable.from([bytes]),
  );
  for (const output of ['blocked', 'endless'])
    mkdirSync(join(bed.home, 'got', 'a', output, 'large'), { recursive: true });
  const { code, stderr } = await bed.run(['runs', 'download', '7f01', '--out', 'got']);
  assert.equal(code, 2);
  assert.match(stderr, /large is a directory/);
});

test('a download preserves permissions, timestamps, symlinks and empty directories', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve(new FakeNode());
  const { runId } = await api.submit(fakeSpec({ build: [] }));
  const blobs = sharedBlobs();
  const { cid, size } = await blobs.put(Readable.from([Buffer.from('text')]));
  const marks = { mode: 0o600, changedUs: 1_717_200_000_123_456 };
  const file = { path: 'site/a', cid, size, executable: false, marks };
  const files = [
    file,
    { ...file, path: 'site/b', link: 'site/a' },
    { ...file, path: 'site/too/a' },
  ];
  const folders = [
    { path: 'site', marks: { mode: 0o555, changedUs: 5_000_000 } },
    { path: 'site/uploads', marks: { mode: 0o755, changedUs: 7_000_000 } },
    { path: 'site/too', marks, link: 'site' },
  ];
  const tree = await blobs.putTree(files);
  const details = (await blobs.putDetails({ files, folders }))!;
  api.module(runId, 'build', 'succeeded', {
    files: {
      site: { kind: 'tree', cid: tree.cid, name: '', size, count: 3, details },
      key: { kind: 'file', cid, name: 'id', size, count: 1, marks },
    },
  });
  api.finish(runId, 'succeeded');
  for (const again of [false, true]) {
    const { code, stderr } = await bed.run(['runs', 'download', '7f01', '--out', 'got']);
    assert.equal(code, 0, `${again} ${stderr}`);
    const got = join(bed.home, 'got/build');
    const said = (name: string): readonly unknown[] => {
      const { mode, mtimeNs } = statSync(join(got, name), { bigint: true });
      return [(Number(mode) & 0o777).toString(8), Number(mtimeNs / 1000n)];
    };
    assert.deepEqual(said('key/id'), ['600', marks.changedUs]);
    assert.deepEqual(said('site/site/a'), ['600', marks.changedUs]);
    assert.deepEqual(said('site/site'), ['755', 5_000_000]);
    assert.deepEqual(said('site/site/uploads'), ['755', 7_000_000]);
    assert.equal(readlinkSync(join(got, 'site/site/b')), 'a');
    assert.equal(readFileSync(join(got, 'site/site/too/b'), 'utf8'), 'text');
  }
});

test('a download keeps locally modified files under another name', async (t) => {
  const bed = await finished(t, 'a', 'b');
  const download = (): Promise<CliResult> => bed.run(['runs', 'download', '7f01', '--out', 'got']);
  await download();
  const got = join(bed.home, 'got');
  writeFileSync(join(got, 'a/out/file.txt'), 'mine');
  writeFileSync(join(got, 'run.json'), '{"runId":"mine"}');
  const { code, stderr } = await download();
  assert.equal(code, 0, stderr);
  assert.match(stderr, /file\.txt already existed and was renamed to file\.txt\.~1~\n/);
  const text = (name: string): string => readFileSync(join(got, name), 'utf8');
  assert.deepEqual(
    [text('a/out/file.txt'), text('a/out/file.txt.~1~'), text('run.json.~1~')],
    ['a', 'mine', '{"runId":"mine"}'],
  );
  writeFileSync(join(got, 'run.json'), `${text('run.json')}\n`);
  assert.equal((await download()).stderr, '', 'what is known of the same run is replaced');
  assert.deepEqual(readdirSync(join(got, 'b/out')), ['file.txt'], 'the same is no other');
});

test('resumes a download after the connection breaks', async (t) => {
  const whole = Buffer.from(Array.from({ length: 200_000 }, (_, i) => i % 251));
  const ranges: (string | undefined)[] = [];
  const server = createHttpServer((request, response) => {
    const { range } = request.headers;
    ranges.push(range);
    const from = Number(/\d+/.exec(range ?? '')?.[0] ?? 0);
    // The second server ignores the Range header, as a proxy may.
    const isPart = from > 0 && ranges.length !== 2;
    response.writeHead(isPart ? 206 : 200, {
      'content-length': whole.length - (isPart ? from : 0),
    });
    const rest = whole.subarray(isPart ? from : 0);
    response.write(rest.subarray(0, from + 50_000), () => setImmediate(() => response.destroy()));
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.after(() => server.close());
  const url = new URL(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  const client = new Client({ endpoints: () => [{ shown: 'one', url }] });
  const got = Buffer.concat(await (await client.download('/x')).toArray());
  assert.ok(got.equals(whole));
  assert.deepEqual([ranges.length, ranges[0]], [3, undefined]);
});
