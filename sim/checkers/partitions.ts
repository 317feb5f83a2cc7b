/**
 * Checks execution during partitions.
 *
 * @invariant S42 One side of a partition starts no run that it yielded, and no exclusive module
 *   while the other side may have a leader. A run that only a merge source had remains its own
 *   while the merge target waits for it.
 * @invariant S270 While the other side of a partition has a leader, the side that has taken over
 *   claims no job and no scheduled time that both have, unless its module is cached or says that
 *   it has no effects.
 * @invariant S43 An effectful module does not start again after its success was recorded by a cell
 *   that waited for no other.
 */
import { LEVEL_MIN } from '../../src/core/cell/spec/level.ts';
import { findRun, moduleName, specOf } from '../../src/core/cell/state/accessors.ts';
import type { CellState, ModuleRecord, RunRecord } from '../../src/core/cell/state/state.ts';
import { triggerIdOf } from '../../src/core/cell/state/trigger-runs.ts';
import type { CellId, Fence, RunId } from '../../src/core/lib/ids.ts';
import type { ExecutionRecord, Ledger } from '../ledger.ts';
import type { Applied, Checker, NodeView, Report } from './checker.ts';
import type { Conditions } from './clocks.ts';
import { firstThatApplies } from './exemptions.ts';
import type { Confirmations, Success } from './merge/confirmations.ts';
import { positionOf, type Knowledge } from './merge/knowledge.ts';
import { continues, idsOf, newClaims, waitsForAnotherCell } from './observed.ts';

interface Components {
  readonly ledger: Ledger;
  readonly knowledge: Knowledge;
  readonly confirmations: Confirmations;
  readonly conditions: Conditions;
}

interface RecordedSuccess extends Success {
  /** Whether the cell was waiting for another cell, which cannot see the success. */
  readonly isPartitioned: boolean;
}

interface FollowedCell {
  /** The generation with which the cell began. */
  readonly generation: number;
  /** The node that was the first to apply the latest entry, which is normally the leader. */
  leader: NodeView;
  hasStoodAlone: boolean;
}

export class PartitionChecker implements Checker {
  readonly #report: Report;
  readonly #components: Components;
  /** Fences already checked, such as those of claims made before the partition. */
  readonly #known = new Set<Fence>();
  readonly #cells = new Map<CellId, FollowedCell>();
  /** The live runs that merge sources have sent, as target, source and run number. */
  readonly #sent = new Set<string>();
  /** The cells that have committed `close`. */
  readonly #closed = new Set<CellId>();
  /** The recorded successes, by run and module. */
  readonly #successes = new Map<string, RecordedSuccess[]>();

  constructor(report: Report, components: Components) {
    this.#report = report;
    this.#components = components;
    components.ledger.onEffect = (execution) => this.#effectStarted(execution);
  }

  vouchedFor(node: NodeView): void {
    this.#components.confirmations.seenOff(node);
  }

  /** Whether there was a time at which this cell waited for no other. */
  hasStoodAlone(cell: CellId): boolean {
    return this.#cells.get(cell)?.hasStoodAlone === true;
  }

