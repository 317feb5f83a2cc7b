/** The delay before a cell's only voter schedules work after a restart. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { SHORT_LIVED_MS } from '../../../src/core/cell/spec/limits.ts';
import { resolveOptions } from '../../../src/options.ts';
import type { NodeContext } from '../../../src/runtime/context.ts';
import { RestartDelay } from '../../../src/runtime/leader/restart-delay.ts';
import type { Replica } from '../../../src/runtime/member/replica.ts';
import { module, TestCell } from '../../core/cell/support/cells.ts';

test('a restarted voter waits for a standby that may have a shorter quorum timeout', () => {
  const { timing } = resolveOptions({ 'quorum-timeout': '1m' }, {});
  const { state } = new TestCell();
  const config = { voters: ['a'], standbys: ['b'] };
  const replica = { state, config, raft: { progress: () => [] } } as unknown as Replica;
  const isOver = (downMs: number, upMs: number): boolean => {
    const ports = { clock: { wall: () => state.now + downMs } };
    const context = { timing, ports, init: {}, keyWait: {}, startedAt: 0, now: () => upMs };
    return new RestartDelay(context as unknown as NodeContext, replica).isOver;
  };
  assert.equal(isOver(14_000, 3000), true);
  assert.equal(isOver(16_000, 59_000), false);
  assert.equal(isOver(16_000, 60_000), true);
});

test('after a clean stop, the only voter waits for former members, but not for itself', () => {
  const isOverWith = (...nodes: string[]): boolean => {
    const cell = new TestCell();
    cell.submit([module('deploy', [], { effectful: true })]);
    for (const node of nodes) {
      const session = cell.open(node);
      // A node without a vote is forgotten if it stops soon after it joined.
      cell.now += SHORT_LIVED_MS;
      cell.apply({ type: 'sessionExpire', session, reason: 'left' });
    }
    const config = { voters: ['a'], standbys: [] };
    return justStarted({ state: cell.state, config }).elect().isOver;
  };
  assert.equal(isOverWith('a'), true);
  assert.equal(isOverWith('a', 'b'), false);
});

test('the only voter waits for a removed standby whose session is still open', () => {
  const isOverWith = (member: string): boolean => {
    const cell = new TestCell();
    cell.submit([module('deploy', [], { effectful: true })]);
    Object.assign(cell.state.sessions.get(cell.open('b'))!, { member });
    const config = { voters: ['a'], standbys: [] };
    return justStarted({ state: cell.state, config }).elect().isOver;
  };
  assert.equal(isOverWith('b/1'), false);
  assert.equal(isOverWith(''), true, 'a node that cannot vote cannot take over');
});

/** A node that started a second ago, with a clock that is an hour ahead of the log. */
function justStarted(more: object = {}, peers: string[] = []) {
  const { timing } = resolveOptions({}, {});
  const { state } = new TestCell();
  const config = { voters: ['a'], standbys: ['b'] };
  const acks: { matchIndex: number }[] = [];
  // The leader's own term begins at index 10.
  const raft = { progress: () => acks, term: 7, termAt: (index: number) => (index < 10 ? 3 : 7) };
  const ports = { clock: { wall: () => state.now + 3_600_000 }, transport: { peers: () => peers } };
  const context = {
    self: 'a',
    timing,
    ports,
    init: {},
    keyWait: {},
    startedAt: 0,
    now: () => 1000,
  };
  const replica = { state, config, raft, ...more } as unknown as Replica;
  return {
    acks,
    context,
    elect: () => new RestartDelay(context as unknown as NodeContext, replica),
  };
}

test('a node that has followed another leader since it started does not wait', () => {
  assert.equal(justStarted({ hasFollowed: false }).elect().isOver, false);
  assert.equal(justStarted({ hasFollowed: true }).elect().isOver, true);
});

test('a node does not wait if the voter that elected it leaves before the first plan', () => {
  const { acks, elect } = justStarted();
  acks.push({ matchIndex: 10 });
  const delay = elect();
  acks.pop();
  assert.equal(delay.isOver, true);
});

test('the wait continues when the leader removes its silent standby', () => {
  const config = { voters: ['a'], standbys: ['b'] };
  const delay = justStarted({ config }).elect();
  config.standbys = [];
  assert.equal(delay.isOver, false);
});

test('a standby that has only acknowledged earlier entries may still have a newer history', () => {
  const { acks, elect } = justStarted();
  acks.push({ matchIndex: 9 });
  assert.equal(elect().isOver, false);
});

test('a voter that knows of nobody waits briefly with its effects once a peer connects', () => {
  const config = { voters: ['a'], standbys: [] };
  const cell = new TestCell();
  const peers: string[] = [];
  const { context, elect } = justStarted({ state: cell.state, config }, peers);
  const delay = elect();
  peers.push('b');
  assert.equal(delay.isOver, true, 'no effect could start');
  cell.submit([module('deploy', [], { effectful: true })]);
  assert.equal(delay.isOver, false);
  context.now = () => 3000;
  assert.equal(delay.isOver, true);
});
