/** A repair keeps its idempotency keys and its started jobs, and `fail-fast` spares started effects. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { encodeStoredRun } from '../../../../src/core/cell/occasions/stored-run.ts';
import { ownTools } from '../../../../src/core/cell/spec/builtin-tools.ts';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';
import type { Outcome, Reply, RunSpec } from '../../../../src/core/cell/spec/types.ts';
import { idempotencyKeyOf } from '../../../../src/core/cell/state/requests/idempotency.ts';
import type { RunRecord } from '../../../../src/core/cell/state/state.ts';
import { encodeValue } from '../../../../src/core/cell/tables/values.ts';
import { failed, module, spec, succeeded, TestCell } from '../support/cells.ts';
import { copyOf, isWhole } from '../support/halves.ts';

class Cell extends TestCell {
  readonly session: number;

  constructor() {
    super();
    this.apply({ type: 'level', level: LEVEL });
    this.session = this.open('a', { capabilities: { tools: ownTools, slots: 8 } });
  }

  start(run: RunSpec): RunRecord {
    return this.#runOf(this.apply({ type: 'submit', requestKey: `k${this.index}`, spec: run }));
  }

  resume(before: RunRecord, run: RunSpec, repeated: number[] = []): RunRecord {
    return this.start({ ...run, resumes: { run: before.runId, modules: [], repeated } });
  }

  again({ number: run }: RunRecord, failedOnly = true, modules: number[] = []): RunRecord {
    const requestKey = `k${this.index}`;
    return this.#runOf(this.apply({ type: 'rerun', run, requestKey, failedOnly, modules }));
  }

  /** Runs a module, and returns its idempotency key, which a snapshot must not change. */
  execute(run: RunRecord, at: number, outcome: Outcome = failed()): string {
    const fence = this.claim(run.number, at, this.session);
    const key = idempotencyKeyOf(this.state, run.modules[at]!)!;
    const { state } = copyOf(this);
    assert.equal(idempotencyKeyOf(state, state.runs.get(run.number)!.modules[at]!), key);
    this.result(run.number, at, fence, outcome);
    isWhole(this);
    return key;
  }

  #runOf(reply: Reply): RunRecord {
    assert.ok(reply.type === 'run', JSON.stringify(reply));
    return this.state.runs.get(reply.run)!;
  }
}

const single = spec([module('charge')]);
const priced = spec([module('price'), module('charge', [0])]);
const list = { source: { type: 'list', values: [1, 2, 3] }, parallelMax: 0 } as const;

test('repairs keep the key after the first run is gone, and other reruns get a new one', () => {
  const cell = new Cell();
  const first = cell.start(single);
  const key = cell.execute(first, 0);
  const second = cell.again(first);
  cell.apply({ type: 'retire', runs: [first.number] });
  assert.equal(cell.execute(second, 0), key);
  assert.equal(cell.execute(cell.resume(second, single), 0), key);
  const others = [
    cell.again(second, false),
    cell.again(second, false, [0]),
    cell.resume(second, single, [0]),
    cell.resume(second, { ...single, params: { amount: 2 } }),
    cell.start({ ...single, continuedKeys: second.spec.continuedKeys! }),
  ];
  const keys = others.map((run) => cell.execute(run, 0));
  assert.equal(new Set([key, ...keys]).size, 1 + others.length);
  assert.deepEqual(
    others.map((run) => cell.execute(cell.again(run), 0)),
    keys,
  );
});

test('a module has one key for each result of its dependency', () => {
  const cell = new Cell();
  let run = cell.start(priced);
  const keys = [10, 10, 20, 20, 10].map((amount, at) => {
    if (at > 0) run = cell.resume(run, priced);
    cell.execute(run, 0, succeeded({ amount }));
    return cell.execute(run, 1);
  });
  assert.deepEqual(
    keys.map((key) => keys.indexOf(key)),
    [0, 0, 2, 2, 0],
  );
  assert.equal(cell.execute(cell.again(run), 1), keys[0]);
});

test('naming one item leaves the keys of the other failed items', () => {
  const cell = new Cell();
  const run = cell.start(spec([module('charge', [], { foreach: { ...list, failFast: false } })]));
  const keys = [1, 2, 3].map((at) => cell.execute(run, at));
  const rerun = cell.again(run, false, [2]);
  assert.deepEqual(
    [1, 2, 3].map((at) => cell.execute(rerun, at) === keys[at - 1]),
    [true, false, true],
  );
});

test('a repair does not start a job again whose request key is forgotten', () => {
  const cell = new Cell();
  const on = { schedule: [], overlap: 'allow', catchUpMs: 0 } as const;
  const value = encodeValue('triggers', { on, spec: encodeStoredRun(single), by: '' });
  cell.apply({ type: 'trigger', action: 'put', name: 'receipt', row: '', value, wall: 1 });
  const { id, versions } = cell.state.tables.triggers.rows.get('receipt')![0]!;
  const trigger = { name: 'receipt', row: id, version: versions[0].id, spec: '', wall: 1 };
  const fire = ({ runId: parent }: RunRecord, count = 0): Reply =>
    cell.apply({
      type: 'fire',
      ...trigger,
      kind: 'manual',
      occasion: `job-${'0'.repeat(32)}-${count}`,
      parent,
    });
  const job = cell.start(single);
  const receipt = fire(job);
  cell.execute(job, 0);
  cell.state.requests.clear();
  cell.state.tables.triggerProgress.rows.clear();
  const repair = cell.again(job);
  assert.deepEqual(fire(repair), { ...receipt, run: 0, duplicate: true });
  cell.result(repair.number, 0, cell.claim(repair.number, 0, cell.session), succeeded());
  assert.equal(cell.state.tables.startedJobs.rows.size, 0);

  const tolerant = cell.start(spec([module('charge', [], { continueOnError: true })]));
  const another = fire(tolerant, 1);
  cell.execute(tolerant, 0);
  const failing = cell.again(tolerant);
  cell.execute(failing, 0);
  cell.state.requests.clear();
  cell.state.tables.triggerProgress.rows.clear();
  assert.deepEqual(fire(cell.again(failing), 1), { ...another, run: 0, duplicate: true });
});

test('fail-fast lets an effectful item finish if it has started', () => {
  for (const effectful of [true, false]) {
    const cell = new Cell();
    const foreach = { ...list, failFast: true };
    const run = cell.start(spec([module('charge', [], { foreach, effectful })]));
    const fence = cell.claim(run.number, 2, cell.session);
    cell.execute(run, 1);
    cell.result(run.number, 2, fence, succeeded());
    assert.deepEqual(
      [run.phase, ...run.modules.slice(1).map(({ phase }) => phase)],
      ['failed', 'failed', effectful ? 'succeeded' : 'cancelled', 'cancelled'],
    );
  }
});

test('a fail-fast group lets started effects finish, and a list that it has cut short is cancelled', () => {
  const cell = new Cell();
  const bound = { together: ['group'], effectful: true };
  const foreach = { ...list, failFast: true };
  const run = cell.start(
    spec([module('a', [], bound), module('b', [], bound), module('c', [], { ...bound, foreach })]),
  );
  const started = [1, 3].map((at) => [at, cell.claim(run.number, at, cell.session)] as const);
  cell.execute(run, 0);
  for (const [at, fence] of started) cell.result(run.number, at, fence, succeeded());
  assert.deepEqual(
    run.modules.map(({ phase }) => phase),
    ['failed', 'succeeded', 'cancelled', 'succeeded', 'cancelled', 'cancelled'],
  );
  assert.equal(run.phase, 'failed');
});
