/** Only the user's stack frames are kept, whatever Skein's own files are called. */
import assert from 'node:assert/strict';
import { realpathSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { build } from 'esbuild';
import { temporaryFolder } from '../harness.ts';

const source = fileURLToPath(new URL('../../../src/executor/shared/thrown.ts', import.meta.url));

test("omits Skein's own stack frames, in both source and bundled builds", async (t) => {
  const bundled = join(realpathSync(temporaryFolder(t)), 'chunk-1.js');
  await build({
    entryPoints: [source],
    outfile: bundled,
    bundle: true,
    platform: 'node',
    format: 'esm',
    logLevel: 'silent',
  });
  for (const file of [source, bundled]) {
    const { href } = pathToFileURL(file);
    const { thrownMessage } = (await import(
      href
    )) as typeof import('../../../src/executor/shared/thrown.ts');
    const error = new Error('no');
    error.stack = [
      'Error: no',
      'work (file:///home/a/work.ts:5:9)',
      'Rt (/app/skein:tasks:2:1326)',
      `execute (${new URL('host.js', href).href}:144:28)`,
      `${href}:1:2`,
      'node:internal/x:1:1',
    ].join('\n    at ');
    assert.equal(thrownMessage(error), 'Error: no\n    at work (file:///home/a/work.ts:5:9)');
  }
});
