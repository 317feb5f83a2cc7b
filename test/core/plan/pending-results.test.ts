/** Tests planning on uncommitted results, and the rollback if they are rejected. */
import { strict as assert } from 'node:assert';
import test from 'node:test';
import * as fc from 'fast-check';
import { isRunFinal } from '../../../src/core/cell/state/state.ts';
import type { ClaimItem, Command, Outcome, ResultItem } from '../../../src/core/cell/spec/types.ts';
import type { RunNumber } from '../../../src/core/lib/ids.ts';
import { Planner } from '../../../src/core/plan/planner.ts';
import { TestCell, failed, module, spec, succeeded } from '../cell/support/cells.ts';

type Submit = Extract<Command, { type: 'submit' }>;

class Foreseen extends TestCell {
  readonly planner = new Planner();

  constructor(slots: number) {
    super(false);
    this.found();
    this.open('a', { capabilities: { slots } });
  }

  override apply(command: Parameters<TestCell['apply']>[0]): ReturnType<TestCell['apply']> {
    const reply = super.apply(command);
    this.planner.onEvents(this.state, this.events);
    return reply;
  }

  plan(planner = this.planner): ClaimItem[] {
    const sessions = [...this.state.sessions.values()].map(({ id, capabilities }) => ({
      session: id,
      slots: capabilities.slots,
      load: 0,
    }));
    const items = planner.plan(this.state, this.now, sessions, 1000);
    planner.proposed(items);
    return items;
  }

  /** Names of what is planned. */
  names(items: readonly ClaimItem[]): string[] {
    return items.map(
      ({ run, module: index }) => this.state.runs.get(run)!.spec.modules[index]!.name,
    );
  }

  end(run: RunNumber, index: number, outcome: Outcome = succeeded()): ResultItem {
    return {
      run,
      module: index,
      generation: 1,
      fence: this.module(run, index).fence,
      inputsHash: '',
      outcome,
    };
  }

  grant(items: readonly ClaimItem[]): readonly number[] {
    const fences = this.claims(items);
    this.planner.settled(this.state, items);
    return fences;
  }

  commit(items: readonly ResultItem[]): void {
    this.apply({ type: 'results', jitter: 0, items });
    this.planner.resultsSettled(this.state, items);
  }
}

test("a module can take its dependency's slot before the dependency's result is committed", () => {
  const cell = new Foreseen(1);
  const run = cell.submit([module('a'), module('b', [0]), module('c', [1])]);
  cell.grant(cell.plan());
  for (const [index, next] of [
    [0, 'b'],
    [1, 'c'],
  ] as const) {
    const results = [cell.end(run, index)];
    assert.deepEqual(cell.plan(), [], 'nothing can be planned before');
    cell.planner.resultsProposed(cell.state, results);
    const claims = cell.plan();
    assert.deepEqual(cell.names(claims), [next]);
    cell.commit(results);
    assert.ok(
      cell.grant(claims).every((fence) => fence !== 0),
      'behind the result it is granted',
    );
  }
  assert.equal(cell.planner.pendingResultCount, 0);
});

test('plans a module once both dependencies have results, even uncommitted ones', () => {
  const cell = new Foreseen(4);
  const run = cell.submit([module('a'), module('b'), module('both', [0, 1])]);
  cell.grant(cell.plan());
  const [a, b] = [cell.end(run, 0), cell.end(run, 1)];
  cell.planner.resultsProposed(cell.state, [a]);
  assert.deepEqual(cell.plan(), []);
  cell.commit([a]);
  cell.planner.resultsProposed(cell.state, [b]);
  assert.deepEqual(cell.names(cell.plan()), ['both']);
});

test('an uncommitted failure only frees a slot, and the planner ignores invalid results', () => {
  const cell = new Foreseen(1);
  const run = cell.submit([module('a'), module('b', [0]), module('c')]);
  cell.grant(cell.plan());
  assert.equal(cell.module(run, 0).phase, 'claimed');
  const end = cell.end(run, 0, failed());
  cell.planner.resultsProposed(cell.state, [
    { ...end, fence: end.fence - 1 },
    { ...end, run: run + 1 },
    { ...end, generation: 2 },
  ]);
  assert.deepEqual([cell.planner.pendingResultCount, cell.plan()], [0, []]);
  cell.planner.resultsProposed(cell.state, [end, end]);
  assert.deepEqual(cell.names(cell.plan()), ['c']);
});

