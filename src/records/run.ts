/**
 * What a run says besides its name, parameters, environment, modules and bundles, which stand before it on the wire and in
 * snapshots. A new field is added at the end, as `added(…)`; the run keeps it when it is finished.
 */
import * as limits from './limits.ts';
import { atLevel, changed } from './level.ts';
import { moduleTemplate, type ModuleSpec } from './module.ts';
import {
  added,
  choice,
  flag,
  optional,
  struct,
  text,
  textMap,
  whole,
  type Infer,
} from './shape.ts';
import { scriptOf } from './actions.ts';

export const runPolicy = struct({
  /** 1 to 10, 10 first. @default 5 */
  priority: whole(limits.PRIORITY_MIN, limits.PRIORITY_MAX),
  /** Modules claimed at a time; 0 = as many as there is room for. */
  parallelMax: whole(0, limits.PARALLEL_MAX),
  /** `wave`: modules of a wave become ready when all earlier waves have ended. */
  barrier: choice('none', 'wave'),
});

const name = text(limits.NAME_LENGTH_MAX, 1);

/** The pipeline file that a run was made of. */
const origin = struct({
  /** As it was called, without its folder. */
  file: name,
  /** Its text is one of the bundles of the run, which no module uses. */
  bundle: name,
  /** Parameters whose numbers were written in another way than JavaScript would write them. */
  written: textMap(text(limits.NAME_LENGTH_MAX), limits.ENTRIES_PER_RECORD_MAX),
});

const concurrency = struct({
  /** Over all runs of the cluster. */
  group: name,
  /** The one that is under way is cancelled, instead of waited for. */
  cancelInProgress: flag,
  /** `single`: it takes the place of those that wait. `max`: they all wait, in the order in which they came. */
  queue: choice('single', 'max'),
});

export const runRest = struct({
  /** Priority, parallelism and the like. @default ordinaryRun */
  policy: optional(runPolicy),
  /** Absent for a run that was made by a program. */
  origin: added(2, origin),
  /** At most one run of its group is under way. Absent: it waits for no other run. */
  concurrency: added(3, concurrency),
});

export type RunPolicy = Infer<typeof runPolicy>;
export type Concurrency = Infer<typeof concurrency>;
export type RunRest = Infer<typeof runRest>;

/** Only these fields, of whatever has them among others. */
export function restOf(run: RunRest): RunRest {
  const names = Object.keys(runRest.fields) as (keyof RunRest)[];
  const given = names.filter((name) => run[name] !== undefined);
  return Object.fromEntries(given.map((name) => [name, run[name]]));
}

/** The specification as versions of this level know it. The same one where it says no more. */
export function specAtLevel<S extends RunRest & { readonly modules: readonly ModuleSpec[] }>(
  spec: S,
  level: number,
): S {
  const known = atLevel(runRest, level)(spec);
  const plain = level < 1 ? changed(spec.modules, withTextItems) : spec.modules;
  const modules = changed(plain, atLevel(moduleTemplate, level));
  return modules === spec.modules ? known : { ...known, modules };
}

/** Where numbers cannot be told with their text, commands get the text, and functions the number. */
function withTextItems(module: ModuleSpec): ModuleSpec {
  const { action, foreach } = module;
  if (scriptOf(action) === undefined || foreach?.source.type !== 'list') return module;
  const { written } = foreach.source;
  return written === undefined
    ? module
    : { ...module, foreach: { ...foreach, source: { type: 'list', values: written } } };
}
