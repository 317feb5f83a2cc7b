/** Goal: a node condition is logged once, shown while it lasts and removed when it ends. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { Note } from '../../src/ports/observer.ts';
import { NodeConditions } from '../../src/runtime/node-conditions.ts';

function fixture() {
  const notes: Note[] = [];
  const clock = { at: 1_000, now: () => clock.at };
  const troubles = new NodeConditions(clock, { notify: (note) => void notes.push(note) });
  return { notes, clock, troubles };
}

test('repeated reports of a node condition are merged, keeping the latest message', () => {
  const { notes, clock, troubles } = fixture();
  troubles.report('disk-full', '12 MiB are free');
  clock.at += 500;
  troubles.report('disk-full', '11 MiB are free');
  troubles.report('clock-differs', 'two days ahead of all others');
  assert.deepEqual(troubles.list(), [
    { code: 'disk-full', text: '11 MiB are free', forMs: 500 },
    { code: 'clock-differs', text: 'two days ahead of all others', forMs: 0 },
  ]);
  assert.deepEqual(
    notes.map(({ event, message }) => [event, message]),
    [
      ['disk-full', '12 MiB are free'],
      ['clock-differs', 'two days ahead of all others'],
    ],
  );
  troubles.clear('disk-full');
  troubles.clear('disk-full');
  assert.deepEqual(
    troubles.list().map(({ code }) => code),
    ['clock-differs'],
  );
});

test('a node condition that is never cleared expires once it is no longer reported', () => {
  const { notes, clock, troubles } = fixture();
  troubles.report('exhausted', 'no process could be started', 1_000);
  clock.at += 900;
  troubles.report('exhausted', 'no process could be started', 1_000);
  clock.at += 999;
  assert.equal(troubles.list()[0]?.forMs, 1_899);
  clock.at += 1;
  assert.deepEqual(troubles.list(), []);
  troubles.report('exhausted', 'no process could be started', 1_000);
  assert.equal(troubles.list()[0]?.forMs, 0, 'a new one');
  assert.equal(notes.length, 2);
});
