/**
 * Declares the specification of one module as it is sent, stored in the log and executed.
 * src/pipeline compiles it from the user's pipeline. To add a field, append it to `moduleTemplate`
 * with `added(…)` of `spec-field.ts`.
 */
import {
  SECRET_NAME,
  SECRET_NAME_LENGTH_MAX,
  SECRETS_PER_MODULE_MAX,
} from './automation/secret.ts';
import { gpuRequest } from './gpus.ts';
import { container, serviceContainer } from './container.ts';
import { workerAction } from './http-workers.ts';
import { invocation } from './invocation.ts';
import * as limits from './limits.ts';
import {
  choice,
  either,
  flag,
  jsonList,
  list,
  mark,
  number,
  optional,
  struct,
  text,
  textMap,
  values,
  union,
  whole,
  type Infer,
  type StructShape,
  type PassthroughShape,
  type PassthroughOf,
  trailing,
} from './shape.ts';
import { added, drop, refuse, passthrough } from './spec-field.ts';
import { stepsAction } from './steps.ts';
import { wait } from './automation/wait.ts';
import { packages } from './packages.ts';
import { npmPackages } from './npm-packages.ts';

const name = text(limits.NAME_LENGTH_MAX, 1);
const names = values(name, limits.ENTRIES_PER_RECORD_MAX);
const duration = number(0, limits.DURATION_MS_MAX);
/** The position of a module in its run. */
const position = whole(0, limits.MODULES_PER_RUN_MAX);
const parallelMax = whole(0, limits.PARALLEL_MAX);
const variable = text(limits.NAME_LENGTH_MAX, 1, /^[A-Za-z_][A-Za-z0-9_]*$/);

/**
 * A function in a bundle that is submitted with the run. `sourceName` is the function's file path
 * as written in the pipeline, for use in messages.
 */
const bundledFunction = struct({
  bundle: name,
  export: name,
  sourceName: text(limits.SOURCE_NAME_LENGTH_MAX),
});

const action = union({
  /**
   * A shell command. Its `${{ … }}` references were replaced by environment variables at parse
   * time.
   */
  run: struct({ command: text(limits.COMMAND_LENGTH_MAX) }),
  /** A JavaScript function. Its bundle is the text of one ES module. */
  bundle: bundledFunction,
  /** A function that an embedding program registered with `createNode({ modules })`. */
  registered: struct({ function: name }),
  /** Shell commands that run one after another. */
  steps: stepsAction,
  /**
   * A Python function. Its bundle is a JSON text with the path of the function's file (`entry`) and
   * the sources by path (`files`).
   */
  python: bundledFunction,
  /** Work for an HTTP worker, which no node runs. */
  worker: workerAction,
});

const requires = struct({
  /**
   * CPU slots reserved while the module is claimed.
   * @default 1
   */
  cpu: number(0, limits.CPU_PER_MODULE_MAX),
  /**
   * Memory in bytes reserved while the module is claimed.
   * @default 0
   */
  memory: whole(0, limits.MEMORY_BYTES_MAX),
  /** Required node labels: `key` must be present, and `key=value` must match. */
  labels: names,
  /** Required tools by name, each with a version range such as `>=6` or `*`. */
  tools: textMap(text(limits.NAME_LENGTH_MAX), limits.ENTRIES_PER_RECORD_MAX),
  /** Allowed operating systems (`linux`, `darwin`, `win32`). Empty allows any. */
  os: names,
  /** Allowed CPU architectures (`x64`, `arm64`). Empty allows any. */
  arch: names,
  /** The GPUs that are assigned to the module while it runs. */
  gpu: trailing(gpuRequest),
  /**
   * The programs that `skein exec` starts. Unlike a tool, a program counts as present until a node
   * reports its absence (`absenceTool`).
   */
  programs: trailing(names),
});

/** A list of failure kinds for `retry`, each an exit code or an error code. */
const retryEnds = trailing(
  values(text(limits.NAME_LENGTH_MAX, 1, /^(?:[1-9]\d{0,2}|[A-Z_]+)$/), limits.RETRY_ENDS_MAX),
);

