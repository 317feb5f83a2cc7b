/** Runs of `skein exec` and of Python's executor are shown without their internal names. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import test from 'node:test';
import { MIRROR } from '../../../src/cli/commands/exec/invocation.ts';
import { summarySpec } from '../../../src/core/cell/spec/summary-spec.ts';
import type { RunSpec } from '../../../src/core/cell/spec/types.ts';
import { execCommandOf } from '../../../src/core/cell/state/names/exec-names.ts';
import { listedPath, withUserPaths } from '../../../src/core/lib/paths/exec-item.ts';
import {
  execResultPath,
  userParams,
  userParamSummary,
} from '../../../src/core/text/generated-runs.ts';
import { presentSummary } from '../../../src/http/views/runs.ts';
import { runSummary } from '../../../src/runtime/client/views/views.ts';
import * as cells from '../cell/support/cells.ts';

test('finds the command of a finished run of a release, but none in a pipeline named exec', () => {
  const file = new URL('../../e2e/support/released-requests/specs/9dafa073.jsonl', import.meta.url);
  for (const line of readFileSync(file, 'utf8').trim().split('\n')) {
    const [title, spec] = JSON.parse(line) as [string, RunSpec];
    const command = execCommandOf(summarySpec({ ...spec, name: 'exec' }));
    assert.equal(command !== undefined, spec.name === 'exec', title);
  }
});

test("restores the user's paths in stored text", () => {
  for (const argument of ['a.jpg', './-a', '../../my photos/a', '000001-644-/a']) {
    const path = listedPath({ argument, number: 12 }, 0o644);
    assert.equal(withUserPaths(`${path}: exit code 1`), `${argument}: exit code 1`);
    assert.equal(withUserPaths(`files (…${path.slice(4)}) failed`), `files (${argument}) failed`);
  }
  assert.equal(withUserPaths(`${MIRROR}/a in /jobs/${MIRROR}/`), `a in /jobs/${MIRROR}/`);
});

test("shows a result under the user's path", () => {
  const paths = [`${MIRROR}/small/a`, `${MIRROR}/_/a`, 'files/_/_/a', 'stdout'];
  assert.deepEqual(paths.map(execResultPath), ['small/a', '_/a', '../a', 'stdout']);
});

test('hides only the parameters that Skein generated', () => {
  const params = { call: 'me', python: '3.12' };
  assert.deepEqual(userParams({ params }), params);
  assert.deepEqual(userParams({ params: { ...params, inline: '1', pickler: 'pickle' } }), {});
  assert.deepEqual(userParams({ command: 'gzip {}', params: { files: 'bafk' } }), {});
});

test('the JSON of a generated run has the `paramSummary` that lists hide', () => {
  const cell = new cells.TestCell();
  const params = { call: 'a', inline: 'b', pickler: 'c', python: 'd' };
  const spec = { ...cells.spec([cells.module('square')]), params };
  cell.apply({ type: 'submit', requestKey: 'key', spec });
  const [run] = cell.state.runs.values();
  const json = presentSummary(runSummary(cell.state, run!));
  assert.equal(json.paramSummary, 'call=a, inline=b, pickler=c, python=d');
  assert.equal(userParamSummary(json), undefined);
});
