/**
 * Declares the run-level settings: policy, origin and concurrency. On the wire and in snapshots,
 * they follow the run's name, parameters, environment, modules and bundles. To add a field, append
 * it with `added(…)` of `spec-field.ts`. Finished runs keep these fields.
 */
import * as limits from './limits.ts';
import { atLevel, changed } from './level.ts';
import { limit, moduleTemplate, type ModuleSpec } from './module.ts';
import {
  choice,
  flag,
  list,
  optional,
  struct,
  text,
  textMap,
  values,
  whole,
  type Infer,
} from './shape.ts';
import { added, drop, refuse, refuseByRule, withParent } from './spec-field.ts';
import { scriptOf } from './actions.ts';
import { runJob } from './automation/job.ts';
import { runReceiver } from './automation/notifications.ts';
import { buildEvent, pullRequest } from './automation/repository.ts';
import { runOccasion, runTrigger } from './automation/trigger.ts';
import { retentionSettings } from './retention.ts';

export const runPolicy = struct({
  /**
   * Priority from 1 to 10 (highest).
   * @default 5
   */
  priority: whole(limits.PRIORITY_MIN, limits.PRIORITY_MAX),
  /** Maximum number of modules claimed at a time, or 0 for no limit. */
  parallelMax: whole(0, limits.PARALLEL_MAX),
  /** With `wave`, the modules of a wave become ready only after all earlier waves have finished. */
  barrier: choice('none', 'wave'),
});

const name = text(limits.NAME_LENGTH_MAX, 1);

/** The pipeline file that a run was compiled from. */
const origin = struct({
  /** The file name without its directory. */
  file: name,
  /**
   * The name of the bundle that stores the text of the pipeline file. No module executes this
   * bundle.
   */
  bundle: name,
  /**
   * The original text of numeric parameters that JavaScript would print differently, such as 3.10.
   */
  written: textMap(text(limits.NAME_LENGTH_MAX), limits.ENTRIES_PER_RECORD_MAX),
  /** The bundle with the author's file, if `bundle` has an expanded form of it. */
  authored: added(6, name, drop('it is only shown')),
});

const concurrency = struct({
  /** The name of the concurrency group, which is shared by all runs in the cluster. */
  group: name,
  /** Whether to cancel the group's run in progress instead of waiting for it. */
  cancelInProgress: flag,
  /**
   * With `single`, this run replaces any waiting runs of the group. With `max`, all runs wait in
   * submission order.
   */
  queue: choice('single', 'max'),
});

const gitFacts = struct({
  /** The branch that was checked out, or '' if HEAD was detached. */
  branch: text(limits.GIT_NAME_LENGTH_MAX),
  /** A tag of the commit, or ''. */
  tag: text(limits.GIT_NAME_LENGTH_MAX),
  /** The full ID of the commit, or '' if there was none. */
  commit: text(64),
  /** Whether the checkout had uncommitted changes or untracked files. */
  dirty: flag,
  /** The branch of `origin/HEAD`. Like the next two, it is recorded only if the pipeline reads it. */
  defaultBranch: added(5, text(limits.GIT_NAME_LENGTH_MAX), withParent),
  /** The path of `origin` on its server, such as `owner/name`. */
  repository: added(5, text(limits.GIT_NAME_LENGTH_MAX), withParent),
  /** The message of the commit. */
  message: added(5, text(limits.GIT_MESSAGE_LENGTH_MAX), withParent),
  /** Why a followed repository has started the run. */
  event: added(
    6,
    buildEvent,
    drop('only a followed repository sets it, which older levels refuse'),
  ),
  /** The pull request that the commit is built for. `branch` and `tag` are then ''. */
  pullRequest: added(
    6,
    pullRequest,
    drop('only a followed repository sets it, which older levels refuse'),
  ),
  /** The full ref of that pull request, which depends on the forge. */
  ref: added(
    6,
    text(limits.GIT_NAME_LENGTH_MAX),
    drop('only a followed repository sets it, which older levels refuse'),
  ),
});

const unplaceable = struct({
  name: text(limits.UNPLACEABLE_TEXT_LENGTH_MAX, 1),
  /** The requirements that the closest node does not meet. */
  lacks: text(limits.UNPLACEABLE_TEXT_LENGTH_MAX),
});

const position = whole(0, limits.MODULES_PER_RUN_MAX);

/** A module whose definition is the same as in the earlier run. */
const resumedModule = struct({
  /** The position of the module in this run. */
  module: position,
  /** Its position in the earlier run. */
  earlier: position,
  /** Whether its results are reused even if the outputs of its dependencies have changed. */
  forced: flag,
  /**
   * For each item of a list that is known at submission, 1 plus the index of the same item in the
   * earlier run, or 0 if the item must run.
   */
  items: added(5, values(whole(0, limits.FOREACH_ITEMS_MAX), limits.FOREACH_ITEMS_MAX), withParent),
});

