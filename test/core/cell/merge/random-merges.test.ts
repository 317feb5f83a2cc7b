/**
 * Goal: a merge preserves the results of both sides of any partition, and every command is
 * idempotent.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import * as fc from 'fast-check';
import { cancelledFor, findRun, moduleName } from '../../../../src/core/cell/state/accessors.ts';
import { hasFault } from '../../../../src/core/cell/state/conditions.ts';
import { apply } from '../../../../src/core/cell/cell.ts';
import { idempotencyKeyOf } from '../../../../src/core/cell/state/requests/idempotency.ts';
import { moduleTitle } from '../../../../src/core/cell/state/names/item-names.ts';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';
import { isOlder } from '../../../../src/core/cell/rules/requests/group-order.ts';
import { stateHash, toSections } from '../../../../src/core/cell/snapshot/snapshot.ts';
import {
  countOf,
  isFinal,
  isRunFinal,
  type CellState,
} from '../../../../src/core/cell/state/state.ts';
import type { Command } from '../../../../src/core/cell/spec/types.ts';
import { cellId } from '../../../../src/core/lib/ids.ts';
import { cellName, TestCell } from '../support/cells.ts';
import { copyOf, goOn, handOver } from '../support/halves.ts';
import { RandomLog, steps, type Step } from '../support/random-log.ts';
import { byTier } from '../../../support/tiers.ts';

const ROUNDS = Number(process.env['MERGE_ROUNDS'] ?? 48);

const withWriteId = new Set([
  'sessionOpen',
  'cancel',
  'nodeDrain',
  'runPause',
  'queuePause',
  'remove',
]);
let writes = 0;

/** Mostly progress, a few cancels, and the same pipeline whenever a request key is the same. */
function nextCommand(log: RandomLog, state: CellState, kind: number, step: Step): Command {
  const [chosen, a, b, c] = step;
  const seed = kind % 3 === 0 ? 18 * (a % 30) + (a % 3) : kind + 7 * (a % 30);
  const command = log.next(state, [chosen >= 78 && c % 3 === 0 ? 89 : chosen, a, b, c]);
  if (command.type === 'close') return { type: 'insist', now: 0 };
  if (command.type === 'rerun') return { ...command, requestKey: `again-${++writes}` };
  if (command.type === 'submit') return { ...command, spec: log.spec(seed) };
  return withWriteId.has(command.type)
    ? ({ ...command, write: `w${++writes}` } as Command)
    : command;
}

function newLog(kind: number): RandomLog {
  return new RandomLog(true, kind % 4 === 1, kind % 4 === 2, kind % 5 < 3);
}

function founded(): TestCell {
  const cell = new TestCell();
  cell.apply({ type: 'level', level: LEVEL });
  return cell;
}

/** @param isFenced whether somebody has confirmed that the old cell is off, so that everything may run. */
function successorOf(origin: TestCell, digit: string, isFenced: boolean): TestCell {
  const cell = copyOf(origin);
  goOn(cell, [], { agreed: origin.index, name: cellId(digit.repeat(32)) });
  const restored = copyOf(cell);
  if (isFenced) restored.apply({ type: 'rival', cell: cellName, to: 'gone' });
  return restored;
}

/** Applies the same commands to a cell and to a copy from its snapshot, which must stay equal. */
function play(cell: TestCell, kind: number, list: readonly Step[]): void {
  const log = newLog(kind);
  const restored = copyOf(cell);
  for (const step of list) {
    const command = nextCommand(log, cell.state, kind, step);
    for (const one of [cell, restored]) one.apply(command);
    for (const { claims } of cell.state.sessions.values())
      for (const module of claims.values())
        if (module.run.modules[module.template]!.waitingOn === 0)
          assert.ok(idempotencyKeyOf(cell.state, module));
  }
  assert.equal(stateHash(cell.state), stateHash(restored.state));
  assert.deepEqual(derived(cell.state), derived(copyOf(cell).state));
}

