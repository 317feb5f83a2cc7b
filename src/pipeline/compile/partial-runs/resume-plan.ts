/** Decides which successes of an earlier run `skein run --resume` may reuse. */
import { cacheScope, hashedConversions, mayUseIndex } from '../../../core/cell/cache/scope.ts';
import { filesOf, filesOfParam } from '../../../core/cell/spec/files/files.ts';
import { declaredParams } from '../../../core/cell/spec/files/source.ts';
import type { ModuleSpec, RunSpec } from '../../../core/cell/spec/types.ts';
import { jsonText } from '../../../core/lib/json-text.ts';
import type { ResumedModule, Resumes } from '../../../records/run.ts';
import {
  compareModules,
  type ChangedParams,
  type IgnoredPart,
  type ModuleChanges,
} from './resume-changes.ts';
import { hasApproval } from './old-approvals.ts';
import { indexesOfItems, indexOfItem } from '../../../core/cell/spec/lists/foreach-spec.ts';
import { pinnedKinds } from '../../../core/cell/images/pins.ts';
import { typeOfParam } from '../../../core/cell/spec/python-number-types.ts';
import { typedNumbersText } from '../../../core/lib/value-types.ts';
import { submittedRows } from '../../../core/cell/spec/lists/rows.ts';
import { appliedConversions } from '../../../core/cell/spec/lists/cell-conversions.ts';
import { paramDigest } from '../../../core/cell/cache/part-texts.ts';

/** One of the two runs that are compared. */
export interface ComparedRun {
  readonly spec: RunSpec;
  /** For each parameter that a `foreach` iterates over, the digest of each file. */
  readonly files: ReadonlyMap<string, readonly string[]>;
}

export interface EarlierRun extends ComparedRun {
  /** See `ChangedParams.edited`. */
  readonly edited?: ReadonlySet<string>;
  /** The indexes of the succeeded items of each module. A module without items has the index 0. */
  readonly successes: ReadonlyMap<string, ReadonlySet<number>>;
  /** The indexes of each module's items whose function did not read its position. */
  readonly movable?: ReadonlyMap<string, ReadonlySet<number>>;
  /** The modules that have nothing left to do. */
  readonly finished: ReadonlySet<string>;
  /** The results that the run itself took over although they were out of date. */
  readonly stale?: StaleResults;
}

/** The modules whose results were made with other source files or parameters than their run's. */
export interface StaleResults {
  readonly oldSource: ReadonlySet<string>;
  /** What else has changed since the results of some modules were made. */
  readonly ignored: readonly {
    readonly part: IgnoredPart;
    readonly modules: ReadonlySet<string>;
  }[];
}

/**
 * Returns the stale results of a resumed run, or of a rerun of one.
 * @param reused The modules that the run did not execute, wholly or in part.
 */
export function staleResults(
  { resumes, modules }: RunSpec,
  reused: ReadonlySet<string>,
): StaleResults {
  const named = (positions: readonly number[] = []): ReadonlySet<string> =>
    new Set(positions.flatMap((at) => modules[at]?.name ?? []).filter((name) => reused.has(name)));
  const stale = resumes?.stale;
  const params = (stale?.params ?? []).map(
    (name) => ({ kind: 'parameter', name, modules: stale!.oldParams }) as const,
  );
  const ignored = [...params, ...(stale?.ignored ?? [])]
    .map(({ modules: positions, ...part }) => ({ part, modules: named(positions) }))
    .filter((each) => each.modules.size > 0);
  return { oldSource: named(stale?.oldSource), ignored };
}

/**
 * Returns which of the results that a new run reuses were made with something else than their cache
 * key would say, or undefined if none was. No cached result may build on those.
 */
