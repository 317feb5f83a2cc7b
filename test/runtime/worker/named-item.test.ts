/** Goal: the error of a failed `foreach` item names its file or value. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { Json } from '../../../src/core/cell/spec/types.ts';
import type { Cid } from '../../../src/core/lib/ids.ts';
import { namingItem } from '../../../src/runtime/worker/named-item.ts';
import { failed, module, succeeded } from '../../core/cell/support/cells.ts';
import { over } from '../../core/cell/support/foreach-cells.ts';

const file = { path: 'north/harbour.jpg', cid: 'c' as Cid, size: 7, executable: false };
const spec = module('test');
const exit = { ...failed(), error: { code: 'MODULE_EXIT', message: 'exit code 1' } };
const said = (value: Json): string | undefined =>
  namingItem(exit, { spec, item: { index: 4, value, file: null } }).error?.message;

test("a failed item's error message includes its file name or value", () => {
  const ofFile = namingItem(exit, { spec, item: { index: 4, value: null, file } });
  assert.deepEqual(ofFile.error, {
    code: 'MODULE_EXIT',
    message: 'north/harbour.jpg: exit code 1',
  });
  assert.equal(said('3.10'), '3.10: exit code 1');
  assert.equal(said({ edge: 90 }), '90: exit code 1');
  assert.equal(said('x'.repeat(9000))?.length, 200 + ': exit code 1'.length);
});

test('no item name is added to the result of a successful item, an ordinary module or a node failure', () => {
  const item = { spec, item: { index: 4, value: null, file } };
  assert.equal(namingItem(succeeded(), item).error, null);
  assert.equal(namingItem(exit, { spec }), exit);
  const stopping = { ...exit, error: { code: 'NODE_STOPPING', message: 'the node stops' } };
  assert.equal(namingItem(stopping, item), stopping);
});

test("a matrix item's name lists its values in declaration order", () => {
  const value = { node: 22, os: 'linux' };
  const matrix = module(
    'test',
    [],
    over({ type: 'list', values: [value], fields: ['os', 'node'] }),
  );
  const { error } = namingItem(exit, { spec: matrix, item: { index: 0, value, file: null } });
  assert.equal(error?.message, 'linux, 22: exit code 1');
});