function derived({ liveModules, finishedModules, finishedBytes, runs, groups, cache }: CellState) {
  return {
    liveModules,
    finishedModules,
    finishedBytes,
    cache: [...cache.keys()].sort(),
    groups: Object.fromEntries(
      [...groups].map(([key, one]) => [key, [...one.runs].map((run) => run.runId)]),
    ),
    runs: [...runs.values()].map((run) => [
      run.runId,
      run.remade,
      [...run.counts],
      [...run.expansions.values()].map(({ open, failed }) => [open, failed]),
      run.modules.map((module) => [moduleTitle(module), module.waitingOn]),
    ]),
  };
}

/** What users see of the runs. */
function shown({ runs }: CellState): unknown {
  return [...runs.values()].map(({ runId, phase, modules }) => [
    runId,
    phase,
    modules.map((module) => `${moduleName(module)} ${module.phase}`),
  ]);
}

interface Success {
  readonly runId: string;
  readonly name: string;
  readonly template: number;
  readonly items: number | undefined;
  readonly generation: number;
}

function successes({ runs }: CellState): Success[] {
  return [...runs.values()].flatMap(({ runId, modules, expansions }) =>
    modules
      .filter(({ phase }) => phase === 'succeeded')
      .map((module) => {
        const { template, generation } = module;
        const items = expansions.get(template)?.count;
        return { runId, name: moduleName(module), template, items, generation };
      }),
  );
}

/** @returns how many successes are recorded only because the merge corrected the record. */
function checkSuccesses(state: CellState, all: readonly Success[]): number {
  let corrected = 0;
  for (const { runId, name, template, items } of all) {
    const run = findRun(state, runId);
    if (run === undefined || !isRunFinal(run.phase)) continue;
    // Lists of different lengths have no corresponding items.
    const count = run.expansions.get(template)?.count;
    if (count !== undefined && count !== items) continue;
    const module = run.modules.find((one) => moduleName(one) === name);
    if (module?.note.startsWith('succeeded') === true) corrected += 1;
    assert.equal(module?.phase, 'succeeded', `${name} of ${runId}, which is ${run.phase}`);
  }
  return corrected;
}

function checkOrder(state: CellState): void {
  for (const run of state.runs.values()) {
    if (isRunFinal(run.phase) || cancelledFor(run) !== undefined) continue;
    for (const other of state.runs.values()) {
      if (other === run) continue;
      if (other.requestKey === run.requestKey) {
        assert.notEqual(other.phase, 'succeeded', 'a live duplicate gives way');
        continue;
      }
      const { group } = run.spec.concurrency ?? {};
      const isRival = group !== undefined && other.spec.concurrency?.group === group;
      if (isRival && other.startedAt !== 0 && countOf(other, 'succeeded') > 0)
        assert.ok(!isOlder(state, run, other), 'an overtaken run is cancelled');
    }
  }
}

test('random merges are idempotent, preserve successes and resolve conflicting runs [both]', () => {
  let corrected = 0;
  const history = fc.tuple(steps(40), steps(70), steps(70), steps(70), steps(40));
  fc.assert(
    fc.property(history, fc.nat(59), fc.nat(5), ([shared, ...rest], kind, first) => {
      const origin = founded();
      play(origin, kind, shared);
      const sides = [origin, successorOf(origin, '1', false), successorOf(origin, '2', true)];
      for (const [at, side] of sides.entries()) play(side, kind, rest[at]!);
      const [target, ...sources] =
        first < 3 ? [...sides.slice(first), ...sides.slice(0, first)] : sides.toReversed();
      const all = sides.flatMap(({ state }) => successes(state));
      const succeeded = sides.flatMap(({ state }) =>
        [...state.runs.values()].filter(({ phase }) => phase === 'succeeded'),
      );
      const restored = copyOf(target!);
      for (const { state } of sources) {
        for (const one of [target!, restored]) handOver(state, one);
        const once = shown(target!.state);
        for (const one of [target!, restored]) handOver(state, one);
        assert.deepEqual(shown(target!.state), once);
      }
      const { state } = target!;
      assert.equal(stateHash(state), stateHash(restored.state));
      for (const { runId } of succeeded)
        assert.equal(findRun(state, runId)?.phase ?? 'succeeded', 'succeeded');
      checkOrder(state);
      const ended = copyOf(target!);
      for (const run of Array.from(ended.state.runs.keys()))
        for (const _ of [1, 2]) ended.apply({ type: 'cancel', run, reason: '' });
      corrected += checkSuccesses(ended.state, all);
      assert.deepEqual(derived(ended.state), derived(copyOf(ended).state));
      for (const cell of Array.from(state.lineage.divergedCells.keys()))
        for (const to of ['over', 'gone'] as const) target!.apply({ type: 'rival', cell, to });
      play(target!, kind, rest[3]);
      for (const run of state.runs.values())
        assert.ok(!isRunFinal(run.phase) || run.modules.every(({ phase }) => isFinal(phase)));
    }),
    {
      numRuns: byTier(ROUNDS / 2, ROUNDS),
      seed: Number(process.env['MERGE_SEED'] ?? 1),
      endOnFailure: true,
    },
  );
  assert.ok(corrected > 0);
});