  applied(applied: Applied): void {
    const { node, cell, command, events, first, inherited = [] } = applied;
    const { ledger, conditions } = this.#components;
    const state = node.replica?.state;
    if (!first || state === undefined) return;
    const { former, generation, divergedCells } = state.lineage;
    const followed = this.#cells.get(cell) ?? { generation, leader: node, hasStoodAlone: false };
    this.#cells.set(cell, followed);
    followed.leader = node;
    followed.hasStoodAlone ||= divergedCells.size === 0;
    if (state.closedFor !== '') this.#closed.add(cell);
    // A completed merge hands the runs over, even if a third cell later lists the source again.
    for (const source of command?.type === 'rival' ? this.#closed : [])
      if (!divergedCells.has(source))
        for (const key of this.#sent)
          if (key.startsWith(`${cell} ${source} `)) this.#sent.delete(key);
    const before = former.at(-1);
    if (before !== undefined) ledger.descends(cell, before.id);
    for (const run of inherited) this.#learnName(state, run);
    for (const event of events) {
      if (event.type === 'runSubmitted' && command?.type === 'adopt')
        this.#sent.add(`${cell} ${command.cell} ${event.run}`);
      if (event.type !== 'module') continue;
      const module = state.runs.get(event.run)?.modules[event.module];
      if (module === undefined) continue;
      this.#learnName(state, module.run);
      if (event.phase !== 'succeeded') continue;
      const key = this.#workKey(event.runId, moduleName(module));
      const isPartitioned = waitsForAnotherCell(state);
      const success = { ...positionOf(applied), at: conditions.now(), isPartitioned };
      this.#successes.set(key, [...(this.#successes.get(key) ?? []), success]);
    }
    for (const module of newClaims(state, applied)) {
      this.#compareWithRecords(state, module);
      this.#compareWithPredecessors(cell, state, module);
    }
  }

  #workKey(runId: RunId, name: string): string {
    return `${this.#components.ledger.canonicalId(runId)}/${name}`;
  }

  #effectStarted(execution: ExecutionRecord): void {
    const { confirmations } = this.#components;
    const { name, runId, node } = execution;
    const successes = this.#successes.get(this.#workKey(runId, name)) ?? [];
    if (successes.length === 0) return;
    const cell = confirmations.cellOf(execution);
    const binding = successes.filter(({ isPartitioned }) => !isPartitioned);
    this.#report(
      'S43',
      `effectful module ${name} of ${runId} started on ${node} after it had already succeeded`,
      firstThatApplies({
        'partitioned-success': binding.length === 0,
        'confirmed-off': binding.every((one) => confirmations.excusesRepeat(cell, one)),
      }),
    );
  }

  #learnName(state: CellState, run: RunRecord): void {
    const { ledger } = this.#components;
    if (!ledger.knows(run.runId)) ledger.learn(idsOf(state, run), run.requestKey);
  }

  /** S42, by what the cell itself has recorded about other cells. */
  #compareWithRecords({ cellId, lineage }: CellState, module: ModuleRecord): void {
    const { run, index, fence } = module;
    if (!run.shared || this.#known.has(fence)) return;
    this.#known.add(fence);
    const rivals = [...lineage.divergedCells.values()];
    const isLeft = rivals.some(({ cell, yields, after, imports }) => {
      if (!yields || run.number <= after) return false;
      if (imports === undefined || this.#sent.has(`${cellId} ${cell} ${run.number}`)) return true;
      return imports.runs.has(run.number) || imports.triggers.has(triggerIdOf(run));
    });
    const isOnly = isExclusive(module) && rivals.some(({ exclusive }) => exclusive);
    if (isLeft || isOnly)
      this.#report(
        'S42',
        `module ${index} of ${run.runId} was claimed although diverged cell ${rivals.map(({ cell }) => cell.slice(0, 8)).join()} may run it`,
      );
  }

  /** S42, by the leaders that really exist, whatever the cell has recorded about them. */
  #compareWithPredecessors(
    cell: CellId,
    { lineage, level }: CellState,
    module: ModuleRecord,
  ): void {
    const { knowledge, confirmations } = this.#components;
    const { runId, requestKey, number } = module.run;
    for (const [distance, id] of knowledge.predecessorsOf(cell).entries()) {
      const { leader, generation } = this.#cells.get(id) ?? {};
      const replica = leader?.replica;
      if (replica?.cell !== id || !replica.mayPlan() || replica.state.closedFor !== '') continue;
      const copy = findRun(replica.state, runId);
      if (copy?.requestKey !== requestKey || !continues(copy)) continue;
      if (!module.run.shared && this.#isLeftToSource(replica.state, copy, cell)) continue;
      // A successor that takes the runs over, by itself or on request, raises its generation.
      const isLeft = distance === 0 && copy.number === number && lineage.generation === generation;
      if (isLeft || isExclusive(module))
        this.#report(
          'S42',
          `${moduleName(module)} of ${runId} was claimed although ${leader!.name} still leads the cell that the run came from`,
          confirmations.isContradicted() ? 'confirmed-off' : undefined,
        );
      else if (level > LEVEL_MIN && isUnmarkedTriggeredWork(module))
        this.#report(
          'S270',
          `${moduleName(module)} of ${runId} was claimed although ${leader!.name} may run it too`,
          confirmations.isContradicted() ? 'confirmed-off' : undefined,
        );
    }
  }

  /**
   * Whether a merge target has a run only because `source` has sent it, and still waits for that
   * cell. The source owns the run until it closes, and `#compareWithRecords` checks the target.
   */
  #isLeftToSource(target: CellState, { number, shared }: RunRecord, source: CellId): boolean {
    const diverged = target.lineage.divergedCells.get(source);
    const waits = shared && diverged?.yields === true && number > diverged.after;
    return waits && this.#sent.has(`${target.cellId} ${source} ${number}`);
  }
}

function isExclusive(module: ModuleRecord): boolean {
  const { effectful, policy } = specOf(module);
  return effectful || (policy?.limits.length ?? 0) > 0;
}

function isUnmarkedTriggeredWork(module: ModuleRecord): boolean {
  const { trigger, occasion } = module.run.spec;
  const isJob = trigger?.kind === 'manual' && occasion?.build === undefined;
  const { cache, hasNoEffects } = specOf(module);
  return (isJob || trigger?.kind === 'schedule') && cache !== true && hasNoEffects !== true;
}
