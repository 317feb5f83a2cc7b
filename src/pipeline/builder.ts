/**
 * Defines pipelines in TypeScript. `definePipeline` accepts the same keys as the YAML format and
 * produces the same model. TypeScript adds loops, functions and type checking.
 */
import type { Json } from '../records/json.ts';
import type { KeyedCache, PassthroughFields } from '../records/module.ts';

// A pipeline file gets this module as `skein`, and its functions may import these.
export { errorCodes, isSkeinError, SkeinError } from '../errors.ts';

/** A duration such as `500ms`, `10s`, `5m`, `2h` or `7d`. */
export type Duration = `${number}${'ms' | 's' | 'm' | 'h' | 'd'}`;
/** A size such as `512MiB`, `4G` or `1GB`. */
export type Size = `${number}${'B' | `${'K' | 'M' | 'G' | 'T'}${'' | 'B' | 'i' | 'iB'}`}`;

interface ParamBase {
  readonly description?: string;
  /**
   * Whether a run without this parameter is refused.
   * @default true unless there is a `default`
   */
  readonly required?: boolean;
}
interface NumericParam extends ParamBase {
  readonly default?: number;
  /** The smallest allowed value. Both `min` and `max` are inclusive. */
  readonly min?: number;
  readonly max?: number;
  readonly enum?: readonly number[];
}
export interface StringParam extends ParamBase {
  readonly type?: 'string';
  readonly default?: string;
  readonly enum?: readonly string[];
}
export interface IntegerParam extends NumericParam {
  readonly type: 'integer';
}
export interface NumberParam extends NumericParam {
  readonly type: 'number';
}
export interface BooleanParam extends ParamBase {
  readonly type: 'boolean';
  readonly default?: boolean;
  readonly enum?: readonly boolean[];
}
/**
 * A parameter whose files are uploaded from the submitter's machine. Modules receive them through
 * `inputs`.
 */
export interface FileParam extends ParamBase {
  /**
   * `file` accepts one file. `files` accepts a directory or a pattern, and keeps the relative
   * paths.
   */
  readonly type: 'file' | 'files';
  /**
   * Identifies files on a share by their content instead of their size and modification time.
   * @default false
   */
  readonly checksum?: boolean;
  /** The path or pattern to use if none is given, relative to the pipeline file. */
  readonly default?: string;
}

type ColumnType = 'string' | 'integer' | 'number' | 'boolean' | 'file';

/** How a table is read. */
export interface TableDefinition {
  /** The types of columns, by name. All other columns are text. */
  readonly columns?: Readonly<
    Record<
      string,
      | ColumnType
      | { readonly type?: ColumnType; readonly required?: boolean; readonly checksum?: boolean }
    >
  >;
  /** The character between cells. By default it is detected. */
  readonly delimiter?: string;
  /** The decimal mark. By default it is detected. */
  readonly decimal?: '.' | ',';
  /** The encoding of a file without a byte order mark, such as `windows-1252`. */
  readonly encoding?: string;
  /** The sheet of an .xlsx workbook. It is required if several have data. */
  readonly sheet?: string;
  /** The section to read, such as `Data` for the rows below `[Data]`. */
  readonly section?: string;
  /** Whether rows that start with `#` are skipped. By default they are data, with a warning. */
  readonly comments?: boolean;
}

/** The long form of `share:NAME/PATH` in `inputs` and `foreach`. */
interface SharePathDefinition {
  /** A file, directory or pattern, as `share:NAME/PATH`. */
  readonly path: string;
  /**
   * Identifies the files by their content instead of their size and modification time.
   * @default false
   */
  readonly checksum?: boolean;
}

/** A CSV, TSV, JSON or JSON Lines file whose rows a `foreach` iterates over. */
export interface TableParam extends Omit<FileParam, 'type'>, TableDefinition {
  readonly type: 'table';
}
export type ParamDefinition =
  | StringParam
  | IntegerParam
  | NumberParam
  | BooleanParam
  | FileParam
  | TableParam;

/** The value of a file parameter, as a `modules` function receives it. */
export interface FileValue {
  readonly kind: 'file' | 'program' | 'tree';
  /** The content identifier of the blob. Equal content has the same CID. */
  readonly cid: string;
  /** The file name, or '' for a parameter of type `files`. */
  readonly name: string;
  /** The total size in bytes. */
  readonly size: number;
  readonly count: number;
}

