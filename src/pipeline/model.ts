/**
 * A checked pipeline: what YAML, JSON and the builder all become. Every default is filled in, every name refers to
 * something, the modules form no cycle. Parameters have no values yet: `resolveParams` and `compileRun` do the rest.
 */
import type {
  CheckpointSpec,
  Concurrency,
  Json,
  ModulePolicy,
  OutputSpec,
  Requires,
  RetrySpec,
  RunPolicy,
} from '../core/cell/spec/types.ts';
import type { InputNode } from './text/input.ts';
import type { Matrix } from '../core/lib/matrix.ts';
import type { KnownParams } from './reusable/copies.ts';
import type { KeyedCache, ModuleWords } from '../records/module.ts';
import type { Span } from './text/problems.ts';

/** `file`: one file of whoever submits. `files`: any number, with paths. */
export type ParamType = 'string' | 'integer' | 'number' | 'boolean' | 'file' | 'files';
export type ParamValue = string | number | boolean;
export type Params = Readonly<Record<string, Json>>;

export interface ParamSpec {
  readonly type: ParamType;
  readonly description: string;
  /** A run without this parameter is refused. Never together with `default`. */
  readonly required: boolean;
  /** Of files: a path or a pattern, relative to the pipeline file. */
  readonly default: ParamValue | null;
  /** The text of a default that is a number, where JavaScript would write it in another way: `3.10`. */
  readonly written?: string;
  /** Inclusive bounds of `integer` and `number`. */
  readonly min: number | null;
  readonly max: number | null;
  /** The only values allowed; empty = any. */
  readonly enum: readonly ParamValue[];
}

export interface Service {
  readonly name: string;
  /** A command, expressions included. */
  readonly run: string;
  /** The variable that has a free port for it; '' = none. */
  readonly port: string;
  /** A command that succeeds once it is ready; '' = as soon as its port answers, or at once. */
  readonly ready: string;
  readonly readyMs: number;
}

export interface RunAction {
  readonly type: 'run';
  /** As written, expressions included. */
  readonly command: string;
  /** What executes it, with `{0}` where a file with the command stands. Absent: the usual shell. */
  readonly shell?: string;
  /** What is started before it, and ends with it. */
  readonly services?: readonly Service[];
  /** Where it starts, relative to the work folder; expressions included. Absent: there. */
  readonly folder?: string;
}

export type PipelineAction =
  | RunAction
  /** `file` is relative to the folder of the pipeline file. */
  | { readonly type: 'uses'; readonly file: string; readonly export: string }
  | { readonly type: 'call'; readonly function: string };

/** Files of one output of a needed module, or those that come with the run; `variable` of the environment tells where they are put. */
export type PipelineInput =
  | { readonly variable: string; readonly module: string; readonly output: string }
  | { readonly variable: string; readonly param: string };

export interface PipelineFiles {
  readonly inputs: readonly PipelineInput[];
  readonly outputs: readonly OutputSpec[];
}

/** The module is executed once for each item of a list. */
export interface PipelineForeach {
  readonly source:
    /** What a needed module left: files of an output, or an output value that is a list. */
    | { readonly type: 'need'; readonly module: string; readonly output: string }
    | {
        readonly type: 'list';
        readonly values: readonly Json[];
        /** With numbers as they were written, where that tells more. */
        readonly written?: readonly Json[];
      }
    /** Made of parameters when a run is submitted, or files that come with it. What stands between the braces. */
    | { readonly type: 'expression'; readonly text: string }
    /** Made of parameters when a run is submitted: the combinations of a matrix. */
    | { readonly type: 'matrix'; readonly matrix: Matrix };
  /** What `need` or `expression` gives is a whole matrix, whose combinations are the items. */
  readonly isMatrix?: boolean;
  /** `requires` as written, with expressions over the item; null: the same for all. */
  readonly requires: InputNode | null;
  readonly failFast: boolean;
  /** Items at a time; 0 = as many as there is room for. */
  readonly parallelMax: number;
}

export type OpenWord = 'continue-on-error' | 'timeout-minutes' | 'fail-fast' | 'max-parallel';

