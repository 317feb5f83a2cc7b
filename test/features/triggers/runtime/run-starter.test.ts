/** Whose rights the tasks of a run have when they start jobs. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { newRow } from '../../../../src/core/cell/tables/table.ts';
import { encodeValue } from '../../../../src/core/cell/tables/values.ts';
import { identityOf } from '../../../../src/features/triggers/http/child-jobs.ts';
import {
  runStarter,
  type RunStarter,
} from '../../../../src/features/triggers/runtime/run-starter.ts';
import type { Identity } from '../../../../src/http/auth/roles.ts';
import { module, TestCell } from '../../../core/cell/support/cells.ts';

const token = newRow(
  'write',
  encodeValue('tokens', { role: 'runner', sha256: 'a'.repeat(64), by: '' }),
  0,
);
const trigger = { kind: 'webhook' };

function identityOfRun(startedBy: string, tokenId = '', spec = {}): Identity | undefined {
  const cell = new TestCell();
  const run = cell.state.runs.get(cell.submit([module('a')]))!;
  for (const name of ['web', 'webhook']) cell.state.tables.tokens.rows.set(name, [token]);
  Object.assign(run, { startedBy, tokenId, spec: { ...run.spec, ...spec } });
  return identityOf(runStarter(cell.state, run.runId) as RunStarter);
}

test('a task acts as the owner or the token that started its run', () => {
  assert.deepEqual(identityOfRun('ada@desk'), { name: 'ada@desk', role: 'admin' });
  assert.equal(identityOfRun('web', token.id)?.tokenId, token.id);
});

test('the task of a schedule or a webhook acts as no user', () => {
  assert.equal(identityOfRun(''), undefined);
  assert.equal(identityOfRun('webhook', '', { trigger, occasion: { rerunOf: '' } }), undefined);
});

test('a token named `webhook` keeps its limits when it submits or reruns the run of a delivery', () => {
  for (const spec of [{ trigger }, { trigger, occasion: { rerunOf: 'first' } }])
    assert.equal(identityOfRun('webhook', token.id, spec)?.tokenId, token.id);
});

test('the task of a followed repository starts nothing, whoever started its run', () => {
  for (const name of ['', 'ada@desk'])
    assert.throws(() => identityOfRun(name, '', { occasion: { build: {} } }), /repository/);
});

test('the task of a revoked, replaced, unknown or expired token starts nothing', () => {
  for (const [name, id] of [
    ['gone', token.id],
    ['web', 'earlier'],
    ['web', ''],
  ] as const)
    assert.throws(() => identityOfRun(name, id), /was revoked/);
  const expired = { ...identityOfRun('web', token.id), limits: { expiresAt: 1 } };
  assert.throws(() => identityOf(expired as RunStarter), /has expired/);
});
