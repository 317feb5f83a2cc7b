/** Named approvers and the scopes of tokens in the reducer. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { waitModule } from '../../../../sim/workload/waits.ts';
import { encodeStoredRun } from '../../../../src/core/cell/occasions/stored-run.ts';
import type { Reply, RunSpec } from '../../../../src/core/cell/spec/types.ts';
import { encodeValue } from '../../../../src/core/cell/tables/values.ts';
import { isOpen } from '../../../../src/core/cell/waits/status.ts';
import type { Answer } from '../../../../src/records/automation/wait.ts';
import { failed, module, spec, start, succeeded } from '../support/cells.ts';
import { Files } from '../support/files-cells.ts';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';

const release = spec([waitModule('gate', [], { approvers: ['ada', 'root@a'] }), module('go', [0])]);
const open = spec([waitModule('gate', [])]);

function newCell(): Files {
  const cell = new Files('ab');
  cell.apply({ type: 'level', level: LEVEL });
  return cell;
}

function putToken(cell: Files, key: string, approve?: readonly string[]): Reply {
  const scope = approve && { start: [], approve, params: [] };
  const limits = scope && { limits: { expiresAt: 0, requestsPerMinute: 0, slots: 0, scope } };
  const sha256 = String(cell.index).padStart(64, '0');
  const value = encodeValue('tokens', { role: 'runner', sha256, by: '', ...limits });
  return cell.apply({ type: 'put', table: 'tokens', key, row: '', value });
}

type Sender = Pick<Answer, 'by' | 'token'>;

function newToken(cell: Files, by: string, approve?: readonly string[]): Sender {
  assert.equal(putToken(cell, by, approve).type, 'ok');
  const { id } = cell.state.tables.tokens.rows.get(by)![0]!;
  return { by, token: { id, hasScope: approve !== undefined } };
}

/** Returns the run of a reply, after its waits have opened. */
function opened(cell: Files, reply: Reply): number {
  assert.ok(reply.type === 'run', JSON.stringify(reply));
  cell.apply({ type: 'waits', runs: [reply.run] });
  return reply.run;
}

function submit(cell: Files, given: RunSpec): number {
  return opened(cell, cell.apply({ type: 'submit', requestKey: `k${cell.index}`, spec: given }));
}

function fire(cell: Files, name: string, stored: RunSpec, given?: RunSpec): Reply {
  const on = { schedule: [], overlap: 'default', catchUpMs: 0 } as const;
  const value = encodeValue('triggers', { on, spec: encodeStoredRun(stored), by: '' });
  cell.apply({ type: 'trigger', wall: start, action: 'put', name, row: '', value });
  const { id: row, versions } = cell.state.tables.triggers.rows.get(name)![0]!;
  const occasion = { kind: 'manual', occasion: `o${cell.index}`, wall: start } as const;
  const text = given === undefined ? '' : encodeStoredRun(given);
  return cell.apply({ type: 'fire', name, row, version: versions[0].id, ...occasion, spec: text });
}

/** Returns '' if the answer was accepted, and otherwise why its sender may not give it. */
function answer(cell: Files, run: number, from: Sender, verb: Answer['verb'] = 'approve'): string {
  const reply = cell.apply({ type: 'answer', run, verb, name: 'gate', values: {}, ...from });
  if (reply.type !== 'error') return '';
  assert.equal(reply.code, 'UNAUTHORISED', reply.message);
  return reply.message;
}

test('only a named approver can approve or reject', () => {
  const cell = newCell();
  const [ada, eve] = [newToken(cell, 'ada'), newToken(cell, 'eve')];
  const run = submit(cell, release);
  for (const verb of ['approve', 'reject'] as const) {
    assert.match(answer(cell, run, eve, verb), /eve may not answer .* approvers: ada, root@a$/);
    assert.match(answer(cell, run, { by: 'root@b' }, verb), /may not answer/);
    assert.match(answer(cell, run, { by: 'ada' }, verb), /only the token ada/);
    assert.match(answer(cell, run, { ...eve, by: 'ada' }, verb), /revoked/);
  }
  assert.ok(isOpen(cell.module(run, 0)));
  assert.equal(answer(cell, run, ada), '');
  assert.equal(cell.module(run, 0).outcome?.values['by'], 'ada');
  assert.match(answer(cell, run, eve), /may not answer/);
  assert.equal(answer(cell, submit(cell, release), { by: 'root@a' }), '');
});