export interface PipelineModule extends ModuleWords {
  readonly name: string;
  /** Names, in the order written, each once. */
  readonly needs: readonly string[];
  /** Modules whose end it waits for, however that was. */
  readonly after: readonly string[];
  /** Any names: when a module fails for good, others that share one with it are cancelled. */
  readonly together: readonly string[];
  readonly action: PipelineAction;
  readonly env: Readonly<Record<string, string>>;
  readonly requires: Requires;
  /** 0 = none. */
  readonly timeoutMs: number;
  /** Null: as long as usual. */
  readonly graceMs: number | null;
  readonly retry: RetrySpec;
  readonly effectful: boolean;
  /** A recorded result of the same work may stand for its execution. */
  readonly cache: boolean;
  /** Files that later runs find again; empty = none. */
  readonly caches: readonly KeyedCache[];
  /** Null: an execution that is lost begins anew. */
  readonly checkpoint: CheckpointSpec | null;
  /** What there is of its outputs when it fails is kept, too. */
  readonly outputsOnFailure: boolean;
  /** The expression of its `if`; null: it is executed when all that it needs has succeeded. */
  readonly condition: string | null;
  /** What people wrote for it, where that is another text; '' = nothing. */
  readonly writtenCondition?: string;
  readonly continueOnError: boolean;
  /** Expressions, without `${{ }}`, that take the place of what is said of these words here. */
  readonly open?: Readonly<Partial<Record<OpenWord, string>>>;
  /** Declared estimate, 0 = unknown. */
  readonly durationMs: number;
  readonly files: PipelineFiles;
  /** The folder of the sources that is in the work folder, '' for all of them; null = none. */
  readonly source: string | null;
  readonly policy: ModulePolicy;
  readonly foreach: PipelineForeach | null;
}

/** At most one run of a group is under way. */
export interface PipelineConcurrency {
  /** With expressions over parameters. */
  readonly group: string;
  /** Or an expression over parameters. */
  readonly cancelInProgress: boolean | string;
  readonly queue: Concurrency['queue'];
}

export interface Pipeline {
  readonly name: string;
  readonly params: Readonly<Record<string, ParamSpec>>;
  readonly env: Readonly<Record<string, string>>;
  /** Files beside the pipeline that come along, as written; empty = none. */
  readonly source: readonly string[];
  readonly policy: RunPolicy;
  /** Null: its runs wait for no others. */
  readonly concurrency: PipelineConcurrency | null;
  /** What another pipeline gets of it that uses it as a part: text with expressions, in the words of a module that needs all others. */
  readonly outputs: Readonly<Record<string, string>>;
  /** In file order; empty while `generate` has not been asked. */
  readonly modules: readonly PipelineModule[];
  readonly origin: Origin;
  /** Set when the modules depend on the parameters: gives this pipeline with them. `expandPipeline` calls it. */
  readonly generate?: (params: Params) => Promise<Pipeline>;
  /** Set when a part is there for each item of a list that is made of parameters: `modules` are those with the defaults. */
  readonly settle?: (known: KnownParams) => Pipeline;
}

/** Where a pipeline comes from, for later messages and for relative paths. */
export interface Origin {
  /** As people named it. */
  readonly file: string;
  /** Folder that `uses: ./…` starts from; null = there is none, and such modules are refused. */
  readonly directory: string | null;
  /** '' for a builder. */
  readonly text: string;
  /** The text is not all of it: other files belong to it, or only some of its modules are wanted. */
  readonly isPartial: boolean;
  /** What is valid and hardly meant in its text and in those of its parts, each a line with its place. */
  readonly doubts: readonly string[];
  readonly sourceSpan: Span;
  /** Place of each module's `run`, `uses` or `call` value. */
  readonly actionSpans: ReadonlyMap<string, Span>;
}

export const DEFAULT_TIMEOUT_MS = 30 * 60_000;

export const DEFAULT_RETRY: RetrySpec = {
  attempts: 1,
  backoffMs: 5000,
  factor: 2,
  jitter: true,
  capMs: 300_000,
};

export const DEFAULT_REQUIRES: Requires = {
  cpu: 1,
  memory: 0,
  labels: [],
  tools: {},
  os: [],
  arch: [],
};
