/** The build of a push gives way only to a newer push, or else the receivers are notified. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { encodeStoredRun } from '../../../../src/core/cell/occasions/stored-run.ts';
import type { Concurrency } from '../../../../src/core/cell/spec/types.ts';
import { aheadOf } from '../../../../src/core/cell/state/scheduling/groups.ts';
import type { RunRecord } from '../../../../src/core/cell/state/state.ts';
import { queuedBehind } from '../../../../src/core/cell/state/trigger-runs.ts';
import { encodeValue } from '../../../../src/core/cell/tables/values.ts';
import { read } from '../../../../src/features/notifications/core/rows.ts';
import { failureReason } from '../../../../src/features/notifications/runtime/shown-reasons.ts';
import { standInRun } from '../../../../src/features/triggers/core/occasions/stand-ins.ts';
import type { BuildEvent } from '../../../../src/records/automation/repository.ts';
import { module, spec } from '../../../core/cell/support/cells.ts';
import { settings } from '../../repositories/runtime/following.ts';
import { findKnownRef } from '../../../../src/features/repositories/runtime/views.ts';
import { branch, Reporting, runOf } from './reporting.ts';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';

const CANCELLING = { group: 'ci', cancelInProgress: true, queue: 'single' } as const;

/** Two followed repositories and a receiver. Without a group, builds have `overlap: replace`. */
class Builds extends Reporting {
  readonly #concurrency: Concurrency | undefined;

  constructor(concurrency?: Concurrency) {
    super();
    this.#concurrency = concurrency;
    this.cell.apply({ type: 'level', level: LEVEL });
    this.put({ repository: settings }, standInRun('site'), 'site');
    const receiver = { sealed: 'x', display: '', pipeline: '', by: '' };
    const value = encodeValue('receivers', { ...receiver, format: 'json', on: ['failure'] });
    this.cell.apply({ type: 'put', table: 'receivers', key: 'ops', row: '', value });
  }

  start(event: BuildEvent, { name = 't', ref = 'main', hasOwnParams = false } = {}): RunRecord {
    const { state, index } = this.cell;
    const { id, versions } = state.tables.triggers.rows.get(name)![0]!;
    const concurrency = this.#concurrency;
    const revision = branch(ref, index);
    const run = this.build(revision, {
      name,
      row: id,
      version: versions[0].id,
      previous: findKnownRef(state, { name, id, ref: revision.ref }).commit,
      manual: { id: String(index), event, hasOwnParams },
      spec: encodeStoredRun({ ...spec([module('a')]), ...(concurrency && { concurrency }) }),
      overlap: concurrency ? 'allow' : 'replace',
    });
    return state.runs.get(run)!;
  }

  notifications() {
    const { state } = this.cell;
    return [...state.tables.outbox.rows.keys()].map(
      (key) => read(state, 'outbox', key)!.occurrence,
    );
  }
}

for (const [how, concurrency] of [
  ['`overlap: replace`', undefined],
  ['`cancel-in-progress`', CANCELLING],
] as const) {
  test(`with ${how}, a manual build waits for a push, and a newer push replaces both`, () => {
    const ci = new Builds(concurrency);
    const push = ci.start('push');
    const manual = ci.start('manual');
    const { state } = ci.cell;
    assert.equal(queuedBehind(state, manual)?.number ?? aheadOf(state, manual)?.run, push.number);
    const withParams = ci.start('push', { hasOwnParams: true });
    assert.deepEqual([push.phase, manual.phase], ['queued', 'cancelled']);
    ci.start('push');
    assert.deepEqual([push.phase, withParams.phase], ['cancelled', 'cancelled']);
    assert.deepEqual(ci.notifications(), []);
  });
}

test('a schedule and the rerun of an older commit wait for the push in their group', () => {
  const ci = new Builds(CANCELLING);
  const older = ci.start('push');
  const push = ci.start('push');
  ci.start('schedule');
  const rerun = { run: older.number, requestKey: 'again', failedOnly: false, modules: [] };
  runOf(ci.cell.apply({ type: 'rerun', ...rerun }));
  assert.equal(push.phase, 'queued');
});

for (const [who, replace] of Object.entries<(ci: Builds) => unknown>({
  'another repository': (ci) => ci.start('push', { name: 'site' }),
  'another branch': (ci) => ci.start('push', { ref: 'fix' }),
  'a submitted run': ({ cell }) =>
    cell.apply({
      type: 'submit',
      requestKey: 'plain',
      spec: { ...spec([module('a')]), concurrency: CANCELLING },
    }),
}))
  test(`a running or waiting build that ${who} cancels is notified`, () => {
    for (const cancelInProgress of [true, false]) {
      const ci = new Builds({ ...CANCELLING, cancelInProgress });
      ci.start('push');
      const lost = ci.start('push');
      replace(ci);
      const [notification, ...others] = ci.notifications();
      assert.deepEqual([notification?.subject, others], [lost.spec.occasion!.subject, []]);
      assert.match(notification!.reason, /replaced by run \w+ of group ci, .*skein runs rerun/);
      const opening = who === 'another repository' ? /^trigger site uses the same/ : /^run /;
      assert.match(failureReason(ci.cell.state, notification!), opening);
    }
  });
