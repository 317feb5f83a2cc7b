/**
 * Goal: in a mixed-version cluster, no node receives a module that it would run differently than
 * specified.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { requiresOf } from '../../../src/core/cell/spec/lists/foreach-spec.ts';
import { lacking, requirementOf } from '../../../src/core/cell/spec/matching.ts';
import { ownTools, SOURCE_TOOL } from '../../../src/core/cell/spec/builtin-tools.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { capabilities } from '../../core/cell/support/cells.ts';
import { load } from '../helpers.ts';

test('an older node does not meet the requirements of modules that use newer features', async () => {
  const { modules } = await compileRun(
    await load(`
modules:
  a: { run: x, outputs: { log: a.log } }
  b: { run: x, outputs: { log: b.log }, retry: { attempts: 2, memory: x2 }, requires: { memory: 1KiB } }
  one: { needs: a, run: x, inputs: { LOG: "\${{ needs.a.outputs.log }}" } }
  after: { after: a, run: x }
  several: { needs: [a, b], run: x, inputs: { ALL: ["\${{ needs.a.outputs.log }}", "\${{ needs.b.outputs.log }}"] } }
  optional: { run: x, outputs: { log: { path: a.log, optional: true } } }
  grace: { run: x, grace: 1m }
  kept: { run: x, cache: { key: k, paths: deps } }
  items:
    strategy: { matrix: { os: [linux, darwin] } }
    requires: { os: "\${{ matrix.os }}" }
    run: x
    grace: 1m`),
  );
  const old = capabilities({ tools: { [SOURCE_TOOL]: '' } });
  const now = capabilities({ tools: ownTools });
  const lacks = (node: typeof old): [string, string[]][] =>
    modules.flatMap((module) =>
      requiresOf(module).flatMap((requires) => {
        const all = lacking(requirementOf({ ...module, requires }), node);
        return all.length === 0 ? [] : [[module.name, all] as [string, string[]]];
      }),
    );
  const newer = 'a newer version of Skein';
  const darwin = 'os darwin (has linux)';
  assert.deepEqual(lacks(old), [
    ['several', [newer]],
    ['optional', [newer]],
    ['grace', [newer]],
    ['kept', [newer]],
    ['items', [newer]],
    ['items', [darwin, newer]],
  ]);
  assert.deepEqual(lacks(now), [['items', [darwin]]]);
});
