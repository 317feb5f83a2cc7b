/** The port through which the leader evaluates the `if` conditions of a pipeline. */
import type { NeedEnd } from '../core/cell/state/dependency-results.ts';
import type { Json } from '../core/cell/spec/types.ts';
import type { Slice } from '../core/lib/slice.ts';
import type { ItemFile } from '../core/lib/paths/item-file.ts';
import type { ItemSource } from '../core/cell/state/foreach.ts';
import type { OutputValues } from '../core/lib/values/output-values.ts';
import type { ColumnTypes } from '../core/cell/spec/lists/written-columns.ts';

export interface ConditionContext {
  readonly params: Readonly<Record<string, Json>>;
  /** The result and outputs of each dependency, by module name. */
  readonly needs: Readonly<
    Record<
      string,
      NeedEnd & {
        readonly outputs: OutputValues;
        /** Set if the dependency was cancelled before it started. Reusable pipelines read it. */
        readonly neverStarted?: boolean;
      }
    >
  >;
  /** Returns `needs` as one row sees it. It is set if a dependency has the module's own table. */
  readonly needsOfRow?: (item: number) => ConditionContext['needs'];
  /** Whether such a dependency makes a row skip, whatever the value of its condition. */
  readonly isRowBlocked?: (item: number) => boolean;
  /** The declared columns, if the items are the rows of a table that a module wrote. */
  readonly writtenColumns?: ColumnTypes | undefined;
  readonly run: { readonly id: string; readonly name: string };
  readonly trigger?: TriggerFacts | undefined;
}

/** What expressions can read about the trigger that started a run. */
export interface TriggerFacts {
  readonly name: string;
  readonly kind: string;
  /** The nominal time, in Unix milliseconds. */
  readonly time: number;
}

/** An item of a `foreach`. For a file, a condition can read only the parts of its path. */
export type ConditionItem = ItemSource | { readonly type: 'path'; readonly file: ItemFile };

export interface ConditionResult {
  /**
   * A bit mask of the dependency statuses, such as success or failure, for which the condition is
   * true. The bits are defined in `core/cell/state/conditions.ts`.
   */
  readonly under: number;
  /**
   * If the condition refers to the `foreach` item, one status mask per item, in the format of
   * `under`. Otherwise empty.
   */
  readonly items: Uint8Array;
}

/**
 * Evaluates an `if` condition, yielding whenever the work budget in `slice` is used up.
 * @param items Lazily returns the items of a module with `foreach`.
 * @throws Error if the condition cannot be evaluated.
 */
export type EvaluateCondition = (
  text: string,
  context: ConditionContext,
  items: () => readonly ConditionItem[],
  slice: Slice,
) => Generator<undefined, ConditionResult>;