const retry = struct({
  /**
   * Maximum number of attempts, including the first.
   * @default 1
   */
  attempts: whole(1, limits.RETRY_ATTEMPTS_MAX),
  /**
   * Delay before the second attempt.
   * @default 5000
   */
  backoffMs: duration,
  /**
   * Multiplier applied to the delay after each attempt.
   * @default 2
   */
  factor: number(1, limits.RETRY_FACTOR_MAX),
  /**
   * Whether to multiply the delay by a random factor in [0.5, 1.5).
   * @default true
   */
  jitter: flag,
  /**
   * Upper bound on the backoff delay.
   * @default 300000
   */
  capMs: duration,
  /**
   * Only these failures are retried.
   * @default all failures
   */
  only: retryEnds,
  /** These failures are never retried, even if they are listed in `only`. */
  never: retryEnds,
  /**
   * Multiplier for the memory request of the next attempt after the module ran out of memory.
   * @default 1
   */
  memoryFactor: trailing(number(1, limits.RETRY_FACTOR_MAX)),
});

/**
 * A concurrency limit. The module is claimed only while fewer than `max` claims in the cell hold
 * `key`.
 */
export const limit = struct({
  key: name,
  max: whole(1, limits.PARALLEL_MAX),
  /** Makes it a rate limit, which counts the claims that were granted in this time instead. */
  perMs: added(11, whole(1, limits.DURATION_MS_MAX), refuse('`limit.per`')),
});

const modulePolicy = struct({
  /** Priority from 1 to 10, or 0 to inherit the priority of the run. */
  priority: whole(limits.PRIORITY_MIN, limits.PRIORITY_MAX, 0),
  /** Limits that must all have a free permit. Keys are unique, and a mutex is a limit of 1. */
  limits: list(limit, limits.LIMITS_PER_MODULE_MAX),
  /**
   * A second copy starts when an execution takes this many times its predicted duration; 0 disables
   * hedging. Not allowed for effectful modules.
   */
  hedgeFactor: number(limits.HEDGE_FACTOR_MIN, limits.HEDGE_FACTOR_MAX, 0),
});

/**
 * An input that was submitted with the run. `param` names a parameter whose value is a FilesRef.
 */
const paramInput = struct({ variable, param: name });
/**
 * An input that is an artifact of another module. `module` is the position of a dependency, and
 * `output` names its output.
 */
const outputInput = struct({ variable, module: position, output: name });

const input = either('param', ['param', 'output'], paramInput, outputInput);

const output = struct({
  name,
  /**
   * A glob relative to the working directory, with `/` as the separator. It may
   * contain expressions, whose values are matched literally.
   */
  pattern: text(limits.PATTERN_LENGTH_MAX),
  /**
   * If true, a pattern that matches nothing produces an empty output instead of failing the module.
   */
  optional: trailing(flag),
  /**
   * Whether the result lists the exact paths of the files, because the `if` of a `foreach` over
   * this output reads them.
   */
  listsPaths: trailing(flag),
  /** If the file is a table, the JSON text of how to read it (`pipeline/tables/output-rows.ts`). */
  table: trailing(text(limits.ENV_VALUE_LENGTH_MAX)),
});

const moduleFiles = struct({
  /**
   * Files placed in the working directory before the module starts. The environment variable named
   * by `variable` holds their path.
   */
  inputs: list(input, limits.FILES_PER_MODULE_MAX),
  outputs: list(output, limits.FILES_PER_MODULE_MAX),
});

/** A dependency cache: files that later runs restore by key (`runtime/caches`). */
const keyedCache = struct({
  /**
   * The cache key. It may contain expressions, which are evaluated on the node that runs the
   * module.
   */
  key: text(limits.CACHE_KEY_WRITTEN_MAX, 1),
  /** Key prefixes to try, in order, if there is no exact match. */
  restoreKeys: values(text(limits.CACHE_KEY_WRITTEN_MAX, 1), limits.RESTORE_KEYS_MAX),
  /** Paths and patterns relative to the working directory, with `/` as the separator. */
  paths: values(text(limits.PATTERN_LENGTH_MAX, 1), limits.FILES_PER_MODULE_MAX),
  /** Whether the cache is restored (`pull`), saved (`push`) or both. */
  policy: choice('pull-push', 'pull', 'push'),
  /** The outcomes after which the cache is saved. */
  when: choice('on_success', 'on_failure', 'always'),
});

