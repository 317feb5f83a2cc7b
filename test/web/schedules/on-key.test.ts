import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withKey } from '../../../src/web/schedules/on-key.ts';

test('a key is inserted at the top level, and never into JSON', () => {
  const head = 'description: |\n  modules: none\n';
  const modules = 'modules:\n  a: { run: date }';
  assert.equal(withKey(head + modules, 'on: {}\n'), `${head}on: {}\n${modules}`);
  assert.equal(withKey('{\n  "modules": {}\n}', 'on: {}\n'), undefined);
});