test('losing a proposed result invalidates the claims that depend on it, and scheduling continues', () => {
  const cell = new Foreseen(1);
  const run = cell.submit([module('a'), module('b', [0])]);
  cell.grant(cell.plan());
  const results = [cell.end(run, 0)];
  cell.planner.resultsProposed(cell.state, results);
  const claims = cell.plan();
  assert.deepEqual(cell.names(claims), ['b']);
  // The entry with the result is lost, the claims behind it are not.
  cell.planner.resultsSettled(cell.state, results);
  assert.deepEqual(cell.grant(claims), [0]);
  assert.deepEqual([cell.planner.pendingResultCount, cell.plan()], [0, []]);
  cell.commit(results);
  assert.deepEqual(cell.names(cell.plan()), ['b']);
});

test('a slot is freed only once if a module is committing and its result is also proposed', () => {
  const cell = new Foreseen(1);
  const run = cell.submit([module('a'), module('b'), module('c')]);
  cell.grant(cell.plan());
  const { fence, session } = cell.module(run, 0);
  const results = [cell.end(run, 0)];
  cell.planner.resultsProposed(cell.state, results);
  cell.apply({ type: 'committing', session, fences: [fence] });
  assert.deepEqual(cell.names(cell.plan()), ['b']);
  const after = new Foreseen(1);
  const other = after.submit([module('a'), module('b'), module('c')]);
  after.grant(after.plan());
  after.apply({
    type: 'committing',
    session: after.module(other, 0).session,
    fences: [after.module(other, 0).fence],
  });
  after.planner.resultsProposed(after.state, [after.end(other, 0)]);
  assert.deepEqual(after.names(after.plan()), ['b']);
});

test('a module with many dependents frees its slot at once, but they wait until its result is applied', () => {
  const cell = new Foreseen(1);
  const run = cell.submit([
    module('wide'),
    ...Array.from({ length: 1001 }, (_, i) => module(`m${i}`, [0])),
    module('other'),
  ]);
  cell.grant(cell.plan());
  const results = [cell.end(run, 0)];
  cell.planner.resultsProposed(cell.state, results);
  assert.equal(cell.planner.queuedCount, 1, 'none of them was looked at');
  const claims = cell.plan();
  assert.deepEqual(cell.names(claims), ['other']);
  cell.commit(results);
  assert.ok(cell.grant(claims).every((fence) => fence !== 0));
  assert.deepEqual([cell.planner.pendingResultCount, cell.planner.queuedCount], [0, 1001]);
});

test('a run can be cancelled while some of its results are uncommitted', () => {
  const cell = new Foreseen(1);
  const run = cell.submit([module('a'), module('b', [0])]);
  cell.grant(cell.plan());
  cell.planner.resultsProposed(cell.state, [cell.end(run, 0)]);
  const claims = cell.plan();
  cell.apply({ type: 'cancel', run, reason: '' });
  assert.deepEqual(cell.grant(claims), [0]);
  assert.deepEqual(
    [cell.planner.pendingResultCount, cell.planner.queuedCount, cell.plan()],
    [0, 0, []],
  );
});

test('proposed claims release their capacity even if their run has been removed', () => {
  const cell = new Foreseen(1);
  const run = cell.submit([module('a')]);
  const claims = cell.plan();
  cell.apply({ type: 'cancel', run, reason: '' });
  assert.deepEqual(cell.claims(claims), [0]);
  cell.apply({ type: 'retire', runs: [run] });
  cell.planner.settled(cell.state, claims);
  cell.submit([module('b')]);
  assert.deepEqual(cell.names(cell.plan()), ['b']);
});

