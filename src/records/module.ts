/**
 * What a run is made of: one module, as it travels, lies in the log and is executed. Made by src/pipeline from what people
 * write. A new field is added at the end of `moduleTemplate`, as `added(…)` or `word(…)`.
 */
import * as limits from './limits.ts';
import {
  added,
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
  word,
  type Infer,
  type StructShape,
  type WordShape,
  type WordsOf,
} from './shape.ts';

const name = text(limits.NAME_LENGTH_MAX, 1);
const names = values(name, limits.ENTRIES_PER_RECORD_MAX);
const duration = number(0, limits.DURATION_MS_MAX);
/** Of a module in its run. */
const position = whole(0, limits.MODULES_PER_RUN_MAX);
const parallelMax = whole(0, limits.PARALLEL_MAX);
const variable = text(limits.NAME_LENGTH_MAX, 1, /^[A-Za-z_][A-Za-z0-9_]*$/);

const action = union({
  /** A shell command; `${{ … }}` references were replaced by environment variables at parse time. */
  run: struct({ command: text(limits.COMMAND_LENGTH_MAX) }),
  /** A function of a bundle that travels with the run. `sourceName` is the path as written, for messages. */
  bundle: struct({ bundle: name, export: name, sourceName: text(limits.SOURCE_NAME_LENGTH_MAX) }),
  /** A function that an embedding program registered with `createNode({ modules })`. */
  registered: struct({ function: name }),
});

const requires = struct({
  /** Cpu slots reserved while claimed. @default 1 */
  cpu: number(0, limits.CPU_PER_MODULE_MAX),
  /** Memory reserved while claimed, bytes. @default 0 */
  memory: whole(0, limits.MEMORY_BYTES_MAX),
  /** `key` (present) or `key=value` (equal). */
  labels: names,
  /** Tool name → version range such as `>=6`, or `*`. */
  tools: textMap(text(limits.NAME_LENGTH_MAX), limits.ENTRIES_PER_RECORD_MAX),
  /** `linux`, `darwin`, `win32`; empty = any. */
  os: names,
  /** `x64`, `arm64`; empty = any. */
  arch: names,
});

/** How an execution failed: its exit code, or the code of its error. */
const retryEnds = added(
  2,
  values(text(limits.NAME_LENGTH_MAX, 1, /^(?:[1-9]\d{0,2}|[A-Z_]+)$/), limits.RETRY_ENDS_MAX),
);

const retry = struct({
  /** Executions in all, the first one included. @default 1 */
  attempts: whole(1, limits.RETRY_ATTEMPTS_MAX),
  /** Wait before the second attempt. @default 5000 */
  backoffMs: duration,
  /** @default 2 */
  factor: number(1, limits.RETRY_FACTOR_MAX),
  /** Spread the wait over [0.5, 1.5) of itself. @default true */
  jitter: flag,
  /** @default 300000 */
  capMs: duration,
  /** Only what failed like this is tried again. @default whatever failed */
  only: retryEnds,
  /** What failed like this is not, whatever `only` says. */
  never: retryEnds,
  /** After it was killed for want of memory the next attempt asks for so many times as much. @default 1 */
  memoryFactor: added(3, number(1, limits.RETRY_FACTOR_MAX)),
});

/** Claimed only while fewer than `max` claims in the whole cell hold `key`. */
const limit = struct({ key: name, max: whole(1, limits.PARALLEL_MAX) });

const modulePolicy = struct({
  /** 1 to 10; 0 = that of its run. */
  priority: whole(limits.PRIORITY_MIN, limits.PRIORITY_MAX, 0),
  /** All of them must have room; each key once. A mutex is a limit of 1. */
  limits: list(limit, limits.LIMITS_PER_MODULE_MAX),
  /** A second copy starts when an execution takes this many times the predicted duration; 0 = never. Not for effectful ones. */
  hedgeFactor: number(limits.HEDGE_FACTOR_MIN, limits.HEDGE_FACTOR_MAX, 0),
});

