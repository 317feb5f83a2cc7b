/** Tests when the code of a command's own file is saved, used and replaced. */
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'node:test';
import { runCachedScript } from '../../src/cli/cached-script.ts';

test('the code cache is rewritten after a failed process, or if it is damaged or outdated', (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'skein-cached-script-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const [file, entry] = [join(directory, 'one.js'), join(directory, 'one.js.code')];
  t.mock.method(process, 'uptime', () => 0.2);
  const once = t.mock.method(process, 'once', () => process);
  const run = (exitCode: number, cache = directory): { value: unknown; saves: boolean } => {
    once.mock.resetCalls();
    const value = runCachedScript(file, cache);
    const onExit = once.mock.calls[0]?.arguments[1] as ((code: number) => void) | undefined;
    onExit?.(exitCode);
    return { value, saves: onExit !== undefined };
  };
  writeFileSync(file, '1 + 1');
  assert.deepEqual(
    [1, 0, 0, 1].map((code) => run(code).saves),
    [true, true, false, false],
  );

  const bytes = readFileSync(entry);
  const flipped = bytes.map((byte, at) => (at === bytes.length >> 1 ? ~byte : byte));
  for (const damaged of [flipped, bytes.subarray(0, 10), '']) {
    writeFileSync(entry, damaged);
    assert.deepEqual(run(0), { value: 2, saves: true });
  }

  // V8 itself would accept the old code, because the source has the same length.
  const { ctimeMs } = statSync(file);
  while (statSync(file).ctimeMs === ctimeMs) writeFileSync(file, '2 + 2');
  assert.deepEqual(run(0), { value: 4, saves: true });
  assert.equal(run(0, join(directory, 'missing')).value, 4);
});