/**
 * A string with an expression. It may use `params`, and also `item` or `matrix` in a module with
 * `foreach` or `strategy`.
 */
export type ItemExpression = `${string}\${{${string}`;

export interface RequiresDefinition {
  /**
   * The number of CPU slots to reserve for the module.
   * @default 1
   */
  readonly cpu?: number | ItemExpression;
  /**
   * The memory to reserve for the module.
   * @default none
   */
  readonly memory?: Size | ItemExpression;
  /**
   * The GPUs to assign to the module alone: a number, or a number and the memory of each device.
   * @default none
   */
  readonly gpu?:
    | number
    | ItemExpression
    | { readonly count?: number | ItemExpression; readonly memory?: Size | ItemExpression };
  /** The labels that the node must have, each as `key` (any value) or `key=value`. */
  readonly labels?: string | readonly string[];
  /**
   * The programs that the node must have, as a map from name to a version range such as `>=6`. A
   * name or a list of names accepts any version.
   */
  readonly tools?: string | readonly string[] | Readonly<Record<string, string>>;
  /**
   * The operating systems on which the module may run: `linux`, `darwin` or `win32`.
   * @default any
   */
  readonly os?: string | readonly string[];
  /**
   * The CPU architectures on which the module may run, such as `x64` or `arm64`.
   * @default any
   */
  readonly arch?: string | readonly string[];
  /**
   * The name of the node that must run the module.
   * @default any
   */
  readonly node?: string;
}

/** An exit code from 1 to 255, or an error code as `skein runs view` shows it. */
export type RetryEnd =
  | number
  | 'MODULE_EXIT'
  | 'MODULE_SIGNAL'
  | 'MODULE_MEMORY'
  | 'MODULE_THREW'
  | 'MODULE_TIMEOUT';

export interface RetryDefinition {
  /**
   * The number of attempts, including the first. Losing a node does not use up an attempt.
   * @default 1
   */
  readonly attempts?: number;
  /**
   * The delay before the second attempt.
   * @default '5s'
   */
  readonly backoff?: Duration;
  /**
   * The factor by which the delay grows after each attempt.
   * @default 2
   */
  readonly factor?: number;
  /**
   * Multiplies each delay by a random factor between 0.5 and 1.5.
   * @default true
   */
  readonly jitter?: boolean;
  /**
   * The maximum delay between attempts.
   * @default '5m'
   */
  readonly cap?: Duration;
  /**
   * The exit codes and errors that are retried. Any other failure is final.
   * @default all failures
   */
  readonly only?: RetryEnd | readonly RetryEnd[];
  /** The exit codes and errors that are never retried, even if `only` lists them. */
  readonly never?: RetryEnd | readonly RetryEnd[];
  /**
   * A factor, such as `x2`, by which `requires.memory` grows after an attempt is killed for running
   * out of memory.
   * @default 'x1'
   */
  readonly memory?: `x${number}`;
}

export interface LimitDefinition {
  /** The name of the limit. All runs in the cluster share it. */
  readonly key: string;
  /** The maximum number of modules with this key that run at once. */
  readonly max: number;
  /** Makes it a rate limit: at most `max` executions start in any period of this length. */
  readonly per?: Duration;
}

export interface OutputDefinition extends TableDefinition {
  /** A path or pattern inside the working directory. */
  readonly path: string;
  /**
   * Lets the module succeed even if no file matches `path`.
   * @default false
   */
  readonly optional?: boolean;
  /** Reads the file as a table, so that a `foreach` iterates over its rows. */
  readonly type?: 'table';
}

export interface HedgeDefinition {
  /**
   * The second execution starts after this multiple of the predicted duration.
   * @default 2
   */
  readonly factor?: number;
}

type NotifyEvent = 'failure' | 'success' | 'recovery' | 'approval' | 'unplaceable';

export interface NotifyDefinition {
  /** The address of the receiver. It may contain `${{ secrets.NAME }}`. */
  readonly url: string;
  /** @default ['failure', 'recovery'] */
  readonly on?: NotifyEvent | readonly NotifyEvent[];
  /** @default the format that the address selects, or 'json' */
  readonly format?: 'json' | 'ntfy' | 'slack' | 'email';
}

