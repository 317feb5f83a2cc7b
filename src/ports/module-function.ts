/**
 * Types for modules written in TypeScript: functions referenced by `uses: ./file.ts#name` or
 * registered with `createNode`.
 */
import type { Json } from '../core/cell/spec/types.ts';
import type { ItemFile } from '../core/lib/paths/item-file.ts';

export interface NeededModule {
  readonly outputs: Readonly<Record<string, Json>>;
  /**
   * The result of the dependency: `success`, `failure`, `skipped` or `cancelled`. With
   * `continue-on-error`, a failure counts as `success`.
   */
  readonly result?: string;
  /** The result of the dependency before `continue-on-error` is applied. */
  readonly outcome?: string;
  /**
   * Descriptions of the failures. For a module with `foreach`, each failed item is listed by name.
   */
  readonly failures?: readonly string[];
}

/**
 * The argument of a module function. Apart from `signal` and the functions, it is plain data, and
 * modifying it has no effect on the run.
 */
export interface ModuleContext {
  /** Parameters of the run. */
  readonly params: Readonly<Record<string, Json>>;
  /** The dependencies of this module by name, as in expressions: `needs.split.outputs.parts`. */
  readonly needs: Readonly<Record<string, NeededModule>>;
  /**
   * The `env` of the pipeline and the module, with expressions resolved. This is not `process.env`.
   */
  readonly env: Readonly<Record<string, string>>;
  /**
   * Paths of the input files and directories by variable name, such as `inputs.SRC`. The files are
   * read-only.
   */
  readonly inputs: Readonly<Record<string, string>>;
  /**
   * The working directory of the function, where `outputs` are collected after it returns. It is ''
   * for a module without `inputs` and `outputs`.
   */
  readonly workDir: string;
  /**
   * A directory that is saved periodically while the function runs and restored for the next
   * execution. It is '' for a module without `checkpoint`.
   */
  readonly checkpointDir: string;
  /** The attempt number, starting at 1. Executions lost to a node failure are not counted. */
  readonly attempt: number;
  /**
   * A fencing token that increases with every execution of this module. Pass it to external systems
   * that can reject stale tokens.
   */
  readonly fence: number;
  /** The ID of the run. */
  readonly runId: string;
  readonly runName: string;
  /** Name of the module. */
  readonly module: string;
  /**
   * A key that is the same for every execution of this module with these inputs. Use it to
   * deduplicate external side effects. `rerun --failed` and `--resume` keep it.
   */
  readonly idempotencyKey: string;
  /** The current item of a module with `foreach`: its value, or its path if it is a file. */
  readonly item?: Json | undefined;
  /** The zero-based position of the item in its list. */
  readonly itemIndex?: number | undefined;
  /** If the item is a file, the parts of its path: `name`, `stem`, `ext`, `relpath` and `dir`. */
  readonly itemFile?: ItemFile | undefined;
  /**
   * Aborted on cancellation or timeout. The process is killed if it does not exit within the grace
   * period.
   */
  readonly signal: AbortSignal;
  /** Writes a line to the module's log. Accepts the same arguments as `console.log`. */
  readonly log: (...parts: unknown[]) => void;
  /**
   * Reports progress from 0 to 1, with an optional status message. Users see updates about once per
   * second.
   */
  readonly progress: (fraction: number, message?: string) => void;
}

/**
 * A module function. Its return value, or the value of its promise, becomes the module's outputs.
 * An object produces one output per key, any other JSON value produces the output `value`, and
 * undefined produces none. Each output is limited to 1 MiB of JSON.
 */
export type ModuleFunction = (context: ModuleContext) => unknown;
