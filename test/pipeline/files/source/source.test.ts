/**
 * Goal: source files are selected by Git's ignore rules, and an error explains how to include a
 * missing one.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { chmodSync, mkdirSync, rmSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import path from 'node:path';
import test, { type TestContext } from 'node:test';
import { filesOfParam } from '../../../../src/core/cell/spec/files/files.ts';
import { specProblem } from '../../../../src/core/cell/spec/run-spec.ts';
import { declaredParams, sourceParam } from '../../../../src/core/cell/spec/files/source.ts';
import type { FileTree, RunSpec } from '../../../../src/core/cell/spec/types.ts';
import { filesReadFirst } from '../../../../src/pipeline/files/source/missing-sources.ts';
import { compileRun } from '../../../../src/pipeline/compile/compile.ts';
import { loadPipeline } from '../../../../src/pipeline/load.ts';
import type { BlobPlace } from '../../../../src/pipeline/files/params/param-files.ts';
import { largestDirectory } from '../../../../src/pipeline/files/source/largest-directory.ts';
import { testBlobs } from '../../../support/node-blobs.ts';
import { lacks } from '../../../support/portable.ts';
import { failure, folderWith } from '../../helpers.ts';
import { specParts } from '../../../../src/core/cell/cache/parts.ts';
import { hashParts } from '../../../../src/core/cell/cache/run-parts.ts';
import { attachedFilesOf } from '../../../../src/pipeline/compile/origin.ts';
import { findSource } from '../../../../src/pipeline/files/source/find-source.ts';
import { pipelineToJson } from '../../../../src/pipeline/print/to-json.ts';

interface Bed {
  readonly folder: string;
  readonly place: BlobPlace;
  readonly trees: FileTree[];
  /** Compiles a pipeline. `source` is the value of that key and `more` is further YAML. */
  readonly compile: (source: string, more?: string, file?: string) => Promise<RunSpec>;
  /** Returns the included paths, in order. */
  readonly along: (source: string, file?: string) => Promise<string[]>;
}

async function bed(t: TestContext, files: Readonly<Record<string, string>>): Promise<Bed> {
  const folder = await folderWith(t, files);
  process.env['XDG_CACHE_HOME'] = path.join(folder, '..', `${path.basename(folder)}-cache`);
  t.after(() => rmSync(process.env['XDG_CACHE_HOME']!, { recursive: true, force: true }));
  const { node } = testBlobs(process.env['XDG_CACHE_HOME']);
  const trees: FileTree[] = [];
  const place: BlobPlace = {
    putFiles: (given) => node.putFiles(given),
    putKnown: (...given) => node.putKnown(...given),
    putTree: (given) => node.putTree(given),
    putDetails: (tree) => (trees.push(tree), node.putDetails(tree)),
    putBytes: (bytes) => node.putBytes(bytes),
    fetch: (cid) => node.fetch(cid),
    files: (cid) => node.files(cid),
  };
  const compile: Bed['compile'] = async (
    source,
    more = 'modules: { a: { run: a } }',
    file = 'p.yaml',
  ) => {
    mkdirSync(path.dirname(path.join(folder, file)), { recursive: true });
    writeFileSync(path.join(folder, file), `source: ${source}\n${more}\n`);
    return compileRun(await loadPipeline(path.join(folder, file)), {}, { place, onDoubt() {} });
  };
  return {
    folder,
    place,
    trees,
    compile,
    along: async (source, file) => {
      const { params } = await compile(source, undefined, file);
      const listed = await node.files(filesOfParam(params, sourceParam(''))!.cid);
      return listed.map((each) => each.path).filter((each) => !each.endsWith('p.yaml'));
    },
  };
}

const project = {
  'build.sh': 'make',
  '.env': 'SECRET=1',
  '.git/config': '',
  'src/a.c': 'a',
  'src/a.o': 'o',
  'src/deep/b.c': 'b',
  'src/deep/keep.o': 'o',
  'node_modules/x/index.js': 'x',
  'sub/.git': 'gitdir: ../.git/modules/sub',
  'sub/.env': '',
  'sub/y': 'y',
  'UPPER.O': 'z',
  '.gitignore': '# made\n*.o\n/node_modules/\n\n',
  'src/deep/.gitignore': '!keep.o\r\n',
} as const;
/** Ignore rules disregard case on macOS, as git does there. */
const upperCase = process.platform === 'darwin' ? [] : ['UPPER.O'];
const sourceFiles = ['.gitignore', ...upperCase, 'build.sh', 'src/a.c', 'src/deep/.gitignore'];

