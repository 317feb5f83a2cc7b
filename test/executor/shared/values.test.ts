import assert from 'node:assert/strict';
import test from 'node:test';
import * as fc from 'fast-check';
import { VALUE_BYTES_MAX, VALUES_BYTES_MAX } from '../../../src/executor/shared/limits.ts';
import { outcomeOfLine } from '../../../src/executor/node/outcome.ts';
import { valuesOfReturn } from '../../../src/executor/shared/values.ts';

function kept(returned: unknown): unknown {
  const result = valuesOfReturn(returned);
  assert.ok(result.ok, result.ok ? '' : result.message);
  return result.values;
}

function refused(returned: unknown): string {
  const result = valuesOfReturn(returned);
  assert.ok(!result.ok);
  return result.message;
}

test('converts returned objects, other JSON values and undefined to output values', () => {
  assert.deepEqual(kept(undefined), {});
  assert.deepEqual(kept({ a: 1, b: undefined, c: [1, { d: null }] }), {
    a: 1,
    c: [1, { d: null }],
  });
  assert.deepEqual(kept(7), { value: 7 });
  assert.deepEqual(kept(null), { value: null });
  assert.deepEqual(kept([1, 2]), { value: [1, 2] });
  assert.deepEqual(kept(new Date(0)), { value: '1970-01-01T00:00:00.000Z' });
});

test('the error for an output value that cannot be converted to JSON includes its name', () => {
  const cycle: Record<string, unknown> = {};
  cycle['self'] = cycle;
  assert.match(refused({ big: 1n }), /value "big" cannot be converted to JSON: .*BigInt/);
  assert.match(refused({ f: () => 1 }), /value "f" is a function/);
  assert.match(refused({ cycle }), /value "cycle" cannot be converted to JSON/);
  assert.match(refused({ m: new Map() }), /value "m" is a Map/);
  assert.match(refused(new Uint8Array(3)), /value "value" is a Uint8Array/);
  assert.match(refused({ 'a b': 1 }), /"a b" is not a valid value name/);
  assert.match(refused(JSON.parse('{"__proto__": 1}')), /__proto__/);
  assert.match(
    refused({ deep: JSON.parse('['.repeat(40) + ']'.repeat(40)) as unknown }),
    /nested deeper/,
  );
  assert.match(
    refused({ deep: JSON.parse('['.repeat(40_000) + ']'.repeat(40_000)) as unknown }),
    /nested deeper|converted to JSON/,
  );
  assert.match(refused({ x: 'y'.repeat(VALUE_BYTES_MAX) }), /value "x" takes/);
});

test('replaces lone surrogates so that all replicas store the same value', () => {
  assert.deepEqual(kept({ s: 'a\ud800b', nested: [{ 'k\udc00': 'c' }], path: 'C:\\ud800' }), {
    s: 'a\ufffdb',
    nested: [{ 'k\ufffd': 'c' }],
    path: 'C:\\ud800',
  });
});

test("an execution's result stays within the size limits, whatever its process reports", () => {
  const head = fc.oneof(
    fc.json(),
    fc.string(),
    fc
      .record({
        code: fc.oneof(fc.constantFrom('', 'MODULE_THREW', 'toString'), fc.jsonValue()),
        message: fc.jsonValue(),
        exitCode: fc.jsonValue(),
        durationMs: fc.jsonValue(),
        tail: fc.jsonValue(),
      })
      .map((value) => JSON.stringify(value)),
  );
  fc.assert(
    fc.property(head, fc.oneof(fc.json(), fc.string()), (headText, body) => {
      const outcome = outcomeOfLine(
        { kind: 'end', id: 1, head: headText, body },
        { startedAt: 1000, durationMs: 50 },
      );
      assert.equal(outcome.ok, outcome.error === null);
      assert.ok(
        Buffer.byteLength(outcome.tail) <= 2048 &&
          outcome.durationMs >= 0 &&
          outcome.durationMs <= 50,
      );
      assert.ok(Buffer.byteLength(JSON.stringify(outcome.values)) <= VALUES_BYTES_MAX * 2);
      assert.match(outcome.error?.code ?? 'MODULE_THREW', /^[A-Z_]+$/);
    }),
  );
});
