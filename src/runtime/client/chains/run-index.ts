/** Finds the same module or item in the runs of a chain, which may have different pipelines. */
import { entryOf } from '../../../core/cell/rules/reuse/resume.ts';
import type { Json, ModuleSpec, RunSpec } from '../../../core/cell/spec/types.ts';
import { namesIn, shortened } from '../../../core/cell/spec/files/file-names.ts';
import { ITEM_NAME_LENGTH_MAX, LONG_LIST_NAME_LENGTH_MAX } from '../../../core/cell/spec/limits.ts';
import { findRun, specOf } from '../../../core/cell/state/accessors.ts';
import { itemsAhead, producersOf } from '../../../core/cell/state/foreach.ts';
import { itemName } from '../../../core/cell/state/names/item-names.ts';
import { namesOfModule } from '../../../upgrade/state/legacy-names.ts';
import { hasNoteCode } from '../../../core/cell/state/notes/note-codes.ts';
import type { CellState, ModuleRecord, RunRecord } from '../../../core/cell/state/state.ts';
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import { jsonText } from '../../../core/lib/json-text.ts';
import { wholeBytes } from '../../../core/lib/patched-bytes.ts';
import { mapInSlices, type Slice } from '../../../core/lib/slice.ts';
import type { ResumedModule, Resumes } from '../../../records/run.ts';
import { hasDiscardedResult } from './explicit-reruns.ts';

/** Looking up one module or item costs this many `Slice` steps. */
const LOOKUP_STEPS = 5;

/** Matches the names that depend on an item's position, and so may be another item's in another run. */
const POSITIONAL_NAME = /^\[\d+\]$| #\d+$/;

/**
 * What a run has done about a module or an item of another run:
 * - `succeeded`: it has a result for it.
 * - `own`: it has started it, or was going to run it itself.
 * - `unreached`: it was going to reuse the result, but ended first or could not.
 * - `absent`: it is not known to have the module or the item, for example because of `--only`.
 */
export type Status = 'succeeded' | 'own' | 'unreached' | 'absent';

/** The items of one module in one run. */
interface Items {
  /** See `keysOfList`. A computed list of values has keys too, while its values are available. */
  readonly keys: readonly (string | undefined)[];
  /** The keys of a list that was never expanded, if they are all known. */
  readonly listed: ReadonlySet<string | undefined> | undefined;
  /** It is undefined unless the items are values that are all known. */
  readonly byValue: ReadonlyMap<string, ModuleRecord> | undefined;
  readonly byName: ReadonlyMap<string, ModuleRecord>;
  /** The number of successes, by the run that executed them. */
  readonly successes: ReadonlyMap<number, number>;
  readonly hasUnreached: boolean;
}

export class RunIndex {
  readonly #specs = new Map<RunRecord, RunSpec>();
  readonly #positions = new Map<RunRecord, Map<string, number>>();
  readonly #items = new Map<ModuleRecord, Items>();
  readonly #explicit = new Map<RunRecord, boolean>();
  readonly #state: CellState;
  readonly #slice: Slice;

  constructor(state: CellState, slice: Slice) {
    this.#state = state;
    this.#slice = slice;
  }

