/** What must hold after every command (sim/checkers/README.md), computed the slow way from the records. */
import { strict as assert } from 'node:assert';
import { liveFences, specOf } from '../../../../src/core/cell/state/accessors.ts';
import { isFault, isMet } from '../../../../src/core/cell/state/conditions.ts';
import { isHedgeable } from '../../../../src/core/cell/rules/executions/hedges.ts';
import { limitsOf } from '../../../../src/core/cell/state/scheduling/permits.ts';
import {
  isFinal,
  isRunFinal,
  type CellState,
  type ModuleRecord,
  type RunRecord,
} from '../../../../src/core/cell/state/state.ts';
import { modulePhases } from '../../../../src/core/cell/spec/events.ts';
import type { ModulePhase } from '../../../../src/core/cell/spec/types.ts';

interface Seen {
  phase: ModulePhase;
  fence: number;
  acceptedFence: number;
  generation: number;
}

export class Invariants {
  private readonly seen = new Map<string, Seen>();
  private readonly issued = new Map<number, string>();
  private now = 0;
  /** Runs in which modules may be skipped, or fail, and the run succeeds. */
  private readonly conditional = new Set<number>();

  check(state: CellState): void {
    assert.ok(state.now >= this.now, 'time never goes back');
    this.now = state.now;
    this.checkSessions(state);
    const byKey = new Map<string, number>();
    for (const run of state.runs.values()) {
      // One may be over before anybody sees it.
      const isNew = !this.seen.has(`${run.number}/0`);
      if (run.flow !== null || (isNew && isRunFinal(run.phase))) this.conditional.add(run.number);
      for (const module of run.modules) this.checkModule(state, module);
      const open = run.modules.filter((module) => !isFinal(module.phase)).length;
      const isAwaited =
        run.unconfirmed.size > 0 && run.flow?.ending == null && !run.modules.some(isFault);
      assert.equal(
        isRunFinal(run.phase),
        open === 0 && !isAwaited,
        'a run is final when all its modules are, and the files are there that it took over',
      );
      this.checkUnconfirmed(run);
      assert.equal(isRunFinal(run.phase), state.finished.has(run.number));
      assert.equal(isRunFinal(run.phase), run.finishedAt !== 0);
      assert.equal(
        run.milliCpuUsed,
        run.modules.reduce(
          (sum, module) => sum + this.held(state, module).length * module.requirement.milliCpu,
          0,
        ),
      );
      assert.equal(
        run.awaitingCopies,
        run.modules.reduce(
          (sum, module) => sum + liveFences(module).length - this.held(state, module).length,
          0,
        ),
      );
      assert.equal(run.hedges, run.modules.filter((module) => module.hedge !== null).length);
      assert.equal(run.phase === 'paused', run.paused !== null);
      assert.equal(run.waves !== null, run.spec.policy?.barrier === 'wave' && !run.summary);
      for (const [i, phase] of modulePhases.entries())
        assert.equal(run.counts[i], run.modules.filter((module) => module.phase === phase).length);
      if (run.phase === 'succeeded' && !this.conditional.has(run.number))
        assert.ok(run.modules.every((module) => module.phase === 'succeeded'));
      if (run.phase === 'cancelled' || run.phase === 'failed') continue;
      // S21
      assert.ok(
        !byKey.has(run.requestKey),
        `S21: ${run.requestKey} has two runs that are live or succeeded`,
      );
      byKey.set(run.requestKey, run.number);
    }
    this.checkSeats(state);
    const live = [...state.runs.values()].filter((run) => !isRunFinal(run.phase));
    const groups = live
      .filter(({ startedAt }) => startedAt !== 0)
      .flatMap(({ spec }) => spec.concurrency?.group.toLowerCase() ?? []);
    assert.equal(new Set(groups).size, groups.length, 'S41: one run of a group is under way');
    assert.equal(
      state.liveModules,
      live.reduce((sum, run) => sum + run.modules.length, 0),
    );
    assert.equal(
      state.finishedModules,
      [...state.finished.values()].reduce((sum, run) => sum + run.modules.length, 0),
    );
  }

  private checkUnconfirmed({ phase, modules, unconfirmed }: RunRecord): void {
    if (isRunFinal(phase)) assert.equal(unconfirmed.size, 0);
    for (const index of unconfirmed) {
      const module = modules[index]!;
      assert.ok(
        module.phase === 'succeeded' &&
          module.outcome?.files !== undefined &&
          module.reusedFrom !== 0 &&
          !specOf(module).effectful,
        'only files of an earlier result are waited for',
      );
    }
  }

  private checkSessions(state: CellState): void {
    assert.equal(state.sessions.size, state.sessionOfNode.size, 'one session per node');
    for (const session of state.sessions.values()) {
      const held = [...state.runs.values()].flatMap((run) =>
        run.modules.filter(
          (module) => module.session === session.id || module.hedge?.session === session.id,
        ),
      );
      assert.deepEqual(new Set(session.claims.values()), new Set(held));
      const executed = [...session.claims].flatMap(([fence, module]) =>
        state.awaitingCopies.has(fence) ? [] : [module],
      );
      assert.equal(
        session.milliCpuUsed,
        executed.reduce((sum, module) => sum + module.requirement.milliCpu, 0),
      );
      assert.equal(
        session.memoryUsed,
        executed.reduce((sum, module) => sum + module.requirement.memory, 0),
      );
      for (const [fence, module] of session.claims)
        assert.equal(fence, module.session === session.id ? module.fence : module.hedge?.fence);
    }
  }

