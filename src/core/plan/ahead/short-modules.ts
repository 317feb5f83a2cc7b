/** Decides from measured durations which modules are short enough to be claimed ahead. */
import { LEARNED_WEIGHT } from '../../cell/spec/limits.ts';
import { specOf } from '../../cell/state/accessors.ts';
import { listedFile } from '../../cell/state/foreach.ts';
import { mayQueue } from '../../cell/state/scheduling/queued-ahead.ts';
import type { CellState, ModuleRecord } from '../../cell/state/state.ts';
import { trimOldest } from '../../lib/collections/trim-oldest.ts';
import { mutant } from '../../lib/mutants.ts';
import {
  LARGE_ITEM_BYTES_MIN,
  LARGE_ITEM_MS_MAX,
  MEASURED_KINDS_MAX,
  MEASUREMENT_VALID_MS,
  SHORT_MODULE_MS_MAX,
} from '../limits.ts';
import { kindOfModule } from '../module-kinds.ts';
import type { ModuleSpec } from '../../cell/spec/types.ts';

/** The average time for which modules of one kind have held their slots, as of the time `at`. */
interface Measurement {
  readonly ms: number;
  readonly at: number;
}

/** The durations in the state would not do: they go by the module's name, and can be weeks old. */
export class ShortModules {
  private readonly measurements = new Map<string, Measurement>();
  /** A run that ends with a module's result has dropped its actions by the time of the event. */
  private readonly claimedKinds = new WeakMap<ModuleRecord, string>();

  clear(): void {
    this.measurements.clear();
  }

  claimed(module: ModuleRecord): void {
    const { item, run } = module;
    if (item === -1 && !run.summary) this.claimedKinds.set(module, kindOfModule(module));
  }

  succeeded(state: CellState, module: ModuleRecord): void {
    const { outcome, reusedFrom, run } = module;
    if (outcome === null || reusedFrom !== 0) return;
    const kind = run.summary ? this.claimedKinds.get(module) : kindOfModule(module);
    if (kind === undefined) return;
    const ms = outcome.durationMs + (outcome.beginning?.beganMs ?? 0);
    const before = this.measured(state, module, kind) ?? ms;
    this.measurements.set(kind, { ms: before + (ms - before) * LEARNED_WEIGHT, at: state.now });
    trimOldest(this.measurements, MEASURED_KINDS_MAX);
  }

  /** Returns a module's measured duration, or undefined if it is long or was not measured lately. */
  durationMs(state: CellState, module: ModuleRecord): number | undefined {
    const ms = this.measured(state, module);
    if (ms === undefined || mutant(state.hooks, 'long-module-queued')) return ms;
    return Math.max(ms, specOf(module).durationMs) <= shortMsMax(module) ? ms : undefined;
  }

  /** Whether the planner may claim this module ahead. */
  isQueueable(state: CellState, module: ModuleRecord): boolean {
    return (
      module.phase === 'ready' &&
      !hasDependents(module) &&
      specOf(module).affinity === undefined &&
      mayQueue(module) &&
      !isFailFastEffect(specOf(module)) &&
      this.durationMs(state, module) !== undefined
    );
  }

  /** Whether a module is short, and has run before. It cannot be claimed ahead again. */
  isShortRetry(state: CellState, module: ModuleRecord): boolean {
    return module.past.length > 0 && this.durationMs(state, module) !== undefined;
  }

  private measured(
    { now }: CellState,
    module: ModuleRecord,
    kind = kindOfModule(module),
  ): number | undefined {
    const known = this.measurements.get(kind);
    const validMs = MEASUREMENT_VALID_MS * (shortMsMax(module) / SHORT_MODULE_MS_MAX);
    return known !== undefined && now - known.at <= validMs ? known.ms : undefined;
  }
}

/** Whether a module is an item of a list of large files that were submitted with its run. */
export function isLargeItem(module: ModuleRecord): boolean {
  if (module.item === -1 || specOf(module).foreach?.source.type !== 'param') return false;
  const files = listedFile(module)?.files;
  if (files === undefined || files.share !== undefined) return false;
  return files.size >= files.count * LARGE_ITEM_BYTES_MIN;
}

/** Returns the longest duration with which a module counts as short. */
export function shortMsMax(module: ModuleRecord): number {
  return isLargeItem(module) ? LARGE_ITEM_MS_MAX : SHORT_MODULE_MS_MAX;
}

/**
 * Whether another module can become ready as soon as this one ends. A queue on its node would take
 * the slot first, and delay each step of a chain.
 */
export function hasDependents({ run, index, item }: ModuleRecord): boolean {
  return item === -1 && run.childStart[index + 1]! > run.childStart[index]!;
}

/** `fail-fast` must know whether an effect has started, and the log learns that late of a queued claim. */
function isFailFastEffect({ effectful, foreach, together }: ModuleSpec): boolean {
  return effectful && (foreach?.failFast === true || together !== undefined);
}