test('the source upload excludes ignored files, .git and .env', async (t) => {
  const { folder, along } = await bed(t, project);
  const all = [...sourceFiles, 'src/deep/b.c', 'src/deep/keep.o', 'sub/y'];
  assert.deepEqual(await along('.'), all);
  writeFileSync(path.join(folder, '.skeinignore'), '/sub\n!/node_modules\n');
  assert.deepEqual(
    (await along('.')).filter((each) => /^(?:sub|node_modules)/.test(each)),
    ['node_modules/x/index.js'],
    'what .skeinignore says comes last',
  );
});

test('reads a .skeinignore in UTF-16, but no .gitignore', async (t) => {
  const { folder, along } = await bed(t, { a: '', b: '', é: '' });
  const utf16 = (text: string): Buffer => Buffer.from(text, 'utf16le');
  writeFileSync(path.join(folder, '.gitignore'), utf16('\ufeffb\r\n'));
  const cases: readonly (readonly [encoding: string, rules: Buffer, sent: string[]])[] = [
    ['UTF-16LE', utf16('\ufeffa\r\né\r\n'), ['b']],
    ['UTF-16BE', utf16('\ufeffa\r\né\r\n').swap16(), ['b']],
  ];
  for (const [encoding, rules, sent] of cases) {
    writeFileSync(path.join(folder, '.skeinignore'), rules);
    assert.deepEqual(await along('.'), ['.gitignore', '.skeinignore', ...sent], encoding);
  }
});

test('refuses a .skeinignore that is not valid text, instead of sending its files', async (t) => {
  const folder = await folderWith(t, { a: '' });
  const [utf8, utf16] = [Buffer.from('abc\n'), Buffer.from('\ufeffb\r\n', 'utf16le')];
  const latin1 = Buffer.from('café\n', 'latin1');
  for (const parts of [[utf8, utf16], [utf16, utf8], [utf16.subarray(2)], [latin1]]) {
    writeFileSync(path.join(folder, '.skeinignore'), Buffer.concat(parts));
    await assert.rejects(findSource(['.'], folder), /\.skeinignore .*; save .* as UTF-8/);
  }
});

test('interprets ignore files the same way as git [full]', { skip: lacks('git') }, async (t) => {
  const { folder, along } = await bed(t, {
    '.gitignore': 'dist\nlog/*\n!log/keep\n*.[ab]\n/only-here\nspace\\ \n\\#hash\ndeep/**/x\n',
    'web/.gitignore': '/top\nname/\n',
    ...Object.fromEntries(
      [
        'dist/a',
        'web/dist',
        'log/x',
        'log/keep',
        'f.a',
        'f.c',
        'only-here',
        'web/only-here',
        '#hash',
        'deep/1/2/x',
        'deep/x',
        'web/top',
        'web/in/top',
        'web/name',
        'web/in/name/f',
        'web [1]/y',
        'web [1]/z',
      ].map((file) => [file, file]),
    ),
  });
  writeFileSync(path.join(folder, 'web [1]/.gitignore'), 'y\n');
  const git = (...args: string[]): string =>
    execFileSync('git', ['-c', 'core.excludesFile=', ...args], { cwd: folder, encoding: 'utf8' });
  git('init', '-q');
  writeFileSync(path.join(folder, '.git/info/exclude'), 'f.c\n');
  await along('.');
  const expected = git('ls-files', '-o', '--exclude-standard', '-z').split('\0').filter(Boolean);
  assert.deepEqual(await along('.'), expected.filter((file) => file !== 'p.yaml').toSorted());
});

test('`source` accepts patterns and parent directories, and explicit paths override ignore rules [full]', async (t) => {
  const { along } = await bed(t, project);
  for (const [source, files] of [
    ['src', ['src/a.c', 'src/deep/.gitignore', 'src/deep/b.c', 'src/deep/keep.o']],
    ['["src/*.{c,o}"]', ['src/a.c']],
    ['"**/*.c"', ['src/a.c', 'src/deep/b.c']],
    ['[src, "!src/deep"]', ['src/a.c']],
    ['[src/a.o, .env, node_modules]', ['.env', 'node_modules/x/index.js', 'src/a.o']],
  ] as const)
    assert.deepEqual(await along(source), files, source);
  assert.deepEqual(await along('../src', 'ci/p.yaml'), [
    'src/a.c',
    'src/deep/.gitignore',
    'src/deep/b.c',
    'src/deep/keep.o',
  ]);
  assert.ok((await along('..', 'ci/p.yaml')).includes('build.sh'));
});

