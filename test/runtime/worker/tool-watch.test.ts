import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NODE_TOOL } from '../../../src/core/cell/spec/builtin-tools.ts';
import { ToolWatch } from '../../../src/runtime/worker/tool-watch.ts';
import { FakeContext } from '../fake-context.ts';

test('a worker still advertises a built-in tool when an older leader asks it to search for that tool', () => {
  const { context } = new FakeContext({
    toolFinder: { find: (_tools, done) => done(new Map([['make', '4']])) },
  });
  context.capabilities = { ...context.capabilities, tools: { [NODE_TOOL]: '7' } };
  const wanted = [NODE_TOOL, 'make'].map((name) => ({ name, withVersion: true }));
  new ToolWatch(context, () => undefined).want(wanted);
  assert.deepEqual(context.capabilities.tools, { make: '4', [NODE_TOOL]: '7' });
});
