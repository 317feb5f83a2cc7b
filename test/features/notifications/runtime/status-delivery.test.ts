/** Tests the leader's delivery of commit statuses, with a real reducer and a virtual clock. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { Command } from '../../../../src/core/cell/spec/types.ts';
import type { SendResult, StatusReport } from '../../../../src/ports/notifier.ts';
import type { Leadership } from '../../../../src/runtime/leader/duties/leadership.ts';
import { StatusDelivery } from '../../../../src/features/notifications/runtime/status-delivery.ts';
import { deliveryProblems } from '../../../../src/features/notifications/runtime/views.ts';
import { branch, Reporting } from '../core/reporting.ts';
import { succeeded } from '../../../core/cell/support/cells.ts';
import { DAY, HOUR, MINUTE } from '../../triggers/runtime/schedules.ts';

const DELIVERED = { type: 'delivered' } as const;
const DOWN = { type: 'retry', error: 'down' } as const;

/** A leader, and a forge that answers at the next tick unless `react` returns nothing. */
function lead(
  { cell }: Reporting,
  react: (report: StatusReport) => SendResult | undefined = () => DELIVERED,
) {
  const sent: string[] = [];
  const timers = new Set<{ at: number; call: () => void }>();
  const after = (ms: number, call: () => void) => {
    const timer = { at: cell.now + ms, call };
    timers.add(timer);
    return { cancel: () => void timers.delete(timer) };
  };
  const sendStatus = (_to: unknown, report: StatusReport, done: (result: SendResult) => void) => {
    sent.push(report.state);
    const result = react(report);
    return after(1, () => result && done(result)).cancel;
  };
  const context = {
    now: () => cell.now,
    after,
    defer: (call: () => void) => after(0, call),
    onStop: () => () => undefined,
    note: () => undefined,
    ports: { notifier: { sendStatus }, sealer: { open: (text: string) => text } },
  };
  const replica = {
    state: cell.state,
    mayPlan: () => true,
    stamp: () => cell.now,
    propose: (command: Command, done: (answer: object) => void) =>
      done({ reply: cell.apply(command) }),
  };
  const tickNow = (): void => delivery.tick();
  const propose = replica.propose;
  const delivery = new StatusDelivery({
    context,
    replica,
    propose,
    tickNow,
  } as unknown as Leadership);
  /** Lets time pass, and returns what was sent. */
  return (ms: number, ticks = 100): string[] => {
    for (let tick = 0; tick < ticks; tick++) {
      cell.now += ms / ticks;
      for (const timer of [...timers].sort((a, b) => a.at - b.at))
        if (timer.at <= cell.now && timers.delete(timer)) timer.call();
      delivery.tick();
    }
    return sent.splice(0);
  };
}

test('the answer to a pending status does not settle the result that has replaced it', () => {
  const ci = new Reporting();
  const pass = lead(ci);
  const run = ci.build();
  assert.deepEqual(pass(1, 1), ['running']);
  ci.end(run, succeeded());
  assert.deepEqual(pass(100), ['succeeded']);
});

test('a run still reports its result after its trigger is removed', () => {
  const ci = new Reporting();
  const run = ci.build();
  ci.change('remove');
  ci.end(run, succeeded());
  assert.deepEqual(lead(ci)(100), ['succeeded']);
});

test('a pending status that timed out is not repeated, and the result is checked twice', () => {
  const ci = new Reporting();
  const pass = lead(ci, ({ state }) => (state === 'running' ? undefined : DELIVERED));
  const run = ci.build();
  assert.deepEqual(pass(100), ['running']);
  ci.end(run, succeeded());
  assert.deepEqual(pass(20_000), []);
  assert.deepEqual(pass(20_000), ['succeeded']);
  assert.deepEqual(pass(MINUTE), ['succeeded']);
  assert.deepEqual(lead(ci)(HOUR, 200), ['succeeded']);
});

test('results survive a long outage and a new leader, and go first', () => {
  const ci = new Reporting();
  ci.build();
  for (let commit = 2; commit < 32; commit++) ci.end(ci.build(branch('main', commit)), succeeded());
  lead(ci, () => DOWN)(3 * DAY);
  assert.partialDeepStrictEqual(deliveryProblems(ci.cell.state), [
    { trigger: 't', address: 'https://forge.test', state: 'retrying', failed: 0 },
  ]);
  assert.match(JSON.stringify(ci.view().repository), /commit ccccccc: down/);
  assert.deepEqual(lead(ci)(100), [...Array<string>(30).fill('succeeded'), 'running']);
  assert.deepEqual(deliveryProblems(ci.cell.state), []);
});

test('a status that keeps failing holds up no other, and stays visible', () => {
  const ci = new Reporting();
  const pass = lead(ci, ({ state }) => (state === 'succeeded' ? DOWN : DELIVERED));
  ci.end(ci.build(), succeeded());
  pass(HOUR);
  ci.build(branch('main', 2));
  assert.ok(pass(32_000).includes('running'));
  assert.equal(deliveryProblems(ci.cell.state)[0]?.state, 'retrying');
  pass(8 * DAY);
  assert.equal(deliveryProblems(ci.cell.state)[0]?.state, 'failed');
  assert.deepEqual(pass(DAY), []);
});

test('waits as long as the forge asks, and sends GitHub one status per second', () => {
  const ci = new Reporting('github');
  const answers = [{ ...DOWN, afterMs: HOUR }];
  const pass = lead(ci, () => answers.pop() ?? DELIVERED);
  for (const commit of [1, 2, 3]) ci.build(branch('main', commit));
  assert.deepEqual(
    [100, HOUR - 200, 1000, 1000].map((ms) => pass(ms).length),
    [1, 0, 1, 1],
  );
});

test('a side of a partition that yields sends no pending status', () => {
  const ci = new Reporting();
  ci.build();
  assert.deepEqual(lead(ci.split(true))(MINUTE), []);
});
