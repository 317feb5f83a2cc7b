/**
 * Checks what a merge must preserve.
 *
 * @invariant S48 A module or run that succeeded in any cell is recorded as succeeded, apart from
 *   its exemptions.
 * @invariant S49 After a merge, no run starts in the middle of another run of its group, or
 *   continues after a newer one.
 * @invariant S50 No run continues once its duplicate has succeeded.
 */
import {
  cancelledFor,
  findRun,
  isRejected,
  moduleName,
} from '../../src/core/cell/state/accessors.ts';
import {
  countOf,
  type CellState,
  type ModuleRecord,
  type RunRecord,
} from '../../src/core/cell/state/state.ts';
import type { CellId, RunId } from '../../src/core/lib/ids.ts';
import type { Ledger } from '../ledger.ts';
import type { Applied, Checker, Report } from './checker.ts';
import { continues } from './observed.ts';
import type { Knowledge, Position } from './merge/knowledge.ts';
import { waitOf, waitsOf } from '../../src/core/cell/waits/status.ts';
import { firstThatApplies } from './exemptions.ts';

interface Success extends Position {
  readonly runId: RunId;
  readonly requestKey: string;
  /** The name of the module, or undefined for the success of the whole run. */
  readonly name?: string;
  /** The length of the module's `foreach` list, if it has one. */
  readonly items?: number | undefined;
  readonly isWait?: boolean;
  /** The result of `executionsOf`, which tells this success from that of another copy of the run. */
  readonly executions: string;
  /** Whether a cell that the success had reached has removed its record of the run. */
  readonly isRemoved?: boolean;
}

type Acceptance = Position & { readonly number: number };

export class MergeChecker implements Checker {
  readonly #report: Report;
  readonly #knowledge: Knowledge;
  readonly #ledger: Ledger;
  /** The successes whose record has not been removed. */
  #successes: Success[] = [];
  /** The other successes. They are stored separately so that each removal does not scan them again. */
  readonly #removedSuccesses: Success[] = [];
  /**
   * Modules that had to run again because their files were lost, as request key and module name.
   */
  readonly #remade = new Set<string>();
  /** The entry that accepted each run which a client has submitted. */
  readonly #accepted = new Map<string, Acceptance>();
  /** The records that a merge has imported, by cell and run ID. That merge need not have finished. */
  readonly #imported = new Map<string, RunRecord>();

  constructor(report: Report, knowledge: Knowledge, ledger: Ledger) {
    this.#knowledge = knowledge;
    this.#ledger = ledger;
    this.#report = report;
  }

