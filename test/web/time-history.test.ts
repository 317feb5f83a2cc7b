/** Tests the totals, events, outages and forecast of a run's timeline. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { NodeListJson } from '../../src/io/http/views/cluster.ts';
import { timesOf } from '../../src/web/run/timeline/executions.ts';
import { eventsOf, totalsOf } from '../../src/web/run/timeline/history.ts';
import { forecastOf, outagesOf } from '../../src/web/run/timeline/outlook.ts';
import { runOf, submittedAt } from './support/run.ts';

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

test('a failed attempt does not also count as time in the queue', () => {
  assert.deepEqual(totalsOf(model, times, now), {
    queued: 10,
    running: 125,
    fetching: 5,
    discarded: 30,
  });
});

test('events list failures, restarts and the outages of the nodes of this run', () => {
  const nodes = [
    { name: 'anser', state: 'dead', lastSeenMs: 20 },
    { name: 'branta', state: 'dead', asleep: true, lastSeenMs: 20 },
    { name: 'chen', state: 'dead', lastSeenMs: 20 },
  ] as NodeListJson['nodes'];
  assert.deepEqual(
    eventsOf(model, times, outagesOf(model, nodes, now, now)).map(
      ({ at, subject, text }) => `${at - submittedAt} ${subject} ${text}`,
    ),
    ['80 anser went offline', '40 flaky started again on anser', '30 flaky failed on anser'],
  );
});

test('the forecast has only the estimates that the node gives', () => {
  const forecast = (etaMs: number | null): unknown =>
    forecastOf(
      model,
      {
        at: now,
        report: {
          runId: '',
          etaMs,
          modules: [{ module: 'slow', fraction: null, message: '', etaMs }],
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
