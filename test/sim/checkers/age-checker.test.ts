/** Tests S34 and S35: a clock change must not look like a suspend or expire runs early. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { AgeChecker } from '../../../sim/checkers/ages.ts';
import type { Command } from '../../../src/core/cell/spec/types.ts';
import { TestCell, module } from '../../core/cell/support/cells.ts';
import { CELL, entry, FakeNode, FakeWorld, Reports } from './fakes.ts';

const DAY_MS = 86_400_000;

test('S34: a node may report a system suspend only once, and only if one occurred', () => {
  const [world, reports, node] = [new FakeWorld(), new Reports(), new FakeNode('a')];
  const checker = new AgeChecker(reports.report, world);
  world.clocks.fellAsleep(node.id, 11_000);
  world.clocks.wokeUp(node.id, 14_000);
  world.at = 14_100;
  checker.suspendReported(node);
  reports.none();
  world.at = 20_000;
  checker.suspendReported(node);
  reports.only('S34');
});

test('S35: finished runs are kept for seven days unless their number exceeds the limit', () => {
  for (const { days, finished, isWrong } of [
    { days: 8, finished: 1, isWrong: false },
    { days: 6, finished: 1, isWrong: true },
    { days: 0, finished: 9_500, isWrong: false },
  ]) {
    const [world, reports, node] = [new FakeWorld(), new Reports(), new FakeNode('a')];
    const checker = new AgeChecker(reports.report, world);
    const cell = new TestCell();
    node.state = cell.state;
    const applied = (command: Command): void => {
      cell.apply(command);
      checker.applied({
        node,
        cell: CELL,
        entry: entry(9, 1),
        command,
        reply: undefined,
        events: cell.events,
        first: true,
      });
    };
    const run = cell.submit([module('a')]);
    applied({ type: 'cancel', now: cell.now, run, reason: '' });
    for (let other = 0; other < finished; other += 1)
      cell.state.finished.set(1_000_000 + other, cell.state.runs.get(run)!);
    world.at += days * DAY_MS;
    applied({ type: 'retire', now: cell.now, runs: [run] });
    assert.equal(cell.state.runs.has(run), false);
    if (isWrong) reports.only('S35');
    else reports.none();
  }
});