/** The reused results that are out of date. Later resumes and reruns repeat the warnings. */
const staleResults = struct({
  /** The modules whose results were made with other source files. */
  oldSource: values(position, limits.MODULES_PER_RUN_MAX),
  /** The modules whose results were made with other values of `params`. */
  oldParams: values(position, limits.MODULES_PER_RUN_MAX),
  params: values(name, limits.ENTRIES_PER_RECORD_MAX),
  /** The other parts of cache keys that have changed, with the modules whose results predate that. */
  ignored: added(
    6,
    list(
      struct({
        kind: choice('setting', 'parameter'),
        name,
        modules: values(position, limits.MODULES_PER_RUN_MAX),
      }),
      limits.MODULES_PER_RUN_MAX,
    ),
    drop('it only repeats warnings'),
  ),
});

const resumes = struct({
  /** The full ID of the earlier run. */
  run: name,
  modules: list(resumedModule, limits.MODULES_PER_RUN_MAX),
  stale: added(5, staleResults, withParent),
  /** Whether modules of the earlier run can be found only by their `legacyName`. */
  renamed: added(
    6,
    flag,
    refuse('`--resume` of a run whose modules an earlier version named differently'),
  ),
  /** The unchanged modules that may continue from their checkpoints in the earlier run. */
  checkpoints: added(
    6,
    list(struct({ module: position, earlier: position }), limits.MODULES_PER_RUN_MAX),
    refuse('`--resume` from a checkpoint'),
  ),
  /** Whether this is a rerun, in which an effectful module runs again if its inputs have changed. */
  isRerun: added(6, flag, drop('older levels treat a rerun as a resume')),
  /** The modules that are named in `--rerun`, whatever other runs have done about them. */
  repeated: added(
    7,
    values(position, limits.MODULES_PER_RUN_MAX),
    drop('older levels do not compare the runs of a chain'),
  ),
});

const repeatedModule = struct({
  module: position,
  /**
   * The indexes of the items.
   * @default all
   */
  items: added(6, values(whole(0, limits.FOREACH_ITEMS_MAX), limits.FOREACH_ITEMS_MAX), withParent),
});