export interface ConcurrencyDefinition {
  readonly group: string;
  /**
   * Cancels the run that is in progress instead of waiting for it to finish.
   * @default false
   */
  readonly 'cancel-in-progress'?: boolean | ItemExpression;
  /**
   * With `single`, a new run replaces the run that is waiting. With `max`, all runs wait.
   * @default runs wait in order, and a push replaces a waiting build of its ref
   */
  readonly queue?: 'single' | 'max';
}

export interface ScheduleDefinition {
  /** Five fields: minute, hour, day of month, month and day of week. */
  readonly cron: string;
  /**
   * An IANA time zone, such as `Europe/Berlin`.
   * @default 'UTC'
   */
  readonly timezone?: string;
}

export interface WebhookDefinition {
  /** Who sends the deliveries. `standard` is any sender of Standard Webhooks. */
  readonly provider: 'github' | 'gitlab' | 'gitea' | 'forgejo' | 'standard';
  /** The name of the secret that deliveries are verified with. */
  readonly secret: string;
  /** The events that start a run. */
  readonly events?: string | readonly string[];
  /** Patterns for the branches whose pushes start a run. */
  readonly branches?: string | readonly string[];
  /** Patterns for the tags whose pushes start a run. */
  readonly tags?: string | readonly string[];
  /** The `file` parameter that receives the body of the delivery. */
  readonly payload?: string;
  /** The path of a payload field, such as `pusher.name`, by the parameter that receives it. */
  readonly params?: Readonly<Record<string, string>>;
  /**
   * Refuses deliveries while the trigger has this many unfinished runs.
   * @default 100
   */
  readonly 'max-runs'?: number;
}

export interface FilesTriggerDefinition {
  /** The absolute path of the directory on the watching nodes. */
  readonly path: string;
  /**
   * Patterns for the paths of the files, relative to the directory. A leading `!` excludes files.
   * @default '*'
   */
  readonly glob?: string | readonly string[];
  /**
   * How long a file must stay unchanged before it counts as complete.
   * @default '10s'
   */
  readonly settled?: Duration;
  /**
   * The pause between two scans of the directory.
   * @default '5s'
   */
  readonly poll?: Duration;
  /**
   * The parameter of type `file` that receives the file.
   * @default the only parameter of that type
   */
  readonly param?: string;
  /**
   * Every node with all these labels watches.
   * @default only the node on which the trigger was added watches
   */
  readonly labels?: string | readonly string[];
}

interface PushDefinition {
  /** Patterns for the branches whose pushes start a run. */
  readonly branches?: string | readonly string[];
  /** Patterns for the tags whose pushes start a run. */
  readonly tags?: string | readonly string[];
  /** Patterns for files, of which one must have changed. */
  readonly paths?: string | readonly string[];
  /** Whether a tag starts a run although its commit's message has `[skip ci]`. */
  readonly 'skip-ci-tags'?: 'skip' | 'run';
}

interface PullRequestDefinition extends Pick<PushDefinition, 'paths'> {
  /** Patterns for the target branch. */
  readonly branches?: string | readonly string[];
}

export interface TriggersDefinition {
  /** The pushes that start a run in a followed repository. */
  readonly push?: PushDefinition | null;
  /** The pull requests that start a run in a followed repository. */
  readonly 'pull-request'?: PullRequestDefinition | null;
  /** Starts a run for each signed request to `/hooks/NAME` on any node. */
  readonly webhook?: WebhookDefinition;
  /** Starts a run for each new, complete file in a watched directory. */
  readonly files?: FilesTriggerDefinition;
  /** The scenarios and job types of the compatible HTTP APIs that run this pipeline. */
  readonly jobs?: string | readonly string[];
  /** The times at which a run starts. A string is a cron expression in UTC. */
  readonly schedule?: string | ScheduleDefinition | readonly (string | ScheduleDefinition)[];
  /**
   * What happens if the trigger fires while one of its runs has not finished.
   * @default 'skip' for a scheduled time, otherwise 'allow'
   */
  readonly overlap?: 'skip' | 'queue' | 'replace' | 'allow';
  /**
   * How late the last missed time may still start a run after an outage. The minimum is `1m`.
   * @default '1h'
   */
  readonly 'catch-up'?: Duration;
  /** The longest time without a successful run, after which the trigger is reported as overdue. */
  readonly expect?: Duration;
  /** How long a key that a caller gives starts no second run, even after the first has expired. */
  readonly 'keep-keys'?: Duration;
}

/**
 * A dependency cache: paths in the working directory that are saved under a key and restored in
 * later runs.
 */
