/**
 * Finds the modules that a rerun or a resume must not repeat unasked, and what a run has done about
 * them. These *effects* are the effectful modules and the modules behind an approval.
 */
import { entryOf } from '../../../core/cell/rules/resume.ts';
import { orderInSlices } from '../../../core/cell/spec/needs.ts';
import type { ModuleSpec, RunSpec } from '../../../core/cell/spec/types.ts';
import { specOf } from '../../../core/cell/state/accessors.ts';
import { CANCELLED, FAILURE, SUCCESS } from '../../../core/cell/state/conditions.ts';
import { producersOf } from '../../../core/cell/state/foreach.ts';
import { itemName } from '../../../core/cell/state/item-names.ts';
import { namesOfModule } from '../../../core/cell/state/names/legacy-names.ts';
import { hasNoteCode } from '../../../core/cell/state/note-codes.ts';
import type { ModuleRecord, RunRecord } from '../../../core/cell/state/state.ts';
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import type { Slice } from '../../../core/lib/slice.ts';

/** Looking up one module or item by its name costs this many `Slice` steps. */
export const LOOKUP_STEPS = 5;

/**
 * Returns the positions of the effects in a spec, except for those that never run, and those that
 * run only after a failure or a cancel, which are part of each attempt.
 * @param wasEffectful The names of the modules that were effectful in other runs of the chain.
 */
export function* effectsOf(
  { modules }: RunSpec,
  wasEffectful: ReadonlySet<string>,
  slice: Slice,
): Generator<undefined, number[]> {
  const approved = new Set<number>();
  const effects: number[] = [];
  for (const position of yield* orderInSlices(modules, slice)) {
    const { name, needs, effectful, wait, condition, publishes } = modules[position]!;
    if (needs.some((need) => approved.has(need) || modules[need]!.wait?.kind === 'approval'))
      approved.add(position);
    const under = condition?.under ?? SUCCESS;
    const isWork = wait === undefined && publishes === undefined;
    const isOrdinary = (under & ~(FAILURE | CANCELLED)) !== 0;
    if (isWork && isOrdinary && (effectful || approved.has(position) || wasEffectful.has(name)))
      effects.push(position);
    if (slice.spent(1 + needs.length)) yield undefined;
  }
  return effects;
}

/** The modules of a finished run that `--failed` does not simply take over, by position. */
export interface Unsettled {
  /** The modules that did not succeed, or have an item that did not. */
  readonly unfinished: ReadonlySet<number>;
  /** Everything downstream of those. */
  readonly downstream: ReadonlySet<number>;
}

export function* unsettledOf(run: RunRecord, slice: Slice): Generator<undefined, Unsettled> {
  const unfinished = new Set<number>();
  const downstream = new Set<number>();
  for (const { template, phase } of run.modules) {
    if (phase !== 'succeeded') unfinished.add(template);
    if (slice.spent(1)) yield undefined;
  }
  for (const position of yield* orderInSlices(run.spec.modules, slice, run)) {
    const { needs } = run.spec.modules[position]!;
    if (needs.some((need) => unfinished.has(need) || downstream.has(need)))
      downstream.add(position);
    if (slice.spent(1 + needs.length)) yield undefined;
  }
  return { unfinished, downstream };
}

/**
 * What a run has done about a module or an item that succeeded in another run:
 * - `succeeded`: it has a result for it.
 * - `own`: it has started it, or was going to run it itself.
 * - `unreached`: it was going to reuse the result, but ended first or could not.
 * - `absent`: it does not have the module or the item, for example because of `--only`.
 */
export type Status = 'succeeded' | 'own' | 'unreached' | 'absent';

/** Looks up modules and items by name, because the runs of a chain may have different pipelines. */
export class RunIndex {
  readonly #positions = new Map<RunRecord, Map<string, number>>();
  readonly #items = new Map<ModuleRecord, Map<string, ModuleRecord>>();
  readonly #slice: Slice;

  constructor(slice: Slice) {
    this.#slice = slice;
  }

  /** Returns the record of a module in a run. For a `foreach` module, that is its template. */
  *moduleIn(run: RunRecord, module: ModuleSpec): Generator<undefined, ModuleRecord | undefined> {
    const positions = getOrCreate(this.#positions, run, () => new Map<string, number>());
    if (positions.size === 0)
      for (const [position, { name }] of run.spec.modules.entries()) {
        positions.set(name, position);
        if (this.#slice.spent(LOOKUP_STEPS)) yield undefined;
      }
    const [position] = namesOfModule(module).flatMap((name) => positions.get(name) ?? []);
    return position === undefined ? undefined : run.modules[position];
  }

  /** Returns the modules or items that have succeeded for a module in a run. */
  *successesIn(run: RunRecord, module: ModuleSpec): Generator<undefined, ModuleRecord[]> {
    const template = yield* this.moduleIn(run, module);
    const producers = template === undefined ? [] : producersOf(run, template.index);
    if (this.#slice.spent(LOOKUP_STEPS + producers.length)) yield undefined;
    return producers.filter(({ phase }) => phase === 'succeeded');
  }

  /** @param success The success of `module`, or of one of its items, in another run. */
  *statusIn(
    run: RunRecord,
    module: ModuleSpec,
    success: ModuleRecord,
  ): Generator<undefined, Status> {
    if (this.#slice.spent(4 * LOOKUP_STEPS)) yield undefined;
    const template = yield* this.moduleIn(run, module);
    if (template === undefined || specOf(template).condition?.under === 0) return 'absent';
    const hasItems = success.item !== -1 && run.expansions.has(template.index);
    const record = hasItems ? (yield* this.#itemsOf(template)).get(itemId(success)) : template;
    if (record === undefined) return 'absent';
    if (record.phase === 'succeeded') return 'succeeded';
    return awaitedReuse(record) ? 'unreached' : 'own';
  }

  *#itemsOf(template: ModuleRecord): Generator<undefined, Map<string, ModuleRecord>> {
    const items = getOrCreate(this.#items, template, () => new Map<string, ModuleRecord>());
    if (items.size === 0)
      for (const item of producersOf(template.run, template.index)) {
        items.set(itemId(item), item);
        if (this.#slice.spent(LOOKUP_STEPS)) yield undefined;
      }
    return items;
  }
}

/** Identifies an item within its list by its name, which follows from its value, file or node. */
export function itemId(item: ModuleRecord): string {
  return itemName(item) || `[${item.item}]`;
}

/** Whether a module was to reuse an earlier result, and ended without either reusing or replacing it. */
function awaitedReuse(module: ModuleRecord): boolean {
  const { phase, item, fence, acceptedFence, past } = module;
  const entry = entryOf(module);
  if (entry === undefined || entry.items?.[item] === 0) return false;
  if (phase === 'skipped') return !hasNoteCode(module, 'conditionFalse');
  if (phase === 'failed') return hasNoteCode(module, 'effectNotRepeated');
  return fence + acceptedFence + past.length === 0;
}
