/**
 * A field defines how one module key, or a few related keys, is parsed, validated, compiled and
 * printed. To add a key, write a field, list it in `registry.ts` and add the key to `builder.ts`.
 *
 * A field's hooks run in the order in which they are declared here. Each one is optional. Export
 * the interfaces that `draft` and `read` return, because the published types name them.
 */
import type { ModuleSpec, OutputSpec } from '../../../core/cell/spec/types.ts';
import type { Json } from '../../../records/json.ts';
import type { Rename } from '../../expressions/renaming.ts';
import type { GivenParams, ParamSpecs } from '../../params/spec.ts';
import type { Fields } from '../../text/map-reader.ts';
import type { Problems, Span } from '../../text/problems.ts';
import type { CheckContext, WrittenValues } from '../references.ts';
import type { AnyField, DraftsOf, ValuesOf } from '../registry.ts';
import type { Keys } from '../value-types.ts';
import type { RunSettings } from './action/shell.ts';

export interface ModuleField<
  Name extends string = string,
  Value extends object = object,
  Draft extends object = object,
  Others extends readonly AnyField[] = readonly AnyField[],
> {
  readonly keys: Keys<Name>;
  /**
   * Other fields whose `draft` and `read` results this field uses. They are parsed before this
   * field.
   */
  readonly dependsOn?: Others;
  /**
   * Returns data that is needed only for validation, such as positions in the file. It is not kept
   * in the parsed pipeline.
   */
  draft?(fields: Fields, problems: Problems, earlier: NoInfer<Reading<Others>>): Draft;
  /**
   * Parses the keys and returns the properties that this field adds to `PipelineModule`. For an
   * invalid value, it reports a problem and returns a default.
   */
  read?(fields: Fields, problems: Problems, draft: NoInfer<Reading<Others> & Draft>): Value;
  /** Checks the field's expressions, once all modules have been read. */
  check?(
    draft: NoInfer<Reading<Others> & Draft & { readonly module: Value }>,
    context: CheckContext,
  ): void;
  /** Renames the references in the field's expressions, for matrices and reusable pipelines. */
  rewrite?(module: NoInfer<Value>, rename: Rename): NoInfer<Partial<Value>>;
  /**
   * Returns the field's strings whose `${{ … }}` expressions are evaluated on the node. When a
   * reusable pipeline is expanded, every module referenced in these strings is added as a
   * dependency.
   */
  templates?(module: NoInfer<Value>): readonly string[];
  /**
   * Returns the properties that this field adds to the compiled `ModuleSpec`.
   * @param spec The properties that earlier fields have returned. This field may overwrite them.
   */
  compile?(
    module: NoInfer<Named & Value & ValuesOf<Others>>,
    context: CompileContext,
    spec: Partial<ModuleSpec>,
  ): Partial<ModuleSpec>;
  /**
   * Converts the field back to pipeline file syntax. Parsing the result must give the same value
   * again.
   */
  toJson?(
    module: NoInfer<Value & ValuesOf<Others>>,
    pipeline: Pick<EnclosingPipeline, 'source'>,
  ): Readonly<Record<string, Json>>;
}

export function defineField<
  Name extends string,
  Value extends object = object,
  Draft extends object = object,
  const Others extends readonly AnyField[] = [],
>(field: ModuleField<Name, Value, Draft, Others>): ModuleField<Name, Value, Draft> {
  return field;
}

interface Named {
  readonly name: string;
}

/** A partly parsed module, typed with only the properties that the fields in `List` provide. */
export type Reading<List extends readonly AnyField[]> = DraftsOf<List> & {
  readonly module: Named & ValuesOf<List>;
  readonly keySpan: Span;
  /** The expressions that `deferred-values.ts` has replaced with placeholders. */
  readonly open: readonly DeferredDraft[];
  readonly pipeline: EnclosingPipeline;
};

export type DeferredKey = 'continue-on-error' | 'timeout-minutes' | 'fail-fast' | 'max-parallel';

export interface DeferredDraft {
  readonly word: DeferredKey;
  /** The expression without `${{ }}`. */
  readonly text: string;
  readonly written: string;
  readonly span: Span;
}

/** The parts of the enclosing pipeline that a module's fields read. */
export interface EnclosingPipeline {
  readonly source: readonly string[];
  readonly env: WrittenValues;
  readonly envFiles: EnvFiles;
  readonly todo?: readonly string[];
  /** The pipeline's `defaults` for commands. */
  readonly run: RunSettings;
  /** The `home` of the pipeline's `defaults`. */
  readonly home?: string | undefined;
  /** The `fixed-path` of the pipeline's `defaults`. */
  readonly fixedPath?: boolean | undefined;
  /** The `packages` of the pipeline's `defaults`. */
  readonly packages?: ModuleSpec['packages'] | undefined;
  /** The pipeline's parameters, if it has `independent-rows`. */
  readonly independentParams?: ParamSpecs | undefined;
  /** The reusable pipelines, by their path as written in `uses`. */
  readonly parts: ReadonlyMap<string, ReusablePipeline>;
}

/**
 * The variables in each file that `env-file` names, by the path as written. It also has the files
 * that `packages` names (`action/read-packages.ts`).
 */
export type EnvFiles = ReadonlyMap<string, Readonly<Record<string, string>>>;

/** The parts of a reusable pipeline that are needed to check a module that uses it. */
export interface ReusablePipeline {
  readonly params: ParamSpecs;
  readonly outputs: Readonly<Record<string, string>>;
  readonly modules: readonly {
    readonly name: string;
    readonly files: { readonly outputs: readonly Omit<OutputSpec, 'table'>[] };
  }[];
}

export interface CompileContext extends GivenParams {
  /** The name of the pipeline file, for messages. */
  readonly file: string;
  readonly paramSpecs: ParamSpecs;
  /**
   * The original spelling of number parameters that would otherwise change, such as `3.10` (printed
   * as 3.1), by parameter name.
   */
  readonly numbers: ReadonlyMap<string, string>;
  /** The position of each module in the run, by name. */
  readonly positions: ReadonlyMap<string, number>;
  /** The bundle of each file that `uses` names, by the path as written. */
  readonly bundles: ReadonlyMap<string, { readonly name: string }>;
  /** The file names in each parameter that a `foreach` iterates over. */
  readonly fileNames: ReadonlyMap<string, string>;
  /** The rows of each table parameter that a `foreach` iterates over. */
  readonly tables: ReadonlyMap<string, TableItems>;
  /** The groups of each module with `group-by`, by its name. A preview may have none. */
  readonly groupedTables: ReadonlyMap<string, TableItems>;
  /** The compiled `table` of each output that is one, by `MODULE OUTPUT`. */
  readonly tableOutputs: ReadonlyMap<string, string>;
  /**
   * Whether the named output of the module at index `position` is an artifact (files) rather than a
   * value.
   */
  isArtifact(position: number, output: string): boolean;
}

/** The keys that decide when a module starts, which every kind of module may have. */
export const dependencyKeys = ['needs', 'dependsOn', 'after', 'together', 'if', 'failed-values'];

/** The keys that expand a module into items and control how those run. */
export const itemKeys = ['foreach', 'strategy', 'fail-fast', 'max-parallel'];

/** The rows of a table, or their groups. */
export interface TableItems extends Pick<ModuleSpec, 'groups'> {
  readonly values: readonly Json[];
  readonly columns: readonly string[];
}
