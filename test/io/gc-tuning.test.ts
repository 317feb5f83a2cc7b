/**
 * V8 reports unknown flags on stderr, so this test catches a new Node.js version that drops the
 * flag.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import test from 'node:test';

test('tuning the garbage collector succeeds without printing a warning', () => {
  const { stderr, status } = spawnSync(
    process.execPath,
    [
      '--input-type=module',
      '--eval',
      `import { tuneGcForBuffers } from '${new URL('../../src/io/gc-tuning.ts', import.meta.url).href}'; tuneGcForBuffers();`,
    ],
    { encoding: 'utf8' },
  );
  assert.deepEqual([stderr, status], ['', 0]);
});
