import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ActivityJson } from '../../src/io/http/views/cluster.ts';
import type { RunSummaryJson } from '../../src/io/http/views/runs.ts';
import { compileRun } from '../../src/pipeline/compile/compile.ts';
import { loadPipeline } from '../../src/pipeline/load.ts';
import { fanOut, matrix, sweep } from '../../src/web/overview/examples.ts';
import { binsOf } from '../../src/web/overview/activity-bins.ts';
import { causeOf, openFailures, paramsOf } from '../../src/web/overview/run-facts.ts';

const at = (seconds: number): string => new Date(seconds * 1000).toISOString();

test('a failure needs attention until it is superseded, rerun or dismissed', () => {
  const failed = { runId: 'old', phase: 'failed' };
  const rejected = { module: 'confirm', code: 'MODULE_REJECTED', message: '' };
  const cases: readonly (readonly [newer: Partial<RunSummaryJson>, open: readonly string[]])[] = [
    [{ phase: 'succeeded' }, []],
    [{ phase: 'succeeded', name: 'other' }, ['old']],
    [{ phase: 'running' }, ['old']],
    [{ phase: 'cancelled' }, ['old']],
    [{ phase: 'running', rerunOf: 'old' }, []],
    [{ phase: 'failed' }, ['new']],
    [{ phase: 'failed', runId: 'dismissed' }, []],
    [{ phase: 'failed', failure: rejected }, ['old']],
  ];
  for (const [newer, open] of cases) {
    const runs = [newer, failed].map(
      (run) => ({ runId: 'new', name: 'ci', rerunOf: '', ...run }) as RunSummaryJson,
    );
    const found = openFailures(runs, ['dismissed']).map(({ runId }) => runId);
    assert.deepEqual(found, open, JSON.stringify(newer));
  }
});

test('parameter values keep their commas and equals signs', () => {
  assert.deepEqual(paramsOf({}), {});
  assert.deepEqual(paramsOf({ paramSummary: 'flags=-O2, -Dx=1, title=a, b' }), {
    flags: '-O2, -Dx=1',
    title: 'a, b',
  });
  assert.deepEqual(paramsOf({ paramSummary: 'a=1, cli…' }), { a: '1, cli…' });
});

test("a node's bins hold the average number of its running modules", () => {
  const bar = { node: 'a', run: 'r', name: 'ci', module: 'm', state: 'running' } as const;
  const activity: ActivityJson = {
    since: at(100),
    now: at(700),
    stepMs: 5000,
    bars: [
      { ...bar, from: at(50), to: at(115) },
      { ...bar, from: at(690), to: at(701) },
      { ...bar, node: 'b', from: at(100), to: at(700) },
    ],
    busy: [{ node: 'a', at: at(105), ms: 2500, failed: 0 }],
    led: [],
  };
  const running = binsOf(activity, 'a').map((bin) => bin.running);
  assert.deepEqual([...running.slice(0, 3), running.at(-1)], [1.25, 0.5, 0, 1]);
});

test('the examples of the first-run screen compile [full]', async () => {
  for (const text of [fanOut, matrix, sweep]) {
    const spec = await compileRun(await loadPipeline({ text, directory: process.cwd() }), {});
    assert.ok(spec.modules.length > 0);
  }
});

test("the cause of a failure names an item's values once", () => {
  const cause = (module: string, message: string): string =>
    causeOf({ failure: { module, message }, modules: { failed: 2 } } as RunSummaryJson);
  assert.equal(cause('test (3.13)', '3.13: exit code 1'), 'test (3.13) and 1 more: exit code 1');
  assert.equal(cause('build', 'make: no rule'), 'build and 1 more: make: no rule');
});
