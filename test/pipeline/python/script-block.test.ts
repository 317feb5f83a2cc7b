/** A Python function with a PEP 723 block is assigned only to nodes that have uv. */
import assert from 'node:assert/strict';
import path from 'node:path';
import test from 'node:test';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { attachedFilesOf } from '../../../src/pipeline/compile/origin.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import { hasScriptBlock } from '../../../src/pipeline/python/script-block.ts';
import { folderWith } from '../helpers.ts';

const BLOCK = '# /// script\n# dependencies = ["rich"]\n#\n# ///\n';

test('ignores inline Python metadata blocks that are incomplete or not of type `script`', () => {
  for (const source of [BLOCK, `\uFEFF${BLOCK}`, `#!/bin/x\n${BLOCK}`.replaceAll('\n', '\r\n')])
    assert.equal(hasScriptBlock(source), true, source);
  for (const source of ['', '# /// script\nx = 1\n# ///\n', BLOCK.replace('script', 'other')])
    assert.equal(hasScriptBlock(source), false, source);
});

test('a Python module with inline script metadata requires uv, even in a rerun', async (t) => {
  const folder = await folderWith(t, {
    'pipeline.yaml': 'modules: { a: { uses: ./a.py#f }, b: { uses: ./b.py#f } }',
    'a.py': `${BLOCK}def f(ctx): pass\n`,
    'b.py': 'def f(ctx): pass\n',
  });
  const pipeline = await loadPipeline(path.join(folder, 'pipeline.yaml'));
  // A run that is only shown skips the syntax check, which would start Python.
  const first = await compileRun(pipeline, {}, { isOnlySeen: true });
  const again = await compileRun(pipeline, {}, { beside: attachedFilesOf(first) });
  for (const { modules } of [first, again])
    assert.deepEqual(
      modules.map(({ requires }) => requires.tools['uv']),
      ['*', undefined],
    );
});
