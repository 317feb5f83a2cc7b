/** The public types of tasks. Their comments become docs/reference/tasks.md. */
import type {
  defineModule,
  definePipeline,
  ModuleDefinition,
  RetryDefinition,
  RetryEnd,
} from '../pipeline/builder.ts';
import type { ModuleContext } from '../ports/module-function.ts';

/** A function with its dependencies. A run of it takes the input `I` and gives the result `R`. */
export interface Task<in I, out R> {
  /** The name of the task, and of its module and its runs. */
  readonly name: string;
  /** This member only carries the types. It has no value. */
  readonly '~types': (input: I) => R;
}

/** A task that has `outputs`. */
export interface TaskWithFiles<I, R, Name extends string, Path = string> extends Task<I, R> {
  /** The task's artifacts by name, for the `inputs` of other tasks. */
  readonly outputs: { readonly [K in Name]: Artifact<I, Path> };
}

/** One of the `outputs` of a task. */
export interface Artifact<in I, out Path> {
  /** The task that writes it. */
  readonly task: Task<I, unknown>;
  /** Its key in `outputs`. */
  readonly output: string;
  /** This member only carries the type. It has no value. */
  readonly '~path'?: () => Path;
}

export type AnyTask = Task<never, unknown>;

/** The input of a task, as in `InputOf<typeof load>`. */
export type InputOf<T> = [T] extends [never]
  ? unknown
  : [T] extends [Task<infer I, unknown>]
    ? I
    : never;

/** The result of a task, as in `ResultOf<typeof load>`. */
export type ResultOf<T> = T extends Task<never, infer R> ? R : never;

/** The second argument of a task's function. */
export interface TaskContext<Needs = unknown, Inputs = unknown> extends Pick<
  ModuleContext,
  | 'signal'
  | 'log'
  | 'progress'
  | 'env'
  | 'attempt'
  | 'runId'
  | 'idempotencyKey'
  | 'fence'
  | 'workDir'
  | 'checkpointDir'
> {
  /** The results of the tasks in `needs`, under the same keys. */
  readonly needs: Needs;
  /** The paths of the files in `inputs`, under the same keys. */
  readonly inputs: Inputs;
  /** Runs a command, and writes its output to the log. */
  readonly exec: Exec;
}

/** The second argument of the function of `task.each`. */
export interface ItemContext<
  Input = unknown,
  Needs = unknown,
  Inputs = unknown,
> extends TaskContext<Needs, Inputs> {
  /** The run's input, since the first argument is the element. */
  readonly input: Input;
}

/** Runs a command in the working directory. It is stopped if the task is cancelled. */
export interface Exec {
  /** Runs a script with `sh -e`, or on Windows with `cmd`. */
  (script: string, options?: ExecOptions): Promise<ExecResult>;
  /** Runs a program without a shell, so the arguments need no quoting. */
  (program: string, args: readonly string[], options?: ExecOptions): Promise<ExecResult>;
}

/** The last argument of `exec`. */
export interface ExecOptions {
  /** The directory of the command, relative to the working directory. */
  readonly cwd?: string;
  /** Additional environment variables. */
  readonly env?: Readonly<Record<string, string>>;
  /** With `false`, an exit code other than 0 is returned instead of thrown. */
  readonly check?: boolean;
}

/** The result of `exec`. */
export interface ExecResult {
  /** The command's exit code. */
  readonly exitCode: number;
  /** The standard output. Reading it throws if it had more than 16 million characters. */
  readonly stdout: string;
  /** The standard error, with the same limit. */
  readonly stderr: string;
}

/** Unlike `ModuleDefinition`, this type has all the forms that a key accepts. */
export type AcceptedModule = Parameters<typeof defineModule>[0];

/** The keys of a module that mean the same for a task. */
export const moduleKeys = [
  'description',
  'retry',
  'timeout',
  'grace',
  'effectful',
  'requires',
  'affinity',
  'together',
  'duration',
  'priority',
  'mutex',
  'limit',
  'hedge',
  'env',
  'env-file',
  'secrets',
  'source',
  'cache',
  'checkpoint',
  'publish',
  'leftovers',
  'outputs-on-failure',
  'max-parallel',
  'fail-fast',
] as const;
export type ModuleOptions = Pick<AcceptedModule, Exclude<(typeof moduleKeys)[number], 'retry'>> & {
  /** Retries the task when it fails. A number is the total number of attempts. */
  readonly retry?: number | TaskRetry;
};

/** `& {}` keeps the codes among an editor's suggestions. */
type FinalError = RetryEnd | (string & {});

interface TaskRetry extends Omit<RetryDefinition, 'never'> {
  /** The failures that are never retried: codes, and the names of errors or of their classes. */
  readonly never?: FinalError | readonly FinalError[];
}

/** The top-level keys of a pipeline that `defineTasks` accepts. */
export const pipelineKeys = [
  'source',
  'env',
  'env-file',
  'on',
  'notify',
  'concurrency',
  'deadline',
  'priority',
  'max-parallel',
  'retention',
] as const;
export type PipelineOptions = Pick<
  Parameters<typeof definePipeline>[0],
  (typeof pipelineKeys)[number]
>;

/** The conditions of tasks that run although a dependency has failed. */
export type CleanupCondition = 'always()' | 'failure()';

