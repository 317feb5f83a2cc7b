/**
 * Goal: repeating a request returns the same run, whichever version created it, and reusing its key
 * for a different run fails.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import test from 'node:test';
import { withBuiltinTools } from '../../../src/pipeline/compile/builtin-tools.ts';
import type { RunSpec } from '../../../src/core/cell/spec/types.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import { withOrigin } from '../../../src/pipeline/compile/origin.ts';
import { folderWith } from '../../pipeline/helpers.ts';
import { isSameRequest as isSame } from './same-request.ts';

async function specOf(text: string, isKept = true): Promise<RunSpec> {
  const pipeline = await loadPipeline({ text });
  const spec = await compileRun(pipeline);
  return isKept ? withOrigin(spec, pipeline, {}, undefined) : spec;
}

test('duplicate request detection ignores the pipeline file, which early versions do not store', async () => {
  const text = 'modules: { a: { run: make } }';
  const kept = await specOf(text);
  assert.notEqual(kept.origin, undefined);
  assert.ok(isSame(kept, await specOf(text, false)));
  assert.ok(!isSame(kept, await specOf('modules: { a: { run: make all } }')));
});

test('duplicate request detection compares the commands of conditional modules', async () => {
  const text = 'modules: { a: { run: make, if: true } }';
  assert.ok(isSame(await specOf(text), await specOf(text)));
  assert.ok(!isSame(await specOf(text), await specOf(text.replace('make', 'test'))));
});

test('duplicate request detection compares settings such as `if`, `retry`, `grace` and `concurrency`', async () => {
  const plain = 'modules: { a: { run: make, retry: 3 } }';
  const others = [
    plain.replace('retry: 3', 'retry: 3, if: always()'),
    plain.replace('retry: 3', 'retry: 3, if: false'),
    plain.replace('retry: 3', 'retry: 3, continue-on-error: true'),
    plain.replace('retry: 3', 'retry: { attempts: 3, only: 75 }'),
    plain.replace('retry: 3', 'retry: { attempts: 3, never: 75 }'),
    plain.replace('retry: 3', 'retry: 3, grace: 1m'),
    `concurrency: deploy\n${plain}`,
    `concurrency: { group: deploy, queue: max }\n${plain}`,
  ];
  const specs = await Promise.all([plain, ...others].map((text) => specOf(text)));
  for (const [at, one] of specs.entries())
    for (const [other, two] of specs.entries())
      assert.equal(isSame(structuredClone(one), two), at === other, `${at} and ${other}`);
});

test('duplicate request detection ignores fields that older clusters omitted', async () => {
  const text = 'modules: { a: { run: make, if: always() } }';
  const spec = await specOf(text);
  const described = { ...spec.modules[0]!, description: 'builds it', outputsOnFailure: true };
  const condition = { ...spec.modules[0]!.condition!, written: 'always()' };
  assert.ok(isSame(spec, { ...spec, modules: [described] }));
  assert.ok(isSame(spec, { ...spec, modules: [{ ...described, condition }] }));
});

test('a run with an `env-file` or a reusable pipeline is the same without `origin.authored`, unless a file has changed', async (t) => {
  const files = {
    'p.yaml': 'env-file: a.env\nmodules: { a: { uses: ./part.yaml }, b: { uses: ./f.ts } }',
    'a.env': 'A=1',
    'part.yaml': 'modules: { make: { run: make } }',
    'f.ts': 'export default () => 1;',
  };
  const specWith = async (changes: object): Promise<RunSpec> => {
    const folder = await folderWith(t, { ...files, ...changes });
    const pipeline = await loadPipeline(join(folder, 'p.yaml'));
    return withOrigin(await compileRun(pipeline), pipeline, {}, undefined);
  };
  const spec = await specWith({});
  const { authored, ...origin } = spec.origin!;
  assert.notEqual(authored, undefined);
  const stored = { ...spec, origin };
  assert.ok(isSame(spec, stored));
  for (const changes of [
    { 'a.env': 'A=2' },
    { 'part.yaml': 'modules: { make: { run: make all } }' },
    { 'f.ts': 'export default () => 2;' },
  ])
    assert.ok(!isSame(await specWith(changes), stored), JSON.stringify(changes));
});

test('a script whose `#!` line an older version ignored is the same in the same pipeline', async () => {
  const textOf = (module: object): string => JSON.stringify({ modules: { a: module } });
  for (const run of ['#!/bin/bash -u\nmake\n', '#!/bin/zsh\nmake\n']) {
    const spec = await specOf(textOf({ run }));
    const overruled = await specOf(textOf({ run, shell: 'bash' }));
    const older = { ...spec, modules: overruled.modules };
    assert.ok(isSame(spec, older));
    assert.ok(!isSame(spec, overruled));
    assert.ok(!isSame({ ...spec, env: { A: 'b' } }, older));
    const edited = await specOf(textOf({ run: run.replace('make', 'test') }));
    assert.ok(!isSame({ ...spec, modules: edited.modules }, older));
  }
});

test('a script whose `#!` line an older version ignored is the same in an edited or TypeScript pipeline', async () => {
  const textOf = (module: object): string => JSON.stringify({ modules: { a: module } });
  for (const hasText of [true, false])
    for (const run of ['#!/bin/bash -u\nmake\n', '#!/bin/zsh\nmake\n']) {
      const edited = (module: object) => specOf(`# A comment\n${textOf(module)}`, hasText);
      const spec = await specOf(textOf({ run }), hasText);
      const overruled = await edited({ run, shell: 'bash' });
      const older = { ...spec, modules: overruled.modules };
      assert.ok(isSame(await edited({ run }), older));
      assert.ok(!isSame(await edited({ run: run.replace('make', 'test') }), older));
      assert.ok(!isSame(await edited({ run: '#!/bin/bash -x\nmake\n' }), older));
      assert.ok(!isSame(overruled, spec), '`shell: bash` has been added');
      assert.ok(!isSame(spec, { ...overruled, given: [] }), '`shell: bash` has been removed');
    }
});

test('a cached module over a long list of files is the same without their digests', async () => {
  const spec = await specOf('modules: { a: { run: make, cache: true } }');
  const module = spec.modules[0]!;
  const itemDigests = '0'.repeat(32 * 5000);
  const cacheHints = { reads: [], pipelineFile: '', sourceDigest: '', itemDigests, listParams: [] };
  const digested = withBuiltinTools({ ...module, cacheHints });
  assert.notDeepEqual(digested.requires, module.requires);
  assert.ok(isSame({ ...spec, modules: [digested] }, spec));
});

test('a script with a `#!` line is different work under another interpreter', async () => {
  const specWith = (module: object) => specOf(JSON.stringify({ modules: { a: module } }), false);
  const run = '#!/bin/bash\nmake\n';
  for (const shell of ['zsh {0}', 'bash -x {0}'])
    assert.ok(!isSame(await specWith({ run, shell }), await specWith({ run })), shell);
});
