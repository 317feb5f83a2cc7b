/** Goal: a value that is held as text gives the same results as the parsed value. */
import assert from 'node:assert/strict';
import test from 'node:test';
import fc from 'fast-check';
import { Hasher } from '../../../src/core/lib/hash.ts';
import { jsonProblem, jsonText } from '../../../src/core/lib/json-text.ts';
import { Slice } from '../../../src/core/lib/slice.ts';
import { typedJson, typesOfOutputs, withoutTypes } from '../../../src/core/lib/value-types.ts';
import { isOpaque, OpaqueJson } from '../../../src/core/lib/values/opaque-json.ts';
import {
  hasherOfValues,
  heldList,
  heldValue,
  heldValues,
  parseValues,
  plainValue,
  stringify,
  valueBytes,
  valueOfText,
  type OutputValues,
} from '../../../src/core/lib/values/output-values.ts';
import { prepareShownValues, shownValues } from '../../../src/core/lib/values/shown-values.ts';
import type { Json } from '../../../src/records/json.ts';
import { largeValue, smallValue, typesFor } from './value-arbitraries.ts';
import { evaluateEnv } from '../../../src/pipeline/expressions/expressions.ts';

test('an opaque value has the text, size and hash of the parsed value', () => {
  fc.assert(
    fc.property(largeValue, smallValue, (large, small) => {
      const held = heldValue(large);
      assert.ok(isOpaque(held));
      assert.equal(JSON.stringify(held.parse()), JSON.stringify(large));
      assert.equal(jsonText(held), jsonText(large));
      assert.equal(valueBytes(held), Buffer.byteLength(JSON.stringify(large)));
      assert.equal(held.listLength, Array.isArray(large) ? large.length : 0);
      const values = { small, large };
      assert.equal(stringify([heldValues(values), undefined]), JSON.stringify([values, undefined]));
      const hash = new Hasher().text(jsonText(values)).hex();
      const kept = heldValues(values);
      hasherOfValues(kept).text('changes only the copy');
      assert.equal(hasherOfValues(kept).hex(), hash);
    }),
    { numRuns: 100 },
  );
});

test('a gathered list has the text and size of the list of parsed values', () => {
  fc.assert(
    fc.property(fc.array(fc.oneof(largeValue, smallValue)), (elements) => {
      const list = heldList(elements.map(heldValue));
      assert.equal(stringify(list), JSON.stringify(elements));
      assert.equal(jsonText(list), jsonText(elements));
      assert.equal(valueBytes(list), Buffer.byteLength(JSON.stringify(elements)));
    }),
  );
});

test('values that are read from sorted or spaced text equal those of JSON.parse', () => {
  fc.assert(
    fc.property(largeValue, smallValue, (large, small) => {
      for (const text of [jsonText({ large, small }), JSON.stringify({ large, small }, null, 1)]) {
        const values = parseValues(text) as Record<string, Json>;
        assert.equal(stringify(values), JSON.stringify(JSON.parse(text)));
        assert.equal(jsonText(values), jsonText({ large, small }));
        assert.equal(isOpaque(values['large']), !text.includes('\n'));
      }
    }),
    { numRuns: 60 },
  );
});

test('changed text is accepted only if it is what JSON.stringify writes for a valid value', () => {
  const piece = fc.constantFrom(...'{}[]",:\\-+.e019 \nnu\ud800\udc00'.split(''), '', '\\u0041');
  fc.assert(
    fc.property(largeValue, fc.nat(), fc.nat(2), piece, (large, at, removed, inserted) => {
      const whole = JSON.stringify(large);
      const from = at % whole.length;
      const text = whole.slice(0, from) + inserted + whole.slice(from + removed);
      const value = valueOfText(text);
      if (value === undefined) return;
      const parsed: unknown = JSON.parse(text);
      assert.equal(jsonProblem(parsed), undefined);
      assert.equal(jsonText(value), jsonText(parsed));
      assert.equal(valueBytes(value), Buffer.byteLength(JSON.stringify(parsed)));
    }),
    { numRuns: 500 },
  );
});

