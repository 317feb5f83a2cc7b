/**
 * Goal: file parameters are uploaded with their names and permissions, or an error names the
 * parameter and the cause.
 */
import assert from 'node:assert/strict';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readFileSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { buffer } from 'node:stream/consumers';
import test, { type TestContext } from 'node:test';
import { filesOfParam, withoutLinked } from '../../../../src/core/cell/spec/files/files.ts';
import { specProblem } from '../../../../src/core/cell/spec/run-spec.ts';
import type {
  BlobFile,
  BlobFolder,
  FilesRef,
  FileTree,
  Json,
  RunSpec,
} from '../../../../src/core/cell/spec/types.ts';
import { runToCompletion } from '../../../../src/core/lib/slice.ts';
import type { NodeBlobs } from '../../../../src/io/blobs/node-blobs.ts';
import { compileRun } from '../../../../src/pipeline/compile/compile.ts';
import { loadPipeline } from '../../../../src/pipeline/load.ts';
import type { BlobPlace } from '../../../../src/pipeline/files/params/param-files.ts';
import { pipelineToJson } from '../../../../src/pipeline/print/to-json.ts';
import { decodeDetailsInSlices } from '../../../../src/protocol/blobs/details-codec.ts';
import { testBlobs } from '../../../support/node-blobs.ts';
import { allowsAnyBytesInNames } from '../../../support/portable.ts';
import { failure, folderWith, load } from '../../helpers.ts';

const pipeline = `
name: p
params:
  src: { type: file, required: false }
  all: { type: files, required: false }
  own: { type: files, default: lib }
modules:
  a: { run: 'cat "$SRC"', inputs: { SRC: "\${{ params.src }}", ALL: "\${{ params['all'] }}" } }
  b: { run: 'ls "$OWN"; echo "\${{ params.src.name }}"', inputs: { OWN: "\${{ params.own }}" } }
`;

interface Bed {
  readonly folder: string;
  readonly place: NodeBlobs;
  readonly compile: (given: Readonly<Record<string, Json>>, place?: BlobPlace) => Promise<RunSpec>;
  /** Returns the paths in a parameter's tree, with `x` after executable files. */
  readonly tree: (spec: RunSpec, param: string) => Promise<string[]>;
  /** Returns the full tree of the parameter `all`. */
  readonly all: (spec: RunSpec) => Promise<FileTree>;
}

async function bed(t: TestContext): Promise<Bed> {
  const folder = await folderWith(t, {
    'pipelines/p.yaml': pipeline,
    'pipelines/lib/own.txt': 'own',
    'here/film.mkv': 'film',
    'here/src/b.c': 'b',
    'here/src/a.c': 'a',
    'here/src/in/.h': 'h',
    'here/src/in/note.md': 'n',
  });
  chmodSync(path.join(folder, 'here/src/a.c'), 0o755);
  const place = testBlobs(path.join(folder, 'blobs')).node;
  const directory = path.join(folder, 'here');
  return {
    folder: directory,
    place,
    compile: async (given, other = place) =>
      compileRun(await loadPipeline(path.join(folder, 'pipelines/p.yaml')), given, {
        place: other,
        directory,
      }),
    tree: async (spec, param) =>
      (await place.files(filesOfParam(spec.params, param)!.cid)).map(
        ({ path: where, executable }) => `${where}${executable ? ' x' : ''}`,
      ),
    all: async (spec) => {
      const { cid, details } = filesOfParam(spec.params, 'all')!;
      const files = await place.files(cid);
      const bytes = await buffer((await place.open(details!.cid)).content);
      return withoutLinked(runToCompletion((slice) => decodeDetailsInSlices(bytes, files, slice)));
    },
  };
}

