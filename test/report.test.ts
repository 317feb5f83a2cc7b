/** Checks what the test runner prints for several files. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test from 'node:test';
import { plainEnvironment } from './support/environment.ts';
import { parseResults } from './support/report.ts';

const FILES = {
  'a.mjs': `test('quiet', (t) => t.test('quiet too', () => {})); test('absent', { skip: 'why' });`,
  'b.mjs': `test('broken', () => { throw new Error('the cause'); }); test('quiet', () => {});`,
  'c.mjs': `throw new Error('cannot load');`,
};

for (const [mode, flags] of Object.entries({
  'separate processes': [],
  'one process': ['--kind', 'timeless'],
}))
  test(`the test reporter prints one line per file and all failures when tests run in ${mode}`, (t) => {
    const cwd = mkdtempSync(path.join(realpathSync(tmpdir()), 'skein-report-'));
    t.after(() => rmSync(cwd, { recursive: true, force: true }));
    for (const [name, text] of Object.entries(FILES))
      writeFileSync(path.join(cwd, name), `import test from 'node:test'; ${text}`);
    const { status, stdout } = spawnSync(
      process.execPath,
      [path.join(import.meta.dirname, 'unit.ts'), ...flags, '*.mjs'],
      {
        cwd,
        env: { ...plainEnvironment(), NO_COLOR: '1', TEST_TIMES: undefined },
        encoding: 'utf8',
      },
    );
    assert.equal(status, 1);
    assert.deepEqual(stdout.match(/^(?:ok|FAIL) .*(?= \()/gm), [
      'ok   a.mjs: 2 passed, 1 skipped',
      'FAIL b.mjs: 1 passed, 1 failed',
      'FAIL c.mjs: 1 failed',
    ]);
    assert.doesNotMatch(stdout, /quiet/);
    assert.match(stdout, /failing tests:[^]*^✖ broken .*\n +Error: the cause/m);
    assert.match(stdout, /cannot load/);
    const { counts, failedFiles } = parseResults(stdout);
    assert.deepEqual(Object.fromEntries(counts), { pass: 3, fail: 2, skipped: 1 });
    assert.deepEqual(failedFiles, ['b.mjs', 'c.mjs']);
  });