test('a revoked token cannot answer in the name of its successor', () => {
  const cell = newCell();
  const old = newToken(cell, 'ada');
  const run = submit(cell, release);
  cell.apply({ type: 'delete', table: 'tokens', key: 'ada', row: '' });
  const next = newToken(cell, 'ada');
  assert.match(answer(cell, run, old), /revoked/);
  assert.equal(answer(cell, run, next), '');
});

test('a token with a scope answers only the approvals of its triggers', () => {
  const cell = newCell();
  const bob = newToken(cell, 'bob', ['deploy']);
  const runOf = (name: string, stored: RunSpec): number => opened(cell, fire(cell, name, stored));
  assert.match(answer(cell, submit(cell, open), bob), /belongs to no trigger/);
  assert.match(answer(cell, runOf('other', open), bob), /belongs to the trigger other/);
  assert.match(answer(cell, runOf('deploy', release), bob), /bob may not answer/);
  const event = spec([waitModule('gate', [], { kind: 'event', event: 'gate' })]);
  assert.match(answer(cell, runOf('deploy', event), bob, 'signal'), /may not send events/);
  assert.equal(answer(cell, runOf('deploy', open), bob), '');

  const run = runOf('deploy', open);
  const { rows } = cell.state.tables.triggers;
  rows.set('deploy', [...rows.get('deploy')!, ...rows.get('other')!]);
  assert.match(answer(cell, run, bob), /several triggers named deploy/);
});

test('a named approval carries over only to a rerun of the failed modules', () => {
  const cell = newCell();
  const ada = newToken(cell, 'ada');
  const ended = (outcome: ReturnType<typeof failed>): number => {
    const run = submit(cell, release);
    answer(cell, run, ada);
    cell.done(run, 1, 'a', outcome);
    return run;
  };
  const gateOf = (run: number): string =>
    isOpen(cell.module(run, 0)) ? 'asks' : cell.module(run, 0).phase;
  const rerun = (run: number, failedOnly: boolean, modules: number[]): string => {
    const requestKey = `again ${cell.index}`;
    return gateOf(
      opened(cell, cell.apply({ type: 'rerun', requestKey, run, failedOnly, modules })),
    );
  };
  const [bad, good] = [ended(failed()), ended(succeeded())];
  assert.equal(rerun(bad, true, []), 'succeeded');
  assert.deepEqual([rerun(bad, false, []), rerun(good, true, [1])], ['asks', 'asks']);
  const modules = [{ module: 0, earlier: 0, forced: false }];
  const resumes = { run: cell.state.runs.get(bad)!.runId, modules };
  assert.equal(gateOf(submit(cell, { ...release, resumes })), 'asks');
});

test('a rerun asks the approvers again if a named module makes a module behind them repeat', () => {
  const cell = newCell();
  const run = submit(
    cell,
    spec([release.modules[0]!, module('build'), module('go', [0, 1]), module('lint')]),
  );
  answer(cell, run, newToken(cell, 'ada'));
  for (const position of [1, 2, 3]) cell.done(run, position, 'a', succeeded());
  const asks = (named: number): boolean => {
    const rerun = { requestKey: `again ${named}`, run, failedOnly: true, modules: [named] };
    return isOpen(cell.module(opened(cell, cell.apply({ type: 'rerun', ...rerun })), 0));
  };
  assert.deepEqual([asks(1), asks(3)], [true, false]);
});

test('a trigger refuses a run that has lost its approvers', () => {
  const modules = release.modules.map(({ wait, ...rest }) => {
    if (wait === undefined) return rest;
    const { approvers: _approvers, ...open } = wait;
    return { ...rest, wait: open };
  });
  const cell = newCell();
  assert.match(
    JSON.stringify(fire(cell, 'a', release, { ...release, modules })),
    /names approvers/,
  );
  assert.equal(fire(cell, 'a', release, release).type, 'run');
});

test('approvers are refused if there are none, or on a wait that is no approval', () => {
  const cell = newCell();
  for (const wait of [{ approvers: [] }, { kind: 'duration', approvers: ['ada'] }] as const) {
    const given = spec([waitModule('gate', [], wait)]);
    const reply = cell.apply({ type: 'submit', requestKey: `k${cell.index}`, spec: given });
    assert.match(JSON.stringify(reply), /has `approvers`/);
  }
});