export interface CacheDefinition {
  /**
   * The key under which the cache is saved and found. It may contain expressions such as
   * `${{ hashFiles('package-lock.json') }}`, which hashes source files. The `files` form builds the
   * key from the hash of those files.
   */
  readonly key: string | { readonly files: string | readonly string[]; readonly prefix?: string };
  /** Key prefixes that are tried in order if no cache matches `key`. */
  readonly 'restore-keys'?: string | readonly string[];
  /** The directories, files and patterns to cache, inside the working directory. */
  readonly paths: string | readonly string[];
  /**
   * `pull` only restores the cache, `push` only saves it, and `pull-push` does both.
   * @default 'pull-push'
   */
  readonly policy?: KeyedCache['policy'];
  /**
   * Whether the cache is saved after the module succeeds, after it fails, or always.
   * @default 'on_success'
   */
  readonly when?: KeyedCache['when'];
}

/** The name of an image, or an image with further settings. */
export type ContainerDefinition =
  | string
  | {
      readonly image: string;
      /** Further options for `docker run` or `podman run`, such as `--user root`. */
      readonly options?: string | readonly string[];
      /** Mounts, as `SOURCE:/TARGET` or `SOURCE:/TARGET:ro`. */
      readonly volumes?: string | readonly string[];
    };

export interface ServiceDefinition {
  /** The shell command. It is required unless the service has a `container`. */
  readonly run?: string;
  /** The image in which the service runs. Without `run`, the image's entrypoint is started. */
  readonly container?: ContainerDefinition;
  /**
   * The fixed port on which the service listens inside its container. `port` is forwarded to it.
   * @default without `run`, the only port that the image exposes
   */
  readonly 'container-port'?: number;
  /** The environment variables of a service with a `container`. */
  readonly env?: ModuleDefinition['env'];
  /** The name of an environment variable that receives a free port for the service. */
  readonly port?: string;
  /**
   * A readiness check: a command that is repeated until it succeeds.
   * @default wait until `port` accepts connections
   */
  readonly ready?: string;
  /**
   * How long to wait for the service to become ready before the module fails.
   * @default '60s'
   */
  readonly timeout?: Duration;
}

/** One command in the `steps` of a module. */
export interface StepDefinition extends Pick<
  ModuleDefinition,
  'shell' | 'working-directory' | 'env'
> {
  /**
   * The name of the step in logs and errors.
   * @default the `id`, or the first line of `run`
   */
  readonly name?: string;
  /** The name under which later steps read this one, as in `steps.ID.outputs.NAME`. */
  readonly id?: string;
  /** The command to run. Each `${{ … }}` is passed as an environment variable. */
  readonly run: string;
  /**
   * A condition. `success()`, `failure()` and `cancelled()` refer to the earlier steps.
   * @default 'success()'
   */
  readonly if?: string | boolean;
  /** Whether the step may fail without failing the module. A string is an expression. */
  readonly 'continue-on-error'?: boolean | string;
  /** The time limit of the step in minutes. A string is an expression. */
  readonly 'timeout-minutes'?: number | string;
}

/**
 * One unit of work in a pipeline. A module has exactly one of `run`, `steps`, `uses`, `call` and
 * `worker`.
 */