export function staleRecord(verdicts: readonly Verdict[]): Resumes['stale'] {
  const kept = verdicts.filter(isKept);
  const oldSource = kept.flatMap(({ hasNewSource, entry }) => (hasNewSource ? entry!.module : []));
  const byPart = Map.groupBy(
    kept.flatMap((verdict) => verdict.ignored.map((part) => ({ part, at: verdict.entry!.module }))),
    ({ part }) => `${part.kind} ${part.name}`,
  );
  const ignored = Array.from(byPart.values(), (group) => ({
    ...group[0]!.part,
    modules: [...new Set(group.map(({ at }) => at))],
  }));
  if (oldSource.length + ignored.length === 0) return undefined;
  return { oldSource, oldParams: [], params: [], ...(ignored.length > 0 && { ignored }) };
}

function valueParams({ params }: RunSpec): string[] {
  return Object.keys(declaredParams(params)).filter(
    (name) => filesOfParam(params, name) === undefined,
  );
}

/** Whether any result of the module may be reused. */
export function isKept({ entry, items }: Verdict): boolean {
  return entry !== undefined && items?.reused !== 0;
}

export interface Overrides {
  /** The modules that run again although they succeeded. */
  readonly rerun: ReadonlySet<string>;
  /** The modules whose successes are reused although something has changed. */
  readonly reuse: ReadonlySet<string>;
  /** The approvals that are needed again, each with a module that repeats behind it. */
  readonly renewed?: ReadonlyMap<string, string>;
}

/** What happens to a module that succeeded, wholly or in part, in the earlier run. */
export interface Verdict extends ModuleChanges {
  readonly name: string;
  readonly isEffectful: boolean;
  /** Whether the successes in the earlier run are those of `foreach` items. */
  readonly hadItems: boolean;
  /** Why the module runs again, or '' if it does not. */
  readonly change: string;
  /** Set unless the module runs again. */
  readonly entry?: ResumedModule;
  /** The number of items to reuse, and the number of items if it is known. */
  readonly items?: { readonly reused: number; readonly total?: number };
  /** A dependency that may run again, so that the reuse depends on its outputs. */
  readonly dependsOn?: string;
  /** Whether some items run again only because they may read their position, which has changed. */
  readonly hasMovedItems: boolean;
  /** Whether none of the items that succeeded is in the module's list any more. */
  readonly hasOnlyNewItems: boolean;
  /** See `ModuleChanges.ignored`. It includes what earlier resumes ignored. */
  readonly ignored: readonly IgnoredPart[];
}