test('a file parameter has a name, size and CID, and can be a module input', async (t) => {
  const { compile, folder, place, tree } = await bed(t);
  const film = path.join(folder, 'film.mkv');
  chmodSync(film, 0o600);
  utimesSync(film, 1_700_000_000, 1_700_000_000);
  const spec = await compile({ src: 'film.mkv' });
  const { cid } = (await place.putFiles([path.join((await bed(t)).folder, 'film.mkv')]))[0]!;
  assert.deepEqual(spec.params['src'], {
    kind: 'file',
    cid,
    name: 'film.mkv',
    size: 4,
    count: 1,
    marks: { mode: 0o600, changedUs: 1_700_000_000_000_000 },
  } satisfies FilesRef);
  assert.deepEqual(spec.modules[0]?.files?.inputs, [{ variable: 'SRC', param: 'src' }]);
  assert.deepEqual(
    spec.modules[0].env,
    { ALL: '' },
    'what was not given is an empty variable, and no input',
  );
  assert.deepEqual(
    await tree(spec, 'own'),
    ['own.txt'],
    'a default is found beside the pipeline file',
  );
  assert.equal(specProblem(spec), undefined);
});

const trees: readonly (readonly [Json, readonly string[]])[] = [
  ['src', ['a.c x', 'b.c', 'in/.h', 'in/note.md']],
  ['./src/', ['a.c x', 'b.c', 'in/.h', 'in/note.md']],
  ['src/*.c', ['a.c x', 'b.c']],
  ['src/**/*.md', ['in/note.md']],
  ['*/{a,b}.c', ['src/a.c x', 'src/b.c']],
  ['film.mkv', ['film.mkv']],
  [
    ['film.mkv', 'src/*.c'],
    ['a.c x', 'b.c', 'film.mkv'],
  ],
  [
    ['src/a.c', 'src'],
    ['a.c x', 'b.c', 'in/.h', 'in/note.md'],
  ],
];
for (const [given, paths] of trees) {
  test(`selects the expected files for ${JSON.stringify(given)}`, async (t) => {
    const { compile, tree } = await bed(t);
    const spec = await compile({ all: given });
    assert.deepEqual(await tree(spec, 'all'), paths);
    const { kind, name, count } = filesOfParam(spec.params, 'all')!;
    assert.deepEqual([kind, name, count], ['tree', '', paths.length]);
  });
}

test('a file parameter can refer to an uploaded blob by CID, with an optional file name', async (t) => {
  const { compile, folder, place, tree } = await bed(t);
  const [{ cid, size }] = (await place.putFiles([path.join(folder, 'film.mkv')])) as [
    Awaited<ReturnType<BlobPlace['putFiles']>>[0],
  ];
  const ref = { kind: 'file', cid, name: 'src', size, count: 1 } as const;
  assert.deepEqual((await compile({ src: `blob:${cid}` })).params['src'], ref);
  assert.deepEqual((await compile({ src: `blob:${cid}/b.mkv` })).params['src'], {
    ...ref,
    name: 'b.mkv',
  });
  assert.deepEqual(
    (await compile({ src: { cid, name: 'c.mkv', executable: true } })).params['src'],
    { ...ref, kind: 'program', name: 'c.mkv' },
  );
  const first = await compile({ all: 'src' });
  const again = await compile({ all: { cid: filesOfParam(first.params, 'all')!.cid } });
  const { details: _details, ...list } = filesOfParam(first.params, 'all')!;
  assert.deepEqual(again.params['all'], list);
  assert.deepEqual(await tree(again, 'all'), await tree(first, 'all'));
  assert.deepEqual(
    (await compile(first.params)).params,
    first.params,
    'the parameters of one run may be given to the next',
  );
  await failure(compile({ all: `blob:${cid}` }), 'BLOB_INVALID');
  const error = await failure(compile({ src: 'blob:nonsense' }), 'BLOB_INVALID');
  assert.match(error.message, /^parameter `src`: "nonsense" is not a valid CID/);
});

