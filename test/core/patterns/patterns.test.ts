/** Runs one table of cases wherever a file pattern is accepted, and tests the defaults that differ. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import {
  globSync,
  mkdirSync,
  mkdtempSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { expandBraces } from '../../../src/core/patterns/braces.ts';
import { hashFilesMatcher } from '../../../src/core/patterns/selection.ts';
import { collectOutputs } from '../../../src/executor/hooks/outputs.ts';
import { packCache } from '../../../src/executor/workdir/cache-archive.ts';
import { NothingFound, OutputFinder } from '../../../src/executor/workdir/find-outputs.ts';
import { watchMatcher } from '../../../src/pipeline/files/watch-patterns.ts';
import { findFiles } from '../../../src/pipeline/files/params/find-files.ts';
import { findSource } from '../../../src/pipeline/files/source/find-source.ts';
import {
  globMatcher,
  globOf,
  GlobSearch,
  withDirectories,
} from '../../../src/pipeline/files/glob.ts';
import { exclusionsFrom, patternFrom } from '../../../src/pipeline/files/source/ignore-rules.ts';
import table from './cases.json' with { type: 'json' };

function treeOf(t: TestContext, files: readonly string[]): string {
  const root = realpathSync(mkdtempSync(join(tmpdir(), 'skein-patterns-')));
  t.after(() => rmSync(root, { recursive: true }));
  for (const file of files) {
    mkdirSync(dirname(join(root, file)), { recursive: true });
    writeFileSync(join(root, file), file);
  }
  return root;
}

async function checkTable(
  { dot }: { readonly dot: boolean },
  select: (pattern: string) => string[] | Promise<string[]>,
): Promise<void> {
  for (const { pattern, matches, hidden = [] } of table.cases) {
    const expected = dot ? [...matches, ...hidden] : matches;
    assert.deepEqual((await select(pattern)).toSorted(), expected.toSorted(), pattern);
  }
}

function selectedBy(matches: (path: string) => boolean): string[] {
  return table.files.filter((file) => matches(file));
}

async function search(root: string, pattern: string): Promise<string[]> {
  const found: string[] = [];
  for await (const [where] of new GlobSearch(root).find(globOf(pattern))) found.push(where || '.');
  return found.toSorted();
}

test('source patterns, exclusions, hashFiles and file watches follow the shared glob rules', async () => {
  await checkTable({ dot: true }, (pattern) => selectedBy(watchMatcher([pattern])));
  await checkTable({ dot: true }, (pattern) => selectedBy(patternFrom(pattern, '')));
  await checkTable({ dot: true }, (pattern) => selectedBy(hashFilesMatcher([pattern])));
  await checkTable({ dot: true }, (pattern) => {
    const isExcluded = exclusionsFrom([pattern], '/app [1] {a,b}');
    return selectedBy((file) => isExcluded(`/app [1] {a,b}/${file}`, false));
  });
});

test('output patterns follow the shared glob rules, both in memory and on disk', async (t) => {
  const finder = new OutputFinder(treeOf(t, table.files));
  await checkTable({ dot: false }, (pattern) => selectedBy(globMatcher(globOf(pattern))));
  await checkTable({ dot: false }, async (pattern) => {
    const found = await finder
      .find({ name: 'o', pattern, isItems: true })
      .catch((error: unknown) => {
        assert.ok(error instanceof NothingFound);
      });
    return found === undefined ? [] : [...found.files.keys()];
  });
});

test('the Python client follows the shared glob rules', async (t) => {
  if (spawnSync('python3', ['-c', 'import graphlib']).status !== 0)
    return t.skip('Python 3.9 or later is not installed');
  const printed = execFileSync('python3', ['-B', join(import.meta.dirname, 'run_cases.py')], {
    env: { ...process.env, PYTHONPATH: join(import.meta.dirname, '../../../clients/python/src') },
  });
  const selected = JSON.parse(String(printed)) as Record<string, string[]>;
  await checkTable({ dot: true }, (pattern) => selected[pattern]!);
});

test("bash's own globbing agrees with the shared glob test cases [full]", async (t) => {
  const options = { cwd: treeOf(t, table.files), env: { ...process.env, LC_ALL: 'C.UTF-8' } };
  const bash = (script: string) => spawnSync('bash', ['-O', 'globstar', '-c', script], options);
  if (bash('[[ é == ? ]]').status !== 0) return t.skip('bash 4 with UTF-8 is not installed');
  await checkTable({ dot: false }, (pattern) => {
    const { stdout } = bash(`printf '%s\\n' ${pattern.replaceAll(/[()|"]/g, '\\$&')}`);
    const lines = String(stdout).replaceAll(/^\.\//gm, '').split('\n');
    return selectedBy((file) => lines.includes(file));
  });
});

test("file search matches Node.js's glob on groups, directories and symlinks", async (t) => {
  if (Number.parseInt(process.versions.node, 10) !== 24)
    return t.skip('the reference is Node.js 24');
  const root = treeOf(t, [...table.files, '.cfg/in/.k', '${a,b}.x']);
  symlinkSync('src', join(root, 'link'));
  symlinkSync('..', join(root, 'src/up'));
  const groups = '!(a).c !(n1)* @(a|.x).c n+([0-9]) a?(b).c *(a|b).? [[:alpha:]].md ${a,b}.*';
  const paths = '** **/* **/*.c ./**/*.c */*.c link/* link/** */ **/lib **/.* s*/../*.h src\\*.c';
  const ends = '**/ ./**/ ./src/**/ n1/** {n1,src}/** {n1,{n2,*}}/**';
  // Versions of Node.js 24 disagree on how `**` treats a symlink, so those results are listed below.
  const isLinked = (path: string) => /^(link|src\/up)(\/|$)/.test(path);
  for (const pattern of `${groups} ${paths} ${ends}`.split(' ')) {
    const compared = (found: string[]) =>
      pattern.includes('**') ? found.filter((path) => !isLinked(path)) : found;
    const expected = globSync(pattern, { cwd: root }).sort();
    assert.deepEqual(compared(await search(root, pattern)), compared(expected), pattern);
  }
  const linked = async (pattern: string) =>
    (await search(root, pattern)).filter((path) => isLinked(path) && !path.startsWith('src/up/'));
  assert.deepEqual(await linked('**'), ['link', 'src/up']);
  assert.deepEqual(await linked('./**/'), ['link', 'src/up']);
  assert.deepEqual(await linked('**/*'), ['link', 'link/lib', 'link/m.c', 'link/up', 'src/up']);
  assert.deepEqual(await linked('link/**'), [
    'link',
    'link/lib',
    'link/lib/u.c',
    'link/m.c',
    'link/up',
  ]);
});

