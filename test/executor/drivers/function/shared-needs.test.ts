/** Long values of dependencies reach a function's process once, and each call gets its own copy. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { CONTEXT_BITS } from '../../../../src/core/cell/cache/context-bits.ts';
import { SHARED_NEEDS_MAX } from '../../../../src/core/cell/spec/lists/shared-needs.ts';
import { bench, bundled, registered, type ExecutionOptions } from '../../harness.ts';
import { lacksPython, outputsOf, python } from '../python/support.ts';

const LENGTH = 2000;
const item = { index: 0, value: 'read', file: null };

/** Each function reports what it is given, and then damages it. */
const languages = {
  JavaScript: {
    skip: false,
    call: (options: ExecutionOptions) =>
      bundled(
        `export function f(ctx) {
          if (ctx.item !== 'read') return {};
          const { flat, nested } = ctx.needs.a.outputs;
          const got = [flat.pop(), nested[0].list.pop(), ctx.needs.a.outputs.flat.length];
          delete ctx.needs.a;
          return { got };
        }`,
        'f',
        options,
      ),
  },
  Python: {
    skip: lacksPython,
    call: (options: ExecutionOptions) =>
      python(
        `def f(ctx):
    if ctx.item != "read": return {}
    flat, nested = (ctx.needs["a"]["outputs"][name] for name in ("flat", "nested"))
    got = [flat.pop(), nested[0]["list"].pop(), len(ctx.needs["a"]["outputs"]["flat"])]
    del ctx.needs["a"]
    return {"got": got}`,
        'f',
        options,
      ),
  },
};

const needsOf = (mark: number) => ({
  a: { flat: Array.from({ length: LENGTH }, () => mark), nested: [{ list: [mark] }] },
});

for (const [name, { skip, call }] of Object.entries(languages))
  test(`${name} items get intact values that are encoded once [full]`, { skip }, async (t) => {
    const { run } = bench(t);
    const first = needsOf(0);
    const toJSON = t.mock.fn(() => ({ list: [0] }));
    Object.defineProperty(first.a.nested[0], 'toJSON', { value: toJSON });
    const cached = { needs: first, spec: { cache: true } } as const;
    const unused = await run(call({ ...cached, item: { ...item, value: 'ignore' } }));
    assert.notEqual(unused.unread! & CONTEXT_BITS.needs, 0);
    for (const _ of [1, 2]) {
      const outcome = await run(call({ ...cached, item }));
      assert.deepEqual(outputsOf(outcome), { got: [0, 0, LENGTH - 1] });
      assert.equal((outcome.unread ?? 0) & CONTEXT_BITS.needs, 0);
    }
    assert.equal(toJSON.mock.callCount(), 1);

    const many = Array.from({ length: SHARED_NEEDS_MAX + 2 }, (_, mark) => needsOf(mark));
    for (const needs of [...many, ...many]) {
      const mark = many.indexOf(needs);
      const outcome = await run(call({ needs, item }));
      assert.deepEqual(outputsOf(outcome), { got: [mark, mark, LENGTH - 1] });
    }
  });

test('long values keep their Python types [full]', { skip: lacksPython }, async (t) => {
  const { run } = bench(t);
  const needs = needsOf(1);
  const source = 'def f(ctx): return {"got": repr(ctx.needs["a"]["outputs"]["flat"][0])}';
  for (const [each, got] of [
    [1, '1.0'],
    [0, '1'],
  ] as const) {
    const types = { params: 0, item: 0, needs: { a: ['flat', { each }, 'nested', 0] } };
    assert.deepEqual(outputsOf(await run(python(source, 'f', { needs, item, types }))), { got });
  }
});

test('a registered function cannot change the long values of other items', async (t) => {
  const { run } = bench(t, {
    registered: { pop: ({ needs }) => ({ got: (needs['a']!.outputs['flat'] as number[]).pop()! }) },
  });
  const needs = needsOf(7);
  assert.deepEqual(outputsOf(await run(registered('pop', { needs, item }))), { got: 7 });
  assert.deepEqual(needs, needsOf(7));
});