/** What the leader does with a Submit: proposes it, and right behind it the first claims. */
function submitWithClaims(
  cell: Foreseen,
  modules: ReturnType<typeof module>[],
  more: { readonly requestKey?: string; readonly max?: number } = {},
): { readonly command: Submit; readonly number: RunNumber; readonly claims: ClaimItem[] } {
  const command: Submit = {
    type: 'submit',
    now: cell.now,
    requestKey: more.requestKey ?? `key ${cell.state.appliedIndex}`,
    spec: spec(modules),
  };
  const number = cell.state.appliedIndex + 1;
  const sessions = [...cell.state.sessions.values()].map(({ id, capabilities }) => ({
    session: id,
    slots: capabilities.slots,
    load: 0,
  }));
  return {
    command,
    number,
    claims: cell.planner.planFirst(cell.state, command, number, sessions, more.max ?? 1000),
  };
}

test('a new run can be scheduled again once the planner learns that its claims were rejected', () => {
  const cell = new Foreseen(2);
  const command: Submit = {
    type: 'submit',
    now: cell.now,
    requestKey: 'narrow',
    spec: spec([module('a'), module('b')], 'narrow', { parallelMax: 1 }),
  };
  const sessions = [...cell.state.sessions.values()].map(({ id, capabilities }) => ({
    session: id,
    slots: capabilities.slots,
    load: 0,
  }));
  const claims = cell.planner.planFirst(
    cell.state,
    command,
    cell.state.appliedIndex + 1,
    sessions,
    10,
  );
  assert.equal(claims.length, 1);
  cell.apply(command);
  assert.deepEqual(cell.plan(), [], 'the claim on its way is the one that is allowed');
  cell.planner.settled(cell.state, claims);
  assert.deepEqual(cell.names(cell.plan()), ['a']);
});

test("the leader claims a run's first modules immediately on submission and reserves their capacity", () => {
  const cell = new Foreseen(2);
  const modules = [
    module('a', [], { durationMs: 10 }),
    module('b', [], { durationMs: 500 }),
    module('c', [0], { durationMs: 900 }),
  ];
  const { command, number, claims } = submitWithClaims(cell, modules, { max: 1 });
  assert.deepEqual(
    claims.map((item) => [item.run, item.module]),
    [[number, 0]],
    'a has the longest path behind it',
  );
  const next = submitWithClaims(cell, [module('x'), module('y')]);
  assert.equal(next.claims.length, 1, 'one slot is left');
  cell.apply(command);
  assert.ok(cell.grant(claims).every((fence) => fence !== 0));
  cell.planner.settled(cell.state, next.claims);
  assert.deepEqual(
    cell.names(cell.plan()),
    ['b'],
    'what was not claimed at once, on the room of what was not submitted',
  );
});

test('a run is not scheduled on submission if it is large, invalid, a duplicate or behind waiting work', () => {
  const cell = new Foreseen(1);
  assert.equal(
    submitWithClaims(
      cell,
      Array.from({ length: 65 }, (_, i) => module(`m${i}`)),
    ).claims.length,
    0,
  );
  assert.equal(submitWithClaims(cell, [module('a', [0])]).claims.length, 0, 'needs itself');
  const first = submitWithClaims(cell, [module('a')], { requestKey: 'once' });
  cell.apply(first.command);
  cell.grant(first.claims);
  cell.commit([cell.end(first.number, 0)]);
  assert.equal(submitWithClaims(cell, [module('a')], { requestKey: 'once' }).claims.length, 0);
  const before = cell.submit([module('b'), module('c')]);
  cell.grant(cell.plan());
  cell.commit([cell.end(before, 0)]);
  assert.equal(submitWithClaims(cell, [module('d')]).claims.length, 0, 'c waits');
});

test('a new run is scheduled on submission if the other runs are unschedulable', () => {
  const cell = new Foreseen(1);
  const gpu = module('gpu', [], { requires: { labels: ['gpu'] } });
  cell.submit([gpu]);
  cell.submit(
    Array.from({ length: 5_000 }, (_, i) =>
      module(`m${i}`, i === 0 ? [] : [0], i === 0 ? { requires: { labels: ['gpu'] } } : {}),
    ),
  );
  cell.plan();
  while (cell.planner.busy) cell.planner.advance();
  assert.equal(
    submitWithClaims(cell, [module('a')]).claims.length,
    1,
    'neither of them can be claimed, and the large one has nothing else that is ready',
  );
});