export function planResume(now: ComparedRun, then: EarlierRun, overrides: Overrides): Verdict[] {
  const positions = new Map(then.spec.modules.map(({ name }, position) => [name, position]));
  const changes = changesOf(now.spec, then);
  const verdicts = new Map<string, Verdict>();
  const mayBeApproved = hasApproval(now.spec);
  for (const [position, module] of now.spec.modules.entries()) {
    const { name } = module;
    const earlier = positions.get(name);
    const successes = then.successes.get(name);
    if (earlier === undefined || successes === undefined) continue;
    // A publisher always runs, because its files may have been deleted.
    if (module.publishes !== undefined) continue;
    const old = then.spec.modules[earlier]!;
    const forced =
      module.wait === undefined && overrides.reuse.has(name) && shapeOf(module) === shapeOf(old);
    const equal = matchItems(itemKeys(now, module), itemKeys(then, old), successes);
    const reinterpreted = forced ? new Set<number>() : reinterpretedRows(module, old, equal);
    const matched = equal?.map((item, at) => (reinterpreted.has(at) ? 0 : item));
    // An item that can read its index may do other work at another index.
    const keepsPlace = (item: number): boolean =>
      !forced && mayUseIndex(now.spec, position, then.movable?.get(name)?.has(item) === true);
    const hasMoved = (from: number, to: number): boolean =>
      indexOfItem(old, from) !== indexOfItem(module, to) ||
      (from !== to && cacheScope(now.spec, position).namesModule);
    const items = matched?.map((item, at) =>
      keepsPlace(item - 1) && hasMoved(item - 1, at) ? 0 : item,
    );
    const isEffectful = module.effectful || old.effectful;
    const compared = compareModules(now.spec, position, then.spec, earlier, changes);
    const hasMovedItems = items?.some((item, at) => item !== matched![at]) === true;
    let change = forced ? '' : compared.change;
    if (change === '' && isEffectful && hasMovedItems) change = 'its items have other indexes';
    // The cluster would take these rows for new ones, and repeat them without asking.
    if (change === '' && (isEffectful || mayBeApproved) && reinterpreted.size > 0)
      change = 'it now tests TRUE or FALSE in its table differently';
    const repeating = overrides.renewed?.get(name);
    if (repeating !== undefined) change = `${repeating} needs a new approval to run again`;
    if (overrides.rerun.has(name)) change = 'it is named in --rerun';
    const hasNewSource = then.stale?.oldSource.has(name) === true || compared.hasNewSource;
    const inherited = then.stale?.ignored.filter(({ modules }) => modules.has(name)) ?? [];
    const verdict = {
      name,
      isEffectful,
      hadItems: old.foreach !== undefined,
      change,
      isIndirect: compared.isIndirect && change === compared.change,
      hasNewSource,
      hasMovedItems,
      hasOnlyNewItems: equal?.every((item) => item === 0) === true,
      ignored: [...compared.ignored, ...inherited.map(({ part }) => part)],
      unchecked: compared.unchecked,
    };
    if (change !== '') {
      verdicts.set(name, verdict);
      continue;
    }
    const counts =
      items === undefined
        ? { reused: successes.size }
        : { reused: items.filter((item) => item !== 0).length, total: items.length };
    verdicts.set(name, {
      ...verdict,
      entry: { module: position, earlier, forced, ...(items === undefined ? {} : { items }) },
      ...(module.foreach === undefined ? {} : { items: counts }),
    });
  }
  const unsettled = unsettledModules(now.spec, then, verdicts, positions);
  return Array.from(verdicts.values(), (verdict) => {
    const { entry } = verdict;
    const needs = entry === undefined || entry.forced ? [] : now.spec.modules[entry.module]!.needs;
    const need = needs.find((each) => unsettled.has(each));
    return need === undefined ? verdict : { ...verdict, dependsOn: now.spec.modules[need]!.name };
  });
}

/** What happens to the checkpoints of a module that the earlier run left unfinished. */
export interface CheckpointVerdict {
  readonly name: string;
  /** Why the module starts from the beginning, or '' if it may continue. */
  readonly change: string;
  /** What the module pins, such as its images, which a checkpoint does not record. */
  readonly pinned: readonly string[];
  readonly entry?: NonNullable<Resumes['checkpoints']>[number];
}

/** Unlike a result, a checkpoint is discarded after any change of source files or parameters. */
export function planCheckpoints(
  now: RunSpec,
  then: EarlierRun,
  { rerun }: Overrides,
): CheckpointVerdict[] {
  const positions = new Map(then.spec.modules.map(({ name }, position) => [name, position]));
  const changes = changesOf(now, then);
  const param = valueParams(now).find((name) => changes.changed.has(name));
  const changeFor = (position: number, earlier: number): string => {
    const [module, old] = [now.modules[position]!, then.spec.modules[earlier]!];
    const { change, hasNewSource } = compareModules(now, position, then.spec, earlier, changes);
    if (rerun.has(module.name)) return 'it is named in --rerun';
    if (now.noCache === true && module.cache === true) return 'the run has --no-cache';
    if (param !== undefined) return `parameter ${param} has changed`;
    if (hasNewSource) return 'its source files have changed';
    if (indexesOfItems(module.foreach)?.join() !== indexesOfItems(old.foreach)?.join())
      return 'its items have other indexes';
    return change;
  };
  return now.modules.flatMap((module, position) => {
    const { name, checkpoint } = module;
    const earlier = positions.get(name) ?? -1;
    const old = then.spec.modules[earlier];
    if (!checkpoint || !old?.checkpoint || then.finished.has(name)) return [];
    const change = changeFor(position, earlier);
    return [
      {
        name,
        change,
        pinned: pinnedKinds(module),
        ...(change === '' && { entry: { module: position, earlier } }),
      },
    ];
  });
}

