/**
 * Goal: among equal nodes the leader gets the work, since that needs no messages, but a less loaded
 * node is preferred.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { nodeId } from '../../../src/core/lib/ids.ts';
import { Planner } from '../../../src/core/plan/planner.ts';
import { LeaderSessions } from '../../../src/runtime/leader/sessions/leader-sessions.ts';
import { plannable } from '../../../src/runtime/leader/plannable.ts';
import { module, TestCell } from '../../core/cell/support/cells.ts';

/** Returns the node that gets the first of two modules. */
function first(loads: Readonly<Record<string, number>>, self: string, busy = ''): string {
  const cell = new TestCell();
  const sessions = new LeaderSessions();
  for (const [name, load] of Object.entries(loads)) {
    const id = cell.open(name, { capabilities: { slots: 4 } });
    const session = sessions.open(cell.state, id, 0)!;
    session.load = load;
    if (name === busy) cell.claim(cell.submit([module('busy')]), 0, id);
  }
  const planner = new Planner();
  cell.submit([module('m')]);
  planner.rebuild(cell.state);
  const [claim] = planner.plan(cell.state, cell.now, plannable(sessions, nodeId(self)), 10);
  return cell.state.sessions.get(claim!.session)!.nodeId;
}

test("the planner prefers the leader's node when nodes are otherwise equal", () => {
  assert.equal(first({ a: 1, b: 1, c: 1 }, 'b'), 'b');
  assert.equal(first({ a: 0.8, b: 1, c: 1.2 }, 'b'), 'b', 'noise of the averages');
  assert.equal(first({ a: 1, b: 1, c: 1 }, 'nobody'), 'a', 'the oldest session');
});

test('the planner prefers a node with more free capacity or much lower load than the leader', () => {
  assert.equal(first({ a: 1, b: 1, c: 1 }, 'b', 'b'), 'a');
  assert.equal(first({ a: 2, b: 2, c: 0.3 }, 'b'), 'c');
  assert.equal(first({ a: 1.5, b: 2, c: 1.4 }, 'b'), 'c');
});

test('the planner skips nodes that are stopping, are offline or have had their claims released', () => {
  const cell = new TestCell();
  const sessions = new LeaderSessions();
  const ids = ['a', 'b', 'c', 'd'].map((name) => sessions.open(cell.state, cell.open(name), 0)!);
  ids[0]!.slots = 0;
  ids[1]!.downSince = 5;
  ids[2]!.released = true;
  assert.deepEqual(
    plannable(sessions, nodeId('a')).map(({ session }) => session),
    [ids[3]!.id],
  );
});

test('once an inherited session ends, a new leader assigns work only to nodes that have responded', () => {
  const cell = new TestCell();
  const [a, b, c] = ['a', 'b', 'c'].map((name) => cell.open(name));
  const sessions = new LeaderSessions();
  sessions.reset(cell.state, 0, () => true);
  const offered = () => plannable(sessions, nodeId('a')).map(({ session }) => session);
  assert.deepEqual(offered(), [a, b, c]);
  sessions.close(a!);
  assert.deepEqual(offered(), []);
  sessions.get(c!)!.unconfirmed = false;
  assert.deepEqual(offered(), [c]);
});
