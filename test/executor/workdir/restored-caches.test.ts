/** Real build tools do the right work with a restored cache. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import type { Cid } from '../../../src/core/lib/ids.ts';
import type { ExecutorInit } from '../../../src/executor/node/executor-init.ts';
import { packCache, unpackCache } from '../../../src/executor/workdir/cache-archive.ts';
import { readOrigin } from '../../../src/executor/workdir/cache-origin.ts';
import type { Execution, ExecutionCache } from '../../../src/ports/executor.ts';
import { bench, bundled, command, temporaryFolder, until } from '../harness.ts';
import type { Bench, ExecutionOptions } from '../harness.ts';
import { HELD_TIMEOUT_MS, heldTimeouts } from '../held-timeouts.ts';
import { blobStore, inputOf, without } from './fixtures.ts';

/** A project with one cache, which each run restores and, unless it is a hit, replaces. */
class Project {
  readonly store: ReturnType<typeof blobStore>;
  node: Bench;
  archive: Cid | undefined;
  problem = '';
  isSubstitute = false;
  /** The archives that `archive` stands in for. */
  alternatives: Cid[] = [];
  readonly #t: TestContext;

  constructor(t: TestContext, init: Partial<ExecutorInit> = {}) {
    this.#t = t;
    this.store = blobStore(t);
    this.node = bench(t, { files: this.store, ...init });
  }

  cache(hit = false, keep: ExecutionCache['keep'] = 'on_success'): ExecutionCache {
    this.problem = '';
    return {
      paths: ['made'],
      archive: this.archive,
      alternatives: this.alternatives,
      hit: hit && this.archive !== undefined,
      keep,
      kept: ({ cid }, isSubstitute = false) => {
        this.alternatives = isSubstitute ? [this.archive!, ...this.alternatives] : [];
        [this.archive, this.isSubstitute] = [cid, isSubstitute];
      },
      failed: (why) => {
        this.problem = why;
      },
    };
  }

  /** Returns the command's output on one line, after checking that it explains a miss. */
  async run(script: string, source = {}, { hit = false, inputs = {} } = {}): Promise<string> {
    const all = [await inputOf(this.store, source), await inputOf(this.store, inputs, 'IN')];
    const outcome = await this.node.run(
      command(script, { inputs: all, caches: [this.cache(hit)] }),
    );
    assert.ok(outcome.ok, outcome.tail);
    const isRefused = this.problem.startsWith('not restored') && !outcome.tail.startsWith('true');
    const notice = isRefused ? `skein: the cache of made was ${this.problem}\n` : '';
    assert.ok(outcome.tail.startsWith(notice), outcome.tail);
    return outcome.tail.slice(notice.length).trim().replaceAll('\n', ' ');
  }