export interface ModuleDefinition extends PassthroughFields {
  /**
   * The name of the module. It is required when `modules` is a list; in a map, the key is the name.
   */
  readonly name?: string;
  /**
   * The shell command to run. Each `${{ … }}` is passed as an environment variable, so its value is
   * never run as code.
   */
  readonly run?: string;
  /** Commands that run one after another, each as its own process, in the same working directory. */
  readonly steps?: readonly StepDefinition[];
  /**
   * The output values of a module with `steps`, such as `${{ steps.build.outputs.version }}`.
   * @default the outputs of all steps
   */
  readonly 'output-values'?: Readonly<Record<string, string | number | boolean>> | false;
  /**
   * The program that runs the command: `bash`, `sh`, `python`, `pwsh`, or a command line with `{0}`
   * in place of the script file.
   * @default 'bash'
   */
  readonly shell?: string;
  /**
   * The directory in which the command starts, relative to the module's working directory.
   * @default '.'
   */
  readonly 'working-directory'?: string;
  /**
   * Background programs that the command needs, such as a database. They start before the command
   * and stop with it.
   */
  readonly services?: Readonly<Record<string, ServiceDefinition>>;
  /** The image in which `run` or all `steps` run, with Docker or podman. */
  readonly container?: ContainerDefinition;
  /** What must be edited first. The module and all modules behind it fail instead of running. */
  readonly todo?: string | readonly string[];
  /** The conda packages for a command, steps or a Python function, or an `environment.yml`. */
  readonly packages?:
    | string
    | readonly string[]
    | { readonly channels?: readonly string[]; readonly dependencies: readonly string[] };
  /** Whether `run` or `steps` get a throwaway home directory and a read-only system. */
  readonly sandbox?: boolean;
  /**
   * With `temporary`, `run` or `steps` get an empty home directory that is deleted afterwards.
   * @default 'node'
   */
  readonly home?: 'node' | 'temporary';
  /** Whether `run` or `steps` run in `/skein/work`, on every node and also beside other modules. */
  readonly 'fixed-path'?: boolean;
  /**
   * Secrets to pass as environment variables of the same names. If one does not exist, the node's
   * own variable is used.
   */
  readonly secrets?: string | readonly string[];
  /**
   * A TypeScript or Python function (`./file.ts#function`, `./file.py#function`), a reusable
   * pipeline (`./other.yaml`) or a registered function (`fn:NAME`). Paths are relative to the
   * pipeline file. Without `#function`, the default export of a TypeScript file is used.
   */
  readonly uses?: string;
  /** The parameters of the reusable pipeline that `uses` names, or the data for a `worker`. */
  readonly with?: Json;
  /** A type of work that HTTP workers take. The worker receives `with`, and no node runs it. */
  readonly worker?: string;
  /**
   * The name of a function that an embedding program has registered with `createNode({ modules })`.
   */
  readonly call?: string;
  /**
   * Waits for an approval, an event or a duration instead of running anything. Without `event`
   * and `duration`, the module waits for approval.
   */
  readonly wait?:
    | 'approval'
    | {
        readonly event?: string;
        readonly duration?: Duration;
        readonly message?: string;
        /** The only tokens, or `USER@NODE` for owners of nodes, that may approve or reject. */
        readonly approvers?: string | readonly string[];
      };
  readonly needs?: string | readonly string[];
  /** An alias of `needs`. */
  readonly dependsOn?: string | readonly string[];
  /** The modules that must finish before this one starts, whether or not they succeed. */
  readonly after?: string | readonly string[];
  /**
   * Group names of your choice. When a module fails its last attempt, the other modules in its
   * groups are cancelled.
   */
  readonly together?: string | readonly string[];
  readonly requires?: RequiresDefinition;
  /**
   * Prefers the node on which a dependency ran. The module runs elsewhere if that node stays busy,
   * is offline or does not meet `requires`.
   */
  readonly affinity?: { readonly with: string; readonly wait?: Duration };
  /**
   * The time limit of one attempt. 0 means no limit.
   * @default '30m'
   */
  readonly timeout?: Duration | 0;
  readonly 'timeout-minutes'?: number | ItemExpression;
  /**
   * The time between SIGTERM and SIGKILL when the module is cancelled, times out or its node
   * leaves. At most `10m`. Not allowed with `call`.
   * @default '5s'
   */
  readonly grace?: Duration;
  /** Retries the module when it fails. A number is the total number of attempts. */
  readonly retry?: number | RetryDefinition;
  /**
   * Marks a module with side effects, such as a deployment. Within one run, it never runs on two
   * nodes at once, unless a node that was confirmed as off is running. With `false`, a job or a
   * trigger's run continues on both sides of a partition.
   */
  readonly effectful?: boolean;
  /**
   * `true` reuses the result of an execution with the same code and inputs from any run in the
   * cluster, and is not allowed with `effectful`. `'strict'` also withholds the pipeline file, an
   * item's position and the parameters that the module does not name. An object declares a
   * dependency cache: directories that are saved for later runs. A list combines several objects,
   * and `true` or `'strict'`. Not allowed with `call`.
   * @default false
   */
  readonly cache?: OneOrList<boolean | 'strict' | CacheDefinition>;
  /**
   * Keeps the module's artifacts even if the module fails.
   * @default false
   */
  readonly 'outputs-on-failure'?: boolean;
  /**
   * The directory on a share that receives all `outputs`, as `share:NAME/PATH`, or one for each
   * named output.
   * @default nothing is published
   */
  readonly publish?: string | Readonly<Record<string, string>>;
  /**
   * What `publish` does with the files of an earlier result that the new one lacks.
   * @default 'warn'
   */
  readonly leftovers?: 'warn' | 'remove' | 'keep';
  /**
   * A condition. The module is skipped if it is false. `success()` is implied unless the condition
   * calls `success()`, `failure()`, `always()` or `cancelled()`.
   */
  readonly if?: string | boolean;
  /**
   * Lets the module fail without failing the run. Dependent modules still run, with the outputs
   * that exist.
   * @default false
   */
  readonly 'continue-on-error'?: boolean | ItemExpression;
  /**
   * Whether the module gets the output values that a dependency, or an item of one, had set before
   * it failed or was cancelled.
   * @default `omit` for a dependency whose items or artifacts the module processes, unless it is a
   * cleanup module; otherwise `include`
   */
  readonly 'failed-values'?: 'include' | 'omit';
  /**
   * Whether the module's `inputs` also have the artifacts that a failed dependency, or a failed item
   * of one, has kept with `outputs-on-failure`.
   * @default `omit`
   */
  readonly 'failed-files'?: 'include' | 'omit';
  /**
   * `DIRECTORY` or `DIRECTORY every DURATION`. The directory is saved periodically, by default
   * every `30s`, and restored for the module's next execution.
   */
  readonly checkpoint?: string;
  readonly env?: Readonly<Record<string, string | number | boolean>>;
  /** Files with `NAME=value` lines, relative to the pipeline file. `env` overrides them. */
  readonly 'env-file'?: string | readonly string[];
  /**
   * An estimate of the running time. The scheduler uses this estimate until the module's actual
   * running time has been measured.
   */
  readonly duration?: Duration;
  /**
   * The priority of this module, from 1 to 10. Higher priorities start first.
   * @default the pipeline's priority
   */
  readonly priority?: number;
  /**
   * The names of locks that the module holds while it runs. Across all runs in the cluster, one
   * module at a time holds each lock.
   */
  readonly mutex?: string | readonly string[];
  /** Limits how many modules with the same key run at once, across all runs in the cluster. */
  readonly limit?: LimitDefinition | readonly LimitDefinition[];
  /**
   * Starts a second execution on an idle node when the first takes much longer than predicted. Not
   * allowed with `effectful`.
   * @default false
   */
  readonly hedge?: boolean | HedgeDefinition;
  /**
   * Selects which of the pipeline's source files the module receives. With `false`, its working
   * directory starts empty. With `folder`, that subdirectory becomes the working directory. `paths`
   * selects files within it, as in `{ folder: '.', paths: ['train.py'] }`.
   * @default all source files
   */
  readonly source?:
    | boolean
    | { readonly folder: string; readonly paths?: string | readonly string[] };
  /**
   * The files to fetch before the module starts. Each key names an environment variable that
   * receives their path; a function finds it in `context.inputs`. Each value is
   * `${{ needs.MODULE.outputs.NAME }}`, a list of those, or `${{ params.NAME }}`. Not allowed with
   * `call`.
   */
  readonly inputs?: Readonly<Record<string, string | readonly string[] | SharePathDefinition>>;
  /**
   * The artifacts to keep, as a map from name to a path or pattern inside the working directory.
   * Not allowed with `call`.
   */
  readonly outputs?: Readonly<Record<string, string | OutputDefinition>>;
  /**
   * Runs the module once for each item, available as `${{ item }}`. The items come from a list,
   * from `${{ needs.MODULE.outputs.NAME }}` (files or a list), or from
   * `${{ fromJSON(params.NAME) }}`. `nodes` runs it once on every node that meets `requires`.
   */
  readonly foreach?: string | readonly Json[] | SharePathDefinition;
  /**
   * With `foreach` over a table parameter, runs the module once for each group of rows that are equal
   * in these columns. Every other column of the item is then a list.
   */
  readonly 'group-by'?: string | readonly string[];
  /**
   * With `foreach: 'nodes'`, what happens to the item of a node that is offline, asleep, drained or
   * without slots.
   * @default 'fail'
   */
  readonly offline?: 'fail' | 'skip' | 'wait';
  /**
   * Runs the module once for each combination of a matrix, as in GitHub Actions. The values are
   * available as `${{ matrix.NAME }}`, including in `requires`.
   */
  readonly strategy?: {
    readonly matrix: Readonly<Record<string, string | readonly Json[]>> | ItemExpression;
    /**
     * Cancels the remaining combinations when one fails its last attempt.
     * @default true
     */
    readonly 'fail-fast'?: boolean | ItemExpression;
    readonly 'max-parallel'?: number | ItemExpression;
  };
  /**
   * Cancels the remaining items of `foreach` when one item fails its last attempt.
   * @default true, but false with `foreach: 'nodes'`
   */
  readonly 'fail-fast'?: boolean | ItemExpression;
  /**
   * The maximum number of items of `foreach` that run at once.
   * @default no limit
   */
  readonly 'max-parallel'?: number | ItemExpression;
}

