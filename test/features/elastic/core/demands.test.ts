/** A job that waits for something other than a node must not start machines. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { POSTPONED_OUTPUT } from '../../../../src/core/cell/spec/task-modules.ts';
import type { Limit } from '../../../../src/core/cell/spec/types.ts';
import { demandsOf } from '../../../../src/features/elastic/core/demands.ts';
import { BacklogCell } from '../../../core/cell/support/backlog-cell.ts';
import { failed } from '../../../core/cell/support/cells.ts';

const HOUR_MS = 3_600_000;

function demandOf({ state, now }: BacklogCell): number {
  return demandsOf(state, now).reduce((sum, { count }) => sum + count, 0);
}

function hourly(key: string, max = 1): Limit {
  return { key, max, perMs: HOUR_MS };
}

for (const [form, storeFrom] of Object.entries({ runs: 100, records: 0 })) {
  test(`${form} are no demand while their customers' rates are used up`, () => {
    const cell = new BacklogCell();
    for (const customer of ['ada', 'alan', 'grace']) {
      const job = { limits: [hourly(customer)], storeFrom };
      cell.finish(cell.start(job).run);
      for (let left = 3; left > 0; left--) cell.start(job);
    }
    assert.equal(demandOf(cell), 0);
    cell.now += HOUR_MS;
    assert.equal(demandOf(cell), 3);
  });

  test(`${form} with a mutex each are as much demand as their common rate admits`, () => {
    const cell = new BacklogCell();
    for (let user = 0; user < 10; user++)
      cell.start({ limits: [{ key: `user-${user}`, max: 1 }, hourly('crm', 2)], storeFrom });
    assert.equal(demandOf(cell), 2);
  });

  test(`postponed ${form} are no demand until their time has come`, () => {
    const cell = new BacklogCell();
    const error = { code: 'MODULE_THREW', message: 'later' };
    for (const limits of [[], [{ key: 'ada', max: 1 }]]) {
      const { run } = cell.start({ limits, storeFrom });
      cell.finish(run, { ...failed(), error, values: { [POSTPONED_OUTPUT]: HOUR_MS } });
      cell.demote(run);
    }
    assert.deepEqual([cell.state.backlog.size, demandOf(cell)], [storeFrom === 0 ? 2 : 0, 0]);
    cell.now += HOUR_MS;
    assert.equal(demandOf(cell), 2);
  });
}
