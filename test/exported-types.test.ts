/** A program that uses the library's types as the previous release's manual does still compiles. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import test from 'node:test';
import { API } from 'typescript/sync';
import { releasedSource } from './e2e/support/released.ts';
import { LAST_RELEASE } from './protocol/releases.ts';
import { breakingChanges } from './support/type-changes.ts';

const root = resolve(import.meta.dirname, '..');

/** The types whose values the manual tells programs to write. They only receive the others. */
const WRITTEN_TYPES =
  /^(?:\w+(?:Definition|Options|Request)|BlobPlace|PipelineText|GitFacts|Discover)\b/;

/**
 * The intended changes since that release. Each needs an upgrade step in the changelog, unless the
 * manual omits the member. Empty this list at each release.
 */
const INTENDED = [
  /^compileRun\(0\)\./,
  /^Pipeline\.settle\(0\)\./,
  /\.cache-age was removed$/,
  /^Pipeline\.concurrency\.queue is now optional$/,
  /^RunningNode\.newHttpToken was removed$/,
];

test('the exported types still suit programs for the previous release [full]', (t) => {
  const { folder, skip } = releasedSource(LAST_RELEASE.commit, 'src', 'package.json');
  if (skip !== undefined) return t.skip(skip);
  const files = [join(folder, 'src/index.ts'), join(root, 'src/index.ts')] as const;
  const config = join(folder, 'tsconfig.json');
  writeFileSync(
    config,
    JSON.stringify({ extends: join(root, 'tsconfig.json'), include: [], files }),
  );
  const api = new API({ cwd: folder });
  t.after(() => api.close());
  const [project] = api.createSnapshot({ openProjects: [config] }).getProjects();
  const changes = new Set([
    ...breakingChanges(project!, ...files, 'receives'),
    ...breakingChanges(project!, ...files, 'creates').filter((change) =>
      WRITTEN_TYPES.test(change),
    ),
  ]);
  assert.deepEqual(
    [...changes].filter((change) => !INTENDED.some((one) => one.test(change))),
    [],
  );
});