  /** Runs a script while another module has the path at which the cache was saved. */
  async runBeside(script: string, source = {}): Promise<string> {
    const flag = join(temporaryFolder(this.#t), 'flag');
    const waiting = `touch ${flag}; until [ -e ${flag}.go ]; do sleep 0.05; done; echo $SKEIN_CACHE_HIT`;
    const first = this.run(waiting, {}, { hit: true });
    assert.ok(await until(() => existsSync(flag)));
    const output = await this.run(script, source, { hit: true }).finally(() =>
      writeFileSync(`${flag}.go`, ''),
    );
    assert.equal(await first, 'true');
    return output;
  }

  /** Replaces the cache by an archive of one file, without a record of its origin. */
  async saveAsEarlierVersion(name: string, text: string): Promise<void> {
    const folder = temporaryFolder(this.#t);
    mkdirSync(join(folder, 'made'));
    writeFileSync(join(folder, 'made', name), text);
    this.archive = (
      await this.store.takeBytes(execFileSync('tar', ['-c', '-f', '-', '-C', folder, './made']))
    ).cid;
  }
}

const Makefile = `all: made/a made/b
made/%: %.txt
\t@mkdir -p made && cp $< $@ && echo built-$*
made/in: $(IN)/file
\t@mkdir -p made && cp $< $@ && echo built-in
`;
const noMake = without('make', '--version');
const build = 'make -s; cat made/a made/b';
const texts = (a: number, b: number): object => ({
  Makefile,
  'a.txt': `${a}\n`,
  'b.txt': `${b}\n`,
});

test(
  'after a cache is restored, `make` rebuilds only the changed source files [full]',
  { skip: noMake },
  async (t) => {
    const project = new Project(t);
    assert.equal(await project.run(build, texts(1, 1)), 'built-a built-b 1 1');
    assert.equal(await project.run(build, texts(1, 1)), '1 1');
    assert.equal(await project.run(build, texts(2, 1)), 'built-a 2 1');
    assert.equal(await project.run(build, texts(1, 1)), 'built-a 1 1', 'reverted');
    assert.equal(await project.run('make -s made/a', texts(1, 3)), '');
    assert.equal(await project.run(build, texts(1, 3)), 'built-b 1 3', 'left out of date');
    await project.run('sleep 0.02; echo 9 > a.txt; make -s', texts(1, 3));
    assert.equal(await project.run(build, texts(1, 3)), 'built-a 1 3', 'changed by the module');
    await project.run('touch -t 209901010000 made/a', texts(1, 3));
    assert.equal(await project.run(build, texts(4, 3)), 'built-a 4 3', 'cached in the future');
    await project.run('true', { ...texts(4, 3), extra: '' });
    assert.equal(await project.run(build, texts(4, 3)), 'built-a built-b 4 3', 'a removed file');
  },
);

test(
  '`make` rebuilds after an input changes or a cache from an earlier version is restored',
  { skip: noMake },
  async (t) => {
    const project = new Project(t);
    const run = (file: string): Promise<string> =>
      project.run('make -s made/in; cat made/in', { Makefile }, { inputs: { file } });
    assert.deepEqual(
      [await run('1'), await run('1'), await run('2')],
      ['built-in 1', '1', 'built-in 2'],
    );
    await project.saveAsEarlierVersion('a', 'stale\n');
    assert.equal(
      await project.run(`cat made/a; ${build}`, texts(1, 1)),
      'stale built-a built-b 1 1',
    );
  },
);

test('restoring a cache neither overwrites changed source files nor recreates deleted ones [full]', async (t) => {
  const project = new Project(t);
  await project.run('echo 1 > made/own', { 'made/a': 'old\n', 'made/gone': '' });
  assert.equal(await project.run('cat made/a; ls made', { 'made/a': 'new\n' }), 'new a own');
});

test('fully unpacks a cache archive with several megabytes of metadata [full]', async (t) => {
  const [work, target] = [temporaryFolder(t), temporaryFolder(t)];
  const [archive, content] = [join(work, 'archive'), randomBytes(3e6)];
  writeFileSync(join(work, 'made'), content);
  const files = [['work/file', randomBytes(2e6).toString('base64'), 1] as const];
  assert.equal(await packCache({ path: work, work }, ['made'], files, archive, t.signal), '');
  await unpackCache(target, archive, t.signal);
  assert.ok(readFileSync(join(target, 'made')).equals(content));
  assert.deepEqual(readOrigin(archive), { directory: work, isBound: false, files });
});

const recordPath = '[ "$SKEIN_CACHE_HIT" = true ] || { mkdir made; pwd > made/path; }';
const checkPath = `${recordPath}; [ "$(cat made/path)" = "$PWD" ]; echo "$SKEIN_CACHE_HIT"`;

test('restores a path-dependent cache to its original path, or rebuilds it once [full]', async (t) => {
  const project = new Project(t);
  const run = (): Promise<string> => project.run(checkPath, {}, { hit: true });
  assert.deepEqual([await run(), await run()], ['false', 'true']);

  const { executor, workDir } = project.node;
  await new Promise<void>((resolve) => executor.stop(resolve));
  assert.deepEqual(
    readdirSync(workDir).filter((name) => name.startsWith('c-')),
    [],
  );
  project.node = bench(t, { files: project.store, workDir });
  assert.equal(await run(), 'true', 'after a restart');

  project.node = bench(t, { files: project.store });
  assert.equal(await run(), 'false');
  assert.match(project.problem, /^not restored, .* which this node does not have$/);
  assert.deepEqual([project.isSubstitute, await run()], [true, 'true']);

  await project.saveAsEarlierVersion('path', '/data/work/s-0a1b2c3d/x17/work\n');
  assert.equal(await run(), 'false');
  assert.match(project.problem, /a working directory that is gone$/);
  assert.equal(await run(), 'true');
});

for (const [kind, write, read] of [
  ['text', 'cat', 'cat'],
  ['a compressed file', 'gzip', 'gzip -d'],
  ['Base64', 'base64 -w0', 'base64 -d'],
] as const)
  test(`a cache with its path in ${kind} gets one archive for each path in use [full]`, async (t) => {
    const project = new Project(t);
    const script = `[ "$SKEIN_CACHE_HIT" = true ] || { mkdir made; pwd | ${write} > made/path; }
      [ "$(${read} < made/path)" = "$PWD" ]; echo "$SKEIN_CACHE_HIT"`;
    await project.run(script);
    assert.equal(await project.runBeside(script), 'false');
    assert.match(project.problem, /which is in use$/);
    assert.deepEqual([project.isSubstitute, await project.runBeside(script)], [true, 'true']);
  });

test('a cache without a known mention hits side by side, and nobody has its path [full]', async (t) => {
  const project = new Project(t);
  await project.run('mkdir made; pwd | rev > made/path');
  const script = '[ ! -e "$(rev made/path)" ]; echo "$SKEIN_CACHE_HIT"';
  assert.equal(await project.runBeside(script), 'true');
});

const noVenv = without('python3', '-c', 'import venv');
test(
  'a virtualenv still works after being restored from a cache [full]',
  { skip: noVenv },
  async (t) => {
    const project = new Project(t);
    const script = `[ "$SKEIN_CACHE_HIT" = true ] || python3 -m venv --without-pip made
    . made/bin/activate; echo "$SKEIN_CACHE_HIT"; python3 -c 'import sys; print(sys.prefix != sys.base_prefix)'`;
    assert.equal(await project.run(script, {}, { hit: true }), 'false True');
    assert.equal(await project.run(script, {}, { hit: true }), 'true True');
    const own = `${script}; [ "$(command -v python3)" = "$PWD/made/bin/python3" ]`;
    assert.equal(await project.runBeside(own), 'false True');
    assert.equal(await project.runBeside(own), 'true True');
  },
);

const noCMake = noMake || without('cmake', '--version');
test('a cached CMake directory builds incrementally [full]', { skip: noCMake }, async (t) => {
  const project = new Project(t);
  const list = `cmake_minimum_required(VERSION 3.10)
    project(copy NONE)
    add_custom_command(OUTPUT copy DEPENDS \${CMAKE_SOURCE_DIR}/text COMMAND cp \${CMAKE_SOURCE_DIR}/text copy)
    add_custom_target(everything ALL DEPENDS copy)`;
  const script = `cmake -S . -B made > log; cmake --build made > log; grep -c Generating log || true; cat made/copy`;
  const run = (text: string): Promise<string> =>
    project.run(script, { 'CMakeLists.txt': list, text });
  assert.deepEqual([await run('a'), await run('a'), await run('b')], ['1 a', '0 a', '1 b']);
  assert.equal(await project.runBeside(script, { 'CMakeLists.txt': list, text: 'c' }), '1 c');
});

const functions = `import { mkdirSync, writeFileSync } from 'node:fs';
  const write = () => { mkdirSync('made', { recursive: true }); writeFileSync('made/report', 'x'); };
  export const hang = ({ env }) => { write(); writeFileSync(env.GATE, ''); return new Promise(() => setInterval(() => {}, 1000)); };
  export const exit = () => { write(); process.exit(3); };
  export const load = async ({ workDir }) => { write(); return { text: (await import(workDir + '/text.mjs')).default }; };`;

test('a function that runs in the same directory as an earlier call reloads its imports [full]', async (t) => {
  const project = new Project(t);
  for (const text of ['first', 'second']) {
    const inputs = [await inputOf(project.store, { 'text.mjs': `export default '${text}'` })];
    const call = bundled(functions, 'load', { inputs, caches: [project.cache()] });
    assert.deepEqual((await project.node.run(call)).values, { text });
  }
});

test('a function that times out or exits keeps its outputs and caches [full]', async (t) => {
  const { supervisorProgram, gate } = heldTimeouts(t);
  const project = new Project(t, { supervisorProgram });
  const files = { inputs: [], outputs: [{ name: 'report', pattern: 'made/report' }] };
  const call = (name: string, spec: ExecutionOptions['spec']): Execution =>
    bundled(functions, name, {
      env: { GATE: gate },
      caches: [project.cache(false, 'on_failure')],
      spec: { files, outputsOnFailure: true, ...spec },
    });
  for (const [name, code, spec] of [
    ['exit', 'MODULE_EXIT', {}],
    ['hang', 'MODULE_TIMEOUT', { timeoutMs: HELD_TIMEOUT_MS, graceMs: 2000 }],
  ] as const) {
    project.archive = undefined;
    const outcome = await project.node.run(call(name, spec));
    assert.deepEqual([outcome.error?.code, outcome.files?.['report']?.name], [code, 'report']);
    assert.notEqual(project.archive, undefined);
  }
});

test('a cache that mentions the path of its packages is a miss once they have another [full]', async (t) => {
  const project = new Project(t);
  const hits = async (target: string, ...prefixes: string[]): Promise<string> => {
    project.archive = undefined;
    const script = `mkdir -p made; ln -sfn ${target} made/python; echo $SKEIN_CACHE_HIT`;
    const found = [];
    for (const prefix of prefixes) {
      const environment = { prefix, variables: { PREFIX: prefix } };
      const caches = [project.cache(true)];
      const { tail } = await project.node.run(command(script, { environment, caches }));
      found.push(tail.trim().split('\n').at(-1));
    }
    return found.join(' ');
  };
  assert.equal(await hits('$PREFIX/python', '/1/env', '/2/env', '/2/env'), 'false false true');
  assert.equal(await hits('/bin/python', '/1/env', '/2/env'), 'false true');
});
