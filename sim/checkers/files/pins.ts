/**
 * Checks the images that runs pin. An environment of packages counts as an image.
 *
 * @invariant S85 The results of a succeeded run were made with one image for each name.
 * @invariant S86 A cached result is reused only if it was made with the images that the run has
 *   pinned.
 * @invariant S87 A run lists every image with which one of its results was made.
 */
import { beginsAs } from '../../../src/core/cell/spec/sentences.ts';
import { moduleName } from '../../../src/core/cell/state/accessors.ts';
import type { CellState, ModuleRecord, RunRecord } from '../../../src/core/cell/state/state.ts';
import type { RunId } from '../../../src/core/lib/ids.ts';
import type { Ledger } from '../../ledger.ts';
import type { Applied, Checker, Report } from '../checker.ts';

/** The local reference of each image by name. A simulated reference contains the image's ID. */
type Images = Readonly<Record<string, string>>;

export class PinChecker implements Checker {
  readonly #report: Report;
  readonly #ledger: Ledger;
  /** The images that executions got, by `#executionName`. */
  readonly #given = new Map<string, Images>();
  /** The images with which each cached result was made, by cache key. */
  readonly #madeWith = new Map<string, Images>();

  constructor(report: Report, ledger: Ledger) {
    this.#report = report;
    this.#ledger = ledger;
    const others = ledger.onExecution;
    ledger.onExecution = (execution, node) => {
      others?.(execution, node);
      const { runId, spec, fence, environment } = execution;
      const images =
        spec.packages && environment
          ? { ...execution.images, [spec.packages.specs.join()]: environment.prefix }
          : execution.images;
      if (images !== undefined)
        this.#given.set(this.#executionName(runId, spec.name, node, fence), images);
      if ((spec.container && !execution.images) || (spec.packages && !environment))
        report('S85', `${spec.name} started without a pin`);
    };
  }

  applied({ node, events, first, inherited }: Applied): void {
    const state = node.replica?.state;
    if (!first || state === undefined || this.#given.size === 0) return;
    for (const run of inherited ?? []) this.#checkRun(state, run);
    for (const event of inherited === undefined ? events : []) {
      const run = 'run' in event ? state.runs.get(event.run) : undefined;
      if (run !== undefined && event.type === 'runFinal') this.#checkRun(state, run);
      if (run !== undefined && event.type === 'module' && event.phase === 'succeeded')
        this.#checkCached(run.modules[event.module]!);
    }
  }

  #checkCached(module: ModuleRecord): void {
    const { cacheKey, run } = module;
    if (cacheKey === '') return;
    const own = this.#executedWith(module);
    if (own !== undefined) return void this.#madeWith.set(cacheKey, own);
    const stale = unlisted(run, this.#madeWith.get(cacheKey) ?? {});
    if (stale !== undefined)
      this.#report('S86', `${moduleName(module)} of ${run.runId} reused a result from ${stale}`);
  }

  #checkRun(state: CellState, run: RunRecord): void {
    const used = new Map<string, string>();
    const results = run.modules.filter(({ phase }) => phase === 'succeeded');
    // Unused results come last, so that they are compared with all the others.
    results.sort((a, b) => Number(isOnlyRecorded(a)) - Number(isOnlyRecorded(b)));
    for (const module of results) {
      const own = this.#executedWith(module);
      const missing = unlisted(run, own ?? {});
      if (missing !== undefined) this.#report('S87', `${run.runId} does not list ${missing}`);
      if (run.phase !== 'succeeded') continue;
      const isUnused = isOnlyRecorded(module);
      for (const [name, image] of Object.entries(own ?? this.#rerunWith(state, module))) {
        const other = used.get(name) ?? image;
        if (!isUnused) used.set(name, image);
        if (other !== image)
          this.#report(
            'S85',
            `${run.runId} succeeded with both ${other} and ${image} as ${name}`,
            isUnused ? 'unused-result' : undefined,
          );
      }
    }
  }

  /** Identifies an execution. The run is needed because unrelated cells use the same fences. */
  #executionName(runId: RunId, module: string, node: string, fence: number): string {
    return `${this.#ledger.canonicalId(runId)} ${module} ${node} ${fence}`;
  }

  #executedWith(module: ModuleRecord): Images | undefined {
    const { run, nodeId, acceptedFence } = module;
    return this.#given.get(
      this.#executionName(run.runId, moduleName(module), nodeId, acceptedFence),
    );
  }

  /** Returns the images of a result that a rerun took from the run that it repeats. */
  #rerunWith(state: CellState, module: ModuleRecord): Images {
    const { run, reusedFrom, finishedAt } = module;
    if (reusedFrom !== run.rerunOf || finishedAt !== run.submittedAt) return {};
    const name = moduleName(module);
    const source = state.runs.get(reusedFrom)?.modules.find((one) => moduleName(one) === name);
    return (source && this.#executedWith(source)) ?? {};
  }
}

function unlisted(run: RunRecord, images: Images): string | undefined {
  return Object.values(images).find((reference) =>
    run.images.every(({ id }) => !reference.includes(id.slice('sha256:'.length))),
  );
}

/** Whether a result came from another cell after the module had ended, so that nothing used it. */
function isOnlyRecorded({ note }: ModuleRecord): boolean {
  return beginsAs(note, 'succeededElsewhere') || beginsAs(note, 'succeededElsewhereOn');
}
