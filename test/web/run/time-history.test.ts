/** Tests the totals, events, outages and forecast of a run's timeline. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { timesOf } from '../../../src/web/run/timeline/executions.ts';
import { eventsOf, totalsOf, withMilestones } from '../../../src/web/run/timeline/history.ts';
import { outagesOf, type Presence } from '../../../src/web/run/timeline/outages.ts';
import { forecastOf } from '../../../src/web/run/timeline/outlook.ts';
import { runOf, submittedAt } from '../support/run.ts';

const now = submittedAt + 100;
const model = runOf([
  {
    name: 'flaky',
    from: 40,
    to: 70,
    fetchedMs: 5,
    readyAfterMs: 0,
    earlier: [{ from: 0, to: 30 }],
  },
  { name: 'slow', node: 'branta', phase: 'running', from: 0 },
  { name: 'report', needs: ['slow'] },
]);
const times = timesOf(model, now);

test('time spent on a failed attempt is not also counted as queue time', () => {
  assert.deepEqual(totalsOf(model, times, now), {
    queued: 10,
    running: 125,
    fetching: 5,
    discarded: 30,
  });
});

test("the event list shows a run's failures, restarts and node outages", () => {
  const nodes = ['anser', 'chen'].map((name) => ({ name, offlineSince: now - 20 }));
  assert.deepEqual(
    eventsOf(model, times, outagesOf(model, times, nodes, now)).map(
      ({ at, subject, text }) => `${at - submittedAt} ${subject} ${text}`,
    ),
    ['80 anser went offline', '40 flaky started again on anser', '30 flaky failed on anser'],
  );
});

test("a run's event list is filled up to its limit with successful modules from the critical path", () => {
  const events = eventsOf(model, times, []);
  const kinds = (wanted: number): string[] =>
    withMilestones(events, model, times, [3, 0, 1], wanted).map(({ kind }) => kind);
  assert.deepEqual(kinds(4), ['succeeded', 'restarted', 'failed']);
  assert.deepEqual(kinds(1), ['restarted', 'failed']);
});

test('an outage that interrupted executions is still listed after the node returns', () => {
  const lostOn = 'branta';
  const run = runOf([
    { name: 'a', from: 30, to: 90, earlier: [{ from: 0, to: 20, lostOn }] },
    { name: 'b', from: 30, to: 90, earlier: [{ from: 5, to: 25, lostOn }] },
    { name: 'c', from: 80, to: 90, earlier: [{ from: 60, to: 70, lostOn }] },
  ]);
  const outages = (since: Partial<Record<Exclude<keyof Presence, 'name'>, number>>): string[] => {
    const absolute = Object.entries(since).map(([key, ms]) => [key, submittedAt + ms] as const);
    const nodes = [{ name: lostOn, ...Object.fromEntries(absolute) }];
    return outagesOf(run, timesOf(run, now), nodes, now).map(
      ({ node, from, to, end }) => `${node} ${from - submittedAt}-${to - submittedAt} ${end}`,
    );
  };
  const first = 'branta 20-60 unknown';
  assert.deepEqual(outages({ onlineSince: 85 }), [first, 'branta 70-85 returned']);
  assert.deepEqual(outages({ offlineSince: 65 }), [first, 'branta 65-100 open']);
  // A restart after the run says nothing about the end of an outage during it.
  assert.deepEqual(outages({ onlineSince: 5000 }), [first, 'branta 70-100 unknown']);
});

test("a run's time forecast uses only the estimates reported by the node", () => {
  const forecast = (etaMs: number | null): unknown =>
    forecastOf(
      model,
      {
        at: now,
        report: {
          runId: '',
          etaMs,
          modules: [
            { module: 'slow', fraction: null, message: '', etaMs, filesAt: null, beganAt: null },
          ],
        },
      },
      now,
    );
  assert.deepEqual(forecast(null), { ends: new Map(), rest: undefined, end: now });
  assert.deepEqual(forecast(50), {
    ends: new Map([[1, now + 50]]),
    rest: { count: 1, to: now + 50 },
    end: now + 50,
  });
});
