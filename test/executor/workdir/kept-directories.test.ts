/** `--keep-failed` keeps the working directories of failed modules, within limits. */
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readdirSync, readFileSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import {
  KEPT_DIRECTORIES_MAX,
  KEPT_DIRECTORIES_PER_RUN_MAX,
  KEPT_DIRECTORY_AGE_MS_MAX,
} from '../../../src/executor/shared/limits.ts';
import { KeptDirectories, keptName } from '../../../src/executor/workdir/kept-directories.ts';
import { bench, command, temporaryFolder, until } from '../harness.ts';

function bed(t: TestContext, isLow: () => boolean = () => false) {
  const workDir = temporaryFolder(t);
  const kept = new KeptDirectories(workDir, async () => isLow());
  const keep = (run: string, position: number, ageMs = 0): string | undefined => {
    mkdirSync(join(workDir, 'work'), { recursive: true });
    const path = kept.keep(join(workDir, 'work'), keptName(run, 'test', position));
    const at = new Date(Date.now() - ageMs);
    if (path !== undefined) utimesSync(path, at, at);
    return path;
  };
  return { kept, keep, names: () => readdirSync(join(workDir, 'kept')).toSorted() };
}

test("a retained working directory's name is a single safe path segment", () => {
  assert.equal(keptName('7f01-ab', '../build/x[3]', 9), '7f01-ab._build_x_3_.9');
});

test('limits the number of retained working directories per run and per node [full]', async (t) => {
  const { kept, keep, names } = bed(t);
  for (let at = 0; at < KEPT_DIRECTORIES_PER_RUN_MAX; at++) assert.ok(keep('old', at, 60_000));
  assert.equal(keep('old', 1000), undefined);
  assert.ok(keep('old', 0, 60_000), 'a later attempt replaces an earlier one');
  for (let at = 0; at < KEPT_DIRECTORIES_MAX; at++) keep(`new${at}`, 0);
  await kept.prune();
  assert.equal(names().length, KEPT_DIRECTORIES_MAX);
  assert.ok(names().every((name) => name.startsWith('new')));
});

test('reports the run and the remaining time of each retained working directory', async (t) => {
  const { kept, keep } = bed(t);
  assert.deepEqual(await kept.measure(), []);
  keep('7f01-ab', 0, KEPT_DIRECTORY_AGE_MS_MAX / 2);
  const [directory] = await kept.measure();
  assert.equal(directory?.runId, '7f01-ab');
  assert.equal(Math.round(KEPT_DIRECTORY_AGE_MS_MAX / directory.leftMs), 2);
});

test('deletes retained working directories when they expire or the disk is nearly full', async (t) => {
  let room = Infinity;
  const { kept, keep, names } = bed(t, () => names().length > room);
  keep('a', 0, KEPT_DIRECTORY_AGE_MS_MAX + 60_000);
  keep('b', 0, 60_000);
  keep('c', 0);
  await kept.prune();
  assert.deepEqual(names(), ['b.test.0', 'c.test.0']);
  room = 1;
  await kept.prune();
  assert.deepEqual(names(), ['c.test.0']);
});

test("a failed command's working directory is retained across restarts until an attempt succeeds", async (t) => {
  const first = bench(t);
  const failing = 'echo evidence > made.txt; exit 3';
  assert.deepEqual((await first.run(command(failing))).error, {
    code: 'MODULE_EXIT',
    message: 'exit code 3',
  });
  const path = (await first.run(command(failing, { keepFailed: true }))).error!.keptDirectory!;
  await new Promise<void>((resolve) => first.executor.stop(resolve));

  const second = bench(t, { workDir: first.workDir });
  assert.ok((await second.run(command('test ! -e made.txt', { keepFailed: true, module: 1 }))).ok);
  assert.equal(readFileSync(join(path, 'made.txt'), 'utf8'), 'evidence\n');
  assert.ok((await second.run(command('true', { keepFailed: true }))).ok);
  assert.ok(await until(() => !existsSync(path)));
  await new Promise<void>((resolve) => second.executor.stop(resolve));
});
