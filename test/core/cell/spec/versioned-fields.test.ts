/** Sets each added field of a run and a module in turn, and checks what the previous level does. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { declaredRefusals } from '../../../../src/core/cell/spec/declared-refusals.ts';
import type { RunSpec } from '../../../../src/core/cell/spec/types.ts';
import {
  reducedTo,
  unknownAt,
  versionedFingerprint,
} from '../../../../src/core/cell/spec/versioned-fields.ts';
import { moduleTemplate } from '../../../../src/records/module.ts';
import { runRest } from '../../../../src/records/run.ts';
import * as shapes from '../../../../src/records/shape.ts';
import { added, refuse } from '../../../../src/records/spec-field.ts';
import { addedFields, sampleOf } from '../../../records/sample-values.ts';

function specOf(run: unknown, module: unknown): RunSpec {
  const modules = [{ ...(module as object), name: 'a', needs: [] }];
  return { name: 'run', params: {}, env: {}, bundles: {}, modules, ...(run as object) } as never;
}

const fields = [
  ...addedFields(runRest, 'run', (run) => specOf(run, sampleOf(moduleTemplate))),
  ...addedFields(moduleTemplate, 'module', (module) => specOf({}, module)),
];

for (const { path, shape, set } of fields) {
  const { since, olderLevels } = shape;
  const [spec, without]: RunSpec[] = [set(sampleOf(shape)), set(undefined)];
  if (olderLevels?.type === 'refuse')
    test(`level ${since - 1} refuses ${path}`, () => {
      assert.equal(unknownAt(since - 1, without!), undefined);
      assert.equal(unknownAt(since - 1, spec!), olderLevels.feature);
      assert.equal(unknownAt(since, spec!), undefined);
      assert.notEqual(versionedFingerprint(spec!), versionedFingerprint(without!));
    });
  if (olderLevels?.type === 'drop')
    test(`level ${since - 1} drops ${path}`, () => {
      assert.equal(unknownAt(since - 1, spec!), undefined);
      assert.equal(versionedFingerprint(spec!), versionedFingerprint(without!));
      // Level 0 gets the spelling of a list's numbers in the place of its values.
      if (since > 1) assert.deepEqual(reducedTo(since - 1, spec!), reducedTo(since - 1, without!));
    });
}

test('a flag that is false is not refused', () => {
  assert.equal(unknownAt(0, specOf({ noCache: false }, sampleOf(moduleTemplate))), undefined);
});

test('resumes of one run are the same request, whichever modules they reuse', () => {
  const [first, second] = [[], [{ module: 0, earlier: 0, forced: false }]].map((modules) =>
    versionedFingerprint(specOf({ resumes: { run: 'a', modules } }, sampleOf(moduleTemplate))),
  );
  assert.equal(first, second);
});

test('an added field must say what older levels do, in nested records too', () => {
  // @ts-expect-error The third argument is required.
  const undecided = added(9, shapes.flag);
  for (const field of [undecided, shapes.added(9, shapes.flag)]) {
    const record = shapes.struct({ outer: added(5, shapes.struct({ field }), refuse('`outer`')) });
    assert.throws(() => declaredRefusals(record, 'module'), /module\.outer\.field must declare/);
  }
});
