/** The advice for a run that no node can take. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { ON_BACKLOG_TOOL } from '../../../src/core/cell/spec/builtin-tools.ts';
import { runToCompletion } from '../../../src/core/lib/slice.ts';
import { Explainer } from '../../../src/core/plan/explain/explain.ts';
import { runActivity } from '../../../src/core/plan/explain/run-wait.ts';
import { module, TestCell } from '../cell/support/cells.ts';

/** Returns the advice in a cluster whose only node has these tools and no slots. */
function adviceWith(tools: Record<string, string>): string {
  const cell = new TestCell();
  cell.open('login', { capabilities: { slots: 0, tools } });
  const { run } = cell.module(cell.submit([module('train')]), 0);
  const { wait } = runToCompletion((slice) =>
    runActivity(cell.state, run, new Explainer(cell.state), cell.now, slice),
  );
  return wait!.advice;
}

test('asks the user to start a node, unless the cluster starts nodes on demand', () => {
  assert.match(adviceWith({}), /^Start a node that matches, or cancel the run\. /);
  assert.match(
    adviceWith({ [ON_BACKLOG_TOOL]: '' }),
    /^Wait for --on-backlog to add a node, .* skein module explain \w+ train$/,
  );
});
