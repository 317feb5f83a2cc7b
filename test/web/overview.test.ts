import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ActivityJson } from '../../src/http/views/cluster.ts';
import type { QueueExplanationJson } from '../../src/http/views/queue.ts';
import type { RunGroupJson } from '../../src/http/views/run-lists.ts';
import type { RunSummaryJson } from '../../src/http/views/runs.ts';
import { compileRun } from '../../src/pipeline/compile/compile.ts';
import { loadPipeline } from '../../src/pipeline/load.ts';
import { fanOut, matrix, sweep } from '../../src/web/overview/examples.ts';
import { binsOf } from '../../src/web/overview/activity-bins.ts';
import {
  causeOf,
  failuresSinceSuccess,
  openFailures,
  paramsOf,
  queueReason,
} from '../../src/web/overview/run-facts.ts';
import { groupText, waitingText } from '../../src/web/overview/queue-text.ts';
import { when } from '../../src/web/ui/format.ts';

const at = (seconds: number): string => new Date(seconds * 1000).toISOString();

test('the overview page flags a failed run until it is superseded, rerun or dismissed', () => {
  const failed = { runId: 'old', phase: 'failed' };
  const rejected = { module: 'confirm', code: 'MODULE_REJECTED', message: '' };
  const cases: readonly (readonly [newer: Partial<RunSummaryJson>, open: readonly string[]])[] = [
    [{ phase: 'succeeded' }, []],
    [{ phase: 'succeeded', name: 'other' }, ['old']],
    [{ phase: 'running' }, ['old']],
    [{ phase: 'cancelled' }, ['old']],
    [{ phase: 'running', rerunOf: 'old' }, []],
    [{ phase: 'failed' }, ['new']],
    [{ phase: 'failed', name: 'exec', command: 'flac {}', watched: true }, ['old']],
    [{ phase: 'failed', name: 'exec', command: 'flac {}' }, ['new', 'old']],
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

test('an older failure counts only if its pipeline has not succeeded since', () => {
  const failures = [
    { name: 'fixed' },
    { name: 'broken' },
    { name: 'new' },
    { name: 'exec', command: 'ls' },
  ].map((run) => ({ ...run, submittedAt: at(5) }) as RunSummaryJson);
  const groups = [
    { name: 'fixed', runs: [{ submittedAt: at(6) }, { submittedAt: at(1) }] },
    { name: 'broken', runs: [{ submittedAt: at(4) }] },
  ] as RunGroupJson[];
  const names = (groupsCount: number): string[] =>
    failuresSinceSuccess(failures, { groups, groupsCount }).map(({ name }) => name);
  assert.deepEqual(names(2), ['broken', 'new']);
  assert.deepEqual(names(3), ['broken'], 'a group that was not loaded may have a success');
});

test('parameter values keep their commas and equals signs', () => {
  assert.deepEqual(paramsOf({}), {});
  assert.deepEqual(paramsOf({ paramSummary: 'flags=-O2, -Dx=1, title=a, b' }), {
    flags: '-O2, -Dx=1',
    title: 'a, b',
  });
  assert.deepEqual(paramsOf({ paramSummary: 'a=1, cli…' }), { a: '1, cli…' });
});

test('the activity chart shows the average number of modules running on a node in each interval', () => {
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

test('the example pipelines on the welcome screen compile [full]', async () => {
  for (const text of [fanOut, matrix, sweep]) {
    const spec = await compileRun(await loadPipeline({ text, directory: process.cwd() }), {});
    assert.ok(spec.modules.length > 0);
  }
});

test("a failure summary does not repeat the item's values", () => {
  const cause = (module: string, message: string): string =>
    causeOf({ failure: { module, message }, modules: { failed: 2 } } as RunSummaryJson);
  assert.equal(cause('test (3.13)', '3.13: exit code 1'), 'test (3.13) and 1 more: exit code 1');
  assert.equal(cause('build', 'make: no rule'), 'build and 1 more: make: no rule');
});

type Group = QueueExplanationJson['groups'][number];
const gpu = { code: 'full', text: 'all 2 nodes have too few free GPUs', awaits: 'a GPU' } as const;
const mutex = {
  code: 'limit',
  text: 'mutex nas is held by run a/b',
  awaits: 'the mutex nas',
} as const;

function groupOf(...reasons: Group['reasons']): Group {
  const summary = reasons.map(({ text }) => text).join('; ');
  const run = { runId: 'r', shortId: 'r', name: 'ci', count: 1, modules: ['m'] };
  return { summary, stuck: false, reasons, count: 1, runsCount: 1, runs: [run] };
}

test('each group of queued modules has a heading that says why they are waiting', () => {
  const unfit = { ...groupOf({ code: 'unfit', text: 'requires label tape' }), stuck: true };
  const paused = groupOf({ code: 'queue-paused', text: 'the queue has been paused' }, mutex);
  assert.deepEqual([groupOf(gpu), groupOf(mutex), paused, unfit].map(groupText), [
    ['Queued for a GPU', 'All 2 nodes have too few free GPUs'],
    ['Queued for the mutex nas', ''],
    ['The queue is paused', 'Also queued for the mutex nas'],
    ['Cannot run on any node', 'Requires label tape'],
  ]);
});

test('a run shows a wait reason only if it applies to all queued modules', () => {
  const reason = (...groups: Group[]): string =>
    queueReason({ runId: 'r' }, { runs: 1, explainedRuns: 1, groups });
  assert.equal(reason(groupOf(gpu), { ...groupOf(mutex), runs: [] }), ' for a GPU');
  assert.equal(reason(groupOf(gpu), groupOf(mutex)), '');
  assert.equal(reason(), '');
});

test('the description of a waiting run contains no CLI commands or ISO timestamps', () => {
  const run = { runId: 'r', shortId: 'r', name: 'ci', waits: 'skein runs approve r gate' };
  const wait = {
    module: 'gate',
    event: 'paid',
    message: '',
    elapsesAt: null,
    expiresAt: null,
    count: 1,
  };
  const texts = [
    { wait: { ...wait, kind: 'approval', message: 'Publish?', expiresAt: at(7200) } },
    { wait: { ...wait, kind: 'event', count: 3 } },
    { wait: { ...wait, kind: 'duration', elapsesAt: at(60) } },
    { behind: { shortId: 'ab3d', kind: 'group', name: 'deploy' } },
  ] as const;
  assert.deepEqual(
    texts.map((cause) => waitingText({ ...run, ...cause }, 0)),
    [
      'gate needs approval: Publish? · Expires in 2 h',
      'gate waits for the event paid · 2 more waits',
      `gate waits until ${when(at(60), 0)}`,
      'Starts after run ab3d of the concurrency group deploy',
    ],
  );
});
