/** The runner of a cached function reports what its process has read from the context. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { CONTEXT_BITS } from '../../../../src/core/cell/cache/context-bits.ts';
import type { Outcome } from '../../../../src/core/cell/spec/types.ts';
import { bench, bundled, type ExecutionOptions } from '../../harness.ts';
import { lacksPython, outputsOf, python } from '../python/support.ts';

/** Each function evaluates its item, so no search of its code could tell what it reads. */
const languages = {
  JavaScript: {
    skip: false,
    call: (options: ExecutionOptions) =>
      bundled('let kept; export const f = (ctx) => ({ got: eval(ctx.item) })', 'f', options),
    index: 'ctx.itemIndex ?? null',
    remembered: 'kept ??= ctx.params.x',
    withDefault: 'ctx.params.y ?? 1',
    others: '[ctx.params.z, ctx.params.none ?? 6]',
    whole: 'JSON.stringify(ctx.params)',
    everything: 'JSON.stringify(ctx).length',
  },
  Python: {
    skip: lacksPython,
    call: (options: ExecutionOptions) =>
      python('kept = {}\ndef f(ctx): return {"got": eval(ctx.item)}', 'f', options),
    index: 'ctx.item_index',
    remembered: 'kept.setdefault("x", ctx.params["x"])',
    withDefault: 'ctx.params.get("y", 1)',
    others: '[ctx.params["z"], ctx.params.get("none", 6)]',
    whole: '{dict: repr}[type(ctx.params)](ctx.params)',
    everything: 'len(vars(ctx))',
  },
};

function cachedItem(value: string, more: ExecutionOptions = {}): ExecutionOptions {
  const item = { index: 3, value, file: null };
  return {
    spec: { name: 'a[3]', cache: true },
    params: { x: 1, z: 5 },
    watchedParams: ['x'],
    item,
    ...more,
  };
}

function readsOf(outcome: Outcome): string {
  outputsOf(outcome);
  const read = Object.entries(CONTEXT_BITS).filter(
    ([, bit]) => ((outcome.unread ?? 0) & bit) === 0,
  );
  return read.map(([name]) => name).join();
}

for (const [name, { skip, call, ...code }] of Object.entries(languages))
  test(
    `${name} reports which context fields it reads, and cannot read withheld fields [full]`,
    { skip },
    async (t) => {
      const { run } = bench(t);
      const evaluate = (...item: Parameters<typeof cachedItem>): Promise<Outcome> =>
        run(call(cachedItem(...item)));
      assert.equal(readsOf(await evaluate('1')), '');
      const others = await evaluate(code.others);
      assert.deepEqual([outputsOf(others), readsOf(others)], [{ got: [5, 6] }, '']);
      assert.equal(readsOf(await evaluate(code.remembered)), 'params');
      assert.equal(readsOf(await evaluate(code.index)), 'params,index', 'earlier reads count');
      assert.equal(readsOf(await evaluate(code.everything)), 'params,needs,names,index');

      assert.equal(readsOf(await evaluate(code.whole, { params: { x: 3 } })), 'params');
      const secrets = [{ name: 'TOKEN', value: 'a new secret' }];
      assert.equal(
        readsOf(await evaluate('1', { secrets })),
        '',
        'a new secret gets a new process',
      );
      const uncached = { spec: { name: 'a[3]' } };
      assert.equal(readsOf(await evaluate('1', uncached)), '');
      assert.equal(readsOf(await evaluate(code.index, uncached)), 'index');

      const strict = { params: { x: 2 }, withheld: { params: ['y'], index: true } };
      assert.deepEqual(outputsOf(await evaluate(code.remembered, { params: { x: 2 } })), {
        got: 2,
      });
      assert.deepEqual(
        outputsOf(await evaluate(`[${code.index}, ctx.module, ctx.params]`, strict)),
        {
          got: [null, 'a', { x: 2 }],
        },
      );
      const { error } = await evaluate(code.withDefault, strict);
      assert.match(error!.message, /parameter y is withheld.*\$\{\{ params\.y \}\}/);
    },
  );

test(
  'tracks which context fields a forked Python process reads [full]',
  { skip: lacksPython },
  async (t) => {
    const source =
      'import os\ndef f(ctx):\n    os.wait() if os.fork() else os._exit(len(ctx.needs))';
    assert.equal(readsOf(await bench(t).run(python(source, 'f', cachedItem('')))), 'needs');
  },
);
