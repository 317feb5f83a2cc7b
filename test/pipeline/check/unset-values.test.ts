/** Goal: a misspelt output name is reported, but an output that has a fallback is not. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { describeUnsetOutputs } from '../../../src/pipeline/check/unset-values.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { load } from '../helpers.ts';

const needs = {
  a: { outputs: { version: 7, size: '' } },
  'b/c': { outputs: {} },
  gone: { outputs: {}, result: 'skipped' },
};
const read = (...expressions: string[]): string =>
  describeUnsetOutputs(
    Object.fromEntries(expressions.map((text, at) => [`V${at}`, `x \${{ ${text} }}`])),
    needs,
  );

test('warns when an unset output is used, and lists the available outputs', () => {
  assert.equal(
    read('needs.a.outputs.verison', "format('{0}', (needs['b/c'].outputs.x))"),
    'needs.a.outputs.verison was empty: a set only version, size; needs.b/c.outputs.x was empty: b/c set no outputs',
  );
});

test('does not warn about values that are set or safely left unset', () => {
  assert.equal(
    read(
      'needs.a.outputs.size',
      'needs.a.outputs.width || 640',
      "needs.a.outputs.width == ''",
      'toJSON(needs.a.outputs)',
      'needs.a.result',
      'needs.gone.outputs.x',
      'params.needs',
    ),
    '',
  );
});

test('warns about a field that an item of a computed list lacks, unless it has a fallback', async () => {
  const { modules } = await compileRun(
    await load(`modules:
  a: { run: 'true' }
  b:
    needs: a
    foreach: \${{ needs.a.outputs.list }}
    run: echo \${{ item.NAME }} \${{ item.x || 'a' }} \${{ item.index }} \${{ item }}`),
  );
  const spec = modules[1]!;
  assert.deepEqual(
    [{ name: null }, { title: 't' }, 'text'].map((value) =>
      describeUnsetOutputs(spec.env, {}, { spec, item: { value } }),
    ),
    [
      '',
      'item.NAME was empty: the item has only title',
      'item.NAME was empty: the item has no fields',
    ],
  );
});
