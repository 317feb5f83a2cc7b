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
  trailing,
} from './shape.ts';
import { runJob } from './automation/job.ts';
import { runReceiver } from './automation/notifications.ts';
import { buildEvent, pullRequest } from './automation/repository.ts';
import { runOccasion, runTrigger } from './automation/trigger.ts';
import { retentionSettings } from './retention.ts';
import { added, drop, refuse } from './spec-field.ts';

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
  authored: trailing(name),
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
  defaultBranch: trailing(text(limits.GIT_NAME_LENGTH_MAX)),
  /** The path of `origin` on its server, such as `owner/name`. */
  repository: trailing(text(limits.GIT_NAME_LENGTH_MAX)),
  /** The message of the commit. */
  message: trailing(text(limits.GIT_MESSAGE_LENGTH_MAX)),
  /** Why a followed repository has started the run. */
  event: trailing(buildEvent),
  /** The pull request that the commit is built for. `branch` and `tag` are then ''. */
  pullRequest: trailing(pullRequest),
  /** The full ref of that pull request, which depends on the forge. */
  ref: trailing(text(limits.GIT_NAME_LENGTH_MAX)),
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
  items: trailing(values(whole(0, limits.FOREACH_ITEMS_MAX), limits.FOREACH_ITEMS_MAX)),
});

/** The reused results that no cache key describes. Later resumes and reruns inherit them. */
const staleResults = struct({
  /** The modules whose results were made with other source files. */
  oldSource: values(position, limits.MODULES_PER_RUN_MAX),
  /** The modules whose results were made with other values of `params`. */
  oldParams: values(position, limits.MODULES_PER_RUN_MAX),
  params: values(name, limits.ENTRIES_PER_RECORD_MAX),
  /** The other parts of cache keys that have changed, with the modules whose results predate that. */
  ignored: trailing(
    list(
      struct({
        kind: choice('setting', 'parameter'),
        name,
        modules: values(position, limits.MODULES_PER_RUN_MAX),
      }),
      limits.MODULES_PER_RUN_MAX,
    ),
  ),
});

const resumes = struct({
  /** The full ID of the earlier run. */
  run: name,
  modules: list(resumedModule, limits.MODULES_PER_RUN_MAX),
  stale: trailing(staleResults),
  /** Whether modules of the earlier run can be found only by their `legacyName`. */
  renamed: trailing(flag),
  /** The unchanged modules that may continue from their checkpoints in the earlier run. */
  checkpoints: trailing(
    list(struct({ module: position, earlier: position }), limits.MODULES_PER_RUN_MAX),
  ),
  /** Whether this is a rerun, in which an effectful module runs again if its inputs have changed. */
  isRerun: trailing(flag),
  /** The modules that are named in `--rerun`, whatever other runs have done about them. */
  repeated: trailing(values(position, limits.MODULES_PER_RUN_MAX)),
});

const repeatedModule = struct({
  module: position,
  /**
   * The indexes of the items.
   * @default all
   */
  items: trailing(values(whole(0, limits.FOREACH_ITEMS_MAX), limits.FOREACH_ITEMS_MAX)),
});

/** The request from which a module's idempotency key is derived, where the entry applies. */
const continuedKey = struct({
  /** The name of the module. */
  name: text(limits.ENV_VALUE_LENGTH_MAX, 1),
  /** The request key, unless it is that of the first run. */
  request: trailing(name),
  /** The digests of the inputs to which the entry applies. Without them, it applies to all. */
  inputs: trailing(values(whole(0, Number.MAX_SAFE_INTEGER), limits.CONTINUED_KEYS_MAX)),
  /** The indexes of the items to which the entry applies. Without them, it applies to all. */
  items: trailing(values(whole(0, limits.FOREACH_ITEMS_MAX), limits.FOREACH_ITEMS_MAX)),
});

const continuedKeys = struct({
  /** The request key of the first run. It serves the modules that have no entry. */
  request: name,
  /** The first entry that applies counts. If none does, the module's inputs have changed. */
  modules: list(continuedKey, limits.CONTINUED_KEYS_MAX),
});

