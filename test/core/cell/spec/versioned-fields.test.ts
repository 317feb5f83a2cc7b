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
import type { AddedShape, AnyShape } from '../../../../src/records/shape.ts';
import { added, refuse } from '../../../../src/records/spec-field.ts';

/** Returns a value of a shape in which no optional field is set. */
function sampleOf(shape: AnyShape): any {
  switch (shape.kind) {
    case 'struct':
      return Object.fromEntries(
        Object.entries(shape.fields)
          .filter(([, { kind }]) => kind !== 'added' && kind !== 'optional' && kind !== 'mark')
          .map(([name, field]) => [name, sampleOf(field)]),
      );
    case 'union': {
      const [type, variant] = Object.entries(shape.variants)[0]!;
      return { type, ...sampleOf(variant) };
    }
    case 'either':
      return sampleOf(shape.shapes[0]);
    case 'added':
    case 'optional':
      return sampleOf(shape.shape);
    case 'list':
    case 'values':
      return [sampleOf(shape.item)];
    case 'jsonList':
      return [1];
    case 'textMap':
      return {};
    case 'text':
      return 'a';
    case 'number':
      return shape.min;
    case 'choice':
      return shape.words[0];
    case 'flag':
    case 'mark':
      return true;
    case 'byHand':
      throw new Error('a specification has no hand-written codecs');
  }
}

interface Field {
  readonly path: string;
  readonly shape: AddedShape;
  /** Returns a sample of the outermost shape in which the field has this value. */
  readonly set: (value: unknown) => any;
}

function addedFields(shape: AnyShape, path: string, set: Field['set']): Field[] {
  switch (shape.kind) {
    case 'added':
      return [{ path, shape, set }, ...addedFields(shape.shape, path, set)];
    case 'optional':
      return addedFields(shape.shape, path, set);
    case 'struct':
      return Object.entries(shape.fields).flatMap(([name, field]) =>
        addedFields(field, `${path}.${name}`, (value) =>
          set({ ...sampleOf(shape), ...(value !== undefined && { [name]: value }) }),
        ),
      );
    case 'union':
      return Object.entries(shape.variants).flatMap(([type, variant]) =>
        addedFields(variant, `${path}.${type}`, (value) => set({ type, ...(value as object) })),
      );
    case 'either':
      return shape.shapes.flatMap((variant) => addedFields(variant, path, set));
    case 'list':
      return addedFields(shape.item, `${path}[]`, (value) => set([value]));
    default:
      return [];
  }
}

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
