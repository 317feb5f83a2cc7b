/**
 * Holds the ready modules whose files have not arrived from the client. Files arrive in the order of
 * the items, so each plan checks only the first waiting item of each list, and its outliers.
 */
import type { CellState, ModuleRecord } from '../cell/state/state.ts';
import { arrivalOf } from '../cell/state/requests/uploads.ts';
import { getOrCreate } from '../lib/collections/get-or-create.ts';
import { Heap } from '../lib/collections/heap.ts';
import type { RunNumber } from '../lib/ids.ts';

export class AwaitedUploads {
  /** The waiting modules, by the record of the module in the spec that they belong to. */
  private readonly waiting = new Map<ModuleRecord, Heap<ModuleRecord>>();
  /** The items that may start before their turn, and those of them that are waiting. */
  private outliers = new WeakSet<ModuleRecord>();
  private readonly waitingOutliers = new Set<ModuleRecord>();

  /** Lets these items of one list start as soon as their own files have arrived. */
  promote(items: readonly ModuleRecord[]): void {
    for (const item of items) this.outliers.add(item);
    const { run, template } = items[0]!;
    this.waiting.get(run.modules[template]!)?.filter((item) => {
      if (this.outliers.has(item)) this.waitingOutliers.add(item);
      return !this.outliers.has(item);
    });
  }

  /** Takes the module if a file that it needs has not arrived, and returns whether it did. */
  holds(state: CellState, module: ModuleRecord): boolean {
    if (arrivalOf(state, module, false) === 'arrived') return false;
    if (this.outliers.has(module)) {
      if (arrivalOf(state, module) === 'arrived') return false;
      this.waitingOutliers.add(module);
      return true;
    }
    getOrCreate(
      this.waiting,
      module.run.modules[module.template]!,
      () => new Heap<ModuleRecord>((a, b) => a.index < b.index),
    ).push(module);
    return true;
  }

  /** Removes and yields the modules whose files have arrived, or that are no longer ready. */
  *release(state: CellState): Generator<ModuleRecord> {
    for (const item of this.waitingOutliers) {
      if (item.phase === 'ready' && arrivalOf(state, item) !== 'arrived') continue;
      this.waitingOutliers.delete(item);
      yield item;
    }
    for (const [template, heap] of this.waiting) {
      for (let top = heap.peek(); top !== undefined; top = heap.peek()) {
        if (top.phase === 'ready' && arrivalOf(state, top, false) !== 'arrived') break;
        yield heap.pop()!;
      }
      if (heap.size === 0) this.waiting.delete(template);
    }
  }

  drop(run: RunNumber): void {
    for (const item of this.waitingOutliers)
      if (item.run.number === run) this.waitingOutliers.delete(item);
    for (const template of this.waiting.keys())
      if (template.run.number === run) this.waiting.delete(template);
  }

  clear(): void {
    this.waiting.clear();
    this.waitingOutliers.clear();
    this.outliers = new WeakSet();
  }
}
