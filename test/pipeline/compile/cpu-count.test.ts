import assert from 'node:assert/strict';
import { join } from 'node:path';
import test from 'node:test';
import { resourceParts } from '../../../src/core/cell/cache/parts.ts';
import { DryRunUploads } from '../../../src/io/blobs/uploads.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import { folderWith } from '../helpers.ts';

test('the CPU count is in a cache key only if the module or its source files mention it', async (t) => {
  const run = 'make -j"$SKEIN_CPUS"';
  const common = { cache: true, source: false, requires: { cpu: 2.5 } };
  const modules = {
    command: { ...common, run },
    steps: { ...common, steps: [{ run }] },
    script: { ...common, source: ['build.sh'], run: 'sh build.sh' },
    other: { ...common, run: 'make' },
  };
  const directory = await folderWith(t, {
    'p.json': JSON.stringify({ source: '.', modules }),
    'build.sh': run,
  });
  const pipeline = await loadPipeline(join(directory, 'p.json'));
  const spec = await compileRun(pipeline, {}, { place: new DryRunUploads() });
  const counts = spec.modules.map((module) => resourceParts(module).map(({ text }) => text));
  assert.deepEqual(counts, [['2'], ['2'], ['2'], []]);
});
