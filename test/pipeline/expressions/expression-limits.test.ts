/** Goal: no expression can build a huge value or compute for long, and the limits leave ordinary data alone. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { data, wellKnownFunctions } from '@actions/expressions';
import fc from 'fast-check';
import type { Json } from '../../../src/core/cell/spec/types.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { evaluateEnv, evaluateOverParams } from '../../../src/pipeline/expressions/expressions.ts';
import { failure, load } from '../helpers.ts';

const SIZE = /a value exceeds the size limit of [\d,]+ characters/;
const STEPS = /exceeds the limit of [\d,]+ steps/;

function nested(times: number, wrap: (inner: string) => string, text = 'params.v'): string {
  return times === 0 ? text : nested(times - 1, wrap, wrap(text));
}

const doubling = nested(26, (inner) => `toJSON(${inner})`);

test('limits the size and running time of every kind of expression', () => {
  const list = Array.from({ length: 10_000 }, () => 'x');
  const long = 'x'.repeat(100_000);
  const repeated = (text: string): string => Array(500).fill(text).join(' || ');
  const cases: [string, Record<string, Json>, RegExp][] = [
    [doubling, { v: 'x' }, SIZE],
    [nested(9, (inner) => `format('${'{0}'.repeat(10)}', ${inner})`), { v: 'x' }, SIZE],
    ['join(params.list, params.long)', { list, long }, SIZE],
    [
      'toJSON(fromJSON(params.v))',
      { v: `${'['.repeat(250)}${'1,'.repeat(20_000)}1${']'.repeat(250)}` },
      SIZE,
    ],
    ['fromJSON(params.v)', { v: '['.repeat(20_000) }, /limit of 256 levels/],
    ['fromJSON(params.v)', { v: `[${'1,'.repeat(500_000)}1]` }, STEPS],
    ['fromJSON(params.v)', { v: `01 "${'\\"'.repeat(500_000)}` }, /not JSON/],
    ['params.v == params.v', { v: 'aı'.repeat(200_000) }, STEPS],
    ['format(params.v)', { v: '{{'.repeat(1_000_000) }, STEPS],
    ['contains(params.list, params.long)', { list, long }, STEPS],
    [
      'contains(params.long, params.v)',
      { long, v: `${long.slice(75_000)}y${long.slice(75_000)}` },
      STEPS,
    ],
    [repeated('params.list.*.a == 1'), { list }, STEPS],
    [repeated("params.long == 'y'"), { long }, STEPS],
  ];
  for (const [text, params, error] of cases)
    assert.throws(() => evaluateOverParams(text, params), error, text.slice(0, 60));
});

test('exponentially growing environment variables hit the size limit', () => {
  const env: Record<string, string> = { V0: 'x' };
  for (let at = 1; at < 40; at++) env[`V${at}`] = `\${{ env.V${at - 1} }}`.repeat(10);
  assert.throws(() => evaluateEnv(env, { params: {}, needs: {} }), SIZE);
});

test('environment variables can forward outputs that exceed the expression size limit', () => {
  const v = Array.from({ length: 2000 }, () => 'x'.repeat(4000));
  const env = {
    A: '${{ needs.a.outputs.v }}',
    B: '${{ join(fromJSON(toJSON(needs.a.outputs.v))) }}',
  };
  const { A, B } = evaluateEnv(env, { params: {}, needs: { a: { outputs: { v } } } });
  assert.ok(A === JSON.stringify(v) && B === v.join(','));
});

test('rejects a submission whose expression exceeds a limit, and names the limit', async () => {
  const params = 'params: { v: { default: x } }';
  for (const field of [`if: "${doubling}"`, `foreach: "\${{ ${doubling} }}"`]) {
    const pipeline = await load(`${params}\nmodules: { a: { run: ls, ${field} } }`);
    assert.match((await failure(compileRun(pipeline), 'PARAM_INVALID')).message, SIZE);
  }
  const constant = load(
    `modules: { a: { run: ls, if: "${doubling.replace('params.v', "'x'")}" } }`,
  );
  assert.match((await failure(constant, 'PIPELINE_INVALID')).message, SIZE);
});

test('all expressions evaluated at submission count towards one shared limit', async () => {
  const pipeline = await load(`
params: { v: { default: ${'x'.repeat(32_000)} } }
modules:
  a:
    run: ls
    foreach: [${Array.from({ length: 100 }, (_, at) => at).join(', ')}]
    continue-on-error: \${{ ${'params.v && '.repeat(300)} true }}
`);
  const { message } = await failure(compileRun(pipeline), 'PARAM_INVALID');
  assert.match(message, /limit of 100,000,000 steps while evaluating its expressions/);
});

test('`format` and `contains` match the implementations in the expression library', () => {
  const outcome = (evaluate: () => unknown): unknown => {
    try {
      return evaluate();
    } catch (error) {
      return error;
    }
  };
  const texts = fc.string({ unit: fc.constantFrom('{', '}', '0', '1', 'a', 'A', '{0}') });
  fc.assert(
    fc.property(texts, texts, (a, b) => {
      for (const name of ['format', 'contains']) {
        const args = [new data.StringData(a), new data.StringData(b)];
        assert.deepEqual(
          outcome(() => evaluateOverParams(`${name}(params.a, params.b)`, { a, b }).value),
          outcome(() => (wellKnownFunctions[name]!.call(...args) as data.StringData).value),
        );
      }
    }),
    { numRuns: 1000 },
  );
});
