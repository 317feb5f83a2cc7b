/**
 * Goal: repeating a request returns the same run, whichever version created it, and reusing its key
 * for a different run fails.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { RunRecord } from '../../../src/core/cell/state/state.ts';
import type { RunSpec } from '../../../src/core/cell/spec/types.ts';
import { runToCompletion } from '../../../src/core/lib/slice.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import { withOrigin } from '../../../src/pipeline/compile/origin.ts';
import { encodeSpec } from '../../../src/protocol/spec-codec.ts';
import { matchesRequest } from '../../../src/runtime/client/key-used.ts';

async function specOf(text: string, isKept = true): Promise<RunSpec> {
  const pipeline = await loadPipeline({ text });
  const spec = await compileRun(pipeline);
  return isKept ? withOrigin(spec, pipeline, {}, undefined) : spec;
}

function isSame(asked: RunSpec, made: RunSpec): boolean {
  const run = { source: null, summary: false, rerunOf: 0, spec: made } as unknown as RunRecord;
  const request = { type: 'submit', requestKey: 'k' } as const;
  return runToCompletion((slice) => matchesRequest(request, encodeSpec(asked), run, slice));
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