export type ModulesDefinition =
  | Readonly<Record<string, ModuleDefinition>>
  | readonly ModuleDefinition[];

type ParamValueOf<P extends AcceptedParam> = P extends { readonly type: 'integer' | 'number' }
  ? number
  : P extends { readonly type: 'boolean' }
    ? boolean
    : P extends { readonly type: 'file' | 'files' | 'table' }
      ? FileValue
      : string;
/**
 * The parameter values that a `modules` function receives. An optional parameter without a default
 * may be null.
 */
export type ParamValues<P extends AcceptedParams> = {
  readonly [K in keyof P]: P[K] extends { readonly required: false; readonly default?: undefined }
    ? ParamValueOf<P[K]> | null
    : ParamValueOf<P[K]>;
};

export interface PipelineDefinition<
  P extends Readonly<Record<string, ParamDefinition>> = Readonly<Record<string, ParamDefinition>>,
> {
  /**
   * The name of the pipeline and of its runs.
   * @default the file name
   */
  readonly name?: string;
  readonly params?: P;
  readonly env?: Readonly<Record<string, string | number | boolean>>;
  /** Files with `NAME=value` lines, relative to the pipeline file. `env` overrides them. */
  readonly 'env-file'?: string | readonly string[];
  /** Settings that apply to every module with `run` that does not set its own. */
  readonly defaults?: {
    readonly run?: Pick<ModuleDefinition, 'shell' | 'working-directory'>;
    readonly home?: ModuleDefinition['home'];
    readonly 'fixed-path'?: boolean;
    readonly packages?: ModuleDefinition['packages'];
  };
  /**
   * The values and artifacts that this pipeline exposes when another one includes it with `uses`,
   * such as `${{ modules.MODULE.outputs.NAME }}`.
   */
  readonly outputs?: Readonly<Record<string, string>>;
  /**
   * The files that are copied into each module's working directory, as paths and patterns relative
   * to the pipeline file. `.` selects its whole directory. `git: true` adds a `.git` directory, with
   * `depth` commits of history or all of it. `base: true` adds the default branch to it.
   * @default none
   */
  readonly source?:
    | string
    | readonly string[]
    | {
        readonly paths?: string | readonly string[];
        readonly git?: boolean | string;
        readonly ref?: string;
        readonly secret?: string;
        readonly depth?: number;
        readonly base?: boolean;
      };
  /**
   * The priority of the run, from 1 to 10. Higher priorities start first.
   * @default 5
   */
  readonly priority?: number;
  /**
   * The maximum number of modules that run concurrently within one run.
   * @default no limit
   */
  readonly 'max-parallel'?: number;
  /**
   * With `wave`, a module also waits until all modules of earlier waves have finished.
   * @default 'none'
   */
  readonly barrier?: 'none' | 'wave';
  /**
   * Lets each row of a table parameter start its next module without waiting for the other rows. A
   * failed row skips only its own later items, and still fails the run.
   * @default false
   */
  readonly 'independent-rows'?: boolean;
  /**
   * Allows one run at a time in the named group, across the cluster. The name may contain
   * `${{ params.NAME }}`.
   * @default runs do not wait for each other
   */
  readonly concurrency?: string | ConcurrencyDefinition;
  /**
   * Fails a run that has not finished this long after its submission, such as `2h`.
   * @default no limit
   */
  readonly deadline?: Duration;
  /** The receivers of notifications about the runs of this pipeline. */
  readonly notify?: NotifyDefinition | readonly NotifyDefinition[];
  /**
   * How long finished runs are retained. A duration such as `90d` is the `age`.
   * @default the cluster's retention
   */
  readonly retention?:
    | string
    | {
        readonly age?: string;
        readonly 'keep-last'?: number;
        readonly 'max-runs'?: number;
        readonly 'cache-age'?: string;
      };
  /** What must be edited first. Every module fails instead of running. */
  readonly todo?: string | readonly string[];
  /**
   * What starts the pipeline after `skein trigger add` has registered it. `skein run` ignores it.
   * @default only `skein trigger run` starts it
   */
  readonly on?: TriggersDefinition;
  /** The modules, or a function that computes them from the parameters when a run is submitted. */
  readonly modules:
    | ModulesDefinition
    | ((params: ParamValues<P>) => ModulesDefinition | Promise<ModulesDefinition>);
}