/** What came with the run. `param` is the name of a parameter whose value is a FilesRef. */
const paramInput = struct({ variable, param: name });
/** What another module left: the position of the module, one of `needs`, and the name of its output. */
const outputInput = struct({ variable, module: position, output: name });

const input = either('param', ['param', 'output'], paramInput, outputInput);

const output = struct({
  name,
  /** Glob, relative to the work folder, with `/`. */
  pattern: text(limits.PATTERN_LENGTH_MAX),
  /** Where nothing matches it has no files, and the module has not failed for that. */
  optional: added(3, flag),
});

const moduleFiles = struct({
  /** Files that are put into the work folder before a module starts; `variable` of the environment tells where they are. */
  inputs: list(input, limits.FILES_PER_MODULE_MAX),
  outputs: list(output, limits.FILES_PER_MODULE_MAX),
});

/** Files that later runs find again by their key (`runtime/caches`). */
const keyedCache = struct({
  /** With expressions, which the node evaluates that executes the module. */
  key: text(limits.CACHE_KEY_WRITTEN_MAX, 1),
  /** What the keys of others begin with that will do; the first comes first. */
  restoreKeys: values(text(limits.CACHE_KEY_WRITTEN_MAX, 1), limits.RESTORE_KEYS_MAX),
  /** Paths and patterns below the work folder, with `/`. */
  paths: values(text(limits.PATTERN_LENGTH_MAX, 1), limits.FILES_PER_MODULE_MAX),
  /** Whether it is taken, kept, or both. */
  policy: choice('pull-push', 'pull', 'push'),
  /** After which end it is kept. */
  when: choice('on_success', 'on_failure', 'always'),
});

const checkpoint = struct({
  /** Below the work folder, with `/`. */
  folder: text(limits.PATTERN_LENGTH_MAX),
  everyMs: number(limits.CHECKPOINT_EVERY_MS_MIN, limits.CHECKPOINT_EVERY_MS_MAX),
});

/** A `module` is one of `needs`; if it has `foreach` itself, what all its items left counts, in their order. */
const foreachSource = union({
  /** The files of an output. */
  files: struct({ module: position, output: name }),
  /** An output value: a list, or text that is the JSON of one. */
  value: struct({
    module: position,
    output: name,
    /** Numbers in the text keep what was written (`core/lib/written.ts`). */
    noted: added(1, flag),
    /** It is a whole matrix, whose combinations are the items. */
    matrix: added(3, flag),
  }),
  /** Files that came with the run: a parameter whose value is a FilesRef. */
  param: struct({
    param: name,
    /** What the files are called, one a line (`core/cell/spec/file-names.ts`). */
    names: added(3, text(limits.LISTED_NAMES_LENGTH_MAX)),
  }),
  list: struct({
    values: jsonList(limits.FOREACH_ITEMS_MAX),
    /** The same with numbers as they were written, where that tells more (`core/lib/written.ts`). */
    written: added(1, jsonList(limits.FOREACH_ITEMS_MAX)),
    /** What each item requires; absent: all what the module does. */
    requires: added(2, list(requires, limits.FOREACH_ITEMS_MAX)),
    /** Of values that are maps, in the order written, which items are named by: the log keeps maps in an order of its own. */
    fields: added(3, names),
  }),
});

const foreach = struct(
  {
    source: foreachSource,
    /** The first item that fails for good cancels the others. */
    failFast: flag,
    /** Items claimed at a time; 0 = as many as there is room for. */
    parallelMax,
  },
  'source',
);

/** Whether it is executed once what it needs has ended (`core/cell/state/conditions.ts`). Absent: when all of it has succeeded. */
const condition = struct({
  /** The expression, for people and for whoever evaluates it. */
  text: text(limits.CONDITION_LENGTH_MAX, 1),
  /** Bits: the standings of what it needs under which it may be executed. */
  under: whole(0, limits.UNDER_ALL),
  /** It also reads what its needs left, or what an item is: whoever leads evaluates it when that is known. */
  open: flag,
  /** What stands in the pipeline file, where that is another text: the module is in a part. '' = nothing. */
  written: added(3, text(limits.CONDITION_LENGTH_MAX)),
});

