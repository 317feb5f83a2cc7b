/**
 * Goal: a number keeps its spelling in commands, however it was given, and is a number in functions
 * and comparisons.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { Json, RunSpec } from '../../../src/core/cell/spec/types.ts';
import { compileTextWith } from '../../../src/io/submissions/compile-text.ts';
import { parseSubmission, specOfSubmission } from '../../../src/http/submissions/read.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { evaluateEnv } from '../../../src/pipeline/expressions/expressions.ts';
import { DryRunUploads } from '../../../src/io/blobs/uploads.ts';
import { load, problemsOf } from '../helpers.ts';

/** Returns the value of the first module's first variable for each item. */
function told(spec: RunSpec): string[] {
  const [module] = spec.modules;
  const source = module?.foreach?.source;
  assert.equal(source?.type, 'list');
  const { values, written } = source;
  return values.map((value, index) =>
    shown(spec, { index, value, written: written?.[index] ?? value }),
  );
}

function shown(
  { modules, env, params }: RunSpec,
  item?: { readonly index: number; readonly value: Json; readonly written: Json },
): string {
  const own = { ...env, ...modules[0]!.env };
  return evaluateEnv(own, { params, needs: {}, ...(item === undefined ? {} : { item }) })['V']!;
}

const texts = ['3.10', '01067', '5e12345', '1234567890123456789', '1.0', '2', '0x1F'];

test('preserves number formatting in a literal list', async () => {
  const list = `[${texts.join(', ')}, "1.50"]`;
  const spec = await compileRun(
    await load(`modules: { a: { run: x, env: { V: 'v\${{ item }}' }, foreach: ${list} } }`),
  );
  assert.deepEqual(
    told(spec),
    [...texts, '1.50'].map((text) => `v${text}`),
  );
  const { foreach } = spec.modules[0]!;
  assert.deepEqual(foreach?.source.type === 'list' && foreach.source.values, [
    3.1,
    1067,
    '5e12345',
    '1234567890123456789',
    1,
    2,
    31,
    '1.50',
  ]);
});

test('preserves number formatting in item fields and JSON-encoded items', async () => {
  const of = async (template: string): Promise<string[]> =>
    told(
      await compileRun(
        await load(
          `modules: { a: { run: x, env: { V: '${template}' }, foreach: [{ v: 3.10, n: 2 }] } }`,
        ),
      ),
    );
  assert.deepEqual(await of('${{ item.v }} ${{ item.value.v }} ${{ item }}'), [
    '3.10 3.10 {"v":3.10,"n":2}',
  ]);
  assert.deepEqual(
    await of("${{ format(''{0}'', item.v) }} ${{ item.v < 3.2 && item.v == 3.1 }}"),
    ['3.10 true'],
  );
});

test('preserves number formatting in list parameters and parsed JSON', async () => {
  const spec = await compileRun(
    await load(
      "params: { list: { default: '[3.10, 01067]' } }\nmodules: { a: { run: x, env: { V: '${{ item }} ${{ fromJSON(params.list)[0] }}' }, foreach: '${{ params.list }}' } }",
    ),
  );
  assert.deepEqual(told(spec), ['3.10 3.10', '01067 3.10']);
});

test('numeric parameters keep their formatting but still evaluate as numbers', async () => {
  const pipeline = await load(`
params:
  version: { default: 3.10 }
  code: { type: string, default: 01067 }
  choice: { default: 3.10, enum: [3.9.1, 3.10] }
  ratio: { type: number, default: 0.50 }
env: { V: "\${{ params.version }} \${{ params.code }} \${{ params.choice }} \${{ params['ratio'] }} \${{ params.ratio < 1 && format('{0}', params.ratio) }}" }
modules: { a: { run: x } }`);
  const spec = await compileRun(pipeline);
  assert.equal(shown(spec), '3.10 01067 3.10 0.50 0.50');
  assert.deepEqual(spec.params, { version: '3.10', code: '01067', choice: '3.10', ratio: 0.5 });
  assert.match(shown(await compileRun(pipeline, { ratio: '0.20' })), / 0\.20 0\.20$/);
  assert.match(shown(await compileRun(pipeline, { ratio: 0.2 })), / 0\.2 0\.2$/);
  assert.match(shown(await compileRun(pipeline, { ratio: '2e-1' })), / 0\.2 0\.2$/);
  const [problem] = await problemsOf(
    'params: { version: { default: 3.9 } }\nmodules: { a: { run: x } }',
  );
  assert.equal(problem?.hint, 'add `type: number`, or quote the value');
});

test('preserves number formatting in a run submitted over HTTP', async () => {
  const pipeline =
    "params: { version: {}, ratio: { type: number }, n: { type: integer } }\nmodules: { a: { run: x, env: { V: '${{ params.version }} ${{ params.ratio }}' } } }";
  const body = `{"pipeline": ${JSON.stringify(pipeline)}, "params": {"version": 3.10, "ratio": 0.50, "n": 7}}`;
  const spec = await specOfSubmission(
    parseSubmission(Buffer.from(body)),
    compileTextWith(new DryRunUploads()),
  );
  assert.equal(shown(spec), '3.10 0.50');
  assert.deepEqual(spec.params, { version: '3.10', ratio: 0.5, n: 7 });
});
