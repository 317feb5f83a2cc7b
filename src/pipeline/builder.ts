/**
 * Pipelines written in TypeScript. `definePipeline` takes the same words as the YAML format and gives the same model;
 * loops, functions and types are what TypeScript adds.
 */
import type { Json } from '../records/json.ts';
import type { KeyedCache, PassthroughFields } from '../records/module.ts';

/** `500ms`, `10s`, `5m`, `2h`, `7d`. */
export type Duration = `${number}${'ms' | 's' | 'm' | 'h' | 'd'}`;
/** `512MiB`, `2GiB`, `1GB`. */
export type Size = `${number}${'B' | 'KB' | 'MB' | 'GB' | 'TB' | 'KiB' | 'MiB' | 'GiB' | 'TiB'}`;

interface ParamBase {
  readonly description?: string;
  /** @default true when there is no `default` */
  readonly required?: boolean;
}
interface NumericParam extends ParamBase {
  readonly default?: number;
  /** Inclusive. */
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
/** Files of whoever submits: they are put on a node, and modules take them with `inputs`. */
export interface FileParam extends ParamBase {
  /** `file`: one file. `files`: a folder, or what a pattern fits, with paths. */
  readonly type: 'file' | 'files';
  /** A path or a pattern, relative to the pipeline file. */
  readonly default?: string;
}
export type ParamDefinition = StringParam | IntegerParam | NumberParam | BooleanParam | FileParam;

/** What a function for `modules` receives of files. */
export interface FileValue {
  readonly kind: 'file' | 'program' | 'tree';
  /** Name of the blob: the same for the same content. */
  readonly cid: string;
  /** Of the file; '' for `files`. */
  readonly name: string;
  /** Bytes. */
  readonly size: number;
  readonly count: number;
}

/** Text with an expression: over `params`, and over `item` or `matrix`, where `foreach` or `strategy` gives the items. */
export type ItemExpression = `${string}\${{${string}`;

export interface RequiresDefinition {
  /** Cpu slots reserved while the module is claimed. @default 1 */
  readonly cpu?: number | ItemExpression;
  /** Memory reserved while the module is claimed. @default none */
  readonly memory?: Size | ItemExpression;
  /** `key` (present) or `key=value` (equal). */
  readonly labels?: string | readonly string[];
  /** Tool → version range such as `>=6`; a name or a list of names asks for any version. */
  readonly tools?: string | readonly string[] | Readonly<Record<string, string>>;
  /** `linux`, `darwin`, `win32`; any by default. */
  readonly os?: string | readonly string[];
  /** `x64`, `arm64`, …; any by default. */
  readonly arch?: string | readonly string[];
}

/** An exit code from 1 to 255, or the error that `runs view` shows. */
export type RetryEnd =
  | number
  | 'MODULE_EXIT'
  | 'MODULE_SIGNAL'
  | 'MODULE_MEMORY'
  | 'MODULE_THREW'
  | 'MODULE_TIMEOUT';

export interface RetryDefinition {
  /** Executions in all, the first one included. A lost node is not an attempt. @default 1 */
  readonly attempts?: number;
  /** Wait before the second attempt. @default '5s' */
  readonly backoff?: Duration;
  /** Each further wait is this many times longer. @default 2 */
  readonly factor?: number;
  /** Spread each wait over 0.5 to 1.5 of itself. @default true */
  readonly jitter?: boolean;
  /** Longest wait. @default '5m' */
  readonly cap?: Duration;
  /** Exit codes and errors after which it is tried again; others fail at once. @default all */
  readonly only?: RetryEnd | readonly RetryEnd[];
  /** Exit codes and errors after which it is not tried again, whatever `only` says. */
  readonly never?: RetryEnd | readonly RetryEnd[];
  /** `x2`: after an attempt that the system killed for want of memory, the next one asks for twice as much. @default 'x1' */
  readonly memory?: `x${number}`;
}

export interface LimitDefinition {
  /** Name that all runs of the cluster share. */
  readonly key: string;
  /** Modules with this key at a time. */
  readonly max: number;
}

export interface OutputDefinition {
  /** Path or pattern below the work folder. */
  readonly path: string;
  /** Where there is no such file the module has not failed for that. @default false */
  readonly optional?: boolean;
}

export interface HedgeDefinition {
  /** Times the predicted duration after which a second copy starts. @default 2 */
  readonly factor?: number;
}

export interface ConcurrencyDefinition {
  readonly group: string;
  /** The run that is under way is cancelled, and not waited for. @default false */
  readonly 'cancel-in-progress'?: boolean | ItemExpression;
  /** `single`: the newest takes the place of the one that waits. `max`: all wait. @default 'single' */
  readonly queue?: 'single' | 'max';
}

/** Folders of the work folder that later runs find again by their key. */
export interface CacheDefinition {
  /** Text with expressions; `${{ hashFiles('package-lock.json') }}` reads what `source` brings. `files`: made of these. */
  readonly key: string | { readonly files: string | readonly string[]; readonly prefix?: string };
  /** What the keys of others begin with that will do, tried one after the other. */
  readonly 'restore-keys'?: string | readonly string[];
  /** Folders, files and patterns below the work folder. */
  readonly paths: string | readonly string[];
  /** `pull`: never kept. `push`: never taken, and always kept. @default 'pull-push' */
  readonly policy?: KeyedCache['policy'];
  /** After which end it is kept. @default 'on_success' */
  readonly when?: KeyedCache['when'];
}

export interface ServiceDefinition {
  readonly run: string;
  /** A variable, which has a free port. */
  readonly port?: string;
  /** Tried until it succeeds. @default the port answers */
  readonly ready?: string;
  /** Until it is ready. @default '60s' */
  readonly timeout?: Duration;
}

/** One module. Exactly one of `run`, `uses` and `call`. */
export interface ModuleDefinition extends PassthroughFields {
  /** Needed in a list of modules; in a map the key is the name. */
  readonly name?: string;
  /** Shell command. `${{ … }}` in it becomes a variable, never shell code. */
  readonly run?: string;
  /** What reads the command: `bash`, `sh`, `python`, `pwsh`, or a command with `{0}` where its file stands. @default bash */
  readonly shell?: string;
  /** Where the command starts, relative to the work folder. @default there */
  readonly 'working-directory'?: string;
  /** Programs that the command needs, such as a database: started before it, and gone with it. */
  readonly services?: Readonly<Record<string, ServiceDefinition>>;
  /** `./file.ts#function` relative to the pipeline file (`#default` if left out), `fn:NAME`, or `./other.yaml`: all modules of that pipeline. */
  readonly uses?: string;
  /** Parameters of `./other.yaml`. */
  readonly with?: Readonly<Record<string, string | number | boolean>>;
  /** A function that the program which embeds the nodes registered with `createNode({ modules })`. */
  readonly call?: string;
  readonly needs?: string | readonly string[];
  /** Same as `needs`. */
  readonly dependsOn?: string | readonly string[];
  /** Modules that must have ended before, however they did. */
  readonly after?: string | readonly string[];
  /** Any name: when a module fails for good, the others with this name are cancelled. */
  readonly together?: string | readonly string[];
  readonly requires?: RequiresDefinition;
  /** 0 = none. @default '30m' */
  readonly timeout?: Duration | 0;
  readonly 'timeout-minutes'?: number | ItemExpression;
  /** From SIGTERM to SIGKILL when it is cancelled, takes too long or its node leaves; at most `10m`. Not of registered functions. @default '5s' */
  readonly grace?: Duration;
  /** A number of attempts, or all of it. */
  readonly retry?: number | RetryDefinition;
  /** Touches the world outside: never executed by two nodes at once. @default false */
  readonly effectful?: boolean;
  /** `true`: a result of the same work, in whatever run of the cluster, stands for its execution. Not for effectful modules, nor with `call`. Else folders that later runs find again. @default false */
  readonly cache?: boolean | CacheDefinition | readonly CacheDefinition[];
  /** What there is of the outputs when the module fails is kept, too. @default false */
  readonly 'outputs-on-failure'?: boolean;
  /** An expression: executed when it is true, skipped when not. `success()` is meant unless `success()`, `failure()`, `always()` or `cancelled()` is in it. */
  readonly if?: string | boolean;
  /** When it fails the run does not, and what needs it goes on with what there is. @default false */
  readonly 'continue-on-error'?: boolean | ItemExpression;
  /** `FOLDER [every DURATION]`: kept while the module is executed, and given to its next execution. @default every 30s */
  readonly checkpoint?: string;
  readonly env?: Readonly<Record<string, string | number | boolean>>;
  /** Files with variables, relative to the pipeline file; `env` has the last word. */
  readonly 'env-file'?: string | readonly string[];
  /** Estimate that the planner goes by until it has measured. */
  readonly duration?: Duration;
  /** 1 to 10, 10 first. @default that of the pipeline */
  readonly priority?: number;
  /** Names of which one module at a time holds each, over all runs of the cluster. */
  readonly mutex?: string | readonly string[];
  /** So many modules with this key at a time, over all runs of the cluster. */
  readonly limit?: LimitDefinition | readonly LimitDefinition[];
  /** A second copy on an idle node when an execution takes far longer than predicted. Not for effectful modules. @default false */
  readonly hedge?: boolean | HedgeDefinition;
  /** `false`: the work folder begins empty. `folder`: only this part of what `source` of the pipeline names is in it. @default all of it */
  readonly source?: boolean | { readonly folder: string };
  /** Variable → `${{ needs.MODULE.outputs.NAME }}`, a list of these, or `${{ params.NAME }}`: the files are put into place before it starts, and the variable (of a function: `context.inputs`) tells where. Not of registered functions. */
  readonly inputs?: Readonly<Record<string, string | readonly string[]>>;
  /** Name → path or pattern below the work folder: files that it leaves. Not of registered functions. */
  readonly outputs?: Readonly<Record<string, string | OutputDefinition>>;
  /** Once for each item of a list: `${{ needs.MODULE.outputs.NAME }}` (files or a list), `${{ fromJSON(params.NAME) }}`, or the list itself. `${{ item }}` is the item. */
  readonly foreach?: string | readonly Json[];
  /** Once for each combination of the lists of `matrix`, as in GitHub Actions. `${{ matrix.NAME }}` is the value, also in `requires`. */
  readonly strategy?: {
    readonly matrix: Readonly<Record<string, string | readonly Json[]>> | ItemExpression;
    /** @default true */
    readonly 'fail-fast'?: boolean | ItemExpression;
    readonly 'max-parallel'?: number | ItemExpression;
  };
  /** The first item of `foreach` that fails for good cancels the others. @default true */
  readonly 'fail-fast'?: boolean | ItemExpression;
  /** Items of `foreach` at a time. @default as many as there is room for */
  readonly 'max-parallel'?: number | ItemExpression;
}

export type ModulesDefinition =
  | Readonly<Record<string, ModuleDefinition>>
  | readonly ModuleDefinition[];

type ParamValueOf<P extends ParamDefinition> = P extends { readonly type: 'integer' | 'number' }
  ? number
  : P extends { readonly type: 'boolean' }
    ? boolean
    : P extends { readonly type: 'file' | 'files' }
      ? FileValue
      : string;
/** Values as a function for `modules` receives them; a parameter that is neither required nor has a default may be null. */
export type ParamValues<P extends Readonly<Record<string, ParamDefinition>>> = {
  readonly [K in keyof P]: P[K] extends { readonly required: false; readonly default?: undefined }
    ? ParamValueOf<P[K]> | null
    : ParamValueOf<P[K]>;
};

export interface PipelineDefinition<
  P extends Readonly<Record<string, ParamDefinition>> = Readonly<Record<string, ParamDefinition>>,
> {
  /** @default the file's name */
  readonly name?: string;
  readonly params?: P;
  readonly env?: Readonly<Record<string, string | number | boolean>>;
  /** Files with variables, relative to the pipeline file; `env` has the last word. */
  readonly 'env-file'?: string | readonly string[];
  /** For all modules with a command. */
  readonly defaults?: {
    readonly run?: Pick<ModuleDefinition, 'shell' | 'working-directory'>;
  };
  /** What a pipeline gets that uses this one as a part: `${{ modules.MODULE.outputs.NAME }}`. */
  readonly outputs?: Readonly<Record<string, string>>;
  /** Files beside the pipeline that are in the work folder of each module: `.` for all of them, paths, patterns. @default none */
  readonly source?: string | readonly string[];
  /** 1 to 10, 10 first. @default 5 */
  readonly priority?: number;
  /** Modules of a run at a time. @default as many as there is room for */
  readonly 'max-parallel'?: number;
  /** `wave`: modules of a wave start when all earlier waves have ended. @default 'none' */
  readonly barrier?: 'none' | 'wave';
  /** At most one run of a group is under way in the cluster; the name may hold `${{ params.NAME }}`. @default runs do not wait for each other */
  readonly concurrency?: string | ConcurrencyDefinition;
  /** The modules, or a function that makes them from the parameters when a run is submitted. */
  readonly modules:
    | ModulesDefinition
    | ((params: ParamValues<P>) => ModulesDefinition | Promise<ModulesDefinition>);
}

/** What `definePipeline` returns; the form of it is Skein's own. */
export interface DefinedPipeline {
  readonly [definitionMark]: true;
  readonly definition: unknown;
}

/** Shared by all copies of this library in one process: a pipeline file may be bundled with another one. */
export const definitionMark: unique symbol = Symbol.for('skein.pipeline') as never;

/**
 * Describes a pipeline; export it as the default of a file that `skein run` takes. It is checked when it is loaded, and
 * then every problem names its module and key.
 *
 * ```ts
 * export default definePipeline({
 *   name: 'hello',
 *   modules: { greet: { run: 'echo hello' } },
 * });
 * ```
 */
export function definePipeline<const P extends Readonly<Record<string, ParamDefinition>>>(
  definition: PipelineDefinition<P>,
): DefinedPipeline {
  return Object.freeze({ [definitionMark]: true as const, definition });
}

/** One module on its own, typed: for functions that make modules. */
export function defineModule<const M extends ModuleDefinition>(definition: M): M {
  return Object.freeze({ ...definition });
}

export function isDefinedPipeline(value: unknown): value is DefinedPipeline {
  return (
    typeof value === 'object' &&
    value !== null &&
    (value as Partial<DefinedPipeline>)[definitionMark] === true
  );
}