test('only one spelling of a number or string is accepted', () => {
  const nested = (depth: number): string => '['.repeat(depth) + ']'.repeat(depth);
  const regular = ['0', '-0.5', '0.000001', '1e-7', '1e+21', '"\\u001f\\n"', '"😀"', nested(32)];
  for (const text of regular) assert.notEqual(valueOfText(text), undefined, text);
  const numbers = [
    '-0',
    '1.0',
    '1.',
    '.5',
    '01',
    '-',
    '1e3',
    '0.0000001',
    '1e+999',
    'NaN',
    '-Infinity',
    '9007199254740993',
  ];
  const strings = ['"\\u000a"', '"\\/"', '"\\ud800"', '"\ud800"', '"\t"', '"'];
  const others = [
    '',
    '{"a":1,"a":2}',
    '{"b":1,"a":2,"b":3}',
    '[1,]',
    '[] ',
    nested(33),
    nested(1e5),
  ];
  for (const text of [...numbers, ...strings, ...others])
    assert.equal(valueOfText(text), undefined, text.slice(0, 40));
});

test('a view shows opaque values and their types as it shows parsed ones', () => {
  const typed = fc
    .oneof(largeValue, smallValue)
    .chain((one) => fc.tuple(fc.constant(one), typesFor(one)));
  fc.assert(
    fc.property(fc.array(typed, { minLength: 1, maxLength: 3 }), (items) => {
      const [[one, types]] = items as [[Json, Json]];
      const [all, allTypes] = [items.map(([value]) => value), items.map(([, each]) => each)];
      const plain = { one, '#types:one': types, all, '#types:all': allTypes };
      const held = heldValues({
        ...plain,
        all: heldList(all.map(heldValue)),
        '#types:all': heldList(allTypes.map(heldValue)),
      });
      Array.from(prepareShownValues(held, new Slice(0)));
      assert.deepEqual(
        JSON.stringify(shownValues(held)),
        JSON.stringify({
          values: { one, all },
          valuesJson: typedJson(withoutTypes(plain), typesOfOutputs(plain) as Json),
        }),
      );
    }),
    { numRuns: 60 },
  );
});

test('a long gathered list is checked element by element, and none of them is parsed', () => {
  const table = Array.from({ length: 30_000 }, (_, id) => ({ name: 'é', id }));
  const elements = [table, null, table];
  const list = OpaqueJson.unchecked(JSON.stringify(elements));
  assert.equal(Array.from(list.check(true, new Slice(0))).length, 3);
  assert.deepEqual(list.elements!.map(isOpaque), [true, false, true]);
  assert.deepEqual(list.elements!.map(plainValue), elements);
  assert.equal(list.sorted, jsonText(elements));
  assert.equal(list.bytes, Buffer.byteLength(list.text));
  assert.deepEqual(shownValues({ list }).values, { list: elements });
});

test('expressions give the same text for an opaque value as for the parsed one', () => {
  const paths = ['all', 'all[1]', 'all[0][0]', 'one', 'one[0]', 'one.*'];
  const env = Object.fromEntries(
    paths.flatMap((path, at) => [
      [`TEXT_${at}`, `\${{ needs.make.outputs.${path} }}`],
      [`JSON_${at}`, `\${{ toJSON(needs.make.outputs.${path}) }}`],
    ]),
  );
  const evaluate = (outputs: OutputValues) =>
    evaluateEnv(env, { params: {}, needs: { make: { outputs } } });
  fc.assert(
    fc.property(largeValue, (one) => {
      const all = [one, 'x'.repeat(20_000)];
      const held = { one: heldValue(one), all: heldList(all.map(heldValue)) };
      assert.deepEqual(evaluate(held), evaluate({ one, all }));
    }),
    { numRuns: 30 },
  );
});
