/**
 * Prepares newly submitted runs for planning: estimates module durations, ranks the modules and
 * fills the queues. The work is done in short slices so that a large graph does not block the
 * leader. Small runs are prepared before large ones.
 */
import { isFinal, isRunFinal, type CellState, type RunRecord } from '../cell/state/state.ts';
import type { RunNumber } from '../lib/ids.ts';
import { Slice } from '../lib/slice.ts';
import { expectedDurationsOf, remainingInSlices } from './durations.ts';
import { bestRanks } from './order-search.ts';
import type { Placer } from './placer.ts';
import type { ReadyModules } from './ready.ts';

/**
 * Work is counted against a `Slice` budget: enqueuing a module costs 10 steps, and each run costs
 * another 50.
 */
const QUEUE_STEPS = 10;
const RUN_STEPS = 50;

export class Arrivals {
  /** The remaining preparation work of each run, oldest first. */
  private readonly small = new Map<RunNumber, Generator<undefined, void>>();
  private readonly large = new Map<RunNumber, Generator<undefined, void>>();
  /**
   * The remaining work of enqueuing `foreach` items for runs that are already prepared. The keys
   * are objects so that one run can have several entries, one per `foreach`.
   */
  private readonly items = new Map<{ readonly run: RunNumber }, Generator<undefined, void>>();
  /**
   * Number of runs added so far. A long search for the best module order compares this counter to
   * detect a run that arrived and finished while the search was paused.
   */
  private added = 0;
  private readonly slice = new Slice(0);
  private readonly stepsPerSlice: number;
  private readonly ready: ReadyModules;
  private readonly placer: Pick<Placer, 'executes' | 'batches'>;

  constructor(
    ready: ReadyModules,
    placer: Pick<Placer, 'executes' | 'batches'>,
    stepsPerSlice: number,
  ) {
    this.ready = ready;
    this.placer = placer;
    this.stepsPerSlice = stepsPerSlice;
  }

  get busy(): boolean {
    return this.small.size > 0 || this.items.size > 0 || this.large.size > 0;
  }

  clear(): void {
    this.small.clear();
    this.items.clear();
    this.large.clear();
  }

  add(state: CellState, run: RunRecord): void {
    if (isRunFinal(run.phase)) return;
    this.added++;
    const isLarge = run.modules.length + run.childList.length > this.stepsPerSlice / QUEUE_STEPS;
    (isLarge ? this.large : this.small).set(run.number, this.arrive(state, run));
  }

  /**
   * Enqueues the items of a `foreach`, which all become ready together. Does nothing if the run is
   * still being prepared, because `arrive` will enqueue the items.
   */
  addItems(state: CellState, run: RunRecord, first: number, count: number): void {
    if (isRunFinal(run.phase) || this.small.has(run.number) || this.large.has(run.number)) return;
    this.items.set({ run: run.number }, this.enqueueItems(state, run, first, count));
  }

  drop(run: RunNumber): void {
    this.small.delete(run);
    this.large.delete(run);
    for (const key of this.items.keys()) if (key.run === run) this.items.delete(key);
  }

  /** Performs one slice of the pending work. */
  advance(): void {
    for (const arrivals of [this.small, this.items, this.large]) {
      this.slice.refill(this.stepsPerSlice);
      for (const [key, work] of arrivals as Map<unknown, Generator<undefined, void>>) {
        if (work.next().done === true) arrivals.delete(key as never);
        if (this.slice.over) break;
      }
    }
  }

  private *enqueueItems(
    state: CellState,
    { modules }: RunRecord,
    first: number,
    count: number,
  ): Generator<undefined, void> {
    if (count > 0) this.placer.batches.open(modules[first]!, state.now);
    for (let at = first; at < first + count; at++) {
      this.ready.enqueue(state, modules[at]!);
      if (this.slice.spent(QUEUE_STEPS)) yield undefined;
    }
  }

  /**
   * Prepares one run, yielding between slices. Module states may change while it is paused. Events
   * that occur before `ready.add` can be ignored, because every module is scanned afterwards. From
   * then on, a ready module is enqueued exactly once, either by its event or by the scan.
   */
  private *arrive(state: CellState, run: RunRecord): Generator<undefined, void> {
    const { number, spec, modules, childStart } = run;
    const { added } = this;
    const wasAlone = this.small.size + this.large.size === 1;
    const { eachMs, averageMs } = yield* expectedDurationsOf(state, spec, this.slice);
    const pathsMs = yield* remainingInSlices(spec.modules, eachMs, childStart, this.slice);
    const remainingMs = yield* bestRanks({
      state,
      run,
      durationsMs: eachMs,
      pathsMs,
      slice: this.slice,
      isAlone: () => wasAlone && this.added === added,
    });
    this.ready.add(state, run, remainingMs, averageMs);
    let since = run.submittedAt;
    for (const module of modules) {
      if (module.item !== -1 && !isFinal(module.phase)) this.placer.batches.open(module, state.now);
      if (module.startedAt > since) since = module.startedAt;
      if (module.phase === 'ready') this.ready.enqueue(state, module);
      else if (module.nodeId !== '') this.placer.executes(module, module.nodeId);
      if (this.slice.spent(module.phase === 'ready' ? QUEUE_STEPS : 1)) yield undefined;
    }
    this.ready.complete(state, number, since);
    this.slice.spent(RUN_STEPS);
  }
}