const checkpoint = struct({
  /** The checkpoint directory, relative to the working directory, with `/` as the separator. */
  folder: text(limits.PATTERN_LENGTH_MAX),
  everyMs: number(limits.CHECKPOINT_EVERY_MS_MIN, limits.CHECKPOINT_EVERY_MS_MAX),
});

/** What happens to the item of a node that cannot run it. */
export const offlinePolicies = ['fail', 'skip', 'wait'] as const;
export type OfflinePolicy = (typeof offlinePolicies)[number];

/**
 * The source of the items of a `foreach`. Where a variant names a `module`, that module must be a
 * dependency. If the dependency has its own `foreach`, the outputs of all its items are used, in
 * order.
 */
const foreachSource = union({
  /** One item per file of an output. */
  files: struct({
    module: position,
    output: name,
    /** The constant directory of the output's pattern, which is not part of `item.relpath`. */
    base: trailing(text(limits.PATTERN_LENGTH_MAX)),
  }),
  /**
   * One item per element of an output value, which is a list or a string containing a JSON list.
   */
  value: struct({
    module: position,
    output: name,
    /**
     * Whether numbers in the JSON text keep their original spelling, such as 3.10 instead of 3.1
     * (`core/lib/spelled-numbers.ts`).
     */
    noted: trailing(flag),
    /** Whether the value is a matrix, in which case its combinations are the items. */
    matrix: trailing(flag),
    /** Whether the matrix's `include` and `exclude` match part of a map (`core/lib/matrix/filter.ts`). */
    loose: trailing(flag),
  }),
  /**
   * One item per file submitted with the run. `param` names a parameter whose value is a FilesRef.
   */
  param: struct({
    param: name,
    /** The file names, one per line (`core/cell/spec/files/file-names.ts`). */
    names: trailing(text(limits.LISTED_NAMES_LENGTH_MAX)),
  }),
  list: struct({
    values: jsonList(limits.FOREACH_ITEMS_MAX),
    /**
     * A copy of `values` that keeps numbers as the user wrote them, such as 3.10 instead of 3.1.
     * Present only if there is a difference (`core/lib/spelled-numbers.ts`).
     */
    written: trailing(jsonList(limits.FOREACH_ITEMS_MAX)),
    /** The requirements of each item. If absent, all items use the module's requirements. */
    requires: trailing(list(requires, limits.FOREACH_ITEMS_MAX)),
    /**
     * If the values are objects, their keys in the order written in the pipeline. Items are named
     * in this order, which the log would not otherwise preserve.
     */
    fields: trailing(names),
    /** If only some items were selected, the index of each in the whole list. */
    indexes: trailing(values(whole(0, limits.FOREACH_ITEMS_MAX), limits.FOREACH_ITEMS_MAX)),
    /** For a Python function, the types of each item (`core/lib/value-types.ts`). */
    types: trailing(jsonList(limits.FOREACH_ITEMS_MAX)),
  }),
  /**
   * One item per node that meets the module's requirements (`core/cell/rules/every-node`).
   */
  nodes: struct({ offline: choice(...offlinePolicies) }),
});

const foreach = struct(
  {
    source: foreachSource,
    /** Whether the first item that fails after all its retries cancels the others. */
    failFast: flag,
    /** Maximum number of items claimed at a time, or 0 for no limit. */
    parallelMax,
  },
  'source',
);

/**
 * Decides whether the module runs once its dependencies have finished
 * (`core/cell/state/conditions.ts`). Without a condition, it runs if they all succeeded.
 */
