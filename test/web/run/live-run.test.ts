/** Tests how the tables and the events of an open run are combined. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RunEventJson } from '../../../src/http/views/events.ts';
import { LiveRun } from '../../../src/web/run/live-run.ts';
import { tableOf } from '../support/run.ts';

const table = tableOf(['a', 'b'].map((name) => ({ name, phase: 'running' })));

function succeeded(module: string, sequence: number): RunEventJson {
  const event = { type: 'module', phase: 'succeeded', items: null, node: '', at: null };
  return { ...event, module, sequence } as RunEventJson;
}

function opened(): LiveRun {
  const live = new LiveRun();
  live.endFetch(table);
  live.beginStream(table.sequence);
  return live;
}

test('the web UI refetches a run if a node sends its current state instead of the missed events', () => {
  const live = opened();
  assert.equal(live.receive(succeeded('a', table.sequence)), true);
  assert.equal(live.receive(succeeded('b', 90)), false);
});

test('an event that arrives while the web UI is fetching a run is not lost', () => {
  const live = opened();
  live.beginFetch();
  live.receive(succeeded('a', 2));
  assert.deepEqual(live.endFetch(table).model.phases, ['succeeded', 'running']);
});

test('the web UI does not refetch a run for events that its data already reflects', () => {
  const live = opened();
  live.endFetch({ ...table, sequence: 9 });
  assert.equal(live.receive(succeeded('a', 5)), false);
});
