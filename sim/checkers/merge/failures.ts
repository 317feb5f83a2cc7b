/**
 * Checks the failures that a merge keeps.
 *
 * @invariant S104 A merge does not fail a run because of modules that one side is still running, or
 *   has completed, with the same inputs, unless an effectful clean-up has started or the failed run
 *   was rerun.
 */
import { cancelledFor, moduleName, specOf } from '../../../src/core/cell/state/accessors.ts';
import { FAILURE } from '../../../src/core/cell/state/conditions.ts';
import { producersOf } from '../../../src/core/cell/state/foreach.ts';
import { countOf, type ModuleRecord, type RunRecord } from '../../../src/core/cell/state/state.ts';
import { ancestorsOf } from '../../../src/core/cell/waits/status.ts';
import type { CellId, Fence } from '../../../src/core/lib/ids.ts';
import type { ExecutionRecord, Ledger } from '../../ledger.ts';
import type { Applied, Checker, Report } from '../checker.ts';
import { continues } from '../observed.ts';
import type { Knowledge } from './knowledge.ts';

/** One side's record of a run in which nothing has failed. */
interface Progress {
  /** The fence of each module that is running or has succeeded, by `workOf`. */
  readonly work: ReadonlyMap<string, Fence>;
  /** The positions of the effectful modules that run after a failure. */
  readonly cleanUps: readonly number[];
}

/** A merged record of a run that has failed modules. */
interface Failure {
  /** The fence of each failed module, by `workOf`. */
  readonly work: ReadonlyMap<string, Fence>;
  /** The positions of the modules that have started. */
  readonly started: ReadonlySet<number>;
}

export class FailureChecker implements Checker {
  readonly #report: Report;
  readonly #knowledge: Knowledge;
  readonly #ledger: Ledger;
  /** For each merge target, the progress of its runs before the current entry. */
  readonly #progress = new Map<CellId, Map<string, Progress | undefined>>();
  /** What the last import made of each run, by target, source and run. */
  readonly #imported = new Map<string, Failure | undefined>();
  /** The request keys of the failed runs that were rerun. */
  readonly #rerun = new Set<string>();

  constructor(report: Report, knowledge: Knowledge, ledger: Ledger) {
    this.#report = report;
    this.#knowledge = knowledge;
    this.#ledger = ledger;
  }

  applied({ node, cell, command, reply, events, first }: Applied): void {
    const state = node.replica?.state;
    if (!first || state === undefined) return;
    for (const { rerunOf } of this.#knowledge.affected) {
      const before = state.runs.get(rerunOf);
      if (before?.phase === 'failed') this.#rerun.add(before.requestKey);
    }
    if (command?.type === 'close' && reply?.type === 'ok')
      for (const run of state.runs.values()) {
        const failure = this.#imported.get(`${command.senior} ${cell} ${this.#idOf(run)}`);
        if (failure !== undefined) this.#compare(run, progressOf(run), failure);
      }
    if (command?.type === 'adopt')
      for (const event of events) {
        const run = event.type === 'runAdopted' ? state.runs.get(event.run) : undefined;
        if (run === undefined) continue;
        const [id, failure] = [this.#idOf(run), failureOf(run)];
        this.#imported.set(`${cell} ${command.cell} ${id}`, failure);
        if (failure !== undefined) this.#compare(run, this.#progress.get(cell)?.get(id), failure);
      }
    // Only a cell that lists another one imports runs, so the others need no tracking.
    if (state.lineage.divergedCells.size === 0) return void this.#progress.delete(cell);
    const known = this.#progress.get(cell);
    if (known === undefined && command?.type !== 'adopt') return;
    const progress = known ?? new Map<string, Progress | undefined>();
    this.#progress.set(cell, progress);
    for (const run of known === undefined ? state.runs.values() : this.#knowledge.affected)
      progress.set(this.#idOf(run), progressOf(run));
  }

  #idOf({ runId }: RunRecord): string {
    return this.#ledger.canonicalId(runId);
  }

  #compare(
    { runId, requestKey }: RunRecord,
    progress: Progress | undefined,
    failure: Failure,
  ): void {
    if (this.#rerun.has(requestKey)) return;
    if (progress === undefined || progress.cleanUps.some((at) => failure.started.has(at))) return;
    const isOverruled = ([work, failed]: readonly [string, Fence]): boolean => {
      const fence = progress.work.get(work);
      if (fence === undefined || fence === failed) return false;
      // A side may still list a claim whose execution has already failed or been killed.
      return this.#ledger.under(runId, fence).some(mayGiveResult);
    };
    if ([...failure.work].every(isOverruled))
      this.#report(
        'S104',
        `a merge failed ${[...failure.work.keys()].join(' and ')} of run ${runId}, which one side was still running or had completed`,
      );
  }
}

/** A command that has succeeded gives no result if its node has no space for the outputs. */
function mayGiveResult({ end, ok, code }: ExecutionRecord): boolean {
  return end === 'running' || (ok && code !== 'NODE_EXHAUSTED');
}

/** Names a module together with the results that it is computed from. */
function workOf(module: ModuleRecord): string {
  const { run, template, generation } = module;
  const inputs = [...ancestorsOf(run.modules[template]!)]
    .flatMap((at) => producersOf(run, at))
    .map(({ phase, outcome, acceptedFence }) => [phase, outcome?.values['sum'] ?? acceptedFence]);
  return `${moduleName(module)} (generation ${generation}, inputs ${JSON.stringify(inputs)})`;
}

function progressOf(run: RunRecord): Progress | undefined {
  if (!continues(run) || run.flow?.ending || countOf(run, 'failed') > 0) return undefined;
  const working = run.modules.filter((module) => {
    const { continueOnError, excusedItems } = specOf(module);
    const mayFail = continueOnError === true || excusedItems?.includes(module.item) === true;
    return !mayFail && (module.phase === 'claimed' || module.phase === 'succeeded');
  });
  return {
    work: new Map(working.map((module) => [workOf(module), fenceOf(module)])),
    cleanUps: run.spec.modules.flatMap(({ effectful, condition, after }, at) =>
      effectful && (((condition?.under ?? 0) & FAILURE) !== 0 || after !== undefined) ? [at] : [],
    ),
  };
}

function failureOf(run: RunRecord): Failure | undefined {
  if (countOf(run, 'failed') === 0 || cancelledFor(run) !== undefined) return undefined;
  // A list that failed because of its items is represented by them.
  const failed = run.modules.filter(
    ({ phase, index }) => phase === 'failed' && !run.expansions.get(index)?.failed,
  );
  const started = run.modules.filter((module) => fenceOf(module) !== 0);
  return {
    work: new Map(failed.map((module) => [workOf(module), fenceOf(module)])),
    started: new Set(started.map(({ template }) => template)),
  };
}

function fenceOf({ phase, fence, acceptedFence }: ModuleRecord): Fence {
  return phase === 'claimed' ? fence : acceptedFence || fence;
}
