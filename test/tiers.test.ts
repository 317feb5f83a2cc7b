/** Every test must belong to a tier. These tests catch the mistakes that would drop one from both. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { globSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test from 'node:test';
import { plainEnvironment } from './support/environment.ts';
import { endToEndFiles, QUICK_END_TO_END } from './support/files.ts';
import { parseResults } from './support/report.ts';
import { mayHaveFullTests } from './support/tiers.ts';

const sources = globSync('test/**/*.ts')
  .filter((file) => !path.basename(file).startsWith('tiers.'))
  .map((file) => ({ file, text: readFileSync(file, 'utf8') }));

const filesWhere = (isWrong: (text: string) => boolean): string[] =>
  sources.filter(({ text }) => isWrong(text)).map(({ file }) => file);

test('subtests have no test tier tag, because tagged subtests would never run', () => {
  assert.deepEqual(
    filesWhere((text) => /(?:\.test|\bstep)\(\s*['"`].*\[(?:full|both)\]/.test(text)),
    [],
  );
});

test('tests whose size depends on the test tier are tagged to run in both tiers', () => {
  assert.deepEqual(
    filesWhere((text) => text.includes('byTier(') !== text.includes('[both]')),
    [],
  );
});

test('the full test suite loads a file if the file or one of its helpers contains a tagged test', () => {
  const files = ['seeds', 'ports/transport-conformance', 'kernel/event-heap'];
  assert.deepEqual(
    files.map((name) => mayHaveFullTests(`test/sim/${name}.test.ts`)),
    [true, true, false],
  );
});

test('each end-to-end test file is assigned to a test tier', () => {
  assert.deepEqual(endToEndFiles('quick').toSorted(), QUICK_END_TO_END.toSorted());
  assert.deepEqual(
    [...endToEndFiles('quick'), ...endToEndFiles('full')].toSorted(),
    endToEndFiles().toSorted(),
  );
});

test('the test runner selects unit tests by tag and lists skipped tests and failed files', (t) => {
  const directory = mkdtempSync(path.join(realpathSync(tmpdir()), 'skein-tiers-'));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  const file = path.join(directory, 'sample.mjs');
  writeFileSync(
    file,
    `import test from 'node:test';
    import { byTier } from ${JSON.stringify(import.meta.resolve('./support/tiers.ts'))};
    test('untagged', () => {});
    test('skipped', { skip: 'no such program' }, () => {});
    test('sized ' + byTier('small', 'large') + ' [both]', () => {});
    test('heavy [full]', () => Promise.reject(new Error('expected')));`,
  );
  const run = (tier: string): unknown => {
    const { status, stdout } = spawnSync(
      process.execPath,
      ['test/unit.ts', '--kind', 'timeless', '--tier', tier, file],
      { env: { ...plainEnvironment(), NO_COLOR: '1', TEST_TIMES: undefined }, encoding: 'utf8' },
    );
    const { skipReasons, failedFiles } = parseResults(stdout);
    const passed = Array.from(stdout.matchAll(/^✔ (.*) \(/gm), ([, name]) => name);
    return [status, passed, skipReasons, failedFiles];
  };
  assert.deepEqual(run('quick'), [0, ['untagged', 'sized small [both]'], ['no such program'], []]);
  assert.deepEqual(run('full'), [1, ['sized large [both]'], [], [path.relative('.', file)]]);
});
