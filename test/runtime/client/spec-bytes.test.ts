/** Tests the conversion of an encoded specification for the previous release. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { LEVEL_MIN } from '../../../src/core/cell/spec/level.ts';
import { runToCompletion } from '../../../src/core/lib/slice.ts';
import { isSkeinError } from '../../../src/errors.ts';
import { encodeSpec } from '../../../src/protocol/spec-codec.ts';
import { specBytesAt } from '../../../src/runtime/client/spec-bytes.ts';
import { module, spec } from '../../core/cell/support/cells.ts';

const converted = (bytes: Uint8Array) =>
  runToCompletion((slice) => specBytesAt(LEVEL_MIN, bytes, false, slice));

test('a specification without new fields keeps its bytes', () => {
  const condition = { text: 'always()', under: 15, open: false };
  const bytes = encodeSpec({ ...spec([module('a', [], { condition })]), unique: 'key' });
  assert.equal(converted(bytes), bytes);
});

test('a specification that cannot be decoded gives an error', () => {
  assert.ok(isSkeinError(converted(Uint8Array.of(1, 2)), 'FRAME_INVALID'));
});
