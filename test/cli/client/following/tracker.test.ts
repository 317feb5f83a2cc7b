/**
 * Tests that the tracker reports each change once, even if events are reordered, repeated, or sent
 * by a lagging node.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import * as fc from 'fast-check';
import { painter } from '../../../../src/cli/output/format.ts';
import { liveBlock, transitionLine } from '../../../../src/cli/output/render.ts';
import { RunTracker } from '../../../../src/cli/client/following/tracker.ts';
import { presentEvent, type RunEventJson } from '../../../../src/http/views/events.ts';
import { type ModuleJson, presentRun, type RunJson } from '../../../../src/http/views/runs.ts';
import { FAKE_START, FakeNode, fakeSpec } from '../../../support/fake-node.ts';

async function finishedRun() {
  const api = new FakeNode();
  const { runId } = await api.submit(fakeSpec());
  const first = presentRun(await api.run(runId));
  api.module(runId, 'FetchData', 'claimed', { node: 'node1', attempt: 1, fence: 1 });
  api.module(runId, 'FetchData', 'ready', { note: 'lost' });
  api.play(runId);
  return { first, last: presentRun(await api.run(runId)), events: api.events.map(presentEvent) };
}

test('the progress tracker reports each state change once, in order', async () => {
  const { first, last, events } = await finishedRun();
  const tracker = new RunTracker(first);
  assert.deepEqual(tracker.counts, { total: 4, running: 0, done: 0, ready: 2, waiting: 2 });
  const told = events
    .flatMap((event) => tracker.apply(event) ?? [])
    .map(({ module }) => `${module.name} ${module.phase}`);
  assert.equal(told.length, 10);
  assert.deepEqual(told.slice(0, 4), [
    'FetchData claimed',
    'FetchData ready',
    'FetchData claimed',
    'FetchData succeeded',
  ]);
  assert.deepEqual(tracker.counts, { total: 4, running: 0, done: 4, ready: 0, waiting: 0 });
  assert.deepEqual(tracker.reconcile(last), []);
});

test('the progress tracker shows the items in a note under their titles', async () => {
  const { first, events } = await finishedRun();
  const tracker = new RunTracker(first);
  const event = events.find(({ module }) => module === 'FetchData')!;
  tracker.apply({ ...event, items: 1 });
  tracker.apply({ ...event, module: 'FetchData[0]', title: 'FetchData (liver)' });
  const change = tracker.apply({ ...event, phase: 'failed', note: 'FetchData[0] failed: a[1]' });
  assert.equal(change?.module.note, 'FetchData (liver) failed: a[1]');
});

test('the progress tracker reports a cache hit once', async () => {
  const { first, events } = await finishedRun();
  const tracker = new RunTracker(first);
  const change = tracker.apply({
    ...events.find(({ module }) => module === 'FetchData')!,
    phase: 'cached',
    note: 'cached: its result is that of run 7e00',
  });
  assert.match(
    transitionLine(tracker, change!, painter(false)) ?? '',
    /^\S+ FetchData cached: its result is that of run 7e00$/,
  );
});

test('the progress tracker ignores duplicate and stale events', async () => {
  const { first, last, events } = await finishedRun();
  fc.assert(
    fc.property(fc.array(fc.nat(events.length - 1), { maxLength: 40 }), (again) => {
      const tracker = new RunTracker(first);
      const told: string[] = [];
      const give = (event: RunEventJson | undefined): void => {
        const change = event && tracker.apply(event);
        if (change !== undefined)
          told.push(`${change.module.name} ${change.module.phase} ${change.module.fence}`);
      };
      // Earlier events may be replayed at any point.
      for (const [i, event] of events.entries()) {
        give(event);
        for (const back of again.slice(i, i + 3)) if (back < i) give(events[back]);
      }
      assert.equal(told.length, 10);
      const { total, running, done, ready, waiting } = tracker.counts;
      assert.equal(running + done + ready + waiting, total);
      assert.deepEqual(tracker.reconcile(last), []);
    }),
  );
});

test('the progress tracker accepts several state events with the same sequence number', async () => {
  const { first, events, last } = await finishedRun();
  const tracker = new RunTracker(first);
  tracker.apply(events[2] as RunEventJson);
  const present = last.moduleList.map((module): RunEventJson => ({
    ...(events[2] as RunEventJson),
    sequence: 99,
    type: 'module',
    module: module.name,
    phase: module.phase,
    fence: module.fence,
    attempt: module.attempt,
  }));
  assert.equal(present.flatMap((event) => tracker.apply(event) ?? []).length, 4);
  assert.equal(present.flatMap((event) => tracker.apply(event) ?? []).length, 0);
});

test('the progress tracker measures running time from the first event of each execution', async () => {
  const { first, events } = await finishedRun();
  const tracker = new RunTracker(first);
  const heard = {
    ...events.find(({ module }) => module === 'FetchData')!,
    phase: 'running' as const,
  };
  const at = (seconds: number): string => new Date(FAKE_START + seconds * 1000).toISOString();
  const since = (event: RunEventJson): number | undefined => {
    tracker.apply(event);
    return tracker.running.map(({ startedAt }) => (startedAt - FAKE_START) / 1000)[0];
  };
  assert.equal(since({ ...heard, at: at(5) }), 5);
  assert.equal(since({ ...heard, at: at(9) }), 5, 'the same execution, told again');
  assert.equal(since({ ...heard, at: at(20), attempt: 2, fence: heard.fence + 1 }), 20);
  const block = liveBlock(first, tracker, FAKE_START + 24_000, painter(false), '');
  assert.match(block, /FetchData {2}node1 00:00:04/);
});

test('the progress tracker ignores events for modules that are not in the run', async () => {
  const { first, events } = await finishedRun();
  const tracker = new RunTracker(first);
  assert.equal(
    tracker.apply({ ...(events[1] as RunEventJson), type: 'module', module: '__proto__' }),
    undefined,
  );
});

test('the progress tracker counts foreach items instead of their parent module', () => {
  const { runId, ...common } = {
    runId: 'r',
    sequence: 1,
    at: null,
    runName: 'wide',
    node: '',
    attempt: 0,
    fence: 0,
    durationMs: 0,
    note: '',
    items: null,
    printed: false,
  };
  const event = (
    sequence: number,
    module: string,
    phase: RunEventJson['phase'],
    more: Partial<RunEventJson> = {},
  ): RunEventJson => ({ ...common, runId, sequence, type: 'module', module, phase, ...more });
  const view = (modules: readonly Partial<ModuleJson>[]): RunJson =>
    ({
      runId,
      submittedAt: null,
      finishedAt: null,
      moduleList: modules.map((module) => ({
        needs: [],
        item: null,
        items: null,
        startedAt: null,
        note: '',
        ...module,
      })),
    }) as unknown as RunJson;
  const tracker = new RunTracker(
    view([
      { name: 'a' },
      { name: 'b', needs: ['a'] },
      { name: 'b[0]', item: { of: 'b', index: 0 } },
    ]),
  );
  assert.deepEqual(tracker.counts, { total: 2, running: 0, done: 0, ready: 1, waiting: 1 });
  const told = [
    event(2, 'a', 'succeeded'),
    event(3, 'b', 'running', { items: 2 }),
    event(3, 'b', 'running', { items: 2 }),
    event(4, 'b[1]', 'running', { attempt: 1, fence: 7 }),
  ].flatMap((one) => tracker.apply(one) ?? []);
  assert.deepEqual(
    told.map(({ module }) => `${module.name} ${module.phase}`),
    ['a succeeded', 'b running', 'b[1] running'],
  );
  assert.deepEqual(tracker.counts, { total: 3, running: 1, done: 1, ready: 1, waiting: 0 });
  const late = new RunTracker(view([{ name: 'a' }, { name: 'b', needs: ['a'] }]));
  const all = [
    { name: 'a', phase: 'succeeded' as const },
    { name: 'b', phase: 'failed' as const, items: 2 },
    { name: 'b[0]', item: { of: 'b', index: 0 }, phase: 'failed' as const },
    { name: 'b[1]', item: { of: 'b', index: 1 }, phase: 'cancelled' as const },
  ];
  assert.deepEqual(
    late.reconcile(view(all)).map(({ module }) => `${module.name} ${module.phase}`),
    ['a succeeded', 'b failed', 'b[0] failed', 'b[1] cancelled'],
  );
  assert.deepEqual(late.counts, { total: 3, running: 0, done: 3, ready: 0, waiting: 0 });
  tracker.setProgress({
    runId,
    etaMs: null,
    modules: [
      { module: 'b[1]', fraction: 0.5, message: '', etaMs: null, filesAt: null, beganAt: null },
      {
        module: 'b[0]',
        fraction: 1,
        message: 'does not run yet',
        etaMs: null,
        filesAt: null,
        beganAt: null,
      },
    ],
  });
  assert.deepEqual([tracker.share, late.share], [0.5, 1]);
  // A merge replaces the list.
  tracker.apply(event(5, 'b', 'running', { items: 1 }));
  assert.deepEqual(tracker.counts, { total: 2, running: 0, done: 1, ready: 1, waiting: 0 });
});
