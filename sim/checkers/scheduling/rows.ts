/**
 * Checks the stages with `independentRows`, and the modules that gather them. The checker matches
 * rows by itself.
 *
 * @invariant S245 An independent row starts only after its own rows of the earlier stages have ended
 *   without a fault, and it gets their artifacts.
 * @invariant S246 A module that gathers independent rows and has no `if` starts only if no row has a
 *   fault, and gets the artifacts of every row that has succeeded.
 * @invariant S247 An independent row is skipped only if its stage, its `if` or one of its own rows
 *   gives a reason.
 * @invariant S248 A stage with independent rows succeeds or is skipped only after the earlier stages
 *   have ended, so that its dependants see their result.
 */
import type { ModuleSpec, RunSpec } from '../../../src/core/cell/spec/types.ts';
import { moduleName, specOf } from '../../../src/core/cell/state/accessors.ts';
import { producersOf } from '../../../src/core/cell/state/foreach.ts';
import { isFinal, type ModuleRecord } from '../../../src/core/cell/state/state.ts';
import type { Execution } from '../../../src/ports/executor.ts';
import type { Applied, Checker, Report } from '../checker.ts';

export class RowChecker implements Checker {
  readonly #report: Report;
  /** For each claim, the number of items whose artifacts each input variable must have. */
  readonly #expected = new Map<string, ReadonlyMap<string, number>>();

  constructor(report: Report) {
    this.#report = report;
  }

  applied({ node, events, first, inherited }: Applied): void {
    if (!first || inherited !== undefined) return;
    for (const event of events) {
      if (event.type !== 'module') continue;
      const module = node.replica?.state.runs.get(event.run)?.modules[event.module];
      if (module === undefined || module.run.summary || module.phase !== event.phase) continue;
      if (event.phase === 'claimed') this.#claimed(module);
      if (event.phase === 'skipped' && module.item !== -1) this.#skipped(module);
      if (['succeeded', 'skipped'].includes(event.phase) && module.item === -1) this.#ended(module);
    }
  }

  executed({ runId, fence, spec, inputs }: Execution): void {
    const expected = this.#expected.get(`${runId} ${spec.name} ${fence}`);
    for (const [variable, count] of expected ?? []) {
      const given = inputs.find((input) => input.variable === variable)?.files.length ?? 0;
      if (given < count)
        this.#report(
          spec.independentRows === undefined ? 'S246' : 'S245',
          `${spec.name} of ${runId} started with ${given} files in ${variable}, for ${count} rows`,
        );
    }
  }

  #claimed(module: ModuleRecord): void {
    const { run, fence } = module;
    const { needs, after, files, independentRows, condition } = specOf(module);
    const stages = needs.filter(
      (at) => run.spec.modules[at]!.independentRows && !after?.includes(at),
    );
    if (stages.length === 0 || (independentRows === undefined && condition !== undefined)) return;
    const key = `${run.runId} ${moduleName(module)} ${fence}`;
    // A claim that moves to a new session may have outlasted the rebuild of an input.
    if (this.#expected.has(key)) return;
    const expected = new Map<string, number>();
    this.#expected.set(key, expected);
    for (const stage of stages) {
      const rows = independentRows ? ownRows(module, stage) : producersOf(run, stage);
      const taken = (files?.inputs ?? []).filter((one) => 'module' in one && one.module === stage);
      const successes = rows.filter(({ phase }) => phase === 'succeeded').length;
      for (const { variable } of taken) expected.set(variable, successes);
      const wrong =
        rows.find((row) => !isFinal(row.phase) || isBehindFault(row)) ??
        (independentRows ? undefined : faultBefore(run.modules[stage]!));
      const name = `${moduleName(module)} of ${run.runId}`;
      if (wrong !== undefined)
        this.#report(
          independentRows ? 'S245' : 'S246',
          `${name} was claimed although ${moduleName(wrong)} is ${wrong.phase}`,
        );
      else if (independentRows && taken.length > 0 && successes === 0)
        this.#report('S245', `${name} was claimed without an artifact of its rows`);
    }
  }

  #ended(stage: ModuleRecord): void {
    const { run, phase } = stage;
    const open = specOf(stage)
      .needs.filter((need) => isSameTable(run.spec, specOf(stage), need))
      .map((need) => run.modules[need]!)
      .find((earlier) => !isFinal(earlier.phase));
    if (open !== undefined)
      this.#report(
        'S248',
        `${moduleName(stage)} of ${run.runId} is ${phase} although ${moduleName(open)} is ${open.phase}`,
      );
  }

  #skipped(item: ModuleRecord): void {
    const { run, template } = item;
    const { independentRows, condition } = specOf(item);
    if (independentRows === undefined || condition !== undefined) return;
    const isStopped = ['skipped', 'cancelled'].includes(run.modules[template]!.phase);
    // A cleanup stage has no independent rows, but its rows are paired all the same.
    const { needs, rows } = specOf(item);
    const own = needs
      .filter((need) => run.spec.modules[need]!.rows?.param === rows?.param)
      .flatMap((need) => ownRows(item, need));
    if (!isStopped && own.every(({ phase }) => phase === 'succeeded'))
      this.#report('S247', `${moduleName(item)} of ${run.runId} was skipped for no row of its own`);
  }
}

/** Whether a module and its dependency are both stages with independent rows of one table. */
export function isSameTable({ modules }: RunSpec, module: ModuleSpec, need: number): boolean {
  const { independentRows, rows } = modules[need]!;
  if (module.independentRows === undefined || module.after?.includes(need)) return false;
  return independentRows !== undefined && rows?.param === module.rows?.param;
}

/** Whether an item has a fault, or was skipped because of one. An `if` may leave out any row. */
function isBehindFault(item: ModuleRecord): boolean {
  const { continueOnError, excusedItems, condition } = specOf(item);
  if (item.phase === 'failed') return !continueOnError && !excusedItems?.includes(item.item);
  if (item.phase !== 'skipped') return item.phase === 'cancelled';
  return condition === undefined && earlierRows(item).some(isBehindFault);
}

/** Returns a fault in an earlier stage. That of a rebuild may have come after `stage` had ended. */
function faultBefore(stage: ModuleRecord): ModuleRecord | undefined {
  const { run } = stage;
  for (const need of specOf(stage).needs) {
    if (!isSameTable(run.spec, specOf(stage), need)) continue;
    const fault =
      producersOf(run, need).find(
        (row) => row.phase === 'failed' && row.generation === 1 && isBehindFault(row),
      ) ?? faultBefore(run.modules[need]!);
    if (fault !== undefined) return fault;
  }
  return undefined;
}

function earlierRows(item: ModuleRecord): ModuleRecord[] {
  return specOf(item)
    .needs.filter((need) => isSameTable(item.run.spec, specOf(item), need))
    .flatMap((need) => ownRows(item, need));
}

/** Returns the items of a stage that have a row in common with `item`. */
function ownRows(item: ModuleRecord, stage: number): ModuleRecord[] {
  const rows = rowsOf(specOf(item), item.item);
  return producersOf(item.run, stage).filter(
    (other) =>
      other.item === -1 || rowsOf(specOf(other), other.item).some((row) => rows.includes(row)),
  );
}

function rowsOf({ groups }: ModuleSpec, item: number): number[] {
  return groups?.ofRows.flatMap((group, row) => (group === item ? row : [])) ?? [item];
}
