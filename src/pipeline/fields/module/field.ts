/**
 * A field holds everything about one key of a module, or about a few keys that belong together.
 * To add a key, write a field, list it in `registry.ts` and add the key to `builder.ts`.
 *
 * A field's hooks run in the order in which they are declared here. Each one is optional.
 * Export the interfaces that `draft` and `read` return, because the published types name them.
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
  /** The fields whose drafts and values the hooks use. They are read before this one. */
  readonly dependsOn?: Others;
  /** Returns data that checks need but the model does not keep, such as positions in the file. */
  draft?(fields: Fields, problems: Problems, earlier: NoInfer<Reading<Others>>): Draft;
  /** Returns this field's members of `PipelineModule`. After a problem it returns a default. */
  read?(fields: Fields, problems: Problems, draft: NoInfer<Reading<Others> & Draft>): Value;
  /** Checks the field's expressions, once all modules have been read. */
  check?(
    draft: NoInfer<Reading<Others> & Draft & { readonly module: Value }>,
    context: CheckContext,
  ): void;
  /** Renames the references in the field's expressions, for matrices and reusable pipelines. */
  rewrite?(module: NoInfer<Value>, rename: Rename): NoInfer<Partial<Value>>;
  /**
   * Returns the texts whose expressions a node evaluates. A module of a reusable pipeline depends
   * on every module that they refer to.
   */
  templates?(module: NoInfer<Value>): readonly string[];
  /**
   * Returns this field's members of the run specification.
   * @param spec The members that earlier fields have returned. A field may replace them.
   */
  compile?(
    module: NoInfer<Named & Value & ValuesOf<Others>>,
    context: CompileContext,
    spec: Partial<ModuleSpec>,
  ): Partial<ModuleSpec>;
  /** Returns the keys as a pipeline file has them. Reading them must give the same value again. */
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

/** The state of a module that is being read, as far as the given fields contribute to it. */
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
  /** The pipeline's `defaults` for commands. */
  readonly run: RunSettings;
  /** The reusable pipelines, by their path as written in `uses`. */
  readonly parts: ReadonlyMap<string, ReusablePipeline>;
}

/** The variables in each file that `env-file` names, by the path as written. */
export type EnvFiles = ReadonlyMap<string, Readonly<Record<string, string>>>;

/** The parts of a reusable pipeline that are needed to check a module that uses it. */
export interface ReusablePipeline {
  readonly params: ParamSpecs;
  readonly outputs: Readonly<Record<string, string>>;
  readonly modules: readonly {
    readonly name: string;
    readonly files: { readonly outputs: readonly OutputSpec[] };
  }[];
}

export interface CompileContext extends GivenParams {
  /** The name of the pipeline file, for messages. */
  readonly file: string;
  readonly paramSpecs: ParamSpecs;
  /** The text of numeric parameters that JavaScript would print differently, such as `3.10`. */
  readonly numbers: ReadonlyMap<string, string>;
  /** The position of each module in the run, by name. */
  readonly positions: ReadonlyMap<string, number>;
  /** The bundle of each file that `uses` names, by the path as written. */
  readonly bundles: ReadonlyMap<string, { readonly name: string }>;
  /** The file names in each parameter that a `foreach` iterates over. */
  readonly fileNames: ReadonlyMap<string, string>;
  /** Whether this output of the module at this position consists of files and is not a value. */
  isArtifact(position: number, output: string): boolean;
}