/** What the items of its `foreach` were called: kept of a finished run, whose lists are gone. */
const itemNames = added(2, values(text(limits.ITEM_NAME_LENGTH_MAX), limits.FOREACH_ITEMS_MAX));

/** Positions in its list of the items that may fail as with `continueOnError`, where the others may not. */
const excusedItems = added(3, values(whole(0, limits.FOREACH_ITEMS_MAX), limits.FOREACH_ITEMS_MAX));

/** All of a module but what differs between modules that are otherwise equal. */
export const moduleTemplate = struct({
  action,
  env: textMap(text(limits.ENV_VALUE_LENGTH_MAX), limits.ENTRIES_PER_RECORD_MAX),
  requires,
  /** 0 = none. @default 30 min */
  timeoutMs: whole(0, limits.DURATION_MS_MAX),
  retry,
  /** Touches the world outside: never executed by two nodes at once. */
  effectful: flag,
  /** Declared duration, 0 = unknown; the planner orders by it until it has measured ones. */
  durationMs: duration,
  /** Absent: `ordinaryModule`. */
  policy: optional(modulePolicy),
  /** Absent: it takes no files and leaves none. Not of registered functions. */
  files: optional(moduleFiles),
  /** A recorded result of the same work may stand for its execution. Neither effectful nor `registered`. */
  cache: mark,
  /** A folder that is kept while the module is executed, and given to its next execution. Not of `registered`. */
  checkpoint: optional(checkpoint),
  /** It is executed once for each item of a list that is known when its needs have succeeded. */
  foreach: optional(foreach),
  /** What it does, for people. */
  description: word(
    1,
    text(limits.DESCRIPTION_LENGTH_MAX, 1),
    'A description of the module, shown in the plan and in `runs view`',
  ),
  /** What there is of its outputs when it fails is kept, too: nobody takes it, people look at it. */
  outputsOnFailure: added(1, flag),
  condition: added(2, condition),
  /** When it fails, its run does not, and what needs it goes on with what there is. */
  continueOnError: added(2, flag),
  itemNames,
  /** From SIGTERM to SIGKILL when it is stopped. @default GRACE_MS */
  graceMs: added(3, whole(0, limits.GRACE_MS_MAX)),
  /** Those of `needs` of which only the end counts, however it was: nothing of them reaches the module. */
  after: added(3, values(position, limits.ENTRIES_PER_RECORD_MAX)),
  /** Any names: when one of them fails for good, others that share one with it are cancelled. */
  together: added(3, values(name, limits.ENTRIES_PER_RECORD_MAX)),
  caches: added(3, list(keyedCache, limits.CACHES_PER_MODULE_MAX)),
  excusedItems,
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
export type Condition = Infer<typeof condition>;
export type ForeachSource = Infer<typeof foreachSource>;
export type ForeachSpec = Infer<typeof foreach>;
export type ModuleTemplate = Infer<typeof moduleTemplate>;

export type ModuleSpec = ModuleTemplate & {
  readonly name: string;
  /** Positions in the list of modules of the run. */
  readonly needs: readonly number[];
};

/** What pipeline files say in the words of the record. */
export type ModuleWords = WordsOf<typeof moduleTemplate.fields>;

export const moduleWords = Object.entries(moduleTemplate.fields).filter(
  (entry): entry is [keyof ModuleWords, WordShape] => 'help' in entry[1],
);

export type ModuleSummary = ModuleWords &
  Pick<ModuleTemplate, 'itemNames' | 'condition' | 'continueOnError' | 'excusedItems'>;

/** What a finished run keeps of a module besides its name and needs: for most nothing. */
export const moduleSummary: StructShape<ModuleSummary> = {
  kind: 'struct',
  fields: {
    ...Object.fromEntries(moduleWords),
    itemNames,
    condition: added(3, condition),
    continueOnError: added(3, flag),
    excusedItems,
  },
};

/** Only the words of a module, of whatever has them among others. */
export function wordsOf(module: ModuleWords): ModuleWords {
  const given = moduleWords.filter(([name]) => module[name] !== undefined);
  return Object.fromEntries(given.map(([name]) => [name, module[name]]));
}