const bad: readonly (readonly [string, Json, RegExp, ((folder: string) => void)?])[] = [
  ['src', 'none.mkv', /^parameter `src` refers to `none.mkv`, which does not exist in \//],
  ['src', '/none/film.mkv', /refers to `\/none\/film.mkv`, which does not exist$/],
  [
    'src',
    'src',
    /^parameter `src` must be a file, but `src` is a directory; archive it, or declare the parameter with `type: files`$/,
  ],
  [
    'src',
    ['film.mkv'],
    /^parameter `src` must be the path of a file, blob:CID, or \{cid: CID, name: NAME\}/,
  ],
  ['src', 5, /^parameter `src` must be the path of a file/],
  ['src', { cid: 'x', name: '../y' }, /^parameter `src` must be the path of a file/],
  ['src', { cid: 'x', path: 'y' }, /^parameter `src` must be the path of a file/],
  ['src', '', /^parameter `src` must be the path of a file/],
  [
    'src',
    '/dev/null',
    /^parameter `src` must be a file, but `\/dev\/null` is neither a file nor a directory/,
  ],
  ...(existsSync('/proc/self/status')
    ? [
        [
          'src',
          '/proc/self/status',
          /^parameter `src` refers to `\/proc\/self\/status`, which reports a size of 0 but has content/,
        ] as const,
      ]
    : []),
  ['all', [], /^parameter `all` must be a directory, a file or a pattern/],
  ['all', 'src/*.java', /^parameter `all` refers to `src\/\*\.java`, which matches no files/],
  [
    'all',
    'nowhere/*.c',
    /^parameter `all` refers to `nowhere\/\*\.c`, but the directory .* does not exist/,
  ],
  [
    'all',
    'empty',
    /^parameter `all` matches no files: `empty` has none/,
    (folder) => mkdirSync(path.join(folder, 'empty')),
  ],
  [
    'all',
    ['src', 'other'],
    /^parameter `all` includes two files with the same path `a\.c`/,
    (folder) => (
      mkdirSync(path.join(folder, 'other')),
      writeFileSync(path.join(folder, 'other/a.c'), 'x')
    ),
  ],
  [
    'all',
    'src',
    /^parameter `all` refers to `.*back.*`, a symlink to one of its own parent directories/,
    (folder) => symlinkSync('..', path.join(folder, 'src/in/back')),
  ],
  [
    'all',
    'src',
    /^parameter `all` refers to `.*dead`, which is a broken symlink/,
    (folder) => symlinkSync('nothing', path.join(folder, 'src/dead')),
  ],
  [
    'all',
    'src',
    /^parameter `all` refers to `\/…x+-end`, which is a broken symlink/,
    (folder) => symlinkSync('nothing', path.join(folder, `src/${'x'.repeat(80)}-end`)),
  ],
  [
    'all',
    'src',
    /^parameter `all` refers to `.*a\ufffd`, whose name is not UTF-8; rename it/,
    (folder) =>
      writeFileSync(Buffer.concat([Buffer.from(path.join(folder, 'src/a')), Buffer.of(0xff)]), ''),
  ],
  [
    'all',
    'src/*',
    /^parameter `all` refers to `.*a\ufffd`, whose name is not UTF-8; rename it/,
    (folder) =>
      writeFileSync(Buffer.concat([Buffer.from(path.join(folder, 'src/a')), Buffer.of(0xff)]), ''),
  ],
  [
    'all',
    'src',
    /^parameter `all` refers to `.*back\\slash`, whose name is not valid on every platform/,
    (folder) => writeFileSync(path.join(folder, 'src/back\\slash'), ''),
  ],
];
for (const [param, given, says, arrange] of bad) {
  test(`rejects the file parameter ${param} = ${JSON.stringify(given)} ${says.source.slice(0, 60)}`, async (t) => {
    if (says.source.includes('not UTF-8') && !allowsAnyBytesInNames())
      return t.skip('needs a Linux file system that allows names other than UTF-8');
    const { compile, folder } = await bed(t);
    arrange?.(folder);
    const error = await failure(compile({ [param]: given }), 'PARAM_INVALID');
    assert.match(error.message, says);
    assert.equal((error.data['problems'] as { param: string }[])[0]?.param, param);
  });
}

test('file parameters preserve permissions, timestamps, symlinks and empty directories', async (t) => {
  const { compile, folder, tree, all } = await bed(t);
  const at = (where: string): string => path.join(folder, 'src', where);
  mkdirSync(at('uploads'), { mode: 0o700 });
  chmodSync(at('in/note.md'), 0o600);
  chmodSync(at('b.c'), 0o444);
  for (const [where, second] of [
    ['a.c', 1_717_200_000.123_456_5],
    ['uploads', 1],
  ] as const)
    utimesSync(at(where), second, second);
  symlinkSync('../a.c', at('in/one'));
  symlinkSync('one', at('in/two'));
  symlinkSync(at('in'), at('too'));
  const spec = await compile({ all: 'src' });
  const { files, folders } = await all(spec);
  const said = (entries: readonly (BlobFile | BlobFolder)[]): string[] =>
    entries.map(
      ({ path: where, marks, link }) =>
        `${where} ${link === undefined ? marks!.mode.toString(8) : `→ ${link}`}`,
    );
  assert.deepEqual(said(files), [
    'a.c 755',
    'b.c 444',
    'in/.h 644',
    'in/note.md 600',
    'in/one → a.c',
    'in/two → in/one',
  ]);
  assert.deepEqual(said(folders), ['in 755', 'too → in', 'uploads 700']);
  assert.equal(files[0]!.marks!.changedUs, 1_717_200_000_123_456);
  assert.equal(folders[2]!.marks.changedUs, 1_000_000);
  assert.deepEqual(
    (await tree(spec, 'all')).filter((where) => where.startsWith('too/')),
    ['too/.h', 'too/note.md', 'too/one x', 'too/two x'],
    'for nodes that make no links',
  );
});

test('a file parameter follows a symlink that is named explicitly or points outside its directory', async (t) => {
  const { compile, folder, tree } = await bed(t);
  symlinkSync('film.mkv', path.join(folder, 'link'));
  assert.equal(filesOfParam((await compile({ src: 'link' })).params, 'src')?.name, 'link');
  assert.equal(filesOfParam((await compile({ all: ['link'] })).params, 'all')?.count, 1);
  symlinkSync('../../film.mkv', path.join(folder, 'src/in/out'));
  const trees = { 'src/in': ['.h', 'note.md', 'out'], 'src/in/*': ['note.md', 'out'] };
  for (const [all, paths] of Object.entries(trees)) {
    const spec = await compile({ all });
    assert.deepEqual(await tree(spec, 'all'), paths);
    // Each file has one byte, and the symlink counts as its target.
    assert.equal(filesOfParam(spec.params, 'all')?.size, paths.length - 1 + 'film'.length);
  }
});

test('touching a file changes its recorded timestamp but not the uploaded file list', async (t) => {
  const { compile, folder } = await bed(t);
  const ref = async (): Promise<FilesRef> =>
    filesOfParam((await compile({ all: 'src' })).params, 'all')!;
  const first = await ref();
  utimesSync(path.join(folder, 'src/a.c'), 1, 1);
  const touched = await ref();
  assert.equal(touched.cid, first.cid);
  assert.equal(touched.details!.digest, first.details!.digest);
  assert.notEqual(touched.details!.cid, first.details!.cid);
  chmodSync(path.join(folder, 'src/b.c'), 0o600);
  assert.notEqual((await ref()).details!.digest, first.details!.digest);
});

test('file parameters support names with spaces, wildcards, line breaks and Unicode', async (t) => {
  const { compile, folder, tree } = await bed(t);
  mkdirSync(path.join(folder, '[odd] *'));
  const names = ['a b', 'ä€😀', 'new\nline', '*.c', '${{ params.x }}'];
  for (const name of names) writeFileSync(path.join(folder, '[odd] *', name), name);
  const spec = await compile({ all: '[odd] *', src: '[odd] */*.c' });
  assert.deepEqual((await tree(spec, 'all')).toSorted(), names.toSorted());
  assert.equal(
    filesOfParam(spec.params, 'src')?.name,
    '*.c',
    'a file of that name is meant before a pattern is tried',
  );
});

test('validates all parameters before uploading anything', async (t) => {
  const { compile, place } = await bed(t);
  let sent = 0;
  const counting: BlobPlace = {
    putFiles: (files) => ((sent += files.length), place.putFiles(files)),
    putTree: (files) => place.putTree(files),
    putBytes: (bytes) => place.putBytes(bytes),
    fetch: (cid) => place.fetch(cid),
    files: (cid) => place.files(cid),
  };
  const error = await failure(
    compile({ src: 'film.mkv', all: 'nowhere' }, counting),
    'PARAM_INVALID',
  );
  assert.match(error.message, /`nowhere`/);
  assert.equal(sent, 0);
});

test('rejects a file that is modified during upload', async (t) => {
  const { compile, folder, place } = await bed(t);
  const writing: BlobPlace = {
    putFiles: async (files) => {
      const named = await place.putFiles(files);
      writeFileSync(path.join(folder, 'film.mkv'), 'longer than before');
      return named;
    },
    putTree: (files) => place.putTree(files),
    putBytes: (bytes) => place.putBytes(bytes),
    fetch: (cid) => place.fetch(cid),
    files: (cid) => place.files(cid),
  };
  const error = await failure(compile({ src: 'film.mkv' }, writing), 'PARAM_INVALID');
  assert.match(
    error.message,
    /^parameter `src` refers to `.*film\.mkv`, which changed while it was being read/,
  );
});

test('a node never reads its local files for a pipeline submitted as text', async (t) => {
  const { folder, place } = await bed(t);
  const text = await loadPipeline({ text: pipeline, directory: null });
  const refused = async (given: Record<string, Json>): Promise<string> =>
    (await failure(compileRun(text, given, { place, directory: null }), 'PARAM_INVALID')).message;
  assert.match(
    await refused({ src: path.join(folder, 'film.mkv'), own: null }),
    /^parameter `src` refers to `.*`, but the node cannot read the client's files; upload them/,
  );
  assert.match(
    await refused({}),
    /^parameter `own` refers to `lib`, but the node cannot read the client's files/,
  );
});

test(
  'reports an unreadable file in a file parameter',
  {
    skip:
      process.getuid?.() === 0
        ? 'root may read everything; run the tests as an ordinary user'
        : false,
  },
  async (t) => {
    const { compile, folder } = await bed(t);
    chmodSync(path.join(folder, 'film.mkv'), 0);
    assert.match(
      (await failure(compile({ src: 'film.mkv' }), 'PARAM_INVALID')).message,
      /cannot be read: permission denied/,
    );
  },
);

test('a `modules` function receives file metadata', async (t) => {
  const { folder, place } = await bed(t);
  const file = path.join(folder, 'p.ts');
  const builder = path.resolve(import.meta.dirname, '../../../../src/pipeline/builder.ts');
  writeFileSync(
    file,
    `import { definePipeline } from ${JSON.stringify(builder)};
export default definePipeline({
  params: { src: { type: 'file' }, all: { type: 'files', default: 'src' } },
  modules: ({ src, all }) => ({ ['take-' + src.size + '-' + all.count]: { run: 'true', inputs: { S: '\${{ params.src }}' } } }),
});
`,
  );
  const spec = await compileRun(
    await loadPipeline(file),
    { src: 'film.mkv' },
    { place, directory: folder },
  );
  assert.deepEqual(
    spec.modules.map(({ name }) => name),
    ['take-4-4'],
  );
  assert.equal(
    readFileSync(path.join(folder, 'film.mkv'), 'utf8'),
    'film',
    'files of the submitter stay where they are',
  );
});

test('file parameters are preserved when a pipeline is serialised and reloaded', async () => {
  const once = await load(pipeline);
  const again = await load(JSON.stringify(pipelineToJson(once)), 'p.json');
  assert.deepEqual([again.params, again.modules], [once.params, once.modules]);
});

test('expands ~/ to the home directory unless a directory named ~ exists', async (t) => {
  const { folder, compile, tree } = await bed(t);
  const { HOME } = process.env;
  t.after(() => {
    process.env['HOME'] = HOME;
  });
  process.env['HOME'] = path.join(folder, 'src');
  assert.deepEqual(await tree(await compile({ all: '~/in' }), 'all'), ['.h', 'note.md']);
  mkdirSync(path.join(folder, '~/in'), { recursive: true });
  writeFileSync(path.join(folder, '~/in/own'), '');
  assert.deepEqual(await tree(await compile({ all: '~/in' }), 'all'), ['own']);
});
