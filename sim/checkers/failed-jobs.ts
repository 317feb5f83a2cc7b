/**
 * Checks the retention of failed jobs.
 *
 * @invariant S280 A failed job of a deployed task stays until a rerun has repaired it, a user
 *   deletes it or an explicit retention ends. A merge does not pass on the expiry of its copy.
 */
import { TASK_EXPORT } from '../../src/core/cell/spec/task-modules.ts';
import type { CellState, RunRecord } from '../../src/core/cell/state/state.ts';
import { decodeValue } from '../../src/core/cell/tables/values.ts';
import type { RunId } from '../../src/core/lib/ids.ts';
import type { Applied, Checker, Report } from './checker.ts';

/** A cell below this level removes failed jobs like other runs. */
const RETAINING_LEVEL = 11;

export class FailedJobChecker implements Checker {
  readonly #report: Report;
  readonly #isForced: (runId: RunId) => boolean;
  /** The jobs without a retention of their own that have not succeeded or been cancelled anywhere. */
  readonly #jobs = new Set<RunId>();
  readonly #failed = new Set<RunId>();
  /** The run that each rerun repeats. */
  readonly #repeated = new Map<RunId, RunId>();
  /** The runs that the simulator has aged, but whose removal the product has chosen. */
  readonly unforced = new Set<RunId>();

  /** @param isForced Whether the simulator has ended the retention of a run early. */
  constructor(report: Report, isForced: (runId: RunId) => boolean) {
    this.#report = report;
    this.#isForced = isForced;
  }

  applied({ node, command, events, first }: Applied): void {
    const state = node.replica?.state;
    if (!first || state === undefined) return;
    for (const event of events) {
      if (event.type === 'runSubmitted') this.#submitted(state, state.runs.get(event.run));
      else if (event.type === 'runFinal') this.#ended(state, event.runId, event.phase);
      else if (event.type === 'runRetired' && !event.asked)
        this.#expired(state, event.runId, command?.type === 'adopt');
    }
  }

  #submitted(state: CellState, run: RunRecord | undefined): void {
    if (run === undefined) return;
    const { runId, spec, rerunOf } = run;
    const before = state.runs.get(rerunOf);
    if (before !== undefined) return void this.#repeated.set(runId, before.runId);
    const isTask = spec.modules.some(
      ({ action }) => action.type === 'bundle' && action.export === TASK_EXPORT,
    );
    if (isTask && spec.trigger !== undefined && spec.retention === undefined) this.#jobs.add(runId);
  }

  #ended({ level }: CellState, runId: RunId, phase: string): void {
    if (phase === 'failed' && level >= RETAINING_LEVEL) this.#failed.add(runId);
    else this.#jobs.delete(runId);
    if (phase !== 'succeeded') return;
    for (let id = this.#repeated.get(runId); id !== undefined; id = this.#repeated.get(id))
      this.#jobs.delete(id);
  }

  #expired(state: CellState, runId: RunId, isMerge: boolean): void {
    if (!this.#jobs.has(runId) || !this.#failed.has(runId) || hasExplicitRetention(state)) return;
    const forced = !isMerge && this.#isForced(runId) && !this.unforced.has(runId);
    const message = `the failed job ${runId} was removed, although it was not repaired or deleted`;
    this.#report('S280', message, forced ? 'forced' : undefined);
  }
}

function hasExplicitRetention({ tables }: CellState): boolean {
  return [...tables.retention.rows.values()].flat().some(({ versions }) => {
    const { ageMs, maxRuns } = decodeValue('retention', versions[0].value)!;
    return (ageMs ?? maxRuns) !== undefined;
  });
}