const condition = struct({
  /** The expression, for display and for evaluation. */
  text: text(limits.CONDITION_LENGTH_MAX, 1),
  /**
   * A bit mask of the dependency statuses, such as success or failure, for which the module may
   * run.
   */
  under: whole(0, limits.ALL_STATUSES_MASK),
  /**
   * Whether the expression also reads dependency outputs or the `foreach` item. If so, the leader
   * evaluates it once those values are known.
   */
  open: flag,
  /**
   * The condition as the user wrote it, or '' if the user wrote none. Present only for a module
   * from a reusable pipeline whose `text` differs from the original.
   */
  written: trailing(text(limits.CONDITION_LENGTH_MAX)),
  /**
   * Whether the module waits until its cancelled dependencies have stopped, because it reads the
   * output values that they report then.
   */
  awaitsStop: trailing(flag),
});

/**
 * The display names of the `foreach` items. A finished run keeps these names but drops the item
 * values.
 */
const itemNames = trailing(values(text(limits.ITEM_NAME_LENGTH_MAX), limits.FOREACH_ITEMS_MAX));

/** The module's name in old stored runs, if it differs (`upgrade/state/legacy-names.ts`). */
const legacyName = trailing(name);
/** The same for `itemNames`. Only a finished run needs them, because it has dropped its lists. */
const legacyItemNames = trailing(
  values(text(limits.ITEM_NAME_LENGTH_MAX), limits.FOREACH_ITEMS_MAX),
);

/**
 * Positions of the `foreach` items that are allowed to fail. Used when `continueOnError` applies to
 * only some of the items.
 */
const excusedItems = trailing(values(whole(0, limits.FOREACH_ITEMS_MAX), limits.FOREACH_ITEMS_MAX));

/**
 * What the compiler found out about a cached module's files, which the reducer cannot read
 * (`core/cell/cache/scope.ts`).
 */
const cacheHints = struct({
  /**
   * What the module's source files or function may read: the parameters, the index of its item, its
   * own name, or the file parameter that it iterates over.
   */
  reads: values(choice('params', 'index', 'name', 'list'), 4),
  /** The path of the pipeline file among the module's source files, or '' if it is not one. */
  pipelineFile: text(limits.PATTERN_LENGTH_MAX),
  /** The digest of the source files without the content of `pipelineFile`. */
  sourceDigest: text(limits.NAME_LENGTH_MAX),
  /** For a `foreach` over a file parameter, 32 hex digits for each file. Otherwise ''. */
  itemDigests: text(32 * limits.FOREACH_ITEMS_MAX),
  /** The parameters that decide which items the run has. They count only if a function reads them. */
  listParams: names,
  /** Whether a source file mentions `SKEIN_CPUS`. */
  readsCpus: trailing(flag),
});

/**
 * Set if each item is a group of a table's rows (`core/cell/spec/lists/groups.ts`). A finished run
 * keeps it, so that a resume can tell which results a group was given.
 */
const groups = trailing(
  struct({
    /** The columns in which the rows of a group are equal. */
    by: names,
    /** For each row of the table, the index of its group. */
    ofRows: values(whole(0, limits.FOREACH_ITEMS_MAX), limits.FOREACH_ITEMS_MAX),
  }),
);

const publishes = struct({
  /** The name of the share. */
  name,
  /** The destination directory below the share's root. */
  path: text(limits.PATTERN_LENGTH_MAX),
  /**
   * The destinations of the module's last inputs. Other publishers write those, and this one only
   * checks that their paths do not collide with its own.
   */
  others: values(text(limits.PATTERN_LENGTH_MAX), limits.FILES_PER_MODULE_MAX),
  /**
   * What happens to the files of an earlier result that the new one lacks.
   * @default they stay, with a warning
   */
  leftovers: trailing(choice('remove', 'keep')),
});

/**
 * All fields of a module except its name and dependencies. Modules that differ only in name and
 * dependencies share one template.
 */