// Programs also read the definitions above, so a member's type cannot grow without breaking them.
// The types below add the other forms of the YAML format, for `definePipeline` and `defineModule`.

/** `T`, whose members also accept the types in `More`. They keep their documentation. */
type Widened<T, More> = { [K in keyof T]: K extends keyof More ? T[K] | More[K] : T[K] };
type OneOrList<T> = T | readonly T[];

type AcceptedParam =
  | ParamDefinition
  | Widened<IntegerParam | NumberParam | BooleanParam, { default: ItemExpression }>
  | Widened<
      StringParam & { readonly type: 'string' },
      { default: number; enum: readonly (string | number)[] }
    >;
type AcceptedParams = Readonly<Record<string, AcceptedParam>>;

/** The further forms of the keys that occur at several levels. */
interface SharedForms {
  env: Readonly<Record<string, string | number | boolean | null>>;
  packages: { readonly channels: string; readonly dependencies: readonly string[] };
}

interface ModuleForms extends SharedForms {
  steps: readonly Widened<StepDefinition, SharedForms>[];
  services: Readonly<Record<string, Widened<ServiceDefinition, SharedForms>>>;
  requires: Widened<
    RequiresDefinition,
    { tools: Readonly<Record<string, string | number | null>> }
  >;
  cache: OneOrList<boolean | 'strict' | Widened<CacheDefinition, { key: number }>>;
  source: readonly string[] | { readonly paths: OneOrList<string> };
}
type AcceptedModule = Widened<ModuleDefinition, ModuleForms>;
type AcceptedModules = Readonly<Record<string, AcceptedModule>> | readonly AcceptedModule[];

