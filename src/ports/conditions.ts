/** Evaluates what stands behind `if` in a pipeline, for the node that leads. */
import type { ItemSource } from '../core/cell/state/foreach.ts';
import type { NeedEnd } from '../core/cell/state/dependency-results.ts';
import type { Json } from '../core/cell/spec/types.ts';
import type { Slice } from '../core/lib/slice.ts';

export interface ConditionContext {
  readonly params: Readonly<Record<string, Json>>;
  /** By name of the module. */
  readonly needs: Readonly<
    Record<string, NeedEnd & { readonly outputs: Readonly<Record<string, Json>> }>
  >;
  readonly run: { readonly id: string; readonly name: string };
}

export interface ConditionAnswer {
  /** Bits: the standings of the needs under which it holds (`core/cell/state/conditions.ts`). */
  readonly under: number;
  /** The same for each item, when it reads what an item is; else empty. */
  readonly items: Uint8Array;
}

/**
 * Yields whenever the slice is over.
 * @param items of the module with `foreach`, made when they are asked for.
 * @throws Error that says what is wrong.
 */
export type EvaluateCondition = (
  text: string,
  context: ConditionContext,
  items: () => readonly ItemSource[],
  slice: Slice,
) => Generator<undefined, ConditionAnswer>;