  /** Returns the whole spec of a run, or its summary if no more is stored. */
  *specOf(run: RunRecord): Generator<undefined, RunSpec> {
    const spec =
      this.#specs.get(run) ??
      (run.source &&
        (yield* this.#state.hooks.decodeSubmit(wholeBytes(run.source), this.#slice))) ??
      run.spec;
    this.#specs.set(run, spec);
    return spec;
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

  /** Whether a resume ended before it had taken over all earlier results of a module. */
  *missedResults(run: RunRecord, module: ModuleSpec): Generator<undefined, boolean> {
    const template = yield* this.moduleIn(run, module);
    const producers = template === undefined ? [] : producersOf(run, template.index);
    if (this.#slice.spent(LOOKUP_STEPS + producers.length)) yield undefined;
    return producers.some((producer) => statusOf(producer) === 'unreached');
  }

  /** @param other The record of `module`, or of one of its items, in another run. */
  *statusIn(run: RunRecord, module: ModuleSpec, other: ModuleRecord): Generator<undefined, Status> {
    if (this.#slice.spent(4 * LOOKUP_STEPS)) yield undefined;
    const template = yield* this.moduleIn(run, module);
    if (template === undefined || specOf(template).condition?.under === 0) return 'absent';
    if (other.item === -1) return statusOf(template);
    if (!run.expansions.has(template.index)) return yield* this.#unexpandedStatus(template, other);
    const here = yield* this.#itemsOf(template);
    const there = yield* this.#itemsOf(other.run.modules[other.template]!);
    if (here.byValue !== undefined && there.byValue !== undefined)
      return statusOf(here.byValue.get(there.keys[other.item]!));
    // Names are shortened in long lists, so they are needed only if some result was not passed on.
    const origin = executedIn(other);
    if (other.phase === 'succeeded' && here.successes.get(origin) === there.successes.get(origin))
      return 'succeeded';
    const name = nameOf(other);
    if (here.byName.has(name) && isIdentifying(name)) return statusOf(here.byName.get(name));
    return here.hasUnreached ? 'unreached' : 'absent';
  }

  /** Whether a record is a whole module, or an item that may have one of these keys. */
  *mayBeAmong(
    record: ModuleRecord,
    keys: ReadonlySet<string> | 'any',
  ): Generator<undefined, boolean> {
    if (record.item === -1 || keys === 'any') return true;
    if (keys.size === 0) return false;
    if (this.#slice.spent(LOOKUP_STEPS)) yield undefined;
    const key = yield* this.#keyOf(record);
    return key === undefined || keys.has(key);
  }

  /** Returns an item's entry in `keysOfList`. */
  *#keyOf({ run, template, item }: ModuleRecord): Generator<undefined, string | undefined> {
    return (yield* this.#itemsOf(run.modules[template]!)).keys[item];
  }

  /** A run that never expanded a list has replaced none of its items, unless it was asked to. */
  *#unexpandedStatus(template: ModuleRecord, other: ModuleRecord): Generator<undefined, Status> {
    const { run, index } = template;
    const { foreach } = (yield* this.specOf(run)).modules[index]!;
    if (foreach === undefined && run.source !== null) return statusOf(template);
    const { listed } = yield* this.#itemsOf(template);
    const key = yield* this.#keyOf(other);
    if (listed !== undefined && key !== undefined && !listed.has(key)) return 'absent';
    if (yield* this.wasNamed(run, specOf(template))) return 'own';
    return awaitedReuse(template) ? 'unreached' : 'absent';
  }

  /** Whether a rerun's records show that it was not made by `--failed`. */
  *isExplicit(run: RunRecord): Generator<undefined, boolean> {
    const before = this.#state.runs.get(run.rerunOf);
    if (before === undefined || run.source === null) return false;
    const isExplicit =
      this.#explicit.get(run) ??
      (yield* hasDiscardedResult(run, before, yield* this.specOf(run), this.#slice));
    this.#explicit.set(run, isExplicit);
    return isExplicit;
  }

  /** Whether a run was submitted with a module in `--rerun`. */
  *wasNamed(run: RunRecord, module: ModuleSpec): Generator<undefined, boolean> {
    const { resumes } = run.spec;
    const template = yield* this.moduleIn(run, module);
    if (template === undefined || resumes === undefined || run.rerunOfId !== '') return false;
    const base = findRun(this.#state, resumes.run);
    return yield* this.isNamed(resumes, template.index, module, entryOf(template), base);
  }

  /**
   * Whether a resume of `base` names a module in `--rerun`. A stored resume may lack `repeated`.
   * It then only leaves out the entry for a module that has succeeded.
   */
  *isNamed(
    { repeated }: Resumes,
    position: number,
    module: ModuleSpec,
    entry: ResumedModule | undefined,
    base: RunRecord | undefined,
  ): Generator<undefined, boolean> {
    if (repeated !== undefined) return repeated.includes(position);
    if (entry !== undefined || base === undefined) return false;
    return (yield* this.successesIn(base, module)).length > 0;
  }

  *#itemsOf(template: ModuleRecord): Generator<undefined, Items> {
    const known = this.#items.get(template);
    if (known !== undefined) return known;
    const module = (yield* this.specOf(template.run)).modules[template.index]!;
    const values = valuesOf(template, module);
    const keys =
      (yield* values ? keysOfValues(values, this.#slice) : keysOfList(module, this.#slice)) ?? [];
    const isListed = keys.length > 0 && !template.run.expansions.has(template.index);
    const items = {
      keys,
      listed: isListed && !keys.includes(undefined) ? new Set(keys) : undefined,
      byValue: values && new Map<string, ModuleRecord>(),
      byName: new Map<string, ModuleRecord>(),
      successes: new Map<number, number>(),
      hasUnreached: false,
    };
    for (const item of producersOf(template.run, template.index)) {
      items.byValue?.set(keys[item.item]!, item);
      items.byName.set(nameOf(item), item);
      const [status, origin] = [statusOf(item), executedIn(item)];
      if (status === 'succeeded')
        items.successes.set(origin, (items.successes.get(origin) ?? 0) + 1);
      if (status === 'unreached') items.hasUnreached = true;
      if (this.#slice.spent(4 * LOOKUP_STEPS)) yield undefined;
    }
    this.#items.set(template, items);
    return items;
  }
}

/**
 * Returns a key for each item, if the list is known at submission. It does not depend on the other
 * items, as display names do. Files with similar names may share a key, and a file without a known name
 * has none.
 */
export function* keysOfList(
  { foreach }: ModuleSpec,
  slice: Slice,
): Generator<undefined, readonly (string | undefined)[] | undefined> {
  const source = foreach?.source;
  if (source?.type === 'param' && source.names !== undefined)
    return yield* mapInSlices(namesIn(source.names), fileKey, 4 * LOOKUP_STEPS, slice);
  return source?.type === 'list' ? yield* keysOfValues(source.values, slice) : undefined;
}

function* keysOfValues(values: readonly Json[], slice: Slice): Generator<undefined, string[]> {
  const counts = new Map<string, number>();
  const keys: string[] = [];
  for (const value of values) {
    const text = jsonText(value);
    const count = (counts.get(text) ?? 0) + 1;
    counts.set(text, count);
    keys.push(`${count} ${text}`);
    if (slice.spent(LOOKUP_STEPS + text.length)) yield undefined;
  }
  return keys;
}

/** Returns the values of a module's items, unless they are files, nodes, or no longer in memory. */
function valuesOf({ run, index }: ModuleRecord, module: ModuleSpec): readonly Json[] | undefined {
  const source = module.foreach?.source;
  if (source?.type === 'list') return source.values;
  if (source?.type !== 'value' || run.expansions.has(source.module)) return undefined;
  const items = itemsAhead(run, module);
  if (items.length !== run.expansions.get(index)?.count) return undefined;
  return items.map((item) => (item.type === 'value' ? item.value : null));
}

/** Whether a name stands for the same item in every run. One that may have been cut does not. */
function isIdentifying(name: string): boolean {
  const mayBeCut = name.length === LONG_LIST_NAME_LENGTH_MAX || name.length >= ITEM_NAME_LENGTH_MAX;
  return !mayBeCut && !POSITIONAL_NAME.test(name);
}

/** Returns the end of a file's name, which is all that a long list keeps. */
function fileKey(name: string): string | undefined {
  const short = shortened(name, LONG_LIST_NAME_LENGTH_MAX).slice(1 - LONG_LIST_NAME_LENGTH_MAX);
  return name === '' ? undefined : `file ${short.slice(short.lastIndexOf('/') + 1)}`;
}

function nameOf(item: ModuleRecord): string {
  return itemName(item) || `[${item.item}]`;
}

function executedIn({ reusedFrom, run }: ModuleRecord): number {
  return reusedFrom || run.number;
}

function statusOf(module: ModuleRecord | undefined): Status {
  if (module === undefined) return 'absent';
  if (module.phase === 'succeeded') return 'succeeded';
  return awaitedReuse(module) ? 'unreached' : 'own';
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
