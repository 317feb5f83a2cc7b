/** Tests what a forge is told about a run that has not finished. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { encodeStoredRun } from '../../../../src/core/cell/occasions/stored-run.ts';
import { LIMITED_SECRETS_TOOL } from '../../../../src/core/cell/spec/builtin-tools.ts';
import type { ModuleSpec } from '../../../../src/core/cell/spec/types.ts';
import { statusReason } from '../../../../src/features/notifications/runtime/shown-reasons.ts';
import { StatusDelivery } from '../../../../src/features/notifications/runtime/status-delivery.ts';
import { StatusWatch } from '../../../../src/features/notifications/runtime/status-watch.ts';
import { failed, module, spec, succeeded } from '../../../core/cell/support/cells.ts';
import { handOver, isWhole } from '../../../core/cell/support/halves.ts';
import { MINUTE } from '../../triggers/runtime/schedules.ts';
import { branch, Reporting } from '../core/reporting.ts';
import { leading } from './leading.ts';

const unit = module('unit');
const installer = module('installer', [], { requires: { os: ['win32'] } });

function watch(modules: ModuleSpec[]) {
  const ci = new Reporting();
  const session = ci.cell.open('a', { capabilities: { tools: { [LIMITED_SECRETS_TOOL]: '1' } } });
  const run = ci.build(branch('main'), { spec: encodeStoredRun(spec(modules)) });
  const { statuses, pass } = leading(ci, (leader) => [
    new StatusWatch(leader),
    new StatusDelivery(leader),
  ]);
  const shownAfter = (ms = MINUTE): string => {
    pass(ms);
    const { state, reason } = statuses.at(-1)!;
    return `${state} ${reason}`.trim();
  };
  return { ci, cell: ci.cell, session, run, statuses, shownAfter };
}

test('a status names the module that no node can run, and turns red when another fails', () => {
  const { ci, run, shownAfter } = watch([unit, installer]);
  assert.equal(shownAfter(10_000), 'running');
  assert.equal(shownAfter(10_000), 'running waiting for a node that can run installer');
  ci.end(run, failed());
  assert.match(shownAfter(5000), /^failed .*unit/);
  ci.cell.apply({ type: 'runProgress', run, hasFailed: false, reason: 'late' });
  assert.match(shownAfter(), /^failed .*unit/);
  isWhole(ci.cell);
});

test('a retry and an allowed failure leave the status pending', () => {
  for (const [more, awaited] of [
    [{ retry: { attempts: 2, backoffMs: 300_000 } }, 'the next attempt of unit'],
    [{ continueOnError: true }, 'a free node'],
  ] as const) {
    const { ci, run, shownAfter } = watch([module('unit', [], more), module('pack', [0])]);
    ci.end(run, failed());
    assert.equal(shownAfter(), `running waiting for ${awaited}`);
  }
});

test('a status names a wait module', () => {
  for (const [more, awaited] of [
    [{ kind: 'approval' }, 'approval of gate'],
    [{ kind: 'event', event: 'signed' }, 'the event signed'],
    [{ kind: 'duration', durationMs: 10 * MINUTE }, 'the delay of gate to end'],
  ] as const) {
    const wait = { event: '', message: '', durationMs: 0, ...more };
    const { cell, run, shownAfter } = watch([module('gate', [], { wait })]);
    cell.apply({ type: 'waits', runs: [run] });
    assert.equal(shownAfter(), `running waiting for ${awaited}`);
  }
});

test('a status names a pause or an earlier run, and drops the reason once the run continues', () => {
  const { ci, cell, run, session, shownAfter } = watch([unit]);
  cell.apply({ type: 'queuePause', on: true, reason: '' });
  assert.equal(shownAfter(), 'running waiting for the queue to be resumed');
  cell.apply({ type: 'queuePause', on: false, reason: '' });
  cell.claim(run, 0, session);
  assert.equal(shownAfter(), 'running');
  ci.build(branch('main'), { overlap: 'queue' });
  assert.equal(shownAfter(), 'running waiting for an earlier run');
});

test('a reason that keeps changing causes few requests', () => {
  const { cell, run, statuses, shownAfter } = watch([unit]);
  for (let minute = 0; minute < 120; minute++) {
    cell.apply({ type: 'runPause', run, on: minute % 2 === 0, reason: '' });
    shownAfter();
  }
  assert.ok(statuses.length < 10, `${statuses.length} requests`);
});

test('the failure of an older run does not change the status of a newer one', () => {
  const { ci, run, shownAfter } = watch([unit, installer]);
  ci.build();
  ci.end(run, failed());
  assert.match(shownAfter(), /^running/);
});

test('an early failure gives way to a success on the other side of a partition', () => {
  const { ci, run, shownAfter } = watch([unit, module('lint')]);
  const other = ci.split();
  ci.end(run, failed());
  assert.match(shownAfter(), /^failed/);
  for (const position of [0, 1]) other.end(run, succeeded(), position);
  handOver(other.cell.state, ci.cell);
  assert.equal(shownAfter(), 'succeeded');
});

test('a red status has words instead of an error code', () => {
  const { ci, run, shownAfter } = watch([unit]);
  ci.end(run, failed());
  assert.equal(shownAfter(), 'failed unit exited with an error');
  assert.equal(
    statusReason('a failed: MODULE_TIMEOUT, and 2 more'),
    'a timed out, and 2 more failed',
  );
  assert.equal(statusReason('git failed: no route'), 'git failed: no route');
});