interface PipelineForms extends SharedForms {
  defaults: Widened<NonNullable<PipelineDefinition['defaults']>, SharedForms>;
  outputs: Readonly<
    Record<string, string | { readonly value: string; readonly description?: string }>
  >;
  on: OneOrList<'push' | 'pull-request'>;
}

interface AcceptedPipeline<P extends AcceptedParams> extends Widened<
  Omit<PipelineDefinition, 'params' | 'modules'>,
  PipelineForms
> {
  readonly params?: P;
  /** The modules, or a function that computes them from the parameters when a run is submitted. */
  readonly modules:
    | AcceptedModules
    | ((params: ParamValues<P>) => AcceptedModules | Promise<AcceptedModules>);
}

/** The result of `definePipeline`. Treat it as opaque: its contents are internal to Skein. */
export interface DefinedPipeline {
  readonly [definitionMark]: true;
  readonly definition: unknown;
  /** For a task, the file that defines it. Paths are relative to it, whichever file exports it. */
  readonly file?: string;
}

/**
 * Marks the result of `definePipeline`. The symbol is global because a pipeline file may be bundled
 * with another copy of this library.
 */
export const definitionMark: unique symbol = Symbol.for('skein.pipeline') as never;

/**
 * Defines a pipeline. Make it the default export of a file and pass that file to `skein run`. The
 * definition is validated when it is loaded, and each error names its module and key.
 *
 * ```ts
 * export default definePipeline({
 *   name: 'hello',
 *   modules: { greet: { run: 'echo hello' } },
 * });
 * ```
 */
export function definePipeline<const P extends AcceptedParams>(
  definition: AcceptedPipeline<P>,
): DefinedPipeline {
  return Object.freeze({ [definitionMark]: true as const, definition });
}

/** Defines one module with type checking. Use it in functions that generate modules. */
export function defineModule<const M extends AcceptedModule>(definition: M): M {
  return Object.freeze({ ...definition });
}

export function isDefinedPipeline(value: unknown): value is DefinedPipeline {
  return (
    typeof value === 'object' &&
    value !== null &&
    (value as Partial<DefinedPipeline>)[definitionMark] === true
  );
}
