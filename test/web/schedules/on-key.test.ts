import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withKey } from '../../../src/web/schedules/on-key.ts';

test('the `on` key is inserted at the top level of a YAML pipeline, but never into a JSON pipeline', () => {
  const head = 'description: |\n  modules: none\n';
  const modules = 'modules:\n  a: { run: date }';
  assert.equal(withKey(head + modules, 'on: {}\n'), `${head}on: {}\n${modules}`);
  assert.equal(withKey('{\n  "modules": {}\n}', 'on: {}\n'), undefined);
});