export const runRest = struct({
  /**
   * Priority, parallelism and barrier.
   * @default ordinaryRun
   */
  policy: optional(runPolicy),
  /** Absent if the run was built by a program instead of from a pipeline file. */
  origin: trailing(origin),
  /**
   * At most one run per concurrency group is in progress. If absent, the run does not wait for
   * other runs.
   */
  concurrency: trailing(concurrency),
  /** The git checkout that the run was submitted from. */
  git: trailing(gitFacts),
  /** The finished run whose results this run reuses (`core/cell/rules/reuse/resume.ts`). */
  resumes: trailing(resumes),
  /**
   * The local paths of each file parameter as the user wrote them, one per line, or '' if the
   * parameter had its default. Only `skein run --resume` reads them.
   */
  paths: trailing(textMap(text(limits.ENV_VALUE_LENGTH_MAX), limits.ENTRIES_PER_RECORD_MAX)),
  /** Whether nodes keep the working directories of failed modules. It is no part of cache keys. */
  keepFailed: trailing(flag),
  /** The receivers that are notified of this run, besides those of the cluster. */
  notify: trailing(list(runReceiver, limits.RECEIVERS_PER_RUN_MAX)),
  /** The trigger that started the run. */
  trigger: trailing(runTrigger),
  /**
   * What `--skip-unplaceable` has skipped. Such a module has a false condition, and such an item is
   * not in its module's list.
   */
  unplaceable: trailing(list(unplaceable, limits.UNPLACEABLE_MAX)),
  /** The request of the job queue API that the run stands for. */
  job: trailing(runJob),
  /**
   * Whether modules without `failedValues` get values in step with artifacts. The reducer sets it
   * (`core/cell/state/failed-values/rule.ts`).
   */
  alignsValues: trailing(flag),
  /** The parameters whose values were given, not taken from defaults. Absent if that is unknown. */
  given: trailing(values(name, limits.ENTRIES_PER_RECORD_MAX)),
  /** Whether every cached module executes, and replaces its cached result. */
  noCache: trailing(flag),
  /** The modules that execute and replace their cached results (`core/cell/cache/bypass.ts`). */
  repeats: trailing(list(repeatedModule, limits.MODULES_PER_RUN_MAX)),
  /** Whether the run's Python functions get and return values with their types (`core/lib/value-types.ts`). */
  keepsTypes: trailing(flag),
  /** The text of each parameter that is a whole float or a large integer, if the run keeps types. */
  typedParams: trailing(textMap(text(limits.ENV_VALUE_LENGTH_MAX), limits.ENTRIES_PER_RECORD_MAX)),
  /** The occasion of `trigger`. The reducer sets it, and ignores a submitted one. */
  occasion: trailing(runOccasion),
  /** The time after its submission at which the run fails, if it has not finished. */
  deadlineMs: trailing(whole(limits.DEADLINE_MS_MIN, limits.DEADLINE_MS_MAX)),
  /** How long the run is retained after it has finished. Absent settings are the cluster's. */
  retention: trailing(retentionSettings),
  /** The warnings about the tables of a triggered run, which has no submitter to show them to. */
  tableWarnings: trailing(values(text(limits.TABLE_WARNING_LENGTH_MAX), limits.TABLE_WARNINGS_MAX)),
  /**
   * The ID of the node through which the submitter downloads the artifacts. If that node is
   * available, it gets their second copies.
   */
  readerNode: trailing(name),
  /** Whether a result counts before its final artifacts have their second copy. */
  oneCopy: trailing(flag),
  /** Whether `skein exec` shows the run's failures on a terminal. */
  watched: trailing(flag),
  /** Whether the submitter saves each item's results as it ends, and confirms that if the run streams. */
  delivers: trailing(flag),
  /** The digest of a job's task and `debounce` key. The job replaces delayed ones that have the same. */
  debounce: trailing(name),
  /** The options `mutex` and `limit` of a job, which its pipeline file lacks when it is compiled again. */
  jobLimits: trailing(list(limit, limits.LIMITS_PER_MODULE_MAX)),
  /** The digest of a job's task and `unique` value. An unfinished job that has the same takes its place. */
  unique: trailing(name),
  /** The failure that a rerun or resume tries to repair (`core/cell/state/requests/repairs.ts`). */
  repairs: trailing(name),
  /**
   * Whether all lists of values omit failed items by default. The reducer sets it
   * (`core/cell/state/failed-values/rule.ts`).
   */
  omitsFailedItems: added(11, flag, drop('only the reducer sets it')),
  /** Whether a followed commit's run has told Turborepo and Nx what to compare with. */
  hasAffectedBase: added(11, flag, drop('the next commit then tests everything')),
  /**
   * Whether this is the summary of a deployed task's failed job. The reducer sets it
   * (`core/cell/rules/failed-jobs.ts`).
   */
  isFailedJob: added(11, flag, drop('only the reducer sets it')),
  /** Set if `concurrency` has neither `queue` nor `cancel-in-progress`. It overrides `queue`. */
  waitsInOrder: added(11, flag, drop('the run then replaces the waiting runs, as it always has')),
  /** Set if the run is for a push that a webhook has delivered. */
  isDeliveredPush: added(11, flag, drop('only the reducer sets it')),
  /** The idempotency keys that a repair continues (`core/cell/rules/rerun/continued-keys.ts`). */
  continuedKeys: added(11, continuedKeys, drop('only the reducer sets it')),
  /** Whether a deployed task's job has its input in a file, which its trigger's code does not name. */
  hasInputFile: added(11, flag, refuse('An input of more than 32 KiB')),
  /**
   * Whether the submitter runs on the machine of `readerNode`, and syncs the results that it saves.
   * The results that are made on that node then count before they have their second copy.
   */
  isReaderLocal: added(11, flag, drop('every result then waits for its second copy')),
});

export type ContinuedKey = Infer<typeof continuedKey>;
export type ContinuedKeys = Infer<typeof continuedKeys>;
export type RunPolicy = Infer<typeof runPolicy>;
export type Concurrency = Infer<typeof concurrency>;
export type GitFacts = Infer<typeof gitFacts>;
export type Resumes = Infer<typeof resumes>;
export type ResumedModule = Infer<typeof resumedModule>;
export type RunRest = Infer<typeof runRest>;

/** Returns only the `runRest` fields from an object that may have others. */
export function restOf(run: RunRest): RunRest {
  const rest: Record<string, unknown> = {};
  for (const name in run) {
    const value = run[name as keyof RunRest];
    if (value !== undefined && Object.hasOwn(runRest.fields, name)) rest[name] = value;
  }
  return rest;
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
  const modules = changed(spec.modules, atLevel(moduleTemplate, level));
  return modules === spec.modules ? known : { ...known, modules };
}