test('hashFiles accepts whole directories and treats parentheses literally', () => {
  const hashed = (...patterns: string[]): string[] => selectedBy(hashFilesMatcher(patterns));
  assert.deepEqual(hashed('s*/l*'), ['src/lib/u.c']);
  assert.deepEqual(hashed('*(1).txt'), ['a(1).txt']);
  assert.deepEqual(hashed('/\\[id].js', 'a.c/'), ['[id].js']);
  assert.deepEqual(hashed('src/**/*.c', '!**/{m,.m}.c'), ['src/lib/u.c']);
  assert.deepEqual(hashed('\\{a,ab}.c'), []);
  assert.equal(hashFilesMatcher(['{a,b}/*'])('{a,b}/c'), true);
});

test('matching does not hang on many wildcards, and huge brace expansions are rejected', () => {
  assert.equal(hashFilesMatcher([`${'*a'.repeat(50)}b`])('a'.repeat(255)), false);
  assert.equal(globMatcher(`${'**/a/'.repeat(30)}b/*`)(`${'a/'.repeat(100)}c`), false);
  for (const pattern of ['{1..99999999999}', '{a,b}'.repeat(40)])
    assert.throws(() => expandBraces(pattern), /stand for more than 100000 patterns/);
});

test('nested braces are not rejected if their total expansion is within the limit', () => {
  assert.equal(expandBraces('{a{1..999},b{1..999},c{1..999}}').length, 2997);
});

