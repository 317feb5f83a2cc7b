/** `--cache-dir` overwrites no file of the user, and leaves nothing behind. */
import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { partialName, prepareCacheDirectory } from '../../src/cli/local/cache-directory.ts';

function directoryWith(t: TestContext, files: Record<string, string>): string {
  const directory = mkdtempSync(join(tmpdir(), 'skein-cache-'));
  t.after(() => rmSync(directory, { recursive: true }));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
  return directory;
}

test("refuses a user's file that has the name of the results", (t) => {
  for (const files of [{}, { '.gitignore': '*\n' }]) {
    const directory = directoryWith(t, { ...files, 'results.cache': 'my measurements' });
    assert.throws(() => prepareCacheDirectory(directory), /other files .* results\.cache/);
  }
});

test('accepts results of any format that have lost their .gitignore', (t) => {
  const directory = directoryWith(t, { 'results.cache': 'skein results 2\n' });
  prepareCacheDirectory(directory);
  assert.deepEqual(readdirSync(directory), ['.gitignore', 'results.cache']);
});

test('removes the file of a killed save, but not that of a save in progress', (t) => {
  const [killed, recent] = [partialName('12D3KooWkilled00'), partialName('12D3KooWrecent00')];
  const directory = directoryWith(t, { [killed]: '', [recent]: '' });
  utimesSync(join(directory, killed), 0, 0);
  prepareCacheDirectory(directory);
  assert.deepEqual(readdirSync(directory), ['.gitignore', recent]);
});
