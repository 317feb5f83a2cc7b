/**
 * A field defines how one top-level pipeline key, or a few related keys, is parsed, validated,
 * compiled and printed. To add a key, write a field, list it in `registry.ts` and add the key to
 * `builder.ts`.
 *
 * A field's hooks run in the order in which they are declared here. Each one is optional. Export
 * the interfaces that `draft` and `read` return, because the published types name them.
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
  /**
   * Other fields whose `draft` and `read` results this field uses. They are parsed before this
   * field.
   */
  readonly dependsOn?: Others;
  /**
   * Returns data that is needed only for validation, such as positions in the file. It is not kept
   * in the parsed pipeline.
   */
  draft?(fields: Fields, problems: Problems, earlier: NoInfer<PipelineReading<Others>>): Draft;
  /**
   * Parses the keys and returns the properties that this field adds to `Pipeline`. For an invalid
   * value, it reports a problem and returns a default.
   */
  read?(fields: Fields, problems: Problems, draft: NoInfer<PipelineReading<Others> & Draft>): Value;
  /** Checks the field's expressions, once all modules have been read. */
  check?(draft: NoInfer<PipelineReading<Others> & Draft>, context: CheckContext): void;
  /** Returns the optional properties that this field adds to the compiled `RunSpec`. */
  compile?(pipeline: NoInfer<Value & ValuesOf<Others>>, context: CompileContext): Partial<RunSpec>;
  /**
   * Converts the field back to pipeline file syntax. Parsing the result must give the same value
   * again.
   */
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

/** A partly parsed pipeline, typed with only the properties that the fields in `List` provide. */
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
  /** Set when reading a reusable pipeline: the `source` patterns of the including pipeline. */
  readonly common?: CommonSource;
}

export interface CommonSource {
  readonly directory: string;
  readonly patterns: readonly string[];
  /** Whether the outermost pipeline has `independent-rows`, which covers those that it includes. */
  readonly independentRows?: boolean;
}