export const moduleTemplate = struct({
  action,
  env: textMap(text(limits.ENV_VALUE_LENGTH_MAX), limits.ENTRIES_PER_RECORD_MAX),
  requires,
  /**
   * The timeout, or 0 for none.
   * @default 30 min
   */
  timeoutMs: whole(0, limits.DURATION_MS_MAX),
  retry,
  /**
   * Whether the module has external side effects. An effectful module never runs on two nodes at
   * once.
   */
  effectful: flag,
  /**
   * The duration declared in the pipeline, or 0 if there is none. The planner prefers it to a
   * duration learned from earlier runs.
   */
  durationMs: duration,
  /**
   * Priority, limits and hedging.
   * @default `ordinaryModule`
   */
  policy: optional(modulePolicy),
  /** The input and output files, absent if there are none. Not allowed for registered functions. */
  files: optional(moduleFiles),
  /**
   * Whether a recorded result of the same work may be reused instead of running the module. Not
   * allowed for effectful modules or registered functions.
   */
  cache: mark,
  /**
   * A directory that is saved while the module runs and restored for its next execution. Not
   * allowed for registered functions.
   */
  checkpoint: optional(checkpoint),
  /**
   * Runs the module once per item of a list. The list is resolved when the module's dependencies
   * have succeeded.
   */
  foreach: optional(foreach),
  description: passthrough(
    trailing(text(limits.DESCRIPTION_LENGTH_MAX, 1)),
    'A description of the module, shown in the plan and in `runs view`',
  ),
  /**
   * Whether to keep partial outputs when the module fails. They are only for inspection and are not
   * passed to other modules.
   */
  outputsOnFailure: trailing(flag),
  condition: trailing(condition),
  /**
   * Whether the run continues if this module fails. Its dependents then run with whatever outputs
   * exist.
   */
  continueOnError: trailing(flag),
  itemNames,
  /**
   * Time between SIGTERM and SIGKILL when the module is stopped.
   * @default GRACE_MS
   */
  graceMs: trailing(whole(0, limits.GRACE_MS_MAX)),
  /**
   * The entries of `needs` that are for ordering only. The module waits for them to finish with any
   * result, and receives none of their outputs.
   */
  after: trailing(values(position, limits.ENTRIES_PER_RECORD_MAX)),
  /**
   * Names of the fail-fast groups that the module belongs to. When it fails after all its retries,
   * the other modules in those groups are cancelled.
   */
  together: trailing(values(name, limits.ENTRIES_PER_RECORD_MAX)),
  caches: trailing(list(keyedCache, limits.CACHES_PER_MODULE_MAX)),
  excusedItems,
  cacheHints: trailing(cacheHints),
  /** Makes the module wait instead of running its action (`core/cell/waits`). */
  wait: trailing(wait),
  /** The names of the secrets that the module's expressions read. It gets no others. */
  secrets: trailing(values(text(SECRET_NAME_LENGTH_MAX, 1, SECRET_NAME), SECRETS_PER_MODULE_MAX)),
  /** The container in which the command or the steps run. */
  container: trailing(container),
  /** The containers of the services that have one. */
  serviceContainers: trailing(list(serviceContainer, limits.SERVICES_MAX)),
  /** Whether the module's shells get a throwaway home directory and a read-only system. */
  sandbox: trailing(flag),
  /** Whether the module's shells get a throwaway home directory. */
  temporaryHome: trailing(flag),
  /**
   * Those of `secrets` that are passed as environment variables of the same names. If such a secret
   * does not exist, the node's own variable is used.
   */
  variableSecrets: trailing(
    values(text(SECRET_NAME_LENGTH_MAX, 1, SECRET_NAME), SECRETS_PER_MODULE_MAX),
  ),
  /**
   * Prefers the node on which the dependency at position `module` ran, and waits up to `waitMs` for
   * it (`core/plan/affinity.ts`).
   */
  affinity: trailing(struct({ module: position, waitMs: whole(0, limits.AFFINITY_WAIT_MS_MAX) })),
  /**
   * Whether the module gets the output values of dependencies and items that did not succeed. For
   * the default, see `core/cell/state/failed-values/rule.ts`.
   */
  failedValues: trailing(choice('include', 'omit')),
  legacyName,
  legacyItemNames,
  /**
   * Whether a cached module is given only the parameters that it names, and neither the pipeline
   * file nor its item's position.
   */
  strictCache: trailing(flag),
  /** The command of `skein exec`. */
  invocation: trailing(invocation),
  /**
   * Set if the items are the rows of a table (`core/cell/spec/lists/rows.ts`). `param` names the
   * table, and is '' if a module wrote it.
   */
  rows: trailing(struct({ param: text(limits.NAME_LENGTH_MAX) })),
  /** The conda packages with which the module runs. */
  packages: trailing(packages),
  /** Makes the module a publisher, which writes its inputs to a share instead of running `action`. */
  publishes: trailing(publishes),
  groups,
  /** The npm packages that a JavaScript function gets as their installed files. */
  npmPackages: trailing(npmPackages),
  /** Whether a task names errors in `retry.never`. Its `env` has the names, for its bundle. */
  hasFinalErrors: trailing(flag),
  /** Whether the execution's directory appears at `/skein`, if its node can provide that path. */
  fixedPath: trailing(flag),
  /** Set if the module's inputs also have the artifacts that failed modules have kept. */
  failedFiles: trailing(choice('include')),
  /**
   * Set for a module over a table parameter whose rows succeed or fail one by one
   * (`core/cell/spec/lists/independent-rows.ts`).
   */
  independentRows: trailing(
    struct({
      /** False if the module's condition reads its dependencies, so that all their rows must end. */
      startsEarly: flag,
    }),
  ),
  /** Whether the module says `effectful: false` (`core/cell/state/lineage/triggered-work.ts`). */
  hasNoEffects: added(11, flag, drop('without it, the module only waits during a partition')),
});

