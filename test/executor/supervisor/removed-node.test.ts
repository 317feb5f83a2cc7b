/** An upgrade can delete the Node.js binary of a running node. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import test from 'node:test';
import { codeOfError, messageOfError } from '../../../src/executor/shared/node-condition.ts';

test('a missing Node.js binary counts as a node error, not a module error', (t) => {
  const { execPath } = process;
  t.after(() => (process.execPath = execPath));
  const { error } = spawnSync(`${execPath}-removed`);
  assert.equal(codeOfError(error), 'MODULE_SPAWN');
  process.execPath = `${execPath}-removed`;
  assert.equal(codeOfError(error), 'NODE_EXHAUSTED');
  assert.match(messageOfError(error), /was removed.*restart the node/);
});
