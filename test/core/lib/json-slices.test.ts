/** Tests that parsing JSON in slices agrees with JSON.parse. */
import assert from 'node:assert/strict';
import test from 'node:test';
import * as fc from 'fast-check';
import { parseJsonInSlices } from '../../../src/core/lib/json-slices.ts';
import { inSmallSlices } from '../../support/slices.ts';

const parsed = (text: string) =>
  inSmallSlices((slice) => parseJsonInSlices(new TextEncoder().encode(text), slice));

/** A text that is longer than one batch, with every character that the scanner looks for. */
const long = JSON.stringify('é"\\,:[]{}'.repeat(8000));

test('a large JSON text is parsed in slices, to the value that JSON.parse returns', () => {
  fc.assert(
    fc.property(fc.jsonValue(), (value) => {
      const entry = JSON.stringify(value);
      const list = `[${long},${entry},${long},${long},${entry}]`;
      const text = `{"a\\":":${entry},"__proto__":{"list":${list},"b":1},"c":${list}}`;
      const { result, slices } = parsed(text);
      assert.deepEqual(result, JSON.parse(text));
      assert.ok(slices > 4, `${slices} slices`);
    }),
    { numRuns: 20 },
  );
});

test('a large text that is not JSON is refused', () => {
  for (const text of [
    `[${long},]`,
    `[${long},,1]`,
    `[${long}],[1]`,
    `[${long},"]`,
    `{"a":${long},}`,
    `{"a":${long},"b"}`,
    `{"a":${long},1:2}`,
    `{"a":${long}`,
  ])
    assert.throws(() => parsed(text), SyntaxError, text.slice(-8));
});
