/** Follows the conditions that the leader watches for to a receiver. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { encodeValue } from '../../../../src/core/cell/tables/values.ts';
import { Alerts } from '../../../../src/features/notifications/runtime/alerts.ts';
import { Delivery } from '../../../../src/features/notifications/runtime/delivery.ts';
import { module } from '../../../core/cell/support/cells.ts';
import { MINUTE, Schedules } from '../../triggers/runtime/schedules.ts';
import { leading } from './leading.ts';

test('a module that must run alone is reported once if no node becomes empty', () => {
  const clock = new Schedules('2026-05-01T00:00');
  const { cell } = clock;
  const value = encodeValue('receivers', {
    sealed: '0.key.url',
    display: '',
    format: 'json',
    on: ['unplaceable'],
    pipeline: '',
    by: '',
  });
  cell.apply({ type: 'put', table: 'receivers', key: 'ops', row: '', value });
  cell.claim(cell.submit([module('server')]), 0, cell.open('a'));
  Object.assign(cell.module(cell.submit([module('suspect')]), 0), { losses: 2 });
  const { notifications, pass } = leading(clock, (leader) => [
    new Alerts(leader, undefined as never),
    new Delivery(leader),
  ]);
  pass(10 * MINUTE);
  assert.equal(notifications.length, 0);
  pass(10 * MINUTE);
  assert.equal(notifications.length, 1);
  assert.match(JSON.stringify(notifications), /add a node, or wait for or cancel server of run /);
});