/** Returns the positions of the modules that will or may run, and of everything downstream. */
function unsettledModules(
  { modules }: RunSpec,
  then: EarlierRun,
  verdicts: ReadonlyMap<string, Verdict>,
  positions: ReadonlyMap<string, number>,
): ReadonlySet<number> {
  const children = modules.map((): number[] => []);
  const unsettled = new Set<number>();
  for (const [position, { name, needs, condition }] of modules.entries()) {
    for (const need of needs) children[need]!.push(position);
    const verdict = verdicts.get(name);
    const { reused, total } = verdict?.items ?? {};
    const isSettled =
      verdict === undefined
        ? then.finished.has(name) &&
          condition?.text === then.spec.modules[positions.get(name)!]!.condition?.text
        : verdict.change === '' &&
          (total === undefined ? then.finished.has(name) : reused === total);
    if (!isSettled) unsettled.add(position);
  }
  for (const position of unsettled)
    for (const child of children[position]!)
      if (verdicts.get(modules[child]!.name)?.entry?.forced !== true) unsettled.add(child);
  return unsettled;
}

function changesOf(now: RunSpec, { spec, edited = new Set() }: EarlierRun): ChangedParams {
  return { changed: changedParams(now, spec), edited };
}

/** Returns the names of the parameters whose values differ, including source parameters. */
function changedParams(now: RunSpec, then: RunSpec): ReadonlySet<string> {
  const hasChanged = (name: string): boolean =>
    Object.hasOwn(then.params, name)
      ? paramDigest(now, name) !== paramDigest(then, name) ||
        typeOfParam(now, name) !== typeOfParam(then, name)
      : now.params[name] !== null;
  return new Set(Object.keys(now.params).filter(hasChanged));
}

/** Describes the form of a module's results. A result of another form cannot be reused at all. */
function shapeOf(module: ModuleSpec): string {
  const outputs = filesOf(module).outputs.map(({ name }) => name);
  const groupBy = module.groups?.by.toSorted() ?? [];
  return jsonText([module.foreach?.source.type ?? null, groupBy, outputs.sort()]);
}

/** Identifies each item of a list that is known at submission. */
function itemKeys({ files }: ComparedRun, module: ModuleSpec): readonly string[] | undefined {
  const source = module.foreach?.source;
  if (source?.type === 'param') return files.get(source.param);
  if (source?.type !== 'list') return undefined;
  return source.values.map(
    (value, at) =>
      jsonText([value, source.written?.[at] ?? value]) +
      typedNumbersText(value, source.types?.[at]),
  );
}

/**
 * Returns the positions of the unchanged rows whose TRUE or FALSE is a boolean in only one of the runs.
 * @param equal The result of `matchItems`.
 */
function reinterpretedRows(
  module: ModuleSpec,
  old: ModuleSpec,
  equal: readonly number[] = [],
): Set<number> {
  const [now, then] = [hashedConversions(module), hashedConversions(old)];
  const positions = new Set<number>();
  for (const [at, row] of submittedRows(module).entries()) {
    const hasSucceeded = (equal[at] ?? 0) !== 0;
    if (hasSucceeded && appliedConversions(now, row) !== appliedConversions(then, row))
      positions.add(at);
  }
  return positions;
}

/** Pairs each item with an equal earlier item that succeeded. See `ResumedModule.items`. */
function matchItems(
  keys: readonly string[] | undefined,
  earlierKeys: readonly string[] | undefined,
  successes: ReadonlySet<number>,
): number[] | undefined {
  if (keys === undefined || earlierKeys === undefined) return undefined;
  const isSame = (at: number): boolean => successes.has(at) && keys[at] === earlierKeys[at];
  const moved = [...successes].filter((at) => !isSame(at));
  const unused = Map.groupBy(moved, (at) => earlierKeys[at]);
  return keys.map((key, at) => 1 + (isSame(at) ? at : (unused.get(key)?.pop() ?? -1)));
}
