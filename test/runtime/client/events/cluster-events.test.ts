/**
 * Goal: cluster subscribers receive node, leader, voter and queue events, and run subscribers
 * receive only run events.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { nodeId } from '../../../../src/core/lib/ids.ts';
import type { ClusterEvent, RunEvent } from '../../../../src/runtime/api.ts';
import { EventFeed, EVERYTHING } from '../../../../src/runtime/client/events/event-feed.ts';
import { module, TestCell } from '../../../core/cell/support/cells.ts';

type Told = RunEvent | ClusterEvent;

const words = (event: Told): string =>
  'change' in event
    ? [event.type, event.change, ...event.nodes, event.note].join(' ').trim()
    : `${event.type} ${event.phase}`;

test('cluster events are delivered in order, and a subscriber can choose to receive only run events', () => {
  const cell = new TestCell();
  const feed = new EventFeed();
  const push = (): void => feed.push(cell.index, cell.events, cell.state);
  const all: Told[] = [];
  const ofRuns: Told[] = [];
  feed.watch(EVERYTHING, undefined, cell.state, (events) => all.push(...events));
  feed.watch(0, undefined, cell.state, (events) => ofRuns.push(...events));
  const session = cell.open('a');
  push();
  feed.push(++cell.index, [{ type: 'led', node: nodeId('a') }], cell.state);
  feed.push(++cell.index, [{ type: 'voters', voters: [nodeId('a')] }], cell.state);
  cell.apply({ type: 'nodeDrain', node: nodeId('a'), on: true });
  push();
  cell.apply({ type: 'queuePause', on: true, reason: 'the disk is full' });
  push();
  cell.submit([module('one')]);
  push();
  cell.apply({ type: 'queuePause', on: false, reason: '' });
  push();
  cell.apply({ type: 'sessionExpire', session, reason: 'silent' });
  push();
  const expected = [
    'node came node-a',
    'cell leads node-a',
    'cell voters node-a',
    'node drained node-a',
    'queue paused  the disk is full',
    'run queued',
    'queue resumed',
    'node lost node-a',
  ];
  assert.deepEqual(
    all.map(words),
    expected.map((text) => text.replace('  ', ' ')),
  );
  assert.deepEqual(ofRuns.map(words), ['run queued']);
  assert.ok(all.every(({ sequence }, at) => at === 0 || sequence > all[at - 1]!.sequence));

  const again: Told[] = [];
  feed.watch(EVERYTHING, all[3]!.sequence, cell.state, (events) => again.push(...events));
  assert.deepEqual(again, all.slice(4));
});

test('a subscriber that missed events receives the current state', () => {
  const cell = new TestCell();
  const feed = new EventFeed();
  cell.open('a');
  cell.apply({ type: 'nodeDrain', node: nodeId('a'), on: true });
  cell.apply({ type: 'queuePause', on: true, reason: 'night' });
  cell.submit([module('one')]);
  feed.reset(cell.state);
  const told: Told[] = [];
  feed.watch(EVERYTHING, 0, cell.state, (events) => told.push(...events));
  assert.deepEqual(told.map(words), [
    'node came node-a',
    'node drained node-a',
    'queue paused night',
    'run queued',
    'module ready',
  ]);
});