test('source files are submitted with the run, and require a node that supports them', async (t) => {
  const { compile } = await bed(t, project);
  const spec = await compile(
    '.',
    `modules:
  a: { run: a }
  b: { run: b, source: { folder: ./src/deep/ } }
  c: { run: c, source: false }
  d: { call: d }`,
  );
  assert.equal(specProblem(spec), undefined);
  assert.deepEqual(
    spec.modules.map(({ files, requires }) => [
      files?.inputs.map((input) => ('param' in input ? input.param : '')),
      requires.tools,
    ]),
    [
      [['source/'], { 'skein:source': '*' }],
      [['source/src/deep'], { 'skein:source': '*' }],
      [undefined, {}],
      [undefined, {}],
    ],
  );
  assert.equal(filesOfParam(spec.params, 'source/src/deep')?.count, 3);
  assert.deepEqual(declaredParams(spec.params), {});
});

test('the source upload preserves file metadata, empty directories and internal symlinks', async (t) => {
  const { folder, trees, compile, along } = await bed(t, {
    'in/a': 'a',
    'in/b': 'b',
    'lib/x': 'x',
  });
  const at = (name: string): string => path.join(folder, name);
  mkdirSync(at('empty'));
  chmodSync(at('in/a'), 0o750);
  utimesSync(at('in/a'), 1000, 1000);
  symlinkSync('a', at('in/file'));
  symlinkSync('../lib', at('in/folder'));
  symlinkSync('nothing', at('in/broken'));
  symlinkSync('.', at('in/self'));
  await compile('.', 'modules: { a: { run: a }, b: { run: b, source: { folder: in } } }');
  const [whole, part] = trees as [FileTree, FileTree];
  const marked = whole.files.find((file) => file.path === 'in/a');
  assert.deepEqual(marked?.marks, { mode: 0o750, changedUs: 1_000_000_000 });
  assert.equal(whole.files.find((file) => file.path === 'in/file')?.link, 'in/a');
  const shown = (entries: FileTree['files'] | FileTree['folders']): string[] =>
    entries.map(({ path: where, link = '' }) => `${where} ${link}`).toSorted();
  assert.deepEqual(shown(whole.folders), ['empty ', 'in ', 'in/folder lib', 'in/self in', 'lib ']);
  assert.deepEqual(shown(part.files), ['a ', 'b ', 'file a', 'folder/x ']);
  symlinkSync('/etc/hostname', at('out'));
  const error = await failure(along('.'), 'PIPELINE_INVALID');
  assert.match(
    error.message,
    /`source` includes `out`, which is a symlink that points outside the source files\n/,
  );
  assert.match(error.message, /add files that no module needs to \.skeinignore/);
});

test('the source upload skips sockets and reports unreadable files', async (t) => {
  const { folder, along } = await bed(t, { a: 'a', secret: 's' });
  const server = createServer();
  await new Promise<void>((resolve) => server.listen(path.join(folder, 'socket'), resolve));
  t.after(() => server.close());
  assert.deepEqual(await along('.'), ['a', 'secret']);
  if (process.getuid?.() === 0)
    return t.diagnostic('root may read everything; run the tests as an ordinary user');
  chmodSync(path.join(folder, 'secret'), 0);
  const { message } = await failure(along('.'), 'PIPELINE_INVALID');
  assert.match(message, /`source` includes `secret`, which cannot be read: permission denied/);
});

test('source upload errors name the missing paths or the largest directory', async (t) => {
  const { along, compile } = await bed(t, project);
  for (const [source, says] of [
    ['gone', /`source` refers to `gone`, which does not exist in /],
    ['"*.py"', /`source` refers to `\*\.py`, which matches no files in /],
    ['"src/*.o"', /`source` refers to `src\/\*\.o`, which matches no files/],
  ] as const)
    assert.match((await failure(along(source), 'PIPELINE_INVALID')).message, says);
  const part = compile('src', 'modules: { a: { run: a, source: { folder: web } } }');
  assert.match(
    (await failure(part, 'PIPELINE_INVALID')).message,
    /`source` has no files in `web`, which a module selects/,
  );
  const many = (folder: string, count: number): { path: string; size: number }[] =>
    Array.from({ length: count }, (_, i) => ({ path: `${folder}/${i}`, size: 1 }));
  assert.equal(largestDirectory([...many('a/b', 3), ...many('c', 2)]), 'a/b');
  assert.equal(
    largestDirectory([...many('web/node_modules/x', 9), ...many('c', 2)]),
    'web/node_modules',
  );
  assert.equal(
    largestDirectory([{ path: 'film/x', size: 99 }, ...many('c', 1), ...many('d', 1)]),
    'film',
  );
  assert.equal(largestDirectory([...many('a', 1), ...many('c', 1)]), '');
});

