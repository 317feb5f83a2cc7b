/** A run as the views show it: as it was at one moment, and with its packed values and logs. */
import { moduleName } from '../../../core/cell/state/accessors.ts';
import { producersOf } from '../../../core/cell/state/foreach.ts';
import { filledModule, type LoadedPacks } from '../../../core/cell/state/packs/contents.ts';
import type { ValuesOwner } from '../../../core/cell/state/packs/unavailable.ts';
import { FrozenRun } from '../../../core/cell/state/reading/frozen-run.ts';
import type { ModuleRecord, RunRecord } from '../../../core/cell/state/state.ts';
import type { RunSpec } from '../../../core/cell/spec/types.ts';
import type { Slice } from '../../../core/lib/slice.ts';
import { hasOpaque, type OutputValues } from '../../../core/lib/values/output-values.ts';

/** Copying a module costs this many `Slice` steps. */
const COPY_STEPS = 20;

export class ShownRun extends FrozenRun {
  readonly #packs: LoadedPacks;

  constructor(live: RunRecord, packs: LoadedPacks = new Map()) {
    super(live);
    this.#packs = packs;
  }

  override module(index: number): ModuleRecord {
    if (this.#packs.size === 0) return super.module(index);
    return filledModule(this.run.modules[index]!, this.#packs, this.run);
  }

  /**
   * Fills in the modules that produce `foreach` lists, because items read their names and values
   * through the run.
   */
  *fillLists(spec: RunSpec, slice: Slice): Generator<undefined, void> {
    const { run } = this;
    const positions = new Set<number>();
    for (const template of run.expansions.keys()) {
      const source = spec.modules[template]?.foreach?.source;
      if (source !== undefined && 'module' in source) positions.add(source.module);
    }
    const fill = (index: number): void =>
      this.replace(filledModule(run.modules[index]!, this.#packs, run));
    for (const position of positions) {
      fill(position);
      for (const { index } of producersOf(run, position)) {
        if (run.modules[index]!.outcome?.packedValues !== undefined) fill(index);
        if (slice.spent(COPY_STEPS)) yield undefined;
      }
    }
  }

  /** Returns a module's values if any of them is large. */
  largeValues(index: number): OutputValues | undefined {
    const { outcome } = this.run.modules[index]!;
    const ref = outcome?.packedValues;
    const values = ref === undefined ? outcome?.values : this.#packs.get(ref.cid)?.get(ref.key);
    return values !== undefined && hasOpaque(values) ? values : undefined;
  }

  /** Returns the module as one whose values cannot be read, or undefined if they can. */
  lackingValues(index: number): ValuesOwner | undefined {
    const module = this.run.modules[index]!;
    const ref = module.outcome?.packedValues;
    if (ref === undefined || this.#packs.get(ref.cid)?.has(ref.key) === true) return undefined;
    return { name: moduleName(module), valuesUnavailable: true };
  }
}