  applied({ node, cell, entry, command, events, first }: Applied): void {
    const state = node.replica?.state;
    if (!first || state === undefined) return;
    const claimed = new Set<RunRecord>();
    for (const event of events) {
      if (event.type === 'runRetired') this.removed(cell, event.runId);
      const run = 'run' in event ? state.runs.get(event.run) : undefined;
      if (run === undefined) continue;
      if (event.type === 'runSubmitted' && command?.type !== 'adopt' && run.runId.endsWith(cell))
        this.#accepted.set(run.runId, { cell, index: entry.index, number: run.number });
      if (command?.type === 'adopt') this.#imported.set(`${cell} ${run.runId}`, run);
      const success = { cell, index: entry.index, runId: run.runId, requestKey: run.requestKey };
      if (event.type === 'runFinal' && run.phase === 'succeeded')
        this.#successes.push({ ...success, executions: executionsOf(run.modules) });
      const module = event.type === 'module' ? run.modules[event.module] : undefined;
      if (event.type !== 'module' || module === undefined) continue;
      const name = moduleName(module);
      if (command?.type === 'invalidate') this.#remade.add(`${run.requestKey} ${name}`);
      if (event.phase === 'succeeded')
        this.#successes.push({
          ...success,
          name,
          executions: executionsOf([module]),
          items: run.expansions.get(module.template)?.count,
          isWait: waitOf(module) !== undefined,
        });
      if (event.phase === 'claimed' && command?.type === 'claimBatch') claimed.add(run);
    }
    if (state.lineage.origins.size + state.lineage.former.length === 0) return;
    for (const run of claimed) if (cancelledFor(run) === undefined) this.#claimed(state, run);
  }

  /** A removed record takes its successes with it. Those that only another copy has still count. */
  removed(cell: CellId, runId: RunId): void {
    const id = this.#ledger.canonicalId(runId);
    const imported = this.#imported.get(`${cell} ${runId}`);
    const hasReached = (one: Success): boolean =>
      this.#knowledge.knows(cell, one) || (imported !== undefined && hasSuccess(imported, one));
    const remaining: Success[] = [];
    for (const one of this.#successes)
      if (this.#ledger.canonicalId(one.runId) === id && hasReached(one))
        this.#removedSuccesses.push({ ...one, isRemoved: true });
      else remaining.push(one);
    this.#successes = remaining;
  }

  #claimed(state: CellState, run: RunRecord): void {
    const group = run.spec.concurrency?.group.toLowerCase();
    for (const other of state.runs.values()) {
      if (other === run) continue;
      if (other.requestKey === run.requestKey) {
        if (other.phase === 'succeeded')
          this.#report('S50', `run ${run.runId} continued although its duplicate had succeeded`);
        continue;
      }
      if (group === undefined || other.spec.concurrency?.group.toLowerCase() !== group) continue;
      if (other.startedAt === 0 || countOf(other, 'succeeded') === 0) continue;
      const isLive = continues(other) && !state.held.has(other.number);
      if (this.#isOlder(state, run, other))
        this.#report(
          'S49',
          `run ${run.runId} continued after the newer run ${other.runId} of its group had made progress`,
        );
      else if (isLive && run.startedAt === state.now)
        this.#report(
          'S49',
          `run ${run.runId} started while run ${other.runId} of its group was in progress`,
        );
    }
  }

  /** Whether `run` came first: in a log that has accepted one of the two, or else by the times shown. */
  #isOlder({ cellId, lineage }: CellState, run: RunRecord, other: RunRecord): boolean {
    const [one, two] = [this.#accepted.get(run.runId), this.#accepted.get(other.runId)];
    if (one !== undefined && one.cell === two?.cell) return one.number < two.number;
    const isOwn = (at: Acceptance | undefined): at is Acceptance =>
      at?.cell === cellId ||
      lineage.former.some(({ id, agreed }) => id === at?.cell && at.index <= agreed);
    // An expired run that a merge brings back has a new number, but this log had it earlier.
    const cameFirst =
      (isOwn(one) ? one.number : run.number) < (isOwn(two) ? two.number : other.number);
    // A run that this log accepted is newer than all runs that it already had.
    return isOwn(cameFirst ? two : one) ? cameFirst : run.submittedAt < other.submittedAt;
  }

  /** @param state The state of the final merged cell after all runs have ended. */
  finish(state: CellState): void {
    const successes = [...this.#removedSuccesses, ...this.#successes];
    const byRun = Map.groupBy(successes, (one) => `${one.requestKey} ${one.runId}`);
    for (const all of byRun.values()) {
      const { runId, requestKey } = all[0]!;
      const run = findRun(state, runId);
      if (run?.requestKey === requestKey) {
        this.#compare(run, all);
        continue;
      }
      const isRemoved = all.every((one) => one.isRemoved);
      this.#report('S48', `run ${runId} is missing`, isRemoved ? 'removed' : 'missing-run');
    }
  }

  /** Compares the final record of a run with the latest success of it and of each of its modules. */
  #compare(run: RunRecord, successes: readonly Success[]): void {
    const byName = new Map(run.modules.map((module) => [moduleName(module), module]));
    for (const [name, same] of Map.groupBy(successes, (one) => one.name)) {
      const success = same.findLast((one) => one.isRemoved !== true) ?? same.at(-1)!;
      const { runId, requestKey, items, isWait = false, isRemoved = false } = success;
      if (name === undefined) {
        if (run.phase !== 'succeeded')
          this.#report(
            'S48',
            `run ${runId} had succeeded but is now ${run.phase}`,
            firstThatApplies({ removed: isRemoved, rejection: waitsOf(run).some(isRejected) }),
          );
        continue;
      }
      const { phase = 'missing', staleFence = 0 } = byName.get(name) ?? {};
      if (phase === 'succeeded') continue;
      const template = byName.get(name.replace(/\[\d+\]$/, ''));
      const { count = items } = (template && run.expansions.get(template.index)) ?? {};
      this.#report(
        'S48',
        `${name} of run ${runId} had succeeded but is now ${phase}`,
        firstThatApplies({
          removed: isRemoved,
          wait: isWait,
          'resized-list': count !== items,
          // A merge raises generations too, but only a rebuild makes earlier results stale.
          rebuilt: staleFence > 0 || this.#remade.has(`${requestKey} ${name}`),
        }),
      );
    }
  }
}

/** Returns '' if the modules have no execution of their own, such as those with cached results. */
function executionsOf(modules: readonly ModuleRecord[]): string {
  return modules.flatMap(({ acceptedFence }) => (acceptedFence === 0 ? [] : acceptedFence)).join();
}

function hasSuccess(run: RunRecord, { name, executions }: Success): boolean {
  if (executions === '') return false;
  if (name === undefined)
    return run.phase === 'succeeded' && executionsOf(run.modules) === executions;
  const module = run.modules.find((one) => moduleName(one) === name);
  return module?.phase === 'succeeded' && executionsOf([module]) === executions;
}
