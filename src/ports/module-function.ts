/**
 * Modules written in TypeScript: the function behind `uses: ./file.ts#name`, or one that is registered with
 * `createNode`.
 */
import type { Json } from '../core/cell/spec/types.ts';

export interface NeededModule {
  readonly outputs: Readonly<Record<string, Json>>;
  /** How it has ended: `success`, `failure`, `skipped` or `cancelled`; with `continue-on-error` a failure is a success. */
  readonly result?: string;
  /** The same without regard to `continue-on-error`. */
  readonly outcome?: string;
  /** What failed, in words: of a module with `foreach` each failed item, by its name. */
  readonly failures?: readonly string[];
}

/**
 * What the function gets. All but the functions and `signal` is plain data, and changing it changes nothing outside.
 */
export interface ModuleContext {
  /** Parameters of the run. */
  readonly params: Readonly<Record<string, Json>>;
  /** The modules that this one needs, by name as in expressions: `needs.split.outputs.parts`. */
  readonly needs: Readonly<Record<string, NeededModule>>;
  /** `env` of the pipeline and of the module, with expressions resolved. It is not the environment of the process. */
  readonly env: Readonly<Record<string, string>>;
  /** Paths of input files, and of folders with input files, by variable: `inputs.SRC`. The files are read-only. */
  readonly inputs: Readonly<Record<string, string>>;
  /**
   * The working directory while the function runs, and where `outputs` are looked for when it has returned. '' for a module
   * without `inputs` and `outputs`.
   */
  readonly workDir: string;
  /**
   * A folder that is saved now and then while the function runs, and begins with what an earlier execution saved. '' for a
   * module without `checkpoint`.
   */
  readonly checkpointDir: string;
  /** Number of this attempt, from 1. An execution that was lost with its node is not counted. */
  readonly attempt: number;
  /** A number that rises with every execution of this module. Hand it to systems that can refuse an older one. */
  readonly fence: number;
  readonly runId: string;
  readonly runName: string;
  /** Name of the module. */
  readonly module: string;
  /** The same for every execution of this module with these inputs, so that effects outside can be made once. */
  readonly idempotencyKey: string;
  /** The item that this execution is for, in a module with `foreach`: its value, or the path when it is a file. */
  readonly item?: Json | undefined;
  /** Position of the item in its list, from 0. */
  readonly itemIndex?: number | undefined;
  /** Aborted on cancel and on timeout. A process that does not end within the grace time after that is killed. */
  readonly signal: AbortSignal;
  /** Adds a line to the log. Takes what `console.log` takes. */
  readonly log: (...parts: unknown[]) => void;
  /** Tells how far the function is, from 0 to 1, and in words what it does. Users see it about once a second. */
  readonly progress: (fraction: number, message?: string) => void;
}

/**
 * What the function returns, or resolves to, becomes the outputs of the module: an object gives one output for each key,
 * other JSON the output `value`, undefined none. Each output takes at most 4 KB as JSON.
 */
export type ModuleFunction = (context: ModuleContext) => unknown;
