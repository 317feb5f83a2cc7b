/**
 * Goal: in a mixed-version cluster, no node receives a module that it would run differently than
 * specified.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { requiresOf } from '../../../src/core/cell/spec/lists/foreach-spec.ts';
import { lacking, requirementOf } from '../../../src/core/cell/spec/matching.ts';
import { ownTools, SOURCE_TOOL } from '../../../src/core/cell/spec/builtin-tools.ts';
import * as builtinTools from '../../../src/core/cell/spec/builtin-tools.ts';
import { withBuiltinTools } from '../../../src/pipeline/compile/builtin-tools.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { moduleTemplate } from '../../../src/records/module.ts';
import { capabilities } from '../../core/cell/support/cells.ts';
import { addedFields, sampleOf } from '../../records/sample-values.ts';
import { load } from '../helpers.ts';

test('a node without a built-in tool does not meet the requirements of modules that need it', async () => {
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

test('a module field that older cells refuse requires a tool, unless only the leader acts on it', () => {
  // A worker may be older than its cell, and is sent modules without the fields that it lacks.
  const ofLeader: readonly string[] = ['policy.limits[].perMs'];
  const withoutTool = addedFields(moduleTemplate, 'module', (module) => module)
    .filter(({ shape }) => shape.olderLevels?.type === 'refuse')
    .filter(({ shape, set }) => {
      const toolsOf = (value: unknown): string =>
        JSON.stringify(withBuiltinTools({ ...set(value), name: 'a', needs: [] }).requires.tools);
      return toolsOf(sampleOf(shape)) === toolsOf(undefined);
    });
  assert.deepEqual(
    withoutTool.map(({ path }) => path.slice('module.'.length)).toSorted(),
    ofLeader.toSorted(),
    'give the field a tool in src/pipeline/compile/builtin-tools.ts, or add it to `ofLeader`',
  );
});

test('every node advertises each built-in tool that does not depend on its host', () => {
  const ofSomeHosts = [
    'ENGINE',
    'SANDBOX',
    'FIXED_PATH',
    'ISOLATION',
    'PACKAGES',
    'MUSL',
    'GLIBC',
    'NODE_ABI',
    'NODE',
    'ON_BACKLOG',
  ];
  const missing = Object.entries(builtinTools)
    .filter(([name, tool]) => name.endsWith('_TOOL') && !Object.hasOwn(ownTools, tool as string))
    .map(([name]) => name.slice(0, -'_TOOL'.length));
  assert.deepEqual(missing.toSorted(), ofSomeHosts.toSorted(), 'add the tool to `ownTools`');
});