type NeededTasks = Readonly<Record<string, AnyTask>>;
export type InputFiles = Readonly<Record<string, Artifact<never, unknown> | `share:${string}`>>;
type OutputPath = NonNullable<ModuleDefinition['outputs']>[string];

/** Gives `undefined` if an option is set, and `never` if it is omitted. */
type UndefinedIf<Option> = [Option] extends [never] ? never : undefined;
/** `& {}` makes the compiler's messages show the members instead of this name. */
type Results<N, Missing = never> = { [K in keyof N]: ResultOf<N[K]> | Missing } & {};
type Paths<F, Missing> = {
  [K in keyof F]: F[K] extends Artifact<never, infer Path> ? Path | Missing : string;
} & {};
type Producer<File> = File extends Artifact<infer I, unknown> ? Task<I, unknown> : never;
type UpstreamInput<N, F, After> = InputOf<N[keyof N] | Producer<F[keyof F]> | After>;
type Defined<I, R, Output extends string, Missing> = [Output] extends [never]
  ? Task<I, R | Missing>
  : TaskWithFiles<I, R | Missing, Output, string | Missing>;

type Condition<I, N, Verdict> = (
  input: I,
  context: Pick<TaskContext<Results<N>>, 'needs' | 'env' | 'log' | 'signal'>,
) => Verdict;

/** The options of `task` and `task.each`. */
export interface TaskOptions<
  Fn,
  Needs,
  Inputs,
  Output extends string,
  After,
  If,
  MayFail,
> extends ModuleOptions {
  /** The function. It receives the run's input and a context, and may be asynchronous. */
  readonly fn: Fn;
  /** The tasks whose results the function receives, such as `{ rows: load }`. */
  readonly needs?: Needs;
  /** The tasks that must end first, whether or not they succeed. */
  readonly after?: After;
  /**
   * The files to fetch, such as `{ site: build.outputs.site }` or `{ ref: 'share:lab/ref.fa' }`.
   * The task that writes them becomes a dependency. The artifacts of `task.each` arrive in
   * numbered directories.
   */
  readonly inputs?: Inputs;
  /** The files to keep, as a map from name to a path or pattern in the working directory. */
  readonly outputs?: { readonly [K in Output]: OutputPath };
  /**
   * A function of the input and `{ needs, env }`. If it returns false, the task is skipped, and its
   * result and files are `undefined`. It runs as the module `NAME:if`, without the task's
   * `requires` and locks. With `'always()'` or `'failure()'`, the task also or only runs after a
   * dependency has failed, so each of its `needs` may be `undefined`.
   */
  readonly if?: If;
  /**
   * Lets the run continue if the task fails. Its result is then `undefined`. The result of
   * `task.each` has only the items that succeeded.
   */
  readonly 'continue-on-error'?: MayFail;
  /**
   * The schedules, webhook or directory that start the task, as in a pipeline's `on`. It takes
   * effect with `skein trigger add`. The `on` of `defineTasks` starts only its file's default export.
   */
  readonly on?: PipelineOptions['on'];
  /**
   * How long a `key` that was given to `trigger` starts no second job, even after the first job
   * has expired. The default is `'7d'`. It takes effect with `skein trigger add`.
   */
  readonly 'keep-keys'?: Exclude<ModuleOptions['timeout'], 0 | undefined>;
}

/** The result of `defineTasks`, which is usually called `task`. */
export interface TaskBuilder {
  /** Defines a task. Its input type combines its own with those of all its dependencies. */
  <
    I,
    R,
    IfInput,
    N extends NeededTasks = {},
    F extends InputFiles = {},
    Output extends string = never,
    After extends readonly AnyTask[] = [],
    Verdict extends boolean | Promise<boolean> = never,
    Cleanup extends 'always' | 'failure' = never,
    MayFail extends boolean = never,
  >(
    name: string,
    options: TaskOptions<
      (
        input: I,
        context: TaskContext<Results<N, UndefinedIf<Cleanup>>, Paths<F, UndefinedIf<Cleanup>>>,
      ) => R,
      N,
      F,
      Output,
      After,
      Condition<IfInput, N, Verdict> | `${Cleanup}()`,
      MayFail
    >,
  ): Defined<
    I & IfInput & UpstreamInput<N, F, After[number]>,
    Awaited<R>,
    Output,
    UndefinedIf<Verdict | Exclude<Cleanup, 'always'> | Exclude<MayFail, false>>
  >;

  /**
   * Defines a task that calls `fn` for each element of the result of `list`. Its result is the list
   * of their results, in order. `if` decides once for all elements.
   */
  each<
    I,
    Element,
    R,
    IfInput,
    N extends NeededTasks = {},
    F extends InputFiles = {},
    Output extends string = never,
    After extends readonly AnyTask[] = [],
    Verdict extends boolean | Promise<boolean> = never,
  >(
    name: string,
    list: Task<I, readonly Element[]>,
    options: TaskOptions<
      (
        element: NoInfer<Element>,
        context: ItemContext<NoInfer<I>, Results<N>, Paths<F, never>>,
      ) => R,
      N,
      F,
      Output,
      After,
      Condition<IfInput, N, Verdict>,
      boolean
    >,
  ): Defined<
    I & IfInput & UpstreamInput<N, F, After[number]>,
    Awaited<R>[],
    Output,
    UndefinedIf<Verdict>
  >;
}