export type ModuleAction = Infer<typeof action>;
export type Requires = Infer<typeof requires>;
export type RetrySpec = Infer<typeof retry>;
export type Limit = Infer<typeof limit>;
export type ModulePolicy = Infer<typeof modulePolicy>;

export type InputSpec = Infer<typeof input>;
export type OutputSpec = Infer<typeof output>;
export type ModuleFiles = Infer<typeof moduleFiles>;
export type KeyedCache = Infer<typeof keyedCache>;
export type CheckpointSpec = Infer<typeof checkpoint>;
export type CacheHints = Infer<typeof cacheHints>;
export type Condition = Infer<typeof condition>;
export type ForeachSource = Infer<typeof foreachSource>;
export type ForeachSpec = Infer<typeof foreach>;
export type ModuleTemplate = Infer<typeof moduleTemplate>;

export type ModuleSpec = ModuleTemplate & {
  readonly name: string;
  /** Positions of the module's dependencies in the run's module list. */
  readonly needs: readonly number[];
};

/** The module fields declared with `passthrough(…)`, which are copied unchanged from the pipeline file. */
export type PassthroughFields = PassthroughOf<typeof moduleTemplate.fields>;

export const passthroughFields = Object.entries(moduleTemplate.fields).filter(
  (entry): entry is [keyof PassthroughFields, PassthroughShape] => 'help' in entry[1],
);

const passthroughNames = passthroughFields.map(([name]) => name);

export type ModuleSummary = PassthroughFields &
  Pick<
    ModuleTemplate,
    | 'itemNames'
    | 'condition'
    | 'continueOnError'
    | 'excusedItems'
    | 'wait'
    | 'legacyName'
    | 'legacyItemNames'
    | 'independentRows'
    | 'groups'
  > & { readonly wasEffectful?: boolean };

/**
 * The module fields, besides name and dependencies, that are kept after a run has finished. Most
 * modules set none of them.
 */
export const moduleSummary: StructShape<ModuleSummary> = {
  kind: 'struct',
  fields: {
    ...Object.fromEntries(passthroughFields),
    itemNames,
    condition: trailing(condition),
    continueOnError: trailing(flag),
    excusedItems,
    wait: trailing(wait),
    legacyName,
    legacyItemNames,
    // A field named `effectful` would always be written, because each module has one.
    wasEffectful: trailing(flag),
    groups,
  },
};

/** Returns only the fields declared with `passthrough(…)` from an object that may have others. */
export function passthroughFieldsOf(module: PassthroughFields): PassthroughFields {
  const given: Record<string, unknown> = {};
  for (const name of passthroughNames) if (module[name] !== undefined) given[name] = module[name];
  return given;
}
