/**
 * A field holds everything about one top-level key of a pipeline, or about a few keys that belong
 * together. To add a key, write a field, list it in `registry.ts` and add the key to `builder.ts`.
 *
 * A field's hooks run in the order in which they are declared here. Each one is optional.
 * Export the interfaces that `draft` and `read` return, because the published types name them.
 */
import type { RunSpec } from '../../../core/cell/spec/types.ts';
import type { Json } from '../../../records/json.ts';
import type { Fields } from '../../text/map-reader.ts';
import type { Problems } from '../../text/problems.ts';
import type { CompileContext, EnvFiles } from '../module/field.ts';
import type { CheckContext } from '../references.ts';
import type { AnyField, DraftsOf, ValuesOf } from '../registry.ts';
import type { Keys } from '../value-types.ts';

export interface PipelineField<
  Name extends string = string,
  Value extends object = object,
  Draft extends object = object,
  Others extends readonly AnyField[] = readonly AnyField[],
> {
  readonly keys: Keys<Name>;
  /** The fields whose drafts and values the hooks use. They are read before this one. */
  readonly dependsOn?: Others;
  /** Returns data that checks need but the model does not keep, such as positions in the file. */
  draft?(fields: Fields, problems: Problems, earlier: NoInfer<PipelineReading<Others>>): Draft;
  /** Returns this field's members of `Pipeline`. After a problem it returns a default. */
  read?(fields: Fields, problems: Problems, draft: NoInfer<PipelineReading<Others> & Draft>): Value;
  /** Checks the field's expressions, once all modules have been read. */
  check?(draft: NoInfer<PipelineReading<Others> & Draft>, context: CheckContext): void;
  /** Returns this field's optional members of the run specification. */
  compile?(pipeline: NoInfer<Value & ValuesOf<Others>>, context: CompileContext): Partial<RunSpec>;
  /** Returns the keys as a pipeline file has them. Reading them must give the same value again. */
  toJson?(pipeline: NoInfer<Value & ValuesOf<Others>>): Readonly<Record<string, Json>>;
}

export function definePipelineField<
  Name extends string,
  Value extends object = object,
  Draft extends object = object,
  const Others extends readonly AnyField[] = [],
>(field: PipelineField<Name, Value, Draft, Others>): PipelineField<Name, Value, Draft> {
  return field;
}

/** The state of a pipeline that is being read, as far as the given fields contribute to it. */
export type PipelineReading<List extends readonly AnyField[]> = DraftsOf<List> & {
  readonly pipeline: ValuesOf<List>;
  readonly file: PipelineFile;
};

export interface PipelineFile {
  /** The directory of the file, or null if only its text is available. */
  readonly directory: string | null;
  /** The text of the file, or '' for a pipeline that was defined in TypeScript. */
  readonly text: string;
  /** The pipeline's name if it has no `name` key. */
  readonly defaultName: string;
  readonly envFiles: EnvFiles;
  /** For a reusable pipeline, the source files of the pipeline that uses it. */
  readonly common?: CommonSource;
}

export interface CommonSource {
  readonly directory: string;
  readonly patterns: readonly string[];
}
