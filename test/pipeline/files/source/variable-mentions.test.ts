/** The source files of cached modules are searched for variables once, and again when they change. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test, { type TestContext } from 'node:test';
import { FileHashCache } from '../../../../src/io/blobs/file-hash-cache.ts';
import { putKnown } from '../../../../src/io/blobs/incremental-upload.ts';
import { DryRunUploads } from '../../../../src/io/blobs/uploads.ts';
import { compileRun } from '../../../../src/pipeline/compile/compile.ts';
import type { BlobPlace } from '../../../../src/pipeline/files/params/param-files.ts';
import { loadPipeline } from '../../../../src/pipeline/load.ts';

const PIPELINE = `source: [lib, own]
modules:
  a: { source: [lib, own/a], run: a, cache: true }
  b: { source: [lib, own/b], run: b, cache: true }
  each: { source: [lib], foreach: [1, 2], run: each, cache: true }
`;
/** The name begins in one chunk of the file, and ends in the next. */
const LARGE = `${'x'.repeat(17 * 64 * 1024 - 5)}SKEIN_ITEM_INDEX`;

class Project {
  readonly #root: string;
  readonly #streams;

  /** @param ageMs How long before each submission the files seem to have been written. */
  constructor(t: TestContext, ageMs: number) {
    this.#root = fs.realpathSync(fs.mkdtempSync(path.join(tmpdir(), 'skein-mentions-')));
    t.after(() => fs.rmSync(this.#root, { recursive: true }));
    const files = { 'p.yaml': PIPELINE, 'lib/small': '', 'lib/large': LARGE, 'own/b': 'plain' };
    for (const [name, text] of Object.entries({ ...files, 'own/a': 'SKEIN_PARAMS_FILE' }))
      this.write(name, text);
    t.mock.timers.enable({ apis: ['Date'], now: fs.statSync(this.#root).mtimeMs + ageMs });
    this.#streams = t.mock.method(fs, 'createReadStream').mock;
  }

  write(name: string, text: string): void {
    const file = path.join(this.#root, name);
    fs.mkdirSync(path.dirname(file), { recursive: true });
    fs.writeFileSync(file, text);
  }

  editCache(edit: (text: string) => string): void {
    const [file = ''] = fs.globSync(path.join(this.#root, 'cache/*'));
    fs.writeFileSync(file, edit(fs.readFileSync(file, 'utf8')));
  }

  /** Returns what each module may read, and the files that were opened only to search them. */
  async submit(): Promise<{ reads: string[]; searched: string[] }> {
    const cacheOf = (folder: string) => FileHashCache.of(path.join(this.#root, 'cache'), folder);
    const target = { missing: async () => [], putSmall: async () => [], putLarge: assert.fail };
    const place: BlobPlace = Object.assign<BlobPlace, Partial<BlobPlace>>(new DryRunUploads(), {
      putKnown: async (folder, files, tell) => putKnown(files, await cacheOf(folder), target, tell),
      knownMentions: cacheOf,
    });
    this.#streams.resetCalls();
    const pipeline = await loadPipeline(path.join(this.#root, 'p.yaml'));
    const { modules } = await compileRun(pipeline, {}, { place });
    return {
      reads: modules.map(({ cacheHints }) => cacheHints!.reads.join()),
      searched: this.#streams.calls
        .map(({ arguments: [file] }) => path.basename(String(file)))
        .sort(),
    };
  }
}

const READS = ['list,params', '', 'index'];
const ALL_FILES = ['a', 'b', 'large', 'small'];

test('unchanged source files are not read again, and a changed one is', async (t) => {
  const project = new Project(t, 60_000);
  assert.deepEqual(await project.submit(), { reads: READS, searched: ['large'] });
  assert.deepEqual(await project.submit(), { reads: READS, searched: [] });
  project.write('own/a', 'nothing');
  project.write('own/b', 'SKEIN_MODULE');
  assert.deepEqual(await project.submit(), { reads: ['', 'index,name', 'index'], searched: [] });
});

test('files that are too new to be cached are searched once for all modules', async (t) => {
  const project = new Project(t, -60_000);
  for (const _ of ['first', 'second'])
    assert.deepEqual(await project.submit(), { reads: READS, searched: ALL_FILES });
});

test('a cache that was written for other variables keeps only its hashes', async (t) => {
  const project = new Project(t, 60_000);
  await project.submit();
  project.editCache((text) => text.replace('SKEIN_MODULE', 'SKEIN_OTHER'));
  assert.deepEqual(await project.submit(), { reads: READS, searched: ALL_FILES });
  assert.deepEqual(await project.submit(), { reads: READS, searched: [] });
});
