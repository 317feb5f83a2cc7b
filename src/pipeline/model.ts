/**
 * A checked pipeline, whether it was written in YAML, JSON or TypeScript. All defaults are filled
 * in, every name refers to something, and the modules form no cycle. Parameters have no values
 * until `resolveParams` and `compileRun` supply them.
 *
 * Most members are declared by the fields in `fields/module` and `fields/pipeline`.
 */
import type { moduleFields } from './fields/module/registry.ts';
import type { pipelineFields } from './fields/pipeline/registry.ts';
import type { ValuesOf } from './fields/registry.ts';
import type { KnownParams, Params } from './params/spec.ts';
import type { Span } from './text/problems.ts';

export type { ParamSpec } from './params/spec.ts';

export interface PipelineModule extends ValuesOf<typeof moduleFields> {}

export interface Pipeline extends ValuesOf<typeof pipelineFields> {
  /** The modules in file order. The list is empty until `generate`, if present, has been called. */
  readonly modules: readonly PipelineModule[];
  readonly origin: Origin;
  /** Set if a function computes the modules from the parameters. `expandPipeline` calls it. */
  readonly generate?: (params: Params) => Promise<Pipeline>;
  /**
   * Set if the parameters decide how many copies of a reusable pipeline there are. `modules` then
   * holds the expansion for the default values.
   */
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
