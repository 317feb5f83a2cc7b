/** Tests the claims and registrations of HTTP workers in the reducer, and through merges. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';
import { encodeValue } from '../../../../src/core/cell/tables/values.ts';
import { mayReturn } from '../../../../src/features/http-workers/core/worker-claims.ts';
import { WORKERS_PER_TOKEN_MAX } from '../../../../src/records/http-workers.ts';
import { fullProblem } from '../../../../src/features/http-workers/runtime/desk.ts';
import { module, spec, TestCell, type ModuleSketch } from '../../../core/cell/support/cells.ts';
import { copyOf, goOn, handOver, isWhole } from '../../../core/cell/support/halves.ts';

const action = { type: 'worker', workerType: 't', with: 'null' } as const;

function cellWith(workers: readonly string[]): TestCell {
  const cell = new TestCell();
  cell.apply({ type: 'level', level: LEVEL });
  const settings = { types: [], labels: {}, slots: 1, cpu: 0, memory: 0, silenceMs: 5000 };
  const rest = { sendsNoFence: false, metadata: 'null', owner: 'ann', registeredAt: 0 };
  const value = encodeValue('workers', { ...settings, ...rest });
  for (const key of workers) cell.apply({ type: 'put', table: 'workers', key, row: '', value });
  return cell;
}

test('an HTTP worker can regain its claim after a merge, unless the claim was released', () => {
  for (const isReleased of [false, true]) {
    const target = cellWith(['w']);
    const run = target.submit([module('a', [], { action })]);
    const source = copyOf(target);
    goOn(source, ['a'], { agreed: target.index });
    source.apply({ type: 'workerClaim', run, module: 0, worker: 'w', key: 'k' });
    const { fence } = source.module(run, 0);
    assert.notEqual(fence, 0);
    const claims = [{ run, module: 0, fence }];
    if (isReleased) source.apply({ type: 'release', claims, reason: 'released' });
    isWhole(source);
    handOver(source.state, target);
    isWhole(target);
    assert.equal(mayReturn(target.state, target.module(run, 0)), !isReleased);
  }
});

test('rejects an HTTP worker module with unsupported settings', () => {
  const sketches: ModuleSketch[] = [
    { effectful: true },
    { policy: { limits: [{ key: 'm', max: 1 }] } },
    { policy: { hedgeFactor: 2 } },
    { requires: { tools: { jq: '*' } } },
  ];
  for (const sketch of sketches) {
    const modules = [module('a', [], { action, ...sketch })];
    const reply = cellWith([]).apply({ type: 'submit', requestKey: 'k', spec: spec(modules) });
    assert.match(reply.type === 'error' ? reply.message : '', /is for HTTP workers, so it cannot/);
  }
});

test('limits the number of HTTP workers per API token [full]', () => {
  const { state } = cellWith(Array.from({ length: WORKERS_PER_TOKEN_MAX }, (_, at) => `w${at}`));
  assert.match(fullProblem(state, 'ann')!.message, /skein worker remove/);
  assert.equal(fullProblem(state, 'bob'), undefined);
});