export const runRest = struct({
  /**
   * Priority, parallelism and barrier.
   * @default ordinaryRun
   */
  policy: optional(runPolicy),
  /** Absent if the run was built by a program instead of from a pipeline file. */
  origin: added(2, origin, drop('it does not affect how the run executes')),
  /**
   * At most one run per concurrency group is in progress. If absent, the run does not wait for
   * other runs.
   */
  concurrency: added(3, concurrency, refuse('`concurrency`')),
  /** The git checkout that the run was submitted from. */
  git: added(5, gitFacts, drop('it does not affect how the run executes')),
  /** The finished run whose results this run reuses (`core/cell/rules/reuse/resume.ts`). */
  resumes: added(
    5,
    resumes,
    refuse('`--resume`', ({ run }) => run),
  ),
  /**
   * The local paths of each file parameter as the user wrote them, one per line, or '' if the
   * parameter had its default. Only `skein run --resume` reads them.
   */
  paths: added(
    5,
    textMap(text(limits.ENV_VALUE_LENGTH_MAX), limits.ENTRIES_PER_RECORD_MAX),
    drop('it does not affect how the run executes'),
  ),
  /** Whether nodes keep the working directories of failed modules. It is no part of cache keys. */
  keepFailed: added(5, flag, refuse('`--keep-failed`')),
  /** The receivers that are notified of this run, besides those of the cluster. */
  notify: added(5, list(runReceiver, limits.RECEIVERS_PER_RUN_MAX), refuse('`notify`')),
  /** The trigger that started the run. */
  trigger: added(5, runTrigger, drop('older levels have no triggers')),
  /**
   * What `--skip-unplaceable` has skipped. Such a module has a false condition, and such an item is
   * not in its module's list.
   */
  unplaceable: added(5, list(unplaceable, limits.UNPLACEABLE_MAX), refuse('`--skip-unplaceable`')),
  /** The request of the job queue API that the run stands for. */
  job: added(5, runJob, drop('it does not affect how the run executes')),
  /**
   * Whether modules without `failedValues` get values in step with artifacts. The reducer sets it
   * (`core/cell/state/failed-values/rule.ts`).
   */
  alignsValues: added(6, flag, drop('the reducer sets it')),
  /** The parameters whose values were given, not taken from defaults. Absent if that is unknown. */
  given: added(
    6,
    values(name, limits.ENTRIES_PER_RECORD_MAX),
    drop('it does not affect how the run executes'),
  ),
  /** Whether every cached module executes, and replaces its cached result. */
  noCache: added(6, flag, refuse('`--no-cache`')),
  /** The modules that execute and replace their cached results (`core/cell/cache/bypass.ts`). */
  repeats: added(
    6,
    list(repeatedModule, limits.MODULES_PER_RUN_MAX),
    refuseByRule('`--rerun` of a cached module'),
  ),
  /** Whether the run's Python functions get and return values with their types (`core/lib/value-types.ts`). */
  keepsTypes: added(6, flag, drop('functions get plain JSON values, as in older versions')),
  /** The text of each parameter that is a whole float or a large integer, if the run keeps types. */
  typedParams: added(
    6,
    textMap(text(limits.ENV_VALUE_LENGTH_MAX), limits.ENTRIES_PER_RECORD_MAX),
    refuseByRule('an `integer` parameter beyond 2^53 - 1'),
  ),
  /** The occasion of `trigger`. The reducer sets it, and ignores a submitted one. */
  occasion: added(6, runOccasion, drop('the reducer sets it')),
  /** The time after its submission at which the run fails, if it has not finished. */
  deadlineMs: added(6, whole(limits.DEADLINE_MS_MIN, limits.DEADLINE_MS_MAX), refuse('`deadline`')),
  /** How long the run is retained after it has finished. Absent settings are the cluster's. */
  retention: added(6, retentionSettings, refuse('`retention`')),
  /** The warnings about the tables of a triggered run, which has no submitter to show them to. */
  tableWarnings: added(
    7,
    values(text(limits.TABLE_WARNING_LENGTH_MAX), limits.TABLE_WARNINGS_MAX),
    drop('it is only shown'),
  ),
  /**
   * The ID of the node through which the submitter downloads the artifacts. If that node is
   * available, it gets their second copies.
   */
  readerNode: added(7, name, drop('it is only a hint for placing copies')),
  /** Whether a result counts before its final artifacts have their second copy. */
  oneCopy: added(8, flag, refuse('`--one-copy`')),
  /** Whether `skein exec` shows the run's failures on a terminal. */
  watched: added(8, flag, drop('it does not affect how the run executes')),
  /** Whether the submitter saves each item's results as it ends, and confirms that if the run streams. */
  delivers: added(9, flag, drop('the run then keeps all of its files')),
  /** The digest of a job's task and `debounce` key. The job replaces delayed ones that have the same. */
  debounce: added(9, name, refuse('`debounce`')),
  /** The options `mutex` and `limit` of a job, which its pipeline file lacks when it is compiled again. */
  jobLimits: added(9, list(limit, limits.LIMITS_PER_MODULE_MAX), drop('its task has them too')),
  /** The digest of a job's task and `unique` value. An unfinished job that has the same takes its place. */
  unique: added(10, name, refuse('`unique`')),
  /** The failure that a rerun or resume tries to repair (`core/cell/state/requests/repairs.ts`). */
  repairs: added(10, name, drop('the reducer sets it')),
});

export type RunPolicy = Infer<typeof runPolicy>;
export type Concurrency = Infer<typeof concurrency>;
export type GitFacts = Infer<typeof gitFacts>;
export type Resumes = Infer<typeof resumes>;
export type ResumedModule = Infer<typeof resumedModule>;
export type RunRest = Infer<typeof runRest>;

/** Returns only the `runRest` fields from an object that may have others. */
export function restOf(run: RunRest): RunRest {
  const names = Object.keys(runRest.fields) as (keyof RunRest)[];
  const given = names.filter((name) => run[name] !== undefined);
  return Object.fromEntries(given.map((name) => [name, run[name]]));
}

/**
 * Downgrades a specification to a protocol level. Returns the same object if nothing has to be
 * removed.
 */
export function specAtLevel<S extends RunRest & { readonly modules: readonly ModuleSpec[] }>(
  spec: S,
  level: number,
): S {
  const known = atLevel(runRest, level)(spec);
  const plain = level < 1 ? changed(spec.modules, withTextItems) : spec.modules;
  const modules = changed(plain, atLevel(moduleTemplate, level));
  return modules === spec.modules ? known : { ...known, modules };
}

/**
 * Downgrades `foreach` items for protocol level 0, which cannot store both a number (3.1) and its
 * original spelling (3.10). Shell commands get the spelling, and functions get the number.
 */
function withTextItems(module: ModuleSpec): ModuleSpec {
  const { action, foreach } = module;
  if (scriptOf(action) === undefined || foreach?.source.type !== 'list') return module;
  const { written } = foreach.source;
  return written === undefined
    ? module
    : { ...module, foreach: { ...foreach, source: { type: 'list', values: written } } };
}