  /** Claims that hold what they were given: those that are executed. */
  private held(state: CellState, module: ModuleRecord): number[] {
    return liveFences(module).filter((fence) => !state.awaitingCopies.has(fence));
  }

  /** A key is held by live claims that are executed and by those that were told to stop, and by nobody else. */
  private checkSeats(state: CellState): void {
    const expected = new Map<string, number[]>();
    const hold = (key: string, fence: number): unknown =>
      expected.set(key, [...(expected.get(key) ?? []), fence]);
    for (const run of state.runs.values()) {
      for (const module of run.modules) {
        for (const fence of this.held(state, module)) {
          assert.ok(!state.ending.has(fence), 'a live claim was not told to stop');
          for (const { key, perMs } of limitsOf(module)) if (perMs === undefined) hold(key, fence);
        }
      }
    }
    for (const { session, fence, keys } of state.ending.values()) {
      assert.ok(state.sessions.has(session), 'nothing is executed for a session that has ended');
      for (const key of keys) hold(key, fence);
    }
    const found = new Map([...state.permits].map(([key, seats]) => [key, [...seats.keys()]]));
    assert.deepEqual([...found.keys()].toSorted(), [...expected.keys()].toSorted());
    for (const [key, fences] of expected)
      assert.deepEqual(new Set(found.get(key)), new Set(fences), `holders of ${key}`);
  }

  /** A module with `foreach` is open while one of its items is. */
  private checkExpansion({ run, index, phase, session, fence }: ModuleRecord): void {
    assert.ok(session === 0 && fence === 0, 'only items are claimed');
    const expansion = run.expansions.get(index);
    assert.equal(
      phase === 'expanded' || phase === 'succeeded',
      expansion !== undefined && phase !== 'failed' && phase !== 'cancelled' && phase !== 'skipped',
    );
    if (expansion === undefined) return;
    const items = run.modules.filter(({ template, item }) => template === index && item !== -1);
    assert.deepEqual(
      items.map((item) => [item.index, item.item]),
      items.map((_, at) => [expansion.first + at, at]),
    );
    assert.equal(items.length, expansion.count);
    assert.equal(expansion.open, items.filter((item) => !isFinal(item.phase)).length);
    assert.equal(expansion.claimed, items.filter((item) => item.phase === 'claimed').length);
    assert.equal(expansion.failed, items.filter((item) => item.phase === 'failed').length);
    assert.equal(phase === 'expanded', expansion.open > 0, 'it ends with its last item');
  }

  private checkModule(state: CellState, module: ModuleRecord): void {
    const { run, index, item } = module;
    const key = `${run.number}/${index}`;
    const before = this.seen.get(key);
    // S16
    assert.equal(
      module.phase === 'claimed',
      module.session !== 0,
      'S16: claimed, and by one session',
    );
    // S16: two only where a second copy is asked for, by another node.
    if (module.hedge !== null) {
      assert.ok(
        module.hedged &&
          module.phase === 'claimed' &&
          isHedgeable(module) &&
          module.hedge.nodeId !== module.nodeId &&
          module.hedge.fence > module.fence,
      );
      assert.equal(state.sessions.get(module.hedge.session)?.nodeId, module.hedge.nodeId);
    }
    if (module.session !== 0)
      assert.equal(state.sessions.get(module.session)?.nodeId, module.nodeId);
    assert.ok(module.fence >= (before?.fence ?? 0), 'S16: fences rise');
    if (module.fence !== 0) {
      assert.equal(this.issued.get(module.fence) ?? key, key, 'S16: a fence belongs to one module');
      this.issued.set(module.fence, key);
    }
    // S18
    if (before !== undefined) {
      assert.ok(
        module.generation === before.generation ||
          (module.generation === before.generation + 1 &&
            before.phase === 'succeeded' &&
            module.staleFence === before.fence),
        'S18: only what succeeded has another generation',
      );
    }
    if (before !== undefined && isFinal(before.phase) && before.generation === module.generation) {
      assert.equal(module.phase, before.phase, 'S18: final stays final');
      assert.equal(module.acceptedFence, before.acceptedFence, 'S18: the first record stands');
    }
    // S19
    const needs = specOf(module).needs;
    assert.equal(item === -1, index === module.template);
    if (item === -1 && specOf(module).foreach !== undefined) this.checkExpansion(module);
    const parents = needs.map((need) => run.modules[need]!);
    const done = parents.filter(isMet).length;
    if (item === -1) assert.equal(module.waitingOn, parents.length - done);
    // What has begun goes on when something that it needs is made again.
    const begun = module.phase === 'ready' || parents.every(({ generation }) => generation === 1);
    const isOver = run.flow === null && this.conditional.has(run.number);
    if (
      !isOver &&
      begun &&
      ['ready', 'claimed', 'expanded', 'succeeded', 'failed'].includes(module.phase)
    )
      assert.equal(done, parents.length, 'S19: parents first');
    // S22
    if (run.phase === 'cancelled')
      assert.ok(
        isFinal(module.phase) && module.session === 0,
        'S22: nothing is claimed after Cancel',
      );
    this.seen.set(key, {
      phase: module.phase,
      fence: module.fence,
      acceptedFence: module.acceptedFence,
      generation: module.generation,
    });
  }
}
