/**
 * A validated pipeline, whether it was written in YAML, JSON or TypeScript. All defaults are filled
 * in, all references are valid, and the modules form no cycle. Parameters have no values until
 * `resolveParams` and `compileRun` supply them.
 *
 * Most members are declared by the fields in `fields/module` and `fields/pipeline`.
 */
import type { moduleFields } from './fields/module/registry.ts';
import type { pipelineFields } from './fields/pipeline/registry.ts';
import type { ValuesOf } from './fields/registry.ts';
import type { KnownParams, Params } from './params/spec.ts';
import type { Span } from './text/problems.ts';

export interface PipelineModule extends ValuesOf<typeof moduleFields> {}

export interface Pipeline extends ValuesOf<typeof pipelineFields> {
  /** The modules in file order. The list is empty if the modules are computed by `generate`. */
  readonly modules: readonly PipelineModule[];
  readonly origin: Origin;
  /** Set if a function computes the modules from the parameters. `expandPipeline` calls it. */
  readonly generate?: (params: Params) => Promise<Pipeline>;
  /**
   * Expands the reusable pipelines for the given parameters. Set only if the number of copies of a
   * reusable pipeline depends on parameters; `modules` then holds the expansion for the default
   * values.
   */
  readonly settle?: (known: KnownParams) => Pipeline;
}

/**
 * The file that a pipeline was loaded from, for later messages and for resolving relative paths.
 */
export interface Origin {
  /** The file name as the user gave it. */
  readonly file: string;
  /** The base directory of `uses: ./…`. If it is null, modules that name files are refused. */
  readonly directory: string | null;
  /** The text of the file, or '' for a pipeline that was defined in TypeScript. */
  readonly text: string;
  /**
   * Whether `text` alone does not describe this pipeline, because it includes other files or only
   * some modules were selected.
   */
  readonly isPartial: boolean;
  /** The variables of each `env-file`, unless `text` needs reusable pipelines too. */
  readonly envFiles?: Readonly<Record<string, Readonly<Record<string, string>>>>;
  /**
   * Warnings about this file and its reusable pipelines. Each is one line that starts with its
   * position.
   */
  readonly doubts: readonly string[];
  readonly sourceSpan: Span;
  /** The position of each module's `run`, `uses` or `call` value. */
  readonly actionSpans: ReadonlyMap<string, Span>;
}