test('scheduling on submission respects concurrency limits and a paused queue', () => {
  const cell = new Foreseen(8);
  const nas = { policy: { limits: [{ key: 'nas', max: 2 }] } };
  const { command, claims } = submitWithClaims(cell, [
    module('a', [], nas),
    module('b', [], nas),
    module('c', [], nas),
  ]);
  assert.deepEqual(
    claims.map((item) => item.module),
    [0, 1],
  );
  assert.equal(
    submitWithClaims(cell, [module('d', [], nas)]).claims.length,
    0,
    'what is on its way holds it',
  );
  cell.apply(command);
  assert.ok(cell.grant(claims).every((fence) => fence !== 0));
  cell.commit([cell.end(claims[0]!.run, 0)]);
  assert.deepEqual(cell.names(cell.plan()), ['c']);
  cell.apply({ type: 'queuePause', on: true, reason: '' });
  assert.equal(submitWithClaims(cell, [module('e')]).claims.length, 0);
});

test('a failed run submission invalidates its claims and frees their capacity', () => {
  const cell = new Foreseen(1);
  const { claims } = submitWithClaims(cell, [module('a')]);
  assert.equal(claims.length, 1);
  assert.deepEqual(cell.grant(claims), [0]);
  cell.submit([module('b')]);
  assert.deepEqual(cell.names(cell.plan()), ['b']);
});

const graph = fc.array(fc.array(fc.nat(50), { maxLength: 3 }), { minLength: 1, maxLength: 14 });
const rounds = fc.array(
  fc.record({
    order: fc.nat(1000),
    fate: fc.constantFrom('both', 'both', 'both', 'neither', 'results', 'claims', 'cancel'),
    ok: fc.integer({ min: 0, max: 9 }),
  }),
  { minLength: 1, maxLength: 30 },
);

test('the plan after speculative claims matches one rebuilt from committed state [full]', () => {
  fc.assert(
    fc.property(
      fc.array(graph, { minLength: 1, maxLength: 3 }),
      fc.integer({ min: 1, max: 4 }),
      rounds,
      (graphs, slots, list) => {
        const cell = new Foreseen(slots);
        const runs = graphs.map((needs) =>
          cell.submit(
            needs.map((below, i) =>
              module(`m${i}`, i === 0 ? [] : [...new Set(below.map((at) => at % i))], {
                durationMs: 1 + ((i * 37) % 11),
              }),
            ),
          ),
        );
        cell.grant(cell.plan());
        for (const { order, fate, ok } of list) {
          const live = [...cell.state.sessions.values()].flatMap((session) => [
            ...session.claims.values(),
          ]);
          const ending = live.filter((_, i) => ((order >> (i % 10)) & 1) === 0);
          const results = ending.map((record) =>
            cell.end(record.run.number, record.index, ok === 0 ? failed() : succeeded()),
          );
          cell.planner.resultsProposed(cell.state, results);
          const claims = cell.plan();
          if (fate === 'cancel') {
            const run = cell.state.runs.get(runs[order % runs.length]!);
            if (run !== undefined && !isRunFinal(run.phase))
              cell.apply({ type: 'cancel', run: run.number, reason: '' });
          }
          if (fate === 'both' || fate === 'results') cell.commit(results);
          else cell.planner.resultsSettled(cell.state, results);
          if (fate === 'both' || fate === 'claims') {
            const fences = cell.grant(claims);
            if (fate === 'both')
              assert.ok(
                fences.every((fence) => fence !== 0),
                'what was planned on results that count is granted',
              );
          } else cell.planner.settled(cell.state, claims);
          // Not as long as an age step: how long others wait is not part of the state.
          cell.now += 500;
          assert.equal(cell.planner.pendingResultCount, 0);
          const fresh = new Planner();
          fresh.rebuild(cell.state);
          const plain = cell.plan(fresh);
          const again = cell.plan();
          assert.deepEqual(again, plain);
          cell.grant(again);
        }
      },
    ),
    { numRuns: 400, seed: 3 },
  );
});
