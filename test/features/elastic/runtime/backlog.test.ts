/** Tests how the leader counts a backlog, and which node runs `--on-backlog`. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { demandsOf } from '../../../../src/features/elastic/core/demands.ts';
import { nodeId, type RunNumber } from '../../../../src/core/lib/ids.ts';
import type { PlannableSession } from '../../../../src/core/plan/planner.ts';
import type { ElasticReport } from '../../../../src/records/automation/elastic.ts';
import { MODULES_PER_RUN_MAX } from '../../../../src/records/limits.ts';
import { Scaler } from '../../../../src/features/elastic/runtime/scaler.ts';
import { LeaderSessions } from '../../../../src/runtime/leader/sessions/leader-sessions.ts';
import type { Replica } from '../../../../src/runtime/member/replica.ts';
import { cellName, module, TestCell } from '../../../core/cell/support/cells.ts';
import { FakeContext } from '../../../runtime/fake-context.ts';

/**
 * Runs a leader for 10 s with one waiting module, and two nodes that send this report.
 * @param prepare Changes the cell, and returns the sessions that take work.
 */
function lead(
  report: Partial<ElasticReport>,
  prepare: (cell: TestCell, run: RunNumber) => PlannableSession[] = () => [],
): { runners: string[]; scans: number } {
  const fake = new FakeContext();
  const { context } = fake;
  const cell = new TestCell();
  const sessions = new LeaderSessions();
  for (const name of ['a', 'b']) {
    const session = sessions.open(cell.state, cell.open(name), 0)!;
    session.sequence = 1;
    session.elastic = { closed: '', idle: '', onBattery: false, ...report };
    fake.connected.add(nodeId(name));
  }
  const run = cell.state.runs.get(cell.submit([module('waiting')]))!;
  const open = prepare(cell, run.number);
  let scans = 0;
  const { modules } = run;
  Object.defineProperty(run, 'modules', {
    get: () => {
      scans++;
      return modules;
    },
  });
  const propose: Replica['propose'] = (command, done) =>
    done?.({ reply: cell.apply(command) } as never);
  const replica = {
    state: cell.state,
    cell: cellName,
    config: { voters: [], outgoing: [], standbys: [] },
    raft: {},
    stamp: () => cell.now,
    propose,
  } as unknown as Replica;
  const plannable = (): PlannableSession[] => open;
  const scaler = new Scaler({ context, replica, sessions, plannable, handOver: () => true });
  for (let second = 0; second < 10; second++) {
    fake.pass(1000);
    cell.now += 1000;
    for (const session of sessions.all()) session.lastHeardAt = context.now();
    scaler.tick(context.now());
  }
  return { runners: fake.takeWork().map(({ to }) => to), scans };
}

test('nodes take turns running the --on-backlog command', () => {
  const { runners, scans } = lead({ backlog: { afterMs: 0, cooldownMs: 4000 } });
  assert.deepEqual(runners, ['a', 'b', 'a']);
  assert.ok(scans > 0);
});

test('a module that must run alone is a backlog unless a node is empty', () => {
  const isBacklog = (losses: number, isBusy: boolean): boolean =>
    lead({ backlog: { afterMs: 0, cooldownMs: 4000 } }, (cell, run) => {
      Object.assign(cell.module(run, 0), { losses });
      const session = cell.open('c', { capabilities: { slots: 4 } });
      if (isBusy) cell.claim(cell.submit([module('server')]), 0, session);
      return [{ session, slots: 4, load: 0 }];
    }).runners.length > 0;
  assert.equal(isBacklog(2, true), true);
  assert.equal(isBacklog(1, true), false);
  assert.equal(isBacklog(2, false), false);
});

test('--hours and --not-on-battery do not trigger scans of the queue for waiting modules', () => {
  assert.equal(lead({ hours: { from: 0, to: 60, timezone: 'UTC' }, onBattery: true }).scans, 0);
});

test('the backlog count includes modules that are queued behind large runs [full]', () => {
  const cell = new TestCell();
  const large = Array.from({ length: MODULES_PER_RUN_MAX }, (_, at) =>
    module(`m${at}`, at === 0 ? [] : [0]),
  );
  cell.submit(large);
  cell.submit(large);
  cell.submit([module('last', [], { requires: { labels: ['gpu'] } })]);
  const counts = demandsOf(cell.state, cell.now).map(({ count }) => count);
  assert.deepEqual(counts, [2, 1]);
});