test('a large numeric range in hashFiles matches only the numbers in that range', () => {
  const numbers = Array.from({ length: 2200 }, (_, at) => String(at));
  const names = new Set(numbers.flatMap((text) => [text, text.padStart(4, '0')]));
  for (const range of ['{0..1000}', '{2099..17}', '{0000..1998}', '{0095..2001}', '{1..2000..3}']) {
    const matches = hashFilesMatcher([range]);
    const found = [...names].filter((name) => matches(name));
    assert.deepEqual(new Set(found), new Set(expandBraces(range)), range);
  }
  assert.equal(hashFilesMatcher(['{1..99999999999}'])('12345678901'), true);
});

const site = ['site/a.html', 'site/.htaccess', 'site/.DS_Store', 'site/.git/x', 'site/.k/b.txt'];

test('warns about hidden files that no output pattern includes', async (t) => {
  const remarksOf = async (...patterns: string[]): Promise<string> => {
    const remarks: string[] = [];
    const outputs = patterns.map((pattern, at) => ({ name: `o${at}`, pattern, optional: true }));
    await collectOutputs(treeOf(t, site), outputs, join(treeOf(t, []), 'taken'), {
      report: (remark) => remarks.push(remark),
    });
    return remarks.join('\n');
  };
  assert.match(
    await remarksOf('site/*'),
    /^output "o0" leaves out hidden files: "site\/.htaccess" \(/,
  );
  assert.match(await remarksOf('site/**'), /: "site\/.htaccess", "site\/.k\/b.txt" \(/);
  assert.match(await remarksOf('**/*.txt'), /: "site\/.k\/b.txt" \(/);
  assert.match(await remarksOf('site/*', '**/*.txt'), /\)\nso does "o1"$/);
  for (const quiet of ['site', 'site/*.html', 'site/[!.]*', 'site/* site/.h*'])
    assert.equal(await remarksOf(...quiet.split(' ')), '', quiet);
  assert.doesNotMatch(await remarksOf('site/{*,.*}'), /hidden/);
  await assert.rejects(
    new OutputFinder(treeOf(t, site)).find({ name: 'o', pattern: '**/*.txt' }),
    /hidden.*b\.txt/,
  );
});

test('a matching directory brings its files to an output and to a parameter', async (t) => {
  const files = [
    'd/index.html',
    'd/.top',
    'd/x.zarr/0',
    'd/assets/.htaccess',
    'd/assets/js/app.js',
  ];
  const root = treeOf(t, files);
  const below = ['assets/.htaccess', 'assets/js/app.js', 'index.html', 'x.zarr/0'];
  for (const [pattern, expected] of [
    ['d/*', below],
    [withDirectories('d/*'), below],
    ['d/*.zarr', ['x.zarr/0']],
    ['d/*.html', ['index.html']],
    ['d/**/*', below.slice(1)],
    ['d/**', below.slice(1)],
  ] as const) {
    const output = await new OutputFinder(root).find({ name: 'o', pattern });
    assert.deepEqual(
      [...output.files.keys()],
      expected.map((path) => `d/${path}`),
      pattern,
    );
    const param = await findFiles([pattern], root, 'files');
    assert.deepEqual(param.files.map(({ path }) => path).sort(), expected, pattern);
  }
  const items = await findFiles(['d/*'], root, 'files', true);
  assert.deepEqual(
    items.files.map(({ path }) => path),
    ['index.html'],
  );
});

test('names the directories that the pattern of items skips, and a pattern that includes them', async (t) => {
  const files = ['web/dist/index.html', 'web/dist/[id]/deep/app.js', 'api/dist/main.js'];
  const collect = async (...patterns: string[]): Promise<[string, number]> => {
    const remarks: string[] = [];
    const outputs = patterns.map((pattern, at) => ({ name: `o${at}`, pattern, isItems: true }));
    const found = await collectOutputs(treeOf(t, files), outputs, join(treeOf(t, []), 'taken'), {
      report: (remark) => remarks.push(remark),
    });
    return [remarks.join('\n'), found.filter(({ path }) => files.includes(path)).length];
  };
  assert.deepEqual(await collect('web/dist/*'), [
    'output "o0" leaves out directories: "web/dist/[id]" (to include them, write "web/dist/**")',
    1,
  ]);
  await assert.rejects(
    collect('*/dist'),
    /no file matches "\*\/dist"; it leaves out directories: "api\/dist", "web\/dist" .*"\*\/dist\/\*\*"/,
  );
  assert.match((await collect('web/dist/*d*'))[0], /write "web\/dist\/\*d\*\{,\/\*\*\}"/);
  assert.deepEqual(await collect('web/dist/*d*{,/**}'), ['', 2]);
  assert.deepEqual(await collect('web/dist/**'), ['', 2]);
  assert.deepEqual(await collect('*/dist/**'), ['', 3]);
  assert.deepEqual(await collect('web/**/*'), ['', 2]);
  assert.deepEqual(await collect('web/dist/*', '**/app.js'), ['', 2]);
  assert.deepEqual(await collect('web/dist/*.html'), ['', 1]);
});

test('keeps a dangling symlink only if it points inside its output', async (t) => {
  const root = treeOf(t, ['build/app.js', 'other/app.js']);
  symlinkSync('.pnpm/gone', join(root, 'build/dangling'));
  symlinkSync('dangling', join(root, 'build/chain'));
  symlinkSync('../build/gone', join(root, 'other/outside'));
  symlinkSync('build', join(root, 'dist'));
  const find = (pattern: string, isItems = false) =>
    new OutputFinder(root).find({ name: 'o', pattern, isItems });
  for (const pattern of ['build', 'build/*', 'build/**', 'dist', 'dist/**']) {
    const top = pattern.split('/')[0]!;
    const { files, folders } = await find(pattern);
    assert.deepEqual([...files.keys()], [`${top}/app.js`], pattern);
    assert.deepEqual(
      Array.from(folders, ([path, { link }]) => [path, link]),
      [
        [top, undefined],
        [`${top}/chain`, `${top}/dangling`],
        [`${top}/dangling`, `${top}/.pnpm/gone`],
      ],
      pattern,
    );
  }
  await assert.rejects(find('other'), /"other\/outside" is a broken symlink/);
  await assert.rejects(find('build/*', true), /is a broken symlink/);
});

test('a cached output that matches nothing is named as it was written', async (t) => {
  const output = { name: 'o', pattern: withDirectories('dist/*') };
  await assert.rejects(new OutputFinder(treeOf(t, ['a'])).find(output), /matches "dist\/\*"/);
});

test('a directory brings no replaced results, unless the path names them', async (t) => {
  const root = treeOf(t, ['data/part-a', 'data/.skein-replaced/part-b']);
  const pathsOf = ({ files }: { files: readonly { path: string }[] }): string[] =>
    files.map(({ path }) => path);
  assert.deepEqual(pathsOf(await findFiles(['data'], root, 'files')), ['part-a']);
  assert.deepEqual(pathsOf(await findFiles(['*'], root, 'files')), ['data/part-a']);
  assert.deepEqual(pathsOf(await findFiles(['data/.skein-replaced'], root, 'files')), ['part-b']);
  assert.deepEqual([...(await findSource(['.'], root)).files.keys()], ['data/part-a']);
});

test('warns about hidden files that a file parameter omits', async (t) => {
  const root = treeOf(t, site);
  const noticesOf = async (...paths: string[]): Promise<string> =>
    (await findFiles(paths, root, 'files')).hiddenNotices!.join('\n');
  assert.match(await noticesOf('site/*'), /^leaves out hidden files: ".htaccess" \(/);
  assert.equal(await noticesOf('site/*', 'site/.htaccess'), '');
  await assert.rejects(noticesOf('**/*.txt'), /matches no files.*hidden.*b\.txt/);
});

test('warns about hidden files that a cache pattern omits', async (t) => {
  const work = treeOf(t, site);
  const remarks: string[] = [];
  for (const pattern of ['site/*', 'site/**', 's*'])
    await packCache(
      { path: work, work },
      [pattern],
      [],
      join(work, 'archive'),
      t.signal,
      (remark) => remarks.push(remark),
    );
  assert.equal(remarks.length, 1);
  assert.match(remarks[0]!, /^the cache of site\/\* leaves out .*"site\/.htaccess", "site\/.k" \(/);
});
