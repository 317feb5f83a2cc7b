/** Sets each added field of a run and a module in turn, and checks what the previous level does. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { declaredRefusals } from '../../../../src/core/cell/spec/declared-refusals.ts';
import type { RunSpec } from '../../../../src/core/cell/spec/types.ts';
import {
  unknownAt,
  versionedFingerprint,
} from '../../../../src/core/cell/spec/versioned-fields.ts';
import { moduleTemplate } from '../../../../src/records/module.ts';
import { runRest, specAtLevel } from '../../../../src/records/run.ts';
import * as shapes from '../../../../src/records/shape.ts';
import { added, refuse, drop } from '../../../../src/records/spec-field.ts';
import { addedFields, sampleOf } from '../../../records/sample-values.ts';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';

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
  if (since === undefined) continue;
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
      assert.deepEqual(specAtLevel(spec!, since - 1), specAtLevel(without!, since - 1));
    });
}

test('a refused field is found in nested records, unless it is a flag that is false', () => {
  const item = shapes.struct({
    loud: added(LEVEL, shapes.flag, refuse('`loud`')),
    hint: added(LEVEL, shapes.flag, drop('it is only shown')),
    style: added(LEVEL, shapes.struct({ bold: shapes.flag }), drop('it is only shown')),
  });
  const refusals = declaredRefusals(shapes.struct({ items: shapes.list(item, 9) }), 'module');
  assert.deepEqual(
    refusals.map(({ since, name }) => [since, name]),
    [[LEVEL, '`loud`']],
  );
  const { usage } = refusals[0]!;
  assert.deepEqual(usage({ items: [{}, { loud: true }] }), [null, true]);
  assert.equal(usage({ items: [{ loud: false, hint: true }] }), undefined);
});

test('an added field must say what older levels do, in nested records too', () => {
  // @ts-expect-error The third argument is required.
  const undecided = added(LEVEL, shapes.flag);
  for (const field of [undecided, shapes.added(LEVEL, shapes.flag)]) {
    const record = shapes.struct({ outer: shapes.trailing(shapes.struct({ field })) });
    assert.throws(() => declaredRefusals(record, 'module'), /module\.outer\.field must declare/);
  }
});