/** Returns where a run is heading. Whether it has arrived depends on which results were kept. */
function outlook({ state }: TestCell): string {
  const run = [...state.runs.values()][0]!;
  if (run.phase === 'succeeded') return 'healthy';
  if (cancelledFor(run) !== undefined) return 'cancelled';
  return run.phase === 'failed' || run.flow?.ending || hasFault(run) ? 'failed' : 'healthy';
}

function merged(target: TestCell, source: TestCell): TestCell {
  const cell = copyOf(target);
  handOver(source.state, cell);
  assert.deepEqual(derived(cell.state), derived(copyOf(cell).state));
  return cell;
}

test('a random run that several cells share has the same outcome in any merge order [both]', () => {
  const seed = Number(process.env['MERGE_SEED'] ?? 1);
  const histories = fc.tuple(fc.nat(539), steps(20), steps(50), steps(50), steps(50));
  const problems: string[] = [];
  let disputes = 0;
  for (const [round, [kind, shared, ...rest]] of fc
    .sample(histories, { seed, numRuns: byTier(ROUNDS / 8, ROUNDS / 2) })
    .entries()) {
    const advance = (cell: TestCell, list: readonly Step[]): TestCell => {
      const log = newLog(kind);
      for (const step of list) {
        const command = nextCommand(log, cell.state, kind, step);
        const isRare = command.type === 'cancel' && step[1] % 4 !== 0;
        if (!isRare && !['submit', 'rerun', 'remove', 'retire'].includes(command.type))
          cell.apply(command);
      }
      return cell;
    };
    const origin = founded();
    origin.open('a');
    origin.apply({ type: 'submit', requestKey: 'k', spec: newLog(kind).spec(kind) });
    if (advance(origin, shared).state.runs.size === 0) continue;
    const sides = [origin, successorOf(origin, '1', false), successorOf(origin, '2', true)];
    if (new Set(sides.map((side, at) => outlook(advance(side, rest[at]!)))).size > 1) disputes++;
    else continue;
    const outlooks = ['012', '021', '102', '120', '201', '210'].flatMap((order) => {
      const [a, b, c] = Array.from(order, (at) => sides[Number(at)]!);
      const both = merged(a!, b!);
      return [merged(both, c!), merged(c!, both)].map(outlook);
    });
    if (new Set(outlooks).size > 1) problems.push(`round ${round}: ${outlooks.join()}`);
  }
  assert.ok(problems.length === 0, problems.join('\n'));
  assert.ok(disputes > 0);
});

/** The snapshot without the positions in the log at which things last changed. */
function content(state: CellState): unknown {
  const { header, runs } = toSections(state);
  const unpositioned = (header as readonly unknown[]).with(5, 0);
  return [unpositioned, runs.map((run) => (run.encode() as readonly unknown[]).with(1, 0))];
}

test('applying any log command a second time has no effect', () => {
  const seen = new Set<string>();
  fc.assert(
    fc.property(steps(120), fc.nat(59), (list, kind) => {
      const { state, index } = founded();
      const log = newLog(kind);
      for (const [at, step] of list.entries()) {
        const command = nextCommand(log, state, kind, step);
        apply(state, index + 2 * at + 1, command);
        const once = structuredClone(content(state));
        apply(state, index + 2 * at + 2, command);
        assert.deepEqual(content(state), once, JSON.stringify(command));
        seen.add(command.type);
      }
    }),
    { numRuns: ROUNDS / 4, seed: Number(process.env['MERGE_SEED'] ?? 1), endOnFailure: true },
  );
  assert.ok(seen.size >= 18, [...seen].join());
});