test('rejects a command that needs a file excluded from the source, and suggests a fix [full]', async (t) => {
  const { compile } = await bed(t, { ...project, 'train.py': '', 'notes.txt': '' });
  const says = async (source: string, module: string): Promise<string> =>
    (await failure(compile(source, `modules: { a: { ${module} } }`), 'PIPELINE_INVALID')).message;
  assert.match(await says('[]', 'run: ./build.sh'), /add `source: \.` to the pipeline/);
  assert.match(
    await says('src', 'run: sh build.sh'),
    /include it with `source: \[src, build\.sh\]`/,
  );
  assert.match(await says('.', 'run: cat src/a.o'), /\.gitignore excludes it; include it/);
  assert.match(await says('.', 'run: ./build.sh, source: false'), /remove `source: false`/);
  await compile('[]', 'modules: { a: { run: "curl -O x/build.sh && sh build.sh" } }');
  await compile(
    '.',
    'modules: { a: { run: ./build.sh }, b: { run: cat a.c, source: { folder: src } } }',
  );
});

const commands: readonly (readonly [string, readonly string[]])[] = [
  ['./build.sh --all', ['./build.sh']],
  ['set -x\n# first\nA=1 exec ./build.sh\nmore', ['./build.sh']],
  ['python3 -u train.py --epochs 3', ['train.py']],
  ['cat a "b c" | wc', ['a', 'b c']],
  ['source env.sh && make', ['env.sh']],
  ['python3 -m http', []],
  ['node -e "1"', []],
  ['./build.sh || true', []],
  ['if ./test.sh; then x; fi', []],
  ['make && ./build.sh', []],
  ['cd src\n./build.sh', []],
  ['cat "$FILE" ${{ params.x }}', []],
  ['/usr/bin/x', []],
  ['sort *.txt', []],
];

for (const [command, files] of commands)
  test(`detects the first file that a command reads: ${JSON.stringify(command)}`, () =>
    assert.deepEqual(filesReadFirst(command), files));

test('a module with its own source patterns is unaffected by other files [full]', async (t) => {
  const files = { 'train.py': '', 'plot.py': '', 'lib/a.py': '', 'lib/[id].txt': '' };
  const { folder, place, trees, compile } = await bed(t, files);
  const only = (source: string, run = 'a'): Promise<RunSpec> =>
    compile('.', `modules: { a: { run: ${run}, cache: strict, source: ${source} } }`);
  const cases = {
    '[./train.py, lib/]': 'lib/[id].txt lib/a.py train.py',
    "['**/*.py', '!plot.py']": 'lib/a.py train.py',
    "[., '!lib', '!p*']": 'train.py',
    "{ folder: lib, paths: '[id].txt' }": '[id].txt',
  };
  for (const [source, expected] of Object.entries(cases)) {
    const spec = await only(source);
    assert.equal(specProblem(spec), undefined);
    assert.equal(
      trees
        .at(-1)!
        .files.map((file) => file.path)
        .toSorted()
        .join(' '),
      expected,
    );
    const printed = pipelineToJson(await loadPipeline(path.join(folder, 'p.yaml')));
    const again = await loadPipeline({ text: JSON.stringify(printed), directory: folder });
    const repeated = await compileRun(again, {}, { place, beside: attachedFilesOf(spec) });
    assert.deepEqual(repeated.params, spec.params);
  }
  const keyAfter = async (file: string): Promise<string> => {
    writeFileSync(path.join(folder, file), '# SKEIN_MODULE');
    return hashParts(specParts(await only('[train.py]'), 0));
  };
  const key = hashParts(specParts(await only('[train.py]'), 0));
  assert.equal(await keyAfter('plot.py'), key);
  assert.notEqual(await keyAfter('train.py'), key);
  await assert.rejects(only('[lib, trian.py]'), /has no files for `trian.py`/);
  await assert.rejects(only('[lib]', 'python3 train.py'), /include it in the module's `source`/);
});
